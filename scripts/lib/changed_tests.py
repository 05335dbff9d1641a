#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Selects the tests of the ci tier that a set of changed files needs.

The default tier always runs in full, so this module only adds to it. A file narrows the selection
only if NEEDS lists it or its own directory, or if it is Python code of the system tests. Any other
file selects the whole tier: code that everything depends on, build files and new directories.

As a program, it prints the commit from which changes are counted.
"""
import argparse
import ast
import fnmatch
import functools
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterable, Set

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
SYSTEM_TESTS = "tests/system"
EVERYTHING = ["*"]
# scripts/lint selects its files itself.
LINT = ["check.lint"]


def system(*files: str) -> list[str]:
    """The entries of tests/system/test_FILE.py, with and without a sanitizer."""
    return [f"{preset}system.{file}{tier}"
            for file in files for preset in ("", "asan.") for tier in ("", ".ci")]


# Any C++ change needs these, because only that build has assertions and warnings as errors.
SANITIZED = ["asan.*"]
HOSTS = system("hosts_*")
PACKAGES = HOSTS + system("apt_hook", "build_version")
NFS = SANITIZED + ["random.*"] + system(
    "nfs_*", "guarantees", "differences", "compat_*", "exceptions", "findings")
P9 = SANITIZED + system("9p_*", "guarantees", "differences", "compat_*")
MANAGER = SANITIZED + HOSTS + ["cluster_simulation.*"] + system(
    "cluster*", "certificates", "compat_*", "console", "diagnostics", "findings", "pvecm*",
    "state_catalog", "who")
REPLICATION = MANAGER + ["simulation.*", "random.*"] + system(
    "audit_log", "config_db*", "corosync", "exceptions", "file_binds", "git_export", "instance",
    "mirror", "recorded_edits", "restart", "watch")
HISTORY = SANITIZED + system(
    "audit_log", "cluster_trials", "compat_*", "console", "export_filter", "git_export",
    "history_benchmark",
    "recorded_edits", "watch", "who")
# These run or compare text of the manual.
MANUAL = HOSTS + system("apt_hook", "backup_job", "cluster", "differences", "findings", "metrics",
                        "pvecm_output", "recovery", "watch")

# A file, or a directory without its subdirectories, and the names of the CTest entries it needs.
NEEDS: dict[str, list[str]] = {
    "clients/cluster/executor": MANAGER,
    "clients/cluster/formats": MANAGER,
    "clients/cluster/join_server": MANAGER,
    "clients/cluster/model": MANAGER,
    "clients/cluster/node": MANAGER,
    "clients/cluster/plans": MANAGER,
    "clients/commands/cluster": MANAGER,
    "clients/console": SANITIZED + system("console", "compat_*", "findings"),
    "clients/console/pages": system("console"),
    "clients/git": SANITIZED + system("git_export", "export_filter", "compat_*"),
    "clients/history": HISTORY + MANAGER,
    "clients/mirror": SANITIZED + system("mirror", "compat_*"),
    "clients/nfs": NFS + P9,
    "gateway/daemon/audit": HISTORY + HOSTS,
    "gateway/nfs": NFS,
    "gateway/nfs/protocol": NFS,
    "gateway/p9": P9,
    "replication/core": REPLICATION,
    "replication/corosync": REPLICATION,
    "replication/lineage": REPLICATION,
    "replication/node": REPLICATION,
    "replication/values": REPLICATION,
    "etc/apt": PACKAGES,
    "etc/deb": PACKAGES,
    "etc/deb/cfsgate": PACKAGES,
    "etc/deb/cfsgate-pmxcfs": PACKAGES,
    "etc/deb/cfsgate-pvecm": PACKAGES,
    "etc/prometheus": system("metrics"),
    "scripts/lint": system("lint"),
    "scripts/package": PACKAGES + system("script_order"),
    "tests/bench": system("bench", "corosync", "history_benchmark", "ipc", "script_order"),
    "tests/cluster_simulation": ["cluster_simulation.*"],
    "tests/fuzz": SANITIZED,
    "tests/random": ["random.*"],
    "tests/simulation": ["simulation.*"],
    "docs": MANUAL,
    "docs/man": MANUAL,
    "docs/reference": MANUAL,
    # Only the default tier's checks read these.
    "ARCHITECTURE.md": [],
    "CHANGELOG.md": [],
    "CONTRIBUTING.md": [],
    "README.md": [],
    "SECURITY.md": [],
    "docs/console": [],
    "docs/internals": [],
}
# The same, with all subdirectories.
TREE_NEEDS: dict[str, list[str]] = {
    "tests/data/releases/": system("compat_*"),
    "tests/fuzz/corpus/": SANITIZED,
    "tests/unit/": SANITIZED,
}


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


@functools.cache
def imported_names(path: pathlib.Path) -> set[str]:
    """Each component of each module name that the file imports."""
    names: set[str] = set()
    for node in ast.walk(ast.parse(path.read_bytes(), str(path))):
        if isinstance(node, ast.ImportFrom):
            names.update((node.module or "").split("."))
        if isinstance(node, (ast.Import, ast.ImportFrom)):
            names.update(part for alias in node.names for part in alias.name.split("."))
    return names


def needs_of_module(name: str) -> list[str]:
    """The system tests that import the module, also indirectly."""
    files = {path: imported_names(path) for path in (REPOSITORY / SYSTEM_TESTS).rglob("*.py")}
    changed = REPOSITORY / name
    as_program = re.compile(rf"\b{re.escape(changed.name)}[\"']")
    is_run = (any(as_program.search(path.read_text(encoding="utf-8")) for path in files)
              or git("grep", "--quiet", "-wF", changed.name, "--", "tests/support") is not None)
    is_imported = any(changed.stem in imports for imports in files.values())
    if not changed.name.startswith("test_") and (is_run or not is_imported):
        return EVERYTHING  # a plugin, or a program that any test may run
    users = {changed.stem}
    while more := {path.stem for path, imports in files.items() if imports & users} - users:
        users |= more
    if users & {"conftest", "discovery", "selection"}:
        return EVERYTHING
    return system(*(user.removeprefix("test_") for user in users if user.startswith("test_")))


def needs_of(name: str) -> list[str]:
    """Patterns for the names of the CTest entries that a change of the file needs."""
    path = pathlib.PurePath(name)
    if path.name == "CMakeLists.txt":
        return EVERYTHING
    if path.is_relative_to(SYSTEM_TESTS) and path.suffix == ".py":
        return needs_of_module(name)
    for tree, needs in TREE_NEEDS.items():
        if name.startswith(tree):
            return needs
    return NEEDS.get(name, NEEDS.get(str(path.parent), EVERYTHING))


def matching(entries: Set[str], patterns: Iterable[str]) -> set[str]:
    return {entry for pattern in patterns for entry in fnmatch.filter(entries, pattern)}


def select(entries: Set[str], files: Iterable[str]) -> set[str]:
    """Those of the ci tier's entries that the files need. Prints the reason for a whole tier."""
    selected: set[str] = set()
    for name in files:
        needs = needs_of(name)
        if needs == EVERYTHING:
            print(f"selecting the whole ci tier: {name} is not mapped to specific tests")
            return set(entries)
        selected |= matching(entries, needs + LINT)
    print(f"selecting from the ci tier: {' '.join(sorted(selected)) or 'nothing'}")
    return selected


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", nargs="?", default="")
    print(base_commit(parser.parse_args().commit))


if __name__ == "__main__":
    main()
