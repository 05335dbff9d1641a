# SPDX-License-Identifier: Apache-2.0
"""The replication simulator, with more seeds than the default tier has time for."""
import pytest

import cfs


@pytest.mark.long
@pytest.mark.seconds(1800)
@pytest.mark.parametrize("options", ["", "--epochs majority", "--epochs auto", "--epochs delivery",
                                     "--epochs auto --old", "--epochs auto --mixed",
                                     "--epochs majority --majorities",
                                     "--epochs majority --all-sabotages"])
def test_2000_histories_keep_the_invariants(options):
    done = cfs.run(f"{cfs.build_directory()}/tests/simulation/simulate", "--histories", "2000",
                   "--jobs", "2", *options.split(), timeout=1800)
    assert done.returncode == 0, done.stdout + done.stderr
