# SPDX-License-Identifier: Apache-2.0
"""An idle daemon sleeps. `scripts/bench idle` measures a cluster member."""
import pathlib
import re
import time

import pytest

import cfs
from harness.shadows import Shadow
from harness.sqlite_writer import SqliteWriter

pytestmark = pytest.mark.ci

QUIET_SECONDS = 1.5


def wake_ups(daemon):
    return [re.search(r"^voluntary_ctxt_switches:.*", path.read_text(), re.MULTILINE)[0]
            for path in sorted(pathlib.Path(f"/proc/{daemon.pid}/task").glob("*/status"))]


def await_sleep(daemon):
    def is_quiet():
        try:
            before = wake_ups(daemon)
            time.sleep(QUIET_SECONDS)  # that nothing happens is the subject
            return wake_ups(daemon) == before
        except (FileNotFoundError, ProcessLookupError):  # a thread has exited
            return False
    cfs.wait_for(is_quiet, "no thread wakes up", 20)


def test_a_standalone_daemon_sleeps_until_config_db_must_follow(make_daemon):
    with make_daemon(arguments=("--config-db", "keep")) as daemon:
        await_sleep(daemon)
        cfs.write(daemon.path("file"), b"saved while it slept")
        copy = pathlib.Path(daemon.state, "config.db")
        cfs.wait_for(lambda: b"saved while it slept" in copy.read_bytes(), "the copy follows")


def test_the_shadow_sleeps_until_pmxcfs_writes():
    shadow = Shadow()
    writer = SqliteWriter(shadow.source)
    try:
        writer.save("first", b"1")
        shadow.start()
        await_sleep(shadow)
        before = shadow.last_record()
        writer.save("second", b"2")
        cfs.wait_for(lambda: shadow.last_record() > before, "it records without being asked")
    finally:
        writer.kill()
        shadow.remove()
