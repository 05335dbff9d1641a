# SPDX-License-Identifier: Apache-2.0
"""The replication simulator, with more seeds than the default tier has time for."""
import pytest

import cfs


@pytest.mark.long
@pytest.mark.seconds(1800)
def test_2000_histories_keep_the_invariants():
    done = cfs.run(f"{cfs.build_directory()}/tests/simulation/simulate", "--histories", "2000",
                   "--jobs", "2", timeout=1800)
    assert done.returncode == 0, done.stdout + done.stderr
