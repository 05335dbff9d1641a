# SPDX-License-Identifier: Apache-2.0
"""Fixtures: one daemon for each file of tests, a fresh directory of its tree for each test."""
import os
import re
import subprocess
import sys
import threading

import pytest

pytest.register_assert_rewrite("harness")

import cfs
import guest_tests
from harness import prerequisites

pytest_plugins = ["harness.selection"]

TEST_SECONDS_MAX = 120
causes_of_failure = set()


def pytest_configure(config):
    guest_tests.configure(config)
    # A test makes unrelated changes in quick succession, as a shell does. Under another name, the
    # daemon would take them for one command, and so for one edit.
    with open("/proc/self/comm", "w", encoding="ascii") as name:
        name.write("dash")


def pytest_collection_modifyitems(config, items):
    if not prerequisites.CANNOT_MOUNT:
        for item in items:
            item.add_marker(pytest.mark.needs(prerequisites.mounts))
    if config.option.collectonly:
        return
    for name in ("cfsgated", "cfsgate"):
        if not cfs.find_program(name):
            raise pytest.UsageError(f"{name} is not in CFSGATE_BUILD={cfs.build_directory()!r}")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item):
    """A test that hangs gets its daemons killed: what waits for them then fails."""
    marker = item.get_closest_marker("seconds")
    seconds = marker.args[0] if marker else TEST_SECONDS_MAX
    seconds *= 3 if _slow() else 1

    def expire():
        print(f"the test has exceeded its limit of {seconds} s; killing its processes", flush=True)
        cfs.abort_all()
    timer = threading.Timer(seconds, expire)
    timer.daemon = True
    timer.start()
    yield
    timer.cancel()


def _slow():
    return guest_tests.inside() or cfs.sanitized()


def _cause(error):
    if isinstance(error, pytest.fail.Exception) and str(error).startswith("missing prerequisite"):
        return "prerequisite"
    # By name, since the module of clusters is not on everybody's path.
    waited = (isinstance(error, (subprocess.TimeoutExpired, TimeoutError))
              or type(error).__name__ == "NotInTime")
    if not waited:
        return "other"
    # A wait in a cleanup must not hide the failure that came first.
    return _cause(error.__context__) if error.__context__ else "waiting"


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    report = outcome.get_result()
    if call.excinfo:
        report.cause = _cause(call.excinfo.value)  # the report carries it out of a guest kernel
    if report.failed:
        for daemon in cfs.live:
            report.sections.append((f"log of the daemon at {daemon.mount}", daemon.log()))


def pytest_runtest_logreport(report):
    if report.failed:
        causes_of_failure.add(getattr(report, "cause", "other"))


def pytest_terminal_summary(terminalreporter):
    """The high-availability stand-in's findings, and what scripts/lib/run_tests.py looks for."""
    for line in getattr(sys.modules.get("cluster"), "ha_reports", []):
        terminalreporter.write_line(f"high availability: {line}")
    for cause in sorted(causes_of_failure):
        terminalreporter.write_line(f"cause of failure: {cause}")


def pytest_sessionfinish():
    cfs.abort_all()


@pytest.fixture(scope="module")
def daemon():
    """The file's daemon. Stopped at the end, which also is a test."""
    instance = cfs.Daemon()
    instance.deaths = 0
    try:
        instance.start()
        yield instance
        assert instance.deaths == 0, "the daemon died during a test"
        instance.stop()
    finally:
        instance.remove()


@pytest.fixture
def mount(daemon):
    """The mount point; the daemon is started again if the test before has killed it."""
    if not daemon.alive():
        daemon.deaths += 1
        daemon.kill()
        daemon.start()
    return daemon.mount


@pytest.fixture
def folder(mount, request):
    """A fresh directory in the tree."""
    name = re.sub(r"[^A-Za-z0-9]+", "-", request.node.name)[:60].strip("-")
    path = os.path.join(mount, name)
    os.mkdir(path)
    return path


@pytest.fixture
def sized():
    """Scales a number of repetitions. A file that runs the test on a slow system overrides it."""
    return lambda count: count


@pytest.fixture
def make_daemon():
    """Makes daemons of the test's own, not started; removed at the end, whatever happened."""
    made = []

    def make(*arguments, **options):
        made.append(cfs.Daemon(*arguments, **options))
        return made[-1]

    yield make
    for daemon in made:
        daemon.remove()
