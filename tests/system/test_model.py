# SPDX-License-Identifier: Apache-2.0
"""The model of which replica wins a state sync, in tests/model, and the daemon's rules."""
import pathlib
import subprocess
import sys

import pytest

import cfs

pytestmark = pytest.mark.ci

TESTS = pathlib.Path(__file__).resolve().parent.parent


def run_model(*arguments):
    probe = f"{cfs.build_directory()}/tests/model/winner_probe"
    done = subprocess.run([sys.executable, "-B", "-m", "model", "--probe", probe, *arguments],
                          cwd=TESTS, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_stories_end_as_expected():
    run_model("stories")


def test_each_clause_is_needed():
    run_model("clauses")


@pytest.mark.seconds(600)
@pytest.mark.parametrize("command", ["stories", "clauses"])
def test_simulated_daemons_agree(command):
    run_model("--simulator", f"{cfs.build_directory()}/tests/simulation/simulate", command)


@pytest.mark.seconds(600)
def test_a_quick_search_finds_no_violation():
    run_model("search", "quick")


@pytest.mark.long
@pytest.mark.separately
@pytest.mark.lane("background")
@pytest.mark.seconds(14400)
@pytest.mark.parametrize("size", ["full", "deep"])
def test_a_large_search_finds_no_violation(size):
    run_model("search", size)
