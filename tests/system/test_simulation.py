# SPDX-License-Identifier: Apache-2.0
"""The replication simulator: membership traffic, and more seeds than CTest's entries have."""
import re

import pytest

import cfs


def simulate(*arguments):
    done = cfs.run(f"{cfs.build_directory()}/tests/simulation/simulate", *arguments, timeout=1800)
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
@pytest.mark.seconds(1800)
@pytest.mark.parametrize("options", ["", "--old", "--mixed", "--diverge",
                                     "--diverge --ack majority", "--diverge --ack delivery",
                                     "--diverge --old",
                                     "--diverge --mixed", "--majorities",
                                     "--majorities --ack majority", "--stories",
                                     "--slow-disks --diverge --ack majority",
                                     "--slow-disks --majorities", "--slow-disks --stories",
                                     "--diverge --ack majority --all-sabotages"])
def test_2000_histories_keep_the_invariants(options):
    simulate("--histories", "2000", "--jobs", "2", *options.split())
