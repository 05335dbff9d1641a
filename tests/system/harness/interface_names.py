# SPDX-License-Identifier: Apache-2.0
"""Tries commands, options and configuration keys on the build under test.

A name counts as accepted if the exit code differs from that for an invented name. No message or
help text is read, so hidden aliases count. The programs run on a node with its own namespaces.
"""
import contextlib
import pathlib

import cfs
import cluster

INVENTED = "no-such-name"
# Program names that select another command line, and the programs behind them.
ALIASES = {"pvecm": "cfsgate", "pmxcfs": "cfsgated"}


def install_aliases(node):
    for alias, program in ALIASES.items():
        node.exec("ln", "-s", cfs.program(program), f"/run/{alias}", check=True)


@contextlib.contextmanager
def idle_node():
    """A node on which neither corosync nor the daemon runs."""
    hosts = cluster.Cluster(1, agents=False)
    try:
        hosts.power_on()
        install_aliases(hosts[1])
        yield hosts[1]
    finally:
        hosts.down()


def command_line(command):
    program, *words = command.split()
    if program in ALIASES:
        return [f"/run/{program}", *words]
    if program.startswith("scripts/"):
        return [f"{cluster.REPOSITORY}/{program}", *words]
    return [cfs.program(program), *words]


def _parses(node, command, options):
    """`--help` makes the program exit once it has parsed the options."""
    words = [word for option in options for word in option.replace(" VALUE", " 1").split()]
    if not {"-h", "--help", "-?", "--help-all"} & set(words):
        words.append("--help")
    if command.startswith("scripts/"):
        # The script builds in the repository if an option takes the first one as its value.
        words.append("--help")
    done = node.exec(*command_line(command), *words)
    # `history` takes any other word for a path, and then prints its own help.
    return done.returncode == 0 and (not command.startswith("cfsgate history ")
                                     or command in done.stdout)


def _accepted_together(node, command, options):
    """One run for all options; one run each only if that fails."""
    if not options or _parses(node, command, options):
        return options
    return [option for option in options if _parses(node, command, [option])]


def accepted_options(node, candidates):
    """The part of the listing `candidates` (commands and their options) that is accepted."""
    for group in {command.rpartition(" ")[0] for command in candidates} - {""}:
        assert not _parses(node, f"{group} {INVENTED}", []), f"{group} accepts any command"
    accepted = {}
    for command, options in candidates.items():
        # Short and long forms of one option exclude each other. Help must come last.
        ordered = sorted(options, key=lambda option: (option in ("-h", "--help"), option))
        long = [option for option in ordered if option.startswith("--")]
        short = [option for option in ordered if not option.startswith("--")]
        found = _accepted_together(node, command, long) + _accepted_together(node, command, short)
        if found or _parses(node, command, []):
            assert not _parses(node, command, [f"--{INVENTED}"]), f"{command} accepts any option"
            accepted[command] = set(found)
    return accepted


def _check_start(node, line):
    pathlib.Path(node.root + "/run/trial.conf").write_text(line + "\n", encoding="utf-8")
    command = [cfs.program("cfsgated"), "--check-start", "--config", "/run/trial.conf"]
    return node.exec(*command).returncode


def accepted_settings(node, candidates):
    """The part of the listing `candidates` (configuration keys and values) that is accepted."""
    refused = _check_start(node, f"{INVENTED} = 1")
    assert refused != _check_start(node, ""), "cfsgated accepts any configuration key"
    accepted = {key: {value for value in values
                      if _check_start(node, f"{key} = {value}") != refused}
                for key, values in candidates.items()}
    return {key: values for key, values in accepted.items() if values}
