#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records the interface and a store of a build in tests/data/releases/NAME/. Needs root."""
import argparse
import os
import re

import cfs
from harness import (interface_names, interface_output, interface_scenario, released_samples,
                     released_store, releases)

OPTION = re.compile(r"^  (?:(-\w),|   ) (--[\w.-]+)(?: (\S+))?(.*(?:\n {10,}\S.*)*)", re.M)
DEFAULT = re.compile(r"\(default:\s+(\S+)\)")
# One command with its summary, or a list of commands.
COMMAND = re.compile(r"^  ([a-z][a-z0-9, -]*?)(?: \.\.\.)?(?:  |$)", re.M)


def help_of(node, command):
    return node.exec(*interface_names.command_line(command), "--help").stdout


def documented_commands(node):
    def listed(command):
        return {name for line in COMMAND.findall(help_of(node, command))
                for name in line.split(", ") if not name.startswith("cfsgate")}
    names = listed("cfsgate")
    for group in {name.split()[0] for name in names}:
        names.update(name for name in listed(f"cfsgate {group}") if name.startswith(f"{group} "))
    # The help of a group lists commands instead of options.
    return {f"cfsgate {name}" for name in names
            if OPTION.search(help_of(node, f"cfsgate {name}"))}


def documented_options(node, command):
    return {name + (" VALUE" if value else "")
            for short, long, value, _ in OPTION.findall(help_of(node, command))
            for name in (short, long) if name}


def documented_settings(node):
    """Each daemon option with its default and the values that its help enumerates."""
    return {long[2:]: {word for word in (*value.split("|"), *DEFAULT.findall(text))
                       if word and not re.search("[A-Z]", word)}
            for _, long, value, text in OPTION.findall(help_of(node, "cfsgated"))}


def record_names(directory):
    """Tries the names in the help texts and those of earlier releases, which may be hidden now."""
    def earlier(name):
        return [releases.read(path) for path in releases.DIRECTORY.glob(f"*/{name}.txt")]
    with interface_names.idle_node() as node:
        commands = documented_commands(node) | {"cfsgated", "pmxcfs", "scripts/run"}
        assert "cfsgate status" in commands, "the format of the help has changed"
        documented = {command: documented_options(node, command) for command in commands}
        options = releases.merge([documented, *earlier("options")])
        releases.write(directory / "options.txt", interface_names.accepted_options(node, options))
        settings = releases.merge([documented_settings(node), *earlier("settings")])
        releases.write(directory / "settings.txt",
                       interface_names.accepted_settings(node, settings))


def record_output(directory):
    listing = interface_scenario.observe().listing
    releases.write(directory / "output.txt", {heading: interface_output.without_implied(entries)
                                              for heading, entries in listing.items()})


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", help="the release's version or commit")
    parser.add_argument("build", help="a build directory of that release")
    arguments = parser.parse_args()
    os.environ["CFSGATE_BUILD"] = os.path.abspath(arguments.build)
    directory = releases.DIRECTORY / arguments.name
    if directory.exists():
        parser.error(f"cannot record {arguments.name}: {directory} exists")
    if not cfs.find_program("cfsgated"):
        parser.error(f"cannot record {arguments.name}: {arguments.build} contains no cfsgated")
    directory.mkdir()
    record_names(directory)
    record_output(directory)
    released_store.generate(directory / "store.tar.gz")
    released_samples.generate(directory / "samples.tar.xz")


if __name__ == "__main__":
    main()
