# SPDX-License-Identifier: Apache-2.0
"""The results of all test runs on one source tree.

They are kept in one file, whose name has the preset and the digest of the source. The file is
replaced atomically whenever a CTest entry ends, so an interruption loses only the running entries.
No attempt is ever removed, so a later pass does not hide a failure. An attempt counts only while
the test files and documents that its entry depends on are unchanged; see source_tree.py.

As a program, it lists every entry. The exit code is 0 if all have passed at full size, 3 if not,
and 1 if the file cannot be read.
"""
import argparse
import collections
import dataclasses
import enum
import json
import os
import pathlib
import sys
from typing import Any

import source_tree
from tier_summary import HOW_TO_RUN, Counts

FORMAT = 2
INCOMPLETE = 3


class Outcome(enum.StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    TIMED_OUT = "timed out"  # failed, but only by waiting
    NOT_RUN = "not run"  # also in part, as when a prerequisite is missing


@dataclasses.dataclass(frozen=True)
class Attempt:
    outcome: Outcome
    counts: Counts
    seconds: float
    full_size: bool  # whether the long tier was selected, which enlarges the system tests
    inputs: str  # see source_tree.Tree.inputs()

    @classmethod
    def from_json(cls, fields: dict[str, Any]) -> "Attempt":
        counts = Counts(**{name: int(count) for name, count in fields["counts"].items()})
        return cls(Outcome(fields["outcome"]), counts, float(fields["seconds"]),
                   fields["full_size"] is True, fields["inputs"])


class Results:
    def __init__(self, build: str, tree: source_tree.Tree) -> None:
        self.tree = tree
        self.key = f"{pathlib.Path(build).name}-{tree.source}"
        directory = os.environ.get("CFSGATE_RESULTS") or f"{build}/test-results"
        self.path = pathlib.Path(directory, f"{self.key}.json")
        self.tiers: dict[str, str] = {}  # of every entry, also of those that have not run
        self.listed_for = ""  # the digest of the loose files from which `tiers` was determined
        self.attempts: dict[str, list[Attempt]] = {}
        try:
            self._load(json.loads(self.path.read_bytes()))
        except FileNotFoundError:
            pass
        except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
            sys.exit(f"cannot read the test results in {self.path}: {error!r}; "
                     "copy the file again, or delete it to start over")

    def _load(self, stored: dict[str, Any]) -> None:
        if (stored["format"], stored["key"]) != (FORMAT, self.key):
            raise ValueError("they belong to another source tree or preset")
        self.tiers = dict(stored["tiers"])
        self.listed_for = stored["listed_for"]
        if not set(self.tiers.values()) <= HOW_TO_RUN.keys():
            raise ValueError("unknown tier")
        self.attempts = {name: [Attempt.from_json(one) for one in attempts]
                         for name, attempts in stored["attempts"].items()}

    def list_entries(self, tiers: dict[str, str]) -> None:
        """A build can lack entries, so only a changed test file or document removes one."""
        if self.listed_for != self.tree.loose_digest:
            self.tiers = {name: tier for name, tier in self.tiers.items()
                          if not source_tree.SYSTEM_ENTRY.match(name)}
        self.tiers |= tiers
        self.listed_for = self.tree.loose_digest

    def add(self, name: str, attempt: Attempt) -> None:
        self.attempts.setdefault(name, []).append(attempt)
        self.save()

    def save(self) -> None:
        stored = {"format": FORMAT, "key": self.key, "tiers": self.tiers,
                  "listed_for": self.listed_for, "attempts": self.attempts}
        self.path.parent.mkdir(parents=True, exist_ok=True)
        new = self.path.with_suffix(".new")
        with new.open("w", encoding="utf-8") as file:
            file.write(json.dumps(stored, default=vars))
            file.flush()
            os.fsync(file.fileno())
        new.replace(self.path)

    def _valid(self, name: str) -> list[Attempt]:
        return [one for one in self.attempts.get(name, []) if one.inputs == self.tree.inputs(name)]

    def latest(self, name: str, full_size: bool) -> Attempt | None:
        """The attempt that decides. A failure counts at any size, a pass only at its own."""
        any_size = not source_tree.SYSTEM_ENTRY.match(name)
        for one in reversed(self._valid(name)):
            fits = any_size or one.full_size == full_size
            if one.outcome == Outcome.FAILED or (fits and one.outcome != Outcome.NOT_RUN):
                return one
        return None

    def outcome(self, name: str) -> Outcome:
        attempt = self.latest(name, full_size=True)
        return attempt.outcome if attempt else Outcome.NOT_RUN

    def complete(self) -> bool:
        return (self.listed_for == self.tree.loose_digest
                and {self.outcome(name) for name in self.tiers} == {Outcome.PASSED})

    def _line(self, name: str) -> str:
        attempt = self.latest(name, full_size=True)
        line = f"{self.outcome(name):9}  {self.tiers[name]:7}  {name}"
        if attempt is None:
            return line
        notes = [f"{attempt.seconds:.0f} s"]
        if attempt.counts.expected_failures:
            notes.append(f"expected failures: {attempt.counts.expected_failures}")
        others = collections.Counter(one.outcome for one in self._valid(name) if one is not attempt)
        notes += [f"other attempts that {outcome}: {others[outcome]}"
                  for outcome in (Outcome.FAILED, Outcome.TIMED_OUT) if others[outcome]]
        if earlier := sum(one.outcome == Outcome.FAILED and one.inputs != attempt.inputs
                          for one in self.attempts[name]):
            notes.append(f"attempts that failed before a change: {earlier}")
        return f"{line} ({'; '.join(notes)})"

    def listing(self) -> str:
        lines = [f"source {self.tree.source}, tests and documents {self.tree.loose_digest}", ""]
        totals = ["", "tier   " + "".join(f"{title:>11}" for title in (*Outcome, "minutes"))]
        for tier in HOW_TO_RUN:
            names = sorted(name for name in self.tiers if self.tiers[name] == tier)
            lines += map(self._line, names)
            found = collections.Counter(map(self.outcome, names))
            seconds = sum(one.seconds for name in names if (one := self.latest(name, True)))
            totals.append(f"{tier:7}" + "".join(f"{found[outcome]:11}" for outcome in Outcome)
                          + f"{seconds / 60:11.0f}")
        if not self.tiers:
            return "\n".join([*lines, "incomplete: no test has run on this source tree"])
        if self.listed_for != self.tree.loose_digest:
            totals.append("a test file or document has changed, so this list may lack entries")
        passed = sum(self.outcome(name) == Outcome.PASSED for name in self.tiers)
        return "\n".join([*lines, *totals, f"{'complete' if self.complete() else 'incomplete'}: "
                          f"{passed} of {len(self.tiers)} entries have passed at full size"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tracked", action="store_true",
                        help="list the results of the tree without its untracked files")
    parser.add_argument("build")
    options = parser.parse_args()
    results = Results(os.path.abspath(options.build), source_tree.identify(options.tracked))
    print(results.listing())
    return 0 if results.complete() else INCOMPLETE


if __name__ == "__main__":
    sys.exit(main())
