# SPDX-License-Identifier: Apache-2.0
"""Counts what happened in a series of faults, and formats the report."""
import collections
import itertools
import textwrap

from random_faults import checks
from random_faults.client import OK
from random_faults.excuses import Excuse
from random_faults.expected import Manner, after_late_daemon

LATE = "restarts of all in which a daemon was away for over 10 s"


class Tally(collections.Counter):
    """The keys are kinds of operation, broken promises, rows of Excuse, and the totals that
    report() names. The totals include what an excuse covers."""
    longest_absence = 0

    def add(self, other):
        self.update(other)
        self.longest_absence = max(self.longest_absence, other.longest_absence)

    def add_fault(self, operations, files, forks, expected):
        self["faults"] += 1
        self["forks"] += len(forks)
        self["lost increments"] += sum(checks.is_lost_increment(one, files) for one in operations)
        self.update(one.kind for one in operations if one.result == OK)
        manners = {one.node: one.manner for one in expected.absences
                   if expected.only_pauses or expected.restarts_all}
        for one in operations:
            if one.has_failed and one.interface == "fuse":
                self["failed FUSE calls"] += 1
                self[manners.get(one.node)] += 1
        if expected.restarts_all:
            self[LATE] += bool(after_late_daemon(expected.absences))
            self.longest_absence = max(self.longest_absence,
                                       *(one.end - one.begin for one in expected.absences))

    def add_open_files(self, events):
        self.update(f"{one.kind} ({'open files' if one.result == OK else 'stale'})"
                    for one in events if one.result in (OK, "ESTALE") and one.kind != "quiet")

    def add_findings(self, findings):
        """Returns those without an excuse."""
        findings = list(findings)
        problems = [one for one in findings if not one.excuse]
        self.update(one.excuse or one.promise for one in findings)
        self["broken promises"] += len(problems)
        return problems

    def _lines(self):
        totals = ("faults", LATE, "broken promises", "forks", "lost increments",
                  "failed FUSE calls")
        yield from (f"{self[name]:7}  {name}" for name in totals)
        yield from (f"{self[manner]:7}    on a node with a {manner.value}" for manner in Manner)
        yield f"{self[None]:7}    in other faults"
        yield f"{self.longest_absence:7.1f}  seconds of the longest absence in a restart of all"
        others = (f"{count} {name}" for name, count in self.items()
                  if isinstance(name, str) and name not in totals)
        yield textwrap.fill("Also counted: " + "; ".join(others), 100, subsequent_indent="  ")
        yield "Accepted despite a promise:"
        for limit, rows in itertools.groupby(Excuse, lambda row: row.limit):
            yield f"  {limit}"
            yield from (f"{self[row]:7}  {row.case}" for row in rows)

    def report(self):
        return "\n".join(self._lines())
