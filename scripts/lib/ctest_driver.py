# SPDX-License-Identifier: Apache-2.0
"""Lists the entries of a CTest project, and runs them, reporting each as soon as it ends.

CTest writes its report files only at the end of a run, so the results come from its verbose output.
There, each line that a test prints starts with the test's number, and cannot pass for a result.
"""
import collections
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence

OUTPUT = re.compile(r"(\d+): (.*)", re.DOTALL)
START = re.compile(r" *Start +\d+: ")
RESULT = re.compile(r" *\d+/(\d+) Test +#(\d+): (\S+) \.*(?:   |\*\*\*)(Passed|Not Run|)")
SECONDS = re.compile(r"([\d.]+) sec$")


@dataclasses.dataclass(frozen=True)
class Entry:
    tier: str
    tests: int  # a program that has not run counts as one test
    builds: Sequence[str]  # the entries that must run first


@dataclasses.dataclass(frozen=True)
class Ended:
    name: str
    passed: bool
    started: bool  # false if its program or its build is missing
    seconds: float
    output: str


def registered(build: str, arguments: Sequence[str] = ()) -> dict[str, Entry]:
    """The entries that CTest would run with these arguments."""
    listed = subprocess.run(["ctest", "--test-dir", build, *arguments, "--show-only=json-v1"],
                            check=True, stdout=subprocess.PIPE).stdout
    entries = {}
    for test in json.loads(listed)["tests"]:
        properties = {one["name"]: one["value"] for one in test.get("properties", [])}
        labels = properties.get("LABELS", [])
        tier = next((tier for tier in ("long", "ci") if tier in labels), "default")
        entries[test["name"]] = Entry(tier, 1, properties.get("FIXTURES_REQUIRED", []))
    return entries


def inventory(build: str) -> dict[str, Entry]:
    """Every entry, also the system tests of the tiers that are not selected."""
    entries = registered(build)
    system = json.loads(pathlib.Path(build, "Testing/system-tests.json").read_bytes())
    for name, one in system.items():
        builds = entries[name].builds if name in entries else []
        entries[name] = Entry(one["tier"], one["tests"], builds)
    return entries


def _descendants(pid: int) -> Iterator[int]:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has exited
        for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                for child in map(int, (thread / "children").read_text("ascii").split()):
                    yield child
                    yield from _descendants(child)


def _interrupt(ctest: subprocess.Popen[bytes]) -> None:
    """Signals the processes that Ctrl-C would reach, because CTest passes no signal on."""
    processes = list(_descendants(ctest.pid))
    ctest.kill()
    for pid in processes:
        with contextlib.suppress(ProcessLookupError):
            if os.getpgid(pid) == os.getpgrp():
                os.kill(pid, signal.SIGINT)


def run(build: str, arguments: Sequence[str], report: Callable[[Ended], None]) -> None:
    """Shows the progress and the output of failures. Exits if CTest itself fails."""
    outputs: dict[str, list[str]] = collections.defaultdict(list)
    passes: list[bool] = []
    total = None
    os.environ.pop("CTEST_OUTPUT_ON_FAILURE", None)  # it prints a test's lines without the number
    with subprocess.Popen(["ctest", "--test-dir", build, "--verbose", *arguments],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as ctest:
        try:
            for line in (raw.decode(errors="replace") for raw in ctest.stdout or ()):
                if printed := OUTPUT.match(line):
                    outputs[printed[1]].append(printed[2])
                elif START.match(line):
                    print(line, end="", flush=True)
                elif result := RESULT.match(line):
                    total, seconds = int(result[1]), SECONDS.search(line)
                    ended = Ended(result[3], result[4] == "Passed", result[4] != "Not Run",
                                  float(seconds[1]) if seconds else 0,
                                  line + "".join(outputs.pop(result[2], [])))
                    passes.append(ended.passed)
                    report(ended)
                    print(line if ended.passed else ended.output, end="", flush=True)
        except BaseException:
            _interrupt(ctest)
            raise
    if len(passes) != total or (ctest.returncode != 0 and all(passes)):
        sys.exit(f"ctest exited with {ctest.returncode} after {len(passes)} entries")
