#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the tiers in CFSGATE_TIERS, keeps each entry's result, and prints a summary by tier.

Up to two system test files that failed only by waiting run once more, alone. If they pass then, the
run passes, and the summary counts them as retried. Nothing else is retried, not even by --resume.
"""
import argparse
import collections
import os
import pathlib
import re
import signal
import sys
import textwrap
from collections.abc import Sequence

import changed_tests
import ctest_driver
import source_tree
from kept_results import Attempt, Outcome, Results
from tier_summary import HOW_TO_RUN, Counts, after_retry, count_entry, format_summary, results_file

RETRIES_MAX = 2
LINTERS = {"check.lint", "check.lint_python"}
# A wait that ended for one of these causes is not the fault of a busy machine.
CRASH = re.compile(
    r"(?:Address|Thread|Leak|UndefinedBehavior)Sanitizer|runtime error:|SUMMARY: \w+Sanitizer"
    r"|broken invariant|Segmentation fault|Subprocess aborted|terminate called|double free"
    r"|the daemon died|SIGSEGV|SIGABRT|SIGBUS", re.IGNORECASE)
# tests/system/conftest.py prints one such line for each cause.
CAUSE = re.compile(r"^cause of failure: (\w+)$", re.MULTILINE)
# The lines in which GoogleTest, pytest and the sanitizers name what has failed.
FAILURE = re.compile(r"^(?:\S+: Failure\n.*\n.*|\[  FAILED  \] .* ms\)|(?:FAILED|ERROR|SUMMARY:) .*)$",
                     re.MULTILINE)
FAILURES_SHOWN_MAX = 6


def is_build(name: str) -> bool:
    """A build runs whenever an entry requires it, so its result is not kept."""
    return name.startswith("build.")


def outcome_of(ended: ctest_driver.Ended, counts: Counts) -> Outcome:
    if not counts.failed:
        return Outcome.NOT_RUN if counts.not_run else Outcome.PASSED
    causes = set(CAUSE.findall(ended.output))
    if not ended.started or causes == {"prerequisite"}:
        return Outcome.NOT_RUN
    if causes - {"prerequisite"} == {"waiting"} and not CRASH.search(ended.output):
        return Outcome.TIMED_OUT
    return Outcome.FAILED


class Run:
    def __init__(self, build: str, built_from: str | None) -> None:
        self.build = build
        self.tiers = set((os.environ.get("CFSGATE_TIERS") or "default").split(","))
        tree = source_tree.identify()
        tree.source = built_from or tree.source
        self.results = Results(build, tree)
        self.entries = ctest_driver.inventory(build)
        now = source_tree.identify()  # after a change, the entries may be those of another tree
        if (now.source, now.loose_digest) == (tree.source, tree.loose_digest):
            self.results.list_entries({name: entry.tier for name, entry in self.entries.items()
                                       if not is_build(name)})
        self.counts: dict[str, Counts] = {}
        self.timed_out: set[str] = set()
        self.logs: dict[str, list[str]] = collections.defaultdict(list)
        self.failures: dict[str, list[str]] = {}

    def select(self, since: str | None) -> set[str]:
        names = {name for name, entry in self.entries.items()
                 if entry.tier in self.tiers and not is_build(name)}
        if since:
            os.environ["CFSGATE_LINT_SINCE"] = since
            optional = {name for name in names if self.entries[name].tier == "ci"} - LINTERS
            names -= optional - changed_tests.select(optional, changed_tests.changed_files(since))
        return names

    def take_finished(self, names: set[str]) -> set[str]:
        """Counts the entries that an earlier run has finished, and returns the others."""
        for name in sorted(names):
            kept = self.results.latest(name, "long" in self.tiers)
            if kept and kept.outcome != Outcome.TIMED_OUT:
                self.counts[name] = kept.counts
                if kept.outcome == Outcome.FAILED:
                    self.logs[name].append("in an earlier run; --resume does not repeat it")
        if self.counts:  # the list of entries can change although none has to run
            self.results.save()
        print(f"resuming: {len(self.counts)} of {len(names)} entries are finished", flush=True)
        return names - self.counts.keys()

    def execute(self, names: set[str], arguments: Sequence[str]) -> None:
        for name in names:
            pathlib.Path(results_file(self.build, name)).unlink(missing_ok=True)
        builds = {build for name in names for build in self.entries[name].builds}
        others = "|".join(map(re.escape, sorted(self.entries.keys() - names - builds)))
        ctest_driver.run(self.build, [*arguments, "-E", f"^({others})$"], self._ended)

    def _ended(self, ended: ctest_driver.Ended) -> None:
        name = ended.name
        counts = count_entry(results_file(self.build, name), ended.passed, self.entries[name].tests)
        outcome = outcome_of(ended, counts)
        if counts.failed:
            which = "second" if name in self.timed_out else "first"
            log = pathlib.Path(self.build, "Testing/failures", f"{name}.{which}.txt")
            log.parent.mkdir(parents=True, exist_ok=True)
            log.write_text(ended.output, encoding="utf-8")
            self.logs[name].append(str(log))
            self.failures[name] = FAILURE.findall(ended.output)[:FAILURES_SHOWN_MAX]
        if name in self.timed_out:
            counts = after_retry(self.counts[name], counts)
        if outcome == Outcome.TIMED_OUT:
            self.timed_out.add(name)
        self.counts[name] = counts
        self._keep(name, Attempt(outcome, counts, ended.seconds, "long" in self.tiers,
                                 self.results.tree.inputs(name)))

    def _keep(self, name: str, attempt: Attempt) -> None:
        if is_build(name) or (name in LINTERS and os.environ.get("CFSGATE_LINT_SINCE")):
            return
        now = source_tree.identify()
        if (now.source, now.inputs(name)) != (self.results.tree.source, attempt.inputs):
            print(f"not keeping the result of {name}: the source tree changed during the run")
        else:
            self.results.add(name, attempt)

    def retry(self) -> None:
        if len(self.timed_out) <= RETRIES_MAX:
            for name in sorted(self.timed_out):
                print(f"retrying alone: {name}", flush=True)
                self.execute({name}, [])

    def summarize(self) -> None:
        if self.tiers == HOW_TO_RUN.keys():
            print(f"\n{self.results.listing()}")
        print(f"\nresults: {self.results.path}")
        for name, logs in self.logs.items():
            verdict = "failed" if self.counts[name].failed else "retried"
            print(f"{verdict}: {name}: {', '.join(logs)}")
            for failure in self.failures.get(name, []):
                print(textwrap.indent(failure, "    "))
        if reason := os.environ.get("CFSGATE_CANNOT_MOUNT"):
            omitted = sum(one.not_run for one in self.counts.values() if not one.failed)
            print(f"not run: {omitted} tests that need a mount or a namespace: {reason}")
        by_tier: dict[str, Counts] = collections.defaultdict(Counts)
        for name, entry in self.entries.items():
            if name in self.counts or not is_build(name):
                by_tier[entry.tier] += self.counts.get(name, Counts(not_run=entry.tests))
        print(format_summary(by_tier))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--resume", action="store_true", help="omit the entries that are finished")
    parser.add_argument("--complete", action="store_true",
                        help="fail unless every entry of every tier has passed")
    parser.add_argument("--since", metavar="COMMIT",
                        help="of the ci tier, run only the test files changed since this commit")
    parser.add_argument("--built-from", metavar="DIGEST",
                        help="the output of source_tree.py before the build")
    parser.add_argument("directory", help="the build whose tests run")
    parser.add_argument("arguments", nargs=argparse.REMAINDER, help="for ctest")
    options = parser.parse_args()
    os.environ.pop("GTEST_FILTER", None)  # a part of a program would pass for all of it
    run = Run(os.path.abspath(options.directory), options.built_from)
    names = run.select(options.since)
    if options.resume:
        matching = ctest_driver.registered(run.build, options.arguments)
        names = run.take_finished(names & matching.keys())
    if names:
        run.execute(names, options.arguments)
        run.retry()
    if not run.counts:
        sys.exit("no test is selected")
    run.summarize()
    failed = any(counts.failed for counts in run.counts.values())
    return int(failed or (options.complete and not run.results.complete()))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("interrupted; --resume continues the run", file=sys.stderr)
        sys.exit(128 + signal.SIGINT)
