# SPDX-License-Identifier: Apache-2.0
"""After real tools, undo reverses the last command, names what it leaves, or refuses."""
import collections

import pytest

import cfs
import machines
from harness import file_tools, prerequisites
from harness.shadows import beside_pmxcfs
from harness.undo_oracle import EXACT, PARTIAL, REFUSED

pytestmark = pytest.mark.needs(*map(prerequisites.program,
                                    ("ed", "git", "patch", "rsync", "sudo", "unzip", "vim")))

# Each tool is the last one of one sequence.
ROUND = len(file_tools.TOOLS + file_tools.LAST_TOOLS)
ASKING = sum(tool.may_ask for tool in file_tools.TOOLS)
SHARD = 250
BATCH = 14


def in_batches(seeds, run):
    """Each undo reads the recent history, and each check the whole tree, so both stay small."""
    outcomes, wrong = [], []
    for first in range(0, len(seeds), BATCH):
        more, described = run(seeds[first:first + BATCH])
        outcomes += more
        wrong += described
    counts = collections.Counter(outcomes)
    print(dict(counts))
    assert not wrong, "\n".join(wrong)
    return counts


def on_a_mount(seeds, pauses=True):
    with cfs.Daemon() as daemon:
        return file_tools.run_sequences(
            seeds, daemon.mount, lambda script: cfs.run("bash", "-c", script, timeout=120).stdout,
            lambda *words: daemon.client("undo", *words, check=False), pauses=pauses)


def in_shadow_mode(seeds):
    with beside_pmxcfs() as shadow:
        def undo(*words):
            shadow.await_recording()
            return shadow.client("undo", *words, check=False)
        return file_tools.run_sequences(
            seeds, shadow.node.tree, lambda script: shadow.node.exec("bash", "-c", script).stdout,
            undo, mount="/etc/pve", is_marked=False, pauses=True)


@pytest.mark.ci
@pytest.mark.seconds(300)
def test_each_tool():
    counts = in_batches(range(ROUND), lambda seeds: on_a_mount(seeds, pauses=False))
    assert 0 < counts[REFUSED] <= ASKING and counts[PARTIAL] > 0


@pytest.mark.long
@pytest.mark.seconds(900)
@pytest.mark.parametrize("start", range(0, 2000, SHARD), ids="from_{:04}".format)
def test_many_sequences(start):
    in_batches(range(start, start + SHARD), on_a_mount)


@pytest.mark.pmxcfs
@pytest.mark.seconds(1200)
@pytest.mark.needs(machines.why_not, prerequisites.pmxcfs)
def test_in_shadow_mode():
    counts = in_batches(range(3 * ROUND), in_shadow_mode)
    assert counts[EXACT] + counts[PARTIAL] > counts[REFUSED]
