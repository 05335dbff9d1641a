# SPDX-License-Identifier: Apache-2.0
"""Reads procedures from the manual and runs them on the hosts of a lab.

A procedure is a section with `console` blocks, and is named like a link: "cluster.md#add-a-link".
In these blocks, `root@HOST:~# COMMAND` is a command, and the lines after it are its exact output.
A token, abbreviated as `KIND:...`, is the command's input if its last argument is `-`.

The manual installs from an apt repository on Proxmox VE. for_host() applies the substitutions that
install.md gives for package files, and those that debian.md gives for plain Debian.
"""
import contextlib
import dataclasses
import pathlib
import re

import cfs
from harness.profiles import DEBIAN, ROOT_PASSWORD

DOCS = pathlib.Path(cfs.HERE).parents[1] / "docs"
PAGES = ("getting-started.md", "install.md", "debian.md", "shadow.md", "migrate.md", "upgrade.md",
         "cluster.md")

# The daemon polls for what these report, so they can lag behind the change before them.
POLLED = ("cfsgate status", "cfsgate cluster qdevice-status",
          "cfsgate guests recover n3 --allow unfenced-node --dry-run")
POLLED_SECONDS = 30

# Only ssh-copy-id gets its questions answered. Any other SSH connection must work without.
ANSWER_SSH_PROMPTS = f"""printf '%s\\n' '#!/bin/sh' \\
    'case $1 in *yes/no*) echo yes ;; *) echo {ROOT_PASSWORD} ;; esac' >/root/askpass
chmod +x /root/askpass
export SSH_ASKPASS=/root/askpass SSH_ASKPASS_REQUIRE=force
"""


@dataclasses.dataclass
class Command:
    host: str
    text: str
    lines: list  # shown after it


def blocks(page, language):
    """Yields the section's name and the lines of each block in this language."""
    name = fence = lines = None
    for line in (DOCS / page).read_text().splitlines():
        text = line.strip()
        if text.startswith("```"):
            if fence == language:
                yield name, lines
            fence = text[3:] if fence is None else None
            lines = []
        elif fence is not None:
            lines.append(text)
        elif re.match(r"#+ ", line):
            title = line.lstrip("#").strip().lower()
            name = f"{page}#{re.sub(r'[^a-z0-9_ -]', '', title).replace(' ', '-')}"


def procedures(page):
    """The commands of each procedure on the page, by the procedure's name."""
    found = {}
    for name, lines in blocks(page, "console"):
        commands = []
        for text in lines:
            if prompt := re.fullmatch(r"root@(\w+):~# (.+)", text):
                commands.append(Command(prompt[1], prompt[2], []))
            else:
                assert commands, f"{name}: expected a prompt such as root@n1:~#, not {text!r}"
                commands[-1].lines.append(text)
        found.setdefault(name, []).extend(commands)
    return found


def for_host(text, profile):
    """The command for a host of this profile that has the package files in /root."""
    if text.startswith("apt install "):
        text = re.sub(r" (cfsgate[\w-]*)(?= |$)", r" ./\1_*.deb", text)
    if profile is DEBIAN:
        text = re.sub(r" \S*/cfsgate-pmxcfs_\*\.deb", "", text)
        text = re.sub(r"^(systemctl \w+) pve-cluster$", r"\1 cfsgated", text)
        text = re.sub(r"^pmxcfs --check-start$", "cfsgated --check-start", text)
    return text


def follow(lab, name, replace=None, only=None, output_varies=False, as_written=False):
    """Runs a procedure. Each command must succeed. Returns their outputs.

    `replace` maps words of the example, such as a host name or an address, to this test's.
    `only` selects the commands of these hosts, for a procedure that repeats a step on each.
    With `output_varies`, the output shown is only an example, and the caller checks the real one.
    With `as_written`, for_host() does not apply, so the host needs an apt repository. The output
    must then be the one shown, except for its numbers and for lines that `...` stands for.
    """
    def adapt(text):
        if not replace:
            return text
        words = "|".join(map(re.escape, replace))
        return re.sub(rf"(?<![\w.])({words})(?![\w.])", lambda word: replace[word[0]], text)

    outputs = []
    for command in procedures(name.partition("#")[0])[name]:
        if only is None or command.host in only:
            host = adapt(command.host)
            text = command.text if as_written else for_host(command.text, lab.profile.of(host))
            shown = [adapt(line) for line in command.lines]
            adapted = Command(host, adapt(text), [] if output_varies or as_written else shown)
            outputs.append(_run(lab.hosts[host], adapted, outputs))
            if as_written and shown:
                assert _resembles(outputs[-1], shown), f"{host}: {adapted.text}\n{outputs[-1]}"
    assert outputs, f"{name} has no command for {only}"
    return outputs


def _resembles(output, shown):
    def pattern(line):
        if line == "...":
            return r"(.*\n)*"
        return re.sub(r"\b\d+\b", r" *\\d+", re.escape(line)) + "\n"
    return re.fullmatch("".join(map(pattern, shown)), output + "\n")


def _token(example, outputs):
    kind = example.partition(":")[0]
    token = re.search(rf"{re.escape(kind)}:\S+", "\n".join(reversed(outputs)))
    assert token, f"expected a {kind} token in {outputs}"
    return token[0]


def _output_if_successful(host, script):
    done = host.run(script)
    return done.stdout.strip() if done.returncode == 0 else None


def _run(host, command, earlier_outputs):
    prefix = ANSWER_SSH_PROMPTS if command.text.startswith("ssh-copy-id ") else ""
    if command.text.endswith(" -"):
        return host(command.text, _token(command.lines[0], earlier_outputs) + "\n")
    if command.text in POLLED:
        with contextlib.suppress(cfs.NotInTime):  # The run below reports the failure.
            return cfs.wait_for(lambda: _output_if_successful(host, command.text), command.text,
                                POLLED_SECONDS, every=0.5)
    output = host(prefix + command.text)
    if command.lines and command.lines[0].endswith("..."):
        _token(command.lines[0], [output])
    elif command.lines:
        assert output.splitlines() == command.lines, f"{host}: {command.text}"
    return output
