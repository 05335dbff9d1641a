# SPDX-License-Identifier: Apache-2.0
"""Counts test cases by tier and outcome, and formats the last lines of a test run."""
import dataclasses
import os
import xml.etree.ElementTree as ElementTree
from collections.abc import Mapping

HOW_TO_RUN = {
    "default": "scripts/test",
    "ci": "scripts/test --tier ci",
    "long": "scripts/test --long",
    "package": "scripts/test --tier package",
    "pmxcfs": "CFSGATE_PEER=FILE CFSGATE_PEER_ROOT=DIR scripts/test --tier pmxcfs",
    "proxmox": "CFSGATE_PEER=FILE CFSGATE_PEER_ROOT=DIR scripts/test --tier proxmox",
    "suites": "CFSGATE_SUITES=DIR scripts/test --tier suites",
}


@dataclasses.dataclass(frozen=True)
class Counts:
    """Each test case is in exactly one field."""
    passed: int = 0
    failed: int = 0
    retried: int = 0  # failed, then passed when its file ran again
    expected_failures: int = 0
    not_run: int = 0

    def __add__(self, other: "Counts") -> "Counts":
        pairs = zip(dataclasses.astuple(self), dataclasses.astuple(other))
        return Counts(*(left + right for left, right in pairs))


def count_entry(results: str, succeeded: bool, tests: int) -> Counts:
    """Counts a CTest entry that ran. `results` is its JUnit file, if it wrote one.

    An entry that failed always counts as a failure, even if it crashed or timed out before it
    reported a case, or after it reported them all.
    """
    try:
        cases = list(ElementTree.parse(results).iter("testcase"))
    except (FileNotFoundError, ElementTree.ParseError):
        return Counts(passed=tests) if succeeded else Counts(failed=1, not_run=tests - 1)
    # pytest lists a case twice if both the test and its teardown fail.
    outcomes = {(case.get("classname"), case.get("name")): _outcome(case) for case in cases}
    counts = sum(outcomes.values(), Counts(not_run=max(0, tests - len(outcomes))))
    return counts if succeeded or counts.failed else counts + Counts(failed=1)


def _outcome(case: ElementTree.Element) -> Counts:
    skipped = case.find("skipped")
    if case.find("failure") is not None or case.find("error") is not None:
        return Counts(failed=1)
    if skipped is not None:
        if skipped.get("message", "").startswith("not run: "):  # the machine cannot mount
            return Counts(not_run=1)
        expected = skipped.get("type") == "pytest.xfail"
        return Counts(expected_failures=1) if expected else Counts(failed=1)
    return Counts(not_run=1) if case.get("status") == "notrun" else Counts(passed=1)


def after_retry(first: Counts, second: Counts) -> Counts:
    """The counts of an entry that failed, then ran again."""
    if second.failed:
        return second
    retried = min(first.failed, second.passed)
    return dataclasses.replace(second, passed=second.passed - retried, retried=retried)


def results_file(build: str, name: str) -> str:
    return os.path.join(build, "Testing", "results", f"{name}.xml")


def format_summary(by_tier: Mapping[str, Counts]) -> str:
    lines = ["tier     passed  failed  retried  expected failures  not run  to run them"]
    for tier, command in HOW_TO_RUN.items():
        row = by_tier.get(tier, Counts())
        lines.append(f"{tier:7} {row.passed:7} {row.failed:7} {row.retried:8} "
                     f"{row.expected_failures:18} {row.not_run:8}  "
                     f"{command if row.not_run else ''}".rstrip())
    total = sum(by_tier.values(), Counts())
    lines.append(f"{total.passed} passed, {total.failed} failed")
    lines.append(f"{total.retried} retried, {total.expected_failures} expected failures, "
                 f"{total.not_run} not run")
    return "\n".join(lines)
