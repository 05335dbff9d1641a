# SPDX-License-Identifier: Apache-2.0
"""Loads the programs' command and option tables, and renders them as roff, Markdown and bash."""
import dataclasses
import itertools
import json
import re
import shlex
import subprocess
from collections.abc import Iterator
from typing import Any


@dataclasses.dataclass(frozen=True)
class Option:
    """OptionHelp of store/base/help_text.h."""
    name: str
    letter: str
    value: str
    text: str
    initial: str
    file_key: str

    def flags(self) -> list[str]:
        return ([f"-{self.letter}"] if self.letter else []) + [f"--{self.name}"]


@dataclasses.dataclass(frozen=True)
class Command:
    name: str
    alias: str
    section: str  # empty for a hidden command
    operands: str
    usage: list[str]
    summary: str
    description: str
    examples: list[str]
    list_title: str
    list_entries: list[list[str]]  # each is a term and its explanation
    options: list[Option]
    global_options: list[Option]


@dataclasses.dataclass(frozen=True)
class Interface:
    commands: list[Command]
    daemon: list[Option]

    def sections(self) -> Iterator[tuple[str, list[Command]]]:
        for title, commands in itertools.groupby(self.commands, lambda command: command.section):
            yield title or "Internal", list(commands)

    def global_options(self) -> list[Option]:
        return list(dict.fromkeys(
            option for command in self.commands for option in command.global_options))

    def settings(self) -> list[Option]:
        """The options that have a key in cfsgate.conf, grouped by the section of that key."""
        by_key: dict[str, Option] = {}
        for option in self.daemon + [one for command in self.commands for one in command.options]:
            if option.file_key:
                by_key.setdefault(option.file_key, option)
        return sorted(by_key.values(), key=section_of)

    def option_names(self) -> set[str]:
        own = [option for command in self.commands for option in command.options]
        return {option.name for option in self.daemon + self.global_options() + own}


def section_of(option: Option) -> str:
    return option.file_key.rpartition(".")[0]


def help_json(program: str, emulator: str) -> Any:
    command = [emulator, program] if emulator else [program]
    return json.loads(subprocess.run([*command, "--help-json"], stdout=subprocess.PIPE, timeout=60,
                                     check=True).stdout)


def load(cfsgate: str, cfsgated: str, emulator: str) -> Interface:
    commands = []
    for fields in help_json(cfsgate, emulator):
        for key in ("options", "global_options"):
            fields[key] = [Option(**option) for option in fields[key]]
        commands.append(Command(**fields))
    return Interface(commands, [Option(**option) for option in help_json(cfsgated, emulator)])


def sentence(text: str) -> str:
    """Capitalizes a phrase, unless it starts with a literal value such as "keep: ..."."""
    return text if re.match(r"[\w.]+:", text) else text[:1].upper() + text[1:]


# --- roff ---

def roff(text: str) -> str:
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq")
    return "\\&" + text if text.startswith(".") else text


def roff_entry(tag: str, option: Option) -> list[str]:
    default = f" Default: {option.initial}." if option.initial else ""
    return [".TP", tag, roff(f"{sentence(option.text)}.{default}")]


def roff_options(options: list[Option]) -> list[str]:
    lines = []
    for option in options:
        tag = ", ".join(f"\\fB{roff(flag)}\\fR" for flag in option.flags())
        lines += roff_entry(tag + (f" \\fI{roff(option.value)}\\fR" if option.value else ""),
                            option)
    return lines


def roff_command(command: Command) -> list[str]:
    lines = [".PP", "\n.br\n".join(f"\\fB{roff(usage)}\\fR" for usage in command.usage), ".RS",
             roff(f"{command.summary}. {command.description}".strip())]
    lines += roff_options(command.options)
    if command.list_entries:
        lines += [".PP", roff(f"{command.list_title}:")]
    for term, meaning in command.list_entries:
        lines += [".TP", f"\\fB{roff(term)}\\fR", roff(meaning)]
    if command.examples:
        lines += [".PP", ".EX", *map(roff, command.examples), ".EE"]
    return lines + [".RE"]


def man_blocks(interface: Interface) -> dict[str, str]:
    """The values of the @NAME@ placeholders in docs/man."""
    commands = []
    for title, members in interface.sections():
        commands += [f".SS {title}"] + [line for one in members for line in roff_command(one)]
    keys = []
    for section, options in itertools.groupby(interface.settings(), section_of):
        keys += [f".SS [{section}]"] if section else []
        for option in options:
            key = roff(option.file_key.rpartition(".")[2])
            keys += roff_entry(f"\\fB{key}\\fR = \\fI{roff(option.value or 'yes|no')}\\fR", option)
    return {"COMMANDS": "\n".join(commands),
            "GLOBAL_OPTIONS": "\n".join(roff_options(interface.global_options())),
            "DAEMON_OPTIONS": "\n".join(roff_options(interface.daemon)),
            "KEYS": "\n".join(keys)}


def roff_metrics(source: str) -> str:
    """The metrics with their HELP texts, read from the source because no daemon has them all."""
    lines = []
    pattern = r'\.(gauge|counter|family)\(\s*"(\w+)",\s*(?:Type::(\w+),\s*)?"([^"\\]+)"[,)]'
    for name, kind, text in sorted((name, kind.lower() or method, text)
                                   for method, name, kind, text in re.findall(pattern, source)):
        lines += [".TP", f"\\fB{name}\\fR ({kind})", roff(text)]
    return "\n".join(lines)


# --- Markdown ---

def markdown(text: str) -> str:
    """Sets quoted commands, options, absolute paths and variables as code."""
    code = r'"([^"]+)"|(?<![\w.])((?:--[a-z]|/[a-z]|\$[A-Z])[\w./-]*\w)'
    return re.sub(code, lambda match: f"`{match[1] or match[2]}`", text)


def markdown_table(heading: str, rows: list[tuple[list[str], Option]]) -> list[str]:
    """Each row has the names of an option, and the option."""
    lines = [f"| {heading} | Description |", "| --- | --- |"]
    for names, option in rows:
        value = f" {option.value}" if option.value else ""
        default = f" (default: `{option.initial}`)" if option.initial else ""
        cells = (", ".join(f"`{name}{value}`" for name in names),
                 markdown(sentence(option.text)) + default)
        lines.append("| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |")
    return lines


def markdown_blocks(interface: Interface) -> dict[str, str]:
    """The generated blocks of docs/reference/cli.md."""
    daemon = [(one.flags(), one) for one in interface.daemon if one.file_key]
    client = [([f"{one.file_key} ="], one) for one in interface.settings()
              if one not in interface.daemon]
    blocks = {"settings": markdown_table("Option", daemon), "client": markdown_table("Key", client)}
    return {name: "\n" + "\n".join(lines) + "\n" for name, lines in blocks.items()}


# --- bash ---

def completion_blocks(interface: Interface) -> dict[str, str]:
    """The generated block of etc/bash-completion/cfsgate."""
    lines = ["_cfsgate_commands() {", "    cat <<'END'"]
    lines += [command.name for command in interface.commands if command.section]
    lines += ["END", "}", "", "_cfsgate_syntax() {", "    case $1 in"]
    for command in interface.commands:
        names = " | ".join(shlex.quote(name) for name in (command.name, command.alias) if name)
        flags = " ".join(flag + (f"={option.value}" if option.value else "")
                         for option in command.options + command.global_options
                         for flag in option.flags())
        lines.append(f"        {names}) echo {shlex.quote(f'{command.operands};{flags}')} ;;")
    return {"tables": "\n".join(lines + ["    esac", "}"])}
