# SPDX-License-Identifier: Apache-2.0
"""The replication simulator: membership traffic, and more seeds than CTest's entries have."""
import re

import pytest

import cfs

pytestmark = pytest.mark.ci

SECONDS = 7200  # other tests have priority


def simulate(*arguments):
    done = cfs.run(f"{cfs.build_directory()}/tests/simulation/simulate", *arguments,
                   timeout=SECONDS)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_a_restart_sends_no_index_unless_a_member_is_older():
    def restart_bytes(files, *options):
        output = simulate("--nodes", 5, "--traffic", files, *options)
        return int(re.match(r"restart: (\d+) bytes", output)[1])
    reconciled = restart_bytes(5000)
    assert reconciled < 1.2 * restart_bytes(50)
    assert restart_bytes(5000, "--old") > 10 * reconciled


@pytest.mark.long
@pytest.mark.lane("background")
@pytest.mark.seconds(SECONDS)
@pytest.mark.parametrize("options", ["", "--old", "--mixed", "--diverge",
                                     "--diverge --ack majority", "--diverge --ack delivery",
                                     "--diverge --old",
                                     "--diverge --mixed", "--majorities",
                                     "--majorities --ack majority", "--stories",
                                     "--slow-disks --diverge --ack majority",
                                     "--slow-disks --majorities", "--slow-disks --stories"])
def test_further_histories_keep_the_invariants(options):
    simulate("--histories", 150, "--from", 1001, *options.split())


@pytest.mark.long
@pytest.mark.seconds(SECONDS)
def test_every_sabotage_of_the_epochs_is_detected():
    simulate("--histories", 2000, "--diverge", "--ack", "majority", "--all-sabotages")
