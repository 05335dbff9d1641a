# SPDX-License-Identifier: Apache-2.0
"""After real tools, undo returns to the state before the last command, or refuses."""
import collections

import pytest

import cfs
import machines
from harness import file_tools, prerequisites
from harness.shadows import beside_pmxcfs

pytestmark = pytest.mark.needs(*map(prerequisites.program,
                                    ("ed", "git", "patch", "rsync", "sudo", "unzip", "vim")))

# Each tool is the last one of one sequence.
ROUND = len(file_tools.TOOLS + file_tools.LAST_TOOLS)
ASKING = sum(tool.may_ask for tool in file_tools.TOOLS)
SHARD = 250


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
@pytest.mark.seconds(900)
@pytest.mark.parametrize("start", range(0, 2000, SHARD), ids="from_{:04}".format)
def test_many_sequences(start):
    counts, wrong = collections.Counter(), []
    for first in range(start, start + SHARD, 25):
        more, described = on_a_mount(range(first, first + 25), pauses=True)
        counts += more
        wrong += described
    print(dict(counts))
    assert not wrong


@pytest.mark.pmxcfs
@pytest.mark.seconds(1200)
@pytest.mark.needs(machines.why_not, prerequisites.pmxcfs)
def test_in_shadow_mode():
    with beside_pmxcfs() as shadow:
        def undo(path):
            shadow.await_recording()
            return shadow.client("undo", path, check=False)
        counts, wrong = file_tools.run_sequences(
            range(3 * ROUND), shadow.node.tree,
            lambda script: shadow.node.exec("bash", "-c", script).stdout, undo, mount="/etc/pve",
            is_marked=False, pauses=True)
    print(dict(counts))
    assert not wrong
    assert counts["right"] > counts["refused"]
