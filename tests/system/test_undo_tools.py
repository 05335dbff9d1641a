# SPDX-License-Identifier: Apache-2.0
"""After real tools, undo returns to the state before the last command, or refuses."""
import collections
import contextlib
import os

import pytest

import cfs
import cluster
import machines
from harness import file_tools, prerequisites
from harness.shadows import NodeShadow

pytestmark = pytest.mark.needs(*map(prerequisites.program,
                                    ("ed", "git", "patch", "rsync", "sudo", "unzip", "vim")))

# Each tool is the last one of one sequence.
ROUND = len(file_tools.TOOLS + file_tools.LAST_TOOLS)
ASKING = sum(tool.may_ask for tool in file_tools.TOOLS)


def on_a_mount(seeds, pauses=False):
    with cfs.Daemon() as daemon:
        return file_tools.run_sequences(
            seeds, daemon.mount, lambda script: cfs.run("bash", "-c", script, timeout=120).stdout,
            lambda path: daemon.client("undo", path, check=False), pauses=pauses)


@pytest.mark.ci
@pytest.mark.seconds(300)
def test_each_tool():
    counts, wrong = on_a_mount(range(ROUND))
    assert not wrong
    assert 0 < counts["refused"] <= ASKING


@pytest.mark.long
@pytest.mark.seconds(3600)
def test_many_sequences():
    counts, wrong = collections.Counter(), []
    for first in range(0, 2000, 25):
        more, described = on_a_mount(range(first, first + 25), pauses=True)
        counts += more
        wrong += described
    print(dict(counts))
    assert not wrong


@pytest.mark.pmxcfs
@pytest.mark.seconds(1200)
@pytest.mark.needs(machines.why_not, prerequisites.pmxcfs)
def test_in_shadow_mode():
    with cluster.Cluster(1, daemon_command=cluster.forking(os.environ["CFSGATE_PEER"]),
                         agents=False) as ring:
        ring.start_daemons()

        def is_writable():
            with contextlib.suppress(OSError):
                os.makedirs(f"{ring[1].tree}/priv/lock", exist_ok=True)
                return True
            return False
        cfs.wait_for(is_writable, "pmxcfs has quorum", 60, every=0.2)
        shadow = NodeShadow(ring[1])

        def undo(path):
            shadow.await_recording()
            return shadow.client("undo", path, check=False)
        counts, wrong = file_tools.run_sequences(
            range(3 * ROUND), "/etc/pve", lambda script: ring[1].exec("bash", "-c", script).stdout,
            undo, is_marked=False, pauses=True)
    print(dict(counts))
    assert not wrong
    assert counts["right"] > counts["refused"]
