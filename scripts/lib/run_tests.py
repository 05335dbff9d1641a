#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs ctest and prints, for each tier, how many tests passed, failed, were retried or did not run.

CFSGATE_TIERS selects the tiers, separated by commas.

Up to two system test files that failed run once more, alone. If they pass then, the run passes, and
the summary counts them as retried. Nothing else is retried: no unit test, check or simulation, and
no failure that shows lost or wrong data, a crash or a sanitizer report.
"""
import argparse
import collections
import json
import os
import pathlib
import re
import subprocess
import sys
import xml.etree.ElementTree as ElementTree

import changed_tests
from tier_summary import Counts, after_retry, count_entry, format_summary, results_file

UNSTABLE_MAX = 2

# Texts after which a repetition would only hide something.
FINDINGS = re.compile(
    r"(?:Address|Thread|Leak|UndefinedBehavior)Sanitizer|runtime error:|SUMMARY: \w+Sanitizer"
    r"|broken invariant|Segmentation fault|Subprocess aborted|terminate called|double free"
    r"|the daemon died|SIGSEGV|SIGABRT|SIGBUS", re.IGNORECASE)
# Tests whose assertions are about data. Only when all that failed in them was a wait are they
# repeated; tests/system/conftest.py prints the line that says so.
DATA = re.compile(
    r"^(?:[at]san\.|system\.(?:backup|cluster\w*|compat\w*|fault_table|faults|fuse_suites|history|import|kill"
    r"|linearizability|nfs_restart|nfs_suites|overwrite|peer|power|pve_\w*|races|recovery|replace"
    r"|storage\w*|visibility)(?:\.|$))")
SYSTEM = re.compile(r"^(?:[at]san\.)?system\.")
ONLY_WAITED = "failed: only by waiting too long"
ALSO_OTHERWISE = "failed: not only by waiting"


def may_repeat(name, output):
    """Whether the failure can have come from a busy machine."""
    if not SYSTEM.match(name) or FINDINGS.search(output):
        return False
    return not DATA.match(name) or (ONLY_WAITED in output and ALSO_OTHERWISE not in output)


def run_ctest(directory, arguments):
    """The exit code, the names of the entries that ran, and {name: output} of those that failed."""
    report = os.path.join(directory, "Testing", "report.xml")
    if os.path.exists(report):
        os.remove(report)
    code = subprocess.call(["ctest", "--test-dir", directory, *arguments, "--output-junit", report,
                            "--test-output-size-failed", "100000000"], stdin=subprocess.DEVNULL)
    if not os.path.exists(report):
        return code or 1, [], {}
    cases = ElementTree.parse(report).getroot().findall("testcase")
    # An entry whose program or fixture is missing has the status "notrun": that is a failure too.
    failed = {case.get("name"): case.findtext("system-out") or ""
              for case in cases if case.get("status") != "run"}
    return code, [case.get("name") for case in cases], failed


def listed_property(test, name):
    return next((one["value"] for one in test.get("properties", []) if one["name"] == name), [])


def tier_of(test: dict) -> str:
    return next((tier for tier in ("long", "ci") if tier in listed_property(test, "LABELS")), "default")


def inventory(directory):
    """{name: (tier, number of tests)} of every entry, selected or not, and {name: the builds that it requires}.

    A program that did not run counts as one test.
    """
    listed = subprocess.run(["ctest", "--test-dir", directory, "--show-only=json-v1"], check=True,
                            stdout=subprocess.PIPE).stdout
    tests = json.loads(listed)["tests"]
    entries = {test["name"]: (tier_of(test), 1) for test in tests}
    with open(os.path.join(directory, "Testing", "system-tests.json"), encoding="utf-8") as file:
        entries |= {name: (entry["tier"], entry["tests"]) for name, entry in json.load(file).items()}
    return entries, {test["name"]: listed_property(test, "FIXTURES_REQUIRED") for test in tests}


def selected(entries, builds, since):
    """The entries of the selected tiers, and the builds that they require."""
    tiers = (os.environ.get("CFSGATE_TIERS") or "default").split(",")
    names = {name for name, (tier, _) in entries.items() if tier in tiers and not name.startswith("build.")}
    if since:
        optional = {name for name in names if entries[name][0] == "ci"}
        names -= optional - changed_tests.select(optional, changed_tests.changed_files(since))
    return names.union(*(builds[name] for name in names))


def keep(folder, name, which, output):
    os.makedirs(folder, exist_ok=True)
    path = os.path.join(folder, f"{name}.{which}.txt")
    with open(path, "w", encoding="utf-8") as file:
        file.write(output)
    return path


def run(directory, arguments, since):
    directory = os.path.abspath(directory)
    kept = os.path.join(directory, "Testing", "failures")
    entries, builds = inventory(directory)
    chosen = selected(entries, builds, since)
    # The files of the other tiers stay, because CI runs one tier after the other.
    for name in chosen:
        for path in (results_file(directory, name), f"{kept}/{name}.first.txt", f"{kept}/{name}.second.txt"):
            pathlib.Path(path).unlink(missing_ok=True)

    def count(name, failed):
        return count_entry(results_file(directory, name), name not in failed, entries[name][1])

    if since:
        os.environ["CFSGATE_LINT_SINCE"] = since
    exclusion = "|".join(map(re.escape, sorted(entries.keys() - chosen)))
    code, ran, failed = run_ctest(directory, [*arguments, "-E", f"^({exclusion})$"])
    if code != 0 and not failed:
        return code
    counts = {name: count(name, failed) for name in ran}
    logs = {name: keep(kept, name, "first", output) for name, output in failed.items()}
    if len(failed) <= UNSTABLE_MAX and all(may_repeat(name, output) for name, output in failed.items()):
        for name in failed:
            print(f"retrying alone: {name}", flush=True)
            if os.path.exists(results_file(directory, name)):
                os.remove(results_file(directory, name))
            again, _, outputs = run_ctest(directory, ["--output-on-failure", "--no-tests=error",
                                                      "-R", f"^{re.escape(name)}$"])
            if again != 0:
                logs[name] += ", " + keep(kept, name, "second", outputs.get(name, ""))
            counts[name] = after_retry(counts[name], count(name, [name] if again else []))

    print()
    for name, log in logs.items():
        print(f"{'failed' if counts[name].failed else 'retried'}: {name}: {log}")
    by_tier = collections.defaultdict(Counts)
    for name, (tier, tests) in entries.items():
        by_tier[tier] += counts.get(name, Counts(not_run=tests))
    print(format_summary(by_tier))
    return 1 if any(one.failed for one in counts.values()) else 0


def self_test():
    """A finding is never repeated, whichever test it is in."""
    cases = [
        ("system.daemon", "AssertionError: assert 3 == 4", True),
        ("system.daemon", "==7==ERROR: AddressSanitizer: heap-use-after-free", False),
        ("system.daemon", "WARNING: ThreadSanitizer: data race", False),
        ("system.daemon", "a.cc:3:1: runtime error: signed integer overflow", False),
        ("system.daemon", "AssertionError: the daemon died during a test", False),
        ("unit.store_test", "***Exception: Segmentation fault", False),
        ("unit.store_test", "Expected equality of these values", False),
        ("asan.unit.store_test", ONLY_WAITED, False),
        ("system.power.long", "AssertionError: acknowledged file 17 is gone", False),
        ("system.power", "AssertionError: acknowledged file 17 is gone", False),
        ("system.power", f"not within 10 s: the mount\n{ONLY_WAITED}", True),
        ("system.power", f"{ONLY_WAITED}\nrun: terminate called without", False),
        ("asan.system.daemon", f"{ONLY_WAITED}\n{ALSO_OTHERWISE}", False),
        ("simulation.short", "trees differ", False),
        ("random.short", "the tree is not the model's", False),
    ]
    wrong = [(name, text) for name, text, expected in cases if may_repeat(name, text) != expected]
    for name, text in wrong:
        print(f"self-test: {name} with {text!r}: judged wrongly")
    print(f"self-test: {len(cases)} cases, {len(wrong)} wrong")
    return 1 if wrong else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--self-test", action="store_true", help="check this script itself")
    parser.add_argument("--since", metavar="COMMIT",
                        help="run only the ci tests that the changes since this commit need")
    parser.add_argument("directory", nargs="?", help="the build whose tests run")
    parser.add_argument("arguments", nargs=argparse.REMAINDER, help="for ctest")
    options = parser.parse_args()
    if options.self_test:
        return self_test()
    if not options.directory:
        parser.error("which build?")
    return run(options.directory, options.arguments, options.since)


if __name__ == "__main__":
    sys.exit(main())
