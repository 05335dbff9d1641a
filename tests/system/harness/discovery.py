# SPDX-License-Identifier: Apache-2.0
"""Collects the system tests and registers them with CTest, one entry per file, tier and build.

A test with the marker `separately` is an entry of its own.

CTest runs this before each run (ctest.cmake.in). It writes two files to BUILD/Testing:
system-tests.cmake has the entries of the selected tiers, and system-tests.json lists the entries of
all tiers, so that the summary can count what did not run.
"""
import argparse
import collections
import dataclasses
import json
import os
import re
import sys

import pytest

import cfs
from harness import tiers

SLOTS = {"host": 9, "guest": 1, "timers": 5, "background": 2}
# The slots that a file of each lane takes while it runs.
LANES = {
    "machine": {"host": 3},  # CPU-bound
    "cluster": {"host": 2},  # mostly waits for corosync or systemd
    "timers": {"host": 1, "timers": 1},  # waits for minutes at a time, as for HA's timeouts
    "guest": {"guest": 1},  # boots a user-mode kernel
    "background": {"background": 1},  # only computes, at the lowest priority
    "alone": {"host": 9, "guest": 1},  # measures time or needs all CPUs
}
# A file that needs every slot would otherwise wait until the end, and so would CPUs for timers.
PRIORITIES = {"alone": 2e6, "timers": 1e6}
# For fixtures, and for all tests of a file that have no limit of their own.
FILE_SECONDS = 900
SLOWDOWN = 3  # of a guest kernel or a sanitizer


def own_name(item):
    """The end of the name of a test's own entry, or an empty string if it runs with its file."""
    if not item.get_closest_marker("separately"):
        return ""
    return "." + re.sub(r"\W+", "_", item.name.removeprefix("test_")).strip("_")


@dataclasses.dataclass
class Entry:
    """One pytest process."""
    name: str
    tier: str
    build: str
    items: list
    sanitized: bool

    def lane(self):
        if self.sanitized:
            return "cluster"  # these check memory and threads, not time
        first = self.items[0]
        marker = first.get_closest_marker("lane")
        if marker:
            return marker.args[0]
        return "guest" if first.get_closest_marker("guest") else "machine"

    def slots(self):
        lane = self.lane()
        if lane not in LANES:
            raise ValueError(f"{self.items[0].path}: unknown lane '{lane}'")
        return LANES[lane]

    def timeout(self):
        limits = [item.get_closest_marker("seconds") for item in self.items]
        seconds = FILE_SECONDS + sum(limit.args[0] for limit in limits if limit)
        return int(seconds * (SLOWDOWN if self.sanitized or self.lane() == "guest" else 1))

    def selection(self):
        first = self.items[0]
        if own_name(first):
            return [f"{item.path}::{item.name}" for item in self.items]
        return ["-m", "not separately", str(first.path)]

    def cmake(self, results):
        first = self.items[0]
        command = [sys.executable, "-m", "pytest", "-q", "-rfEx", "-p", "no:cacheprovider",
                   f"--junitxml={results}/{self.name}.xml", f"--tier={tiers.tier_of(first)}",
                   *self.selection()]
        if self.lane() == "background":
            command = ["nice", "-n", "19", *command]
        properties = {
            "ENVIRONMENT": f"CFSGATE_BUILD={self.build};PYTHONDONTWRITEBYTECODE=1",
            "LABELS": "system",
            "TIMEOUT": self.timeout(),
            "RESOURCE_GROUPS": ",".join(f"{lane}:{n}" for lane, n in self.slots().items()),
            "COST": self.timeout() + PRIORITIES.get(self.lane(), 0),  # the highest starts first
            "FIXTURES_REQUIRED": f"build.{os.path.basename(self.build)}",
        }
        words = " ".join(f"[==[{word}]==]" for word in command)
        pairs = " ".join(f"{key} [==[{value}]==]" for key, value in properties.items())
        return (f"add_test({self.name} {words})\n"
                f"set_tests_properties({self.name} PROPERTIES {pairs})\n")


class Collector:
    """A pytest plugin that keeps every item, selected or not."""

    def __init__(self):
        self.items = []

    def pytest_itemcollected(self, item):
        self.items.append(item)


def collect():
    collector = Collector()
    code = pytest.main(["--collect-only", "--assert=plain", "-qqq", "-p", "no:cacheprovider",
                        cfs.HERE], [collector])
    if code not in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
        sys.exit("cannot collect the system tests")
    return collector.items


def entries_of(items, build, with_sanitizers):
    groups = collections.defaultdict(list)
    for item in items:
        stem = item.path.stem.removeprefix("test_")
        groups[stem, tiers.tier_of(item), own_name(item)].append(item)
    for (stem, tier, own), group in groups.items():
        name = f"system.{stem}" + ("" if tier == tiers.DEFAULT else f".{tier}") + own
        marker = group[0].get_closest_marker("sanitizers")
        if with_sanitizers and marker:
            applicable = [one for one in group if not one.get_closest_marker("without_sanitizers")]
            for preset in marker.args:
                other = os.path.join(os.path.dirname(build), preset)
                runs_in = "long" if tier in (tiers.DEFAULT, "ci") else tier
                yield Entry(f"{preset}.{name}", runs_in, other, applicable, sanitized=True)
        yield Entry(name, tier, build, group, sanitized=False)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--with-sanitizers", action="store_true",
                        help="also register files against the sanitizer builds next to BUILD")
    options = parser.parse_args()
    build = cfs.build_directory()
    entries = list(entries_of(collect(), build, options.with_sanitizers))
    output = os.path.join(build, "Testing")
    os.makedirs(output, exist_ok=True)
    with open(f"{output}/system-tests.cmake", "w", encoding="utf-8") as file:
        file.writelines(entry.cmake(f"{output}/results") for entry in entries
                        if entry.tier in tiers.selected())
    with open(f"{output}/system-tests.json", "w", encoding="utf-8") as file:
        json.dump({entry.name: {"tier": entry.tier, "tests": len(entry.items)}
                   for entry in entries}, file)
    with open(f"{output}/lanes.json", "w", encoding="utf-8") as file:
        lanes = {lane: [{"id": "0", "slots": slots}] for lane, slots in SLOTS.items()}
        json.dump({"version": {"major": 1, "minor": 0}, "local": [lanes]}, file)


if __name__ == "__main__":
    main()
