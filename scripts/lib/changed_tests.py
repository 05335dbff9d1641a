#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Selects the entries of the system test files that have changed.

As a program, it prints the commit from which changes are counted.
"""
import argparse
import subprocess
import sys
from collections.abc import Collection, Set

from source_tree import REPOSITORY, SYSTEM_ENTRY


def git(*words: str) -> str | None:
    """The output, or None if the command fails."""
    done = subprocess.run(["git", *words], cwd=REPOSITORY, capture_output=True, text=True,
                          check=False)
    return done.stdout if done.returncode == 0 else None


def base_commit(requested: str) -> str:
    """The requested commit, else the last one in the upstream branch, else the branch's origin."""
    if requested:
        found = git("rev-parse", "--verify", "--end-of-options", f"{requested}^{{commit}}")
        if not found:
            sys.exit(f"scripts/test: invalid value '{requested}' for --since: expected a commit")
        return found.strip()
    if found := git("merge-base", "HEAD", "@{upstream}"):
        return found.strip()
    # The oldest entry counts only if it records the creation, because old entries expire.
    oldest = (git("log", "--walk-reflogs", "--format=%H %gs", "@{0}") or "").splitlines()[-1:]
    for commit, _, event in (entry.partition(" ") for entry in oldest):
        if event.startswith(("branch: Created from", "clone: from")):
            return commit
    sys.exit("scripts/test: cannot tell what has changed: the branch has no upstream, and its "
             "creation is not in the reflog; use --since COMMIT")


def changed_files(since: str) -> list[str]:
    """Committed, uncommitted and untracked files, and both names of a renamed one."""
    tracked = git("diff", "-z", "--name-only", "--no-renames", since, "--")
    untracked = git("ls-files", "-z", "--others", "--exclude-standard")
    if tracked is None or untracked is None:
        sys.exit(f"scripts/test: cannot list the changes since {since}")
    return sorted({name for name in (tracked + untracked).split("\0") if name})


def select(entries: Set[str], files: Collection[str]) -> set[str]:
    selected = {entry for entry in entries if (system := SYSTEM_ENTRY.match(entry))
                and f"tests/system/test_{system[1]}.py" in files}
    print(f"selecting from the ci tier: {' '.join(sorted(selected)) or 'nothing'}")
    return selected


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", nargs="?", default="")
    print(base_commit(parser.parse_args().commit))


if __name__ == "__main__":
    main()
