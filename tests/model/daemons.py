# SPDX-License-Identifier: Apache-2.0
"""Plays the stories on the daemons of tests/simulation, with their real stores and messages."""
import subprocess

from .stories import CLAUSES, STORIES

# There, a partition does not deliver a last change to chosen nodes only, and no save is undone.
# tests/unit/replication/lineage/net_effect_test.cc plays the reverts on real stores.
UNPLAYABLE_STORIES = {"majority lacks an unacknowledged change",
                      "lms, local edit against an unacknowledged change",
                      *(name for name, story in STORIES.items() if "revert" in story.steps)}
# Hiding evidence does not remove all of these clauses, so they need other stories.
OTHER_STORIES = {"sealing needs quorum": "lms, local edit"}


def simulate(program, story, *options):
    done = subprocess.run([program, "--story", f"{story.nodes} {story.mode}: {story.steps}",
                           *options], capture_output=True, text=True, check=False)
    if done.returncode not in (0, 1):
        raise ChildProcessError(f"simulate exited with code {done.returncode}: {done.stderr}")
    return done


def play_stories(program):
    """Each story runs with two seeds, which choose the order of messages and threads."""
    failures = 0
    for name, story in STORIES.items():
        if name in UNPLAYABLE_STORIES:
            continue
        done = simulate(program, story, "--histories", "2")
        if done.returncode != 0 or done.stdout.count(f"outcome: {story.outcome}\n") != 2:
            print(f"{name}: {story.steps}: expected {story.outcome}\n{done.stdout}")
            failures += 1
    return failures


def remove_clauses(program):
    """The simulator's own checks must fail. It does not know the expected outcome."""
    failures = 0
    for clause, name in (CLAUSES | OTHER_STORIES).items():
        if name in UNPLAYABLE_STORIES:
            continue
        done = simulate(program, STORIES[name], "--histories", "1",
                        "--sabotage", f"without {clause}")
        found = done.stdout.partition(", in the story")[0] if done.returncode else "NOT FOUND"
        print(f"without '{clause}': {found}")
        failures += done.returncode == 0
    return failures
