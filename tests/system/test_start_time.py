# SPDX-License-Identifier: Apache-2.0
"""Proxmox VE drops its cached files only if `starttime` in .version changes."""
import json
import os
import time

import pytest

import cfs

RECORD = "starttime"


def start_time(daemon):
    daemon.start()
    version = json.loads(cfs.read(daemon.path(".version")))
    daemon.stop()
    return version["starttime"]


def test_it_increases_with_every_quick_restart(make_daemon):
    daemon = make_daemon()
    times = [start_time(daemon) for _ in range(6)]
    assert times == sorted(set(times))


@pytest.mark.parametrize("lost", ["run", "state"], ids=["reboot", "state-directory-restored"])
def test_it_increases_after_the_clock_is_set_back(make_daemon, lost):
    daemon = make_daemon()
    ahead = int(time.time()) + 3600
    for directory in (daemon.run, daemon.state):
        cfs.write(f"{directory}/{RECORD}", b"%d\n" % ahead)
    assert start_time(daemon) == ahead + 1
    os.unlink(f"{getattr(daemon, lost)}/{RECORD}")
    assert start_time(daemon) == ahead + 2


@pytest.mark.parametrize("content", [b"", b"soon\n", b"4294967295\n"])
def test_a_corrupt_record_is_replaced(make_daemon, content):
    daemon = make_daemon()
    cfs.write(f"{daemon.state}/{RECORD}", content)
    before = int(time.time())
    started = start_time(daemon)
    assert before - 1 <= started <= time.time()
    assert cfs.read(f"{daemon.state}/{RECORD}") == b"%d\n" % started
