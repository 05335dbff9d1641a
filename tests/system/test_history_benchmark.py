# SPDX-License-Identifier: Apache-2.0
"""The history benchmark's generator works, on a small scale. Nothing is timed."""
import json

import pytest

import cfs

pytestmark = pytest.mark.ci


def test_every_save_of_a_simulated_day_is_verified(tmp_path):
    done = cfs.run(f"{cfs.build_directory()}/tests/bench/history_year", tmp_path, "1", "30", "200",
                   timeout=100, check=True)
    assert json.loads(done.stdout)["saves"] == 1000
