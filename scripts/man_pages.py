#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the man pages, the manual's settings and the bash completion.

The source is the command table of cfsgate and the option table of cfsgated, which both programs
print with --help-json. The metrics come from their HELP texts in the daemon's source.

  build      write the man pages, from the templates in docs/man
  update     rewrite the generated blocks of docs/reference/cli.md and etc/bash-completion/cfsgate
  check      exit with 1 if those files are stale, etc/cfsgate.conf does not list exactly the
             known keys, a page mentions an unknown option, the page of the metrics does not
             list exactly the daemon's, or groff prints a warning
  self-test  verify that `check` detects each of these mistakes
"""
import argparse
import dataclasses
import gzip
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "lib"))
import cli_reference  # noqa: E402
from cli_reference import Interface, Option  # noqa: E402

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent
PAGES = ("cfsgate.1", "cfsgate.conf.5", "cfsgate-metrics.7", "cfsgated.8", "pvecm.1")
REFERENCE = "docs/reference/cli.md"
COMPLETION = "etc/bash-completion/cfsgate"
DEFAULT_CONFIG = "etc/cfsgate.conf"
METRICS = "gateway/control/metrics_text.cc"
BLOCK = re.compile(r"(BEGIN GENERATED (\w+)[^\n]*\n).*?^([^\n]*END GENERATED \2)", re.S | re.M)


def read_sources() -> dict[str, str]:
    names = [REFERENCE, COMPLETION, DEFAULT_CONFIG, METRICS]
    names += [f"docs/man/{page}.in" for page in PAGES]
    return {name: (REPOSITORY / name).read_text(encoding="utf-8") for name in names}


def render_page(page: str, sources: dict[str, str], interface: Interface, version: str) -> str:
    values = {**cli_reference.man_blocks(interface), "VERSION": version,
              "METRICS": cli_reference.roff_metrics(sources[METRICS])}
    return re.sub(r"@([A-Z_]+)@", lambda match: values[match[1]], sources[f"docs/man/{page}.in"])


def regenerate(sources: dict[str, str], interface: Interface) -> dict[str, str]:
    """The committed files that have generated blocks, with those blocks up to date."""
    blocks = {**cli_reference.markdown_blocks(interface),
              **cli_reference.completion_blocks(interface)}
    return {name: BLOCK.sub(lambda match: f"{match[1]}{blocks[match[2]]}\n{match[3]}",
                            sources[name])
            for name in (REFERENCE, COMPLETION)}


def build(output: pathlib.Path, interface: Interface, version: str) -> None:
    output.mkdir(parents=True, exist_ok=True)
    sources = read_sources()
    for page in PAGES:
        text = render_page(page, sources, interface, version)
        (output / f"{page}.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


def check_default_config(text: str, interface: Interface) -> Iterator[str]:
    listed = set()
    prefix = ""
    for line in text.splitlines():
        if line.startswith("["):
            prefix = line.strip("[]") + "."
        elif match := re.match(r"#?([a-z\d][\w-]*) =", line):
            listed.add(prefix + match[1])
    known = {option.file_key for option in interface.settings()}
    yield from (f"{DEFAULT_CONFIG}: key {key} is missing" for key in sorted(known - listed))
    yield from (f"{DEFAULT_CONFIG}: unknown key {key}" for key in sorted(listed - known))


def check_page(name: str, page: str, interface: Interface) -> Iterator[str]:
    plain = re.sub(r"\\f[A-Z]", "", page).replace("\\-", "-")
    mentioned = set(re.findall(r"(?<![\w-])--([a-z\d][\w.-]*\w)", plain))
    # pvecm has its own option table; tests/system/test_pvecm_output.py compares the page with it.
    for option in [] if name == "pvecm.1" else sorted(mentioned - interface.option_names()):
        yield f"{name}: unknown option --{option}"
    if shutil.which("groff"):
        done = subprocess.run(["groff", "-man", "-ww", "-z", "-Tutf8", "-K", "utf8"], input=page,
                              stderr=subprocess.PIPE, text=True, timeout=60, check=False)
        yield from (f"{name}: groff: {line}" for line in done.stderr.splitlines())


def check_metrics(name: str, page: str, source: str) -> Iterator[str]:
    known = set(re.findall(r'"(cfsgate_\w+)"', source))
    listed = set(re.findall(r"^\\fB(cfsgate_\w+)\\fR \(", page, re.M))
    mentioned = set(re.findall(r"cfsgate_\w+", page))
    yield from (f"{name}: metric {metric} is missing" for metric in sorted(known - listed))
    yield from (f"{name}: unknown metric {metric}" for metric in sorted(mentioned - known))


def check(sources: dict[str, str], interface: Interface) -> list[str]:
    found = [f"{name}: out of date; run 'scripts/man_pages.py update'"
             for name, text in regenerate(sources, interface).items() if text != sources[name]]
    found += check_default_config(sources[DEFAULT_CONFIG], interface)
    for page in PAGES:
        text = render_page(page, sources, interface, "0")
        found += check_page(page, text, interface)
        if page == "cfsgate-metrics.7":
            found += check_metrics(page, text, sources[METRICS])
    return found


def self_test(interface: Interface) -> list[str]:
    """Returns the injected mistakes that `check` does not detect."""
    sources = read_sources()
    sources.update(regenerate(sources, interface))
    extra_option = Option("extra", "", "PATH", "text", "", "extra")
    extra_command = dataclasses.replace(interface.commands[0], name="extra", options=[extra_option])
    more_commands = dataclasses.replace(interface, commands=interface.commands + [extra_command])
    more_options = dataclasses.replace(interface, daemon=interface.daemon + [extra_option])

    def appended(name: str, text: str) -> dict[str, str]:
        return {**sources, name: sources[name] + text}

    template = "docs/man/cfsgate.1.in"
    cases = [
        (f"{REFERENCE}: out of date", sources, more_commands),
        (f"{COMPLETION}: out of date", sources, more_commands),
        (f"{REFERENCE}: out of date", sources, more_options),
        ("key extra is missing", sources, more_options),
        ("unknown key backup.extra", appended(DEFAULT_CONFIG, "#extra = 1\n"), interface),
        ("unknown option --extra", appended(template, ".B \\-\\-extra\n"), interface),
        ("metric cfsgate_extra is missing", appended(METRICS, '"cfsgate_extra"'), interface),
        ("unknown metric cfsgate_extra",
         appended("docs/man/cfsgate-metrics.7.in", ".B cfsgate_extra\n"), interface),
    ]
    if shutil.which("groff"):
        cases.append(("cfsgate.1: groff:", appended(template, ".XYZ\n"), interface))
    return [f"self-test: not detected: {expected}" for expected, texts, changed in cases
            if not any(expected in line for line in check(texts, changed))]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("action", choices=["build", "update", "check", "self-test"])
    parser.add_argument("--cfsgate", default=REPOSITORY / "build/release/clients/cfsgate",
                        help="path of cfsgate (default: the release build)")
    parser.add_argument("--cfsgated", default=REPOSITORY / "build/release/gateway/cfsgated",
                        help="path of cfsgated (default: the release build)")
    parser.add_argument("--emulator", default="", help="program that runs both, in a cross build")
    parser.add_argument("--version", default="0", help="version to print in the man pages")
    parser.add_argument("--output", type=pathlib.Path, help="directory for the man pages")
    arguments = parser.parse_args()
    if arguments.action == "build" and not arguments.output:
        parser.error("build requires --output")
    interface = cli_reference.load(arguments.cfsgate, arguments.cfsgated, arguments.emulator)
    found = []
    if arguments.action == "build":
        build(arguments.output, interface, arguments.version)
    elif arguments.action == "update":
        for name, text in regenerate(read_sources(), interface).items():
            (REPOSITORY / name).write_text(text, encoding="utf-8")
    elif arguments.action == "check":
        found = check(read_sources(), interface)
    else:
        found = self_test(interface)
    for line in found:
        print(line)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
