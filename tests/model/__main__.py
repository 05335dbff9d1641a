# SPDX-License-Identifier: Apache-2.0
"""Checks the model of which replica wins a state sync. Run it in tests/ as `python3 -m model`."""
import argparse
import gc
import sys

from . import daemons, restarts, search
from .checks import Violation
from .probe import ComparedRules
from .rules import Rules
from .stories import CLAUSES, STORIES, play


def violation_in(rules, story):
    try:
        play(rules, story)
    except Violation as violation:
        return violation
    return None


def play_stories(rules):
    failures = 0
    for name, story in STORIES.items():
        if violation := violation_in(rules, story):
            print(f"{name}: {story.steps}: {violation}")
            failures += 1
    print(f"{len(STORIES) - failures} of {len(STORIES)} stories end as expected")
    return failures


def remove_clauses():
    failures = 0
    for clause, name in CLAUSES.items():
        violation = violation_in(Rules(removed=clause), STORIES[name])
        print(f"without '{clause}': {STORIES[name].steps}: {violation or 'NOTHING GOES WRONG'}")
        failures += violation is None
    return failures


def weaken_the_wait():
    failures = 0
    for name, (may_serve, bounds) in restarts.WEAKER_WAITS.items():
        try:
            restarts.run(Rules(), bounds, may_serve)
            print(f"with {name}: NOTHING GOES WRONG")
            failures += 1
        except Violation as violation:
            print(f"with {name}: {violation}")
    return failures


def run_searches(rules, run, searches):
    gc.disable()  # a search frees nothing
    failures = 0
    for one in searches:
        try:
            states, verdicts = run(rules, one)
            print(f"{states:7} states: {one}", *(
                f"{count:15} {verdict}" for verdict, count in sorted(verdicts.items())),
                sep="\n", flush=True)
        except Violation as violation:
            print(violation, flush=True)
            failures += 1
        gc.collect()
    return failures


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--probe", metavar="PROGRAM",
                        help="compare each sync of a story or a search with the daemon's rules")
    parser.add_argument("--simulator", metavar="PROGRAM",
                        help="play the stories, or remove the clauses, on simulated daemons")
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("stories", help="play the stories")
    commands.add_parser("clauses", help="remove each clause, and show what goes wrong")
    searching = commands.add_parser("search", help="check every state within the bounds")
    searching.add_argument("size", choices=search.SEARCHES)
    options = parser.parse_args()
    rules = ComparedRules(options.probe) if options.probe else Rules()
    simulator = options.simulator
    if options.command == "stories":
        return daemons.play_stories(simulator) if simulator else play_stories(rules)
    if options.command == "clauses":
        if simulator:
            return daemons.remove_clauses(simulator)
        return remove_clauses() + weaken_the_wait()
    return sum(run_searches(rules, kind.run, kind.SEARCHES[options.size])
               for kind in (restarts, search))


if __name__ == "__main__":
    sys.exit(1 if main() else 0)
