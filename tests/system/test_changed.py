# SPDX-License-Identifier: Apache-2.0
"""`scripts/test --changed` finds the changed files, and selects the tests among them."""
import importlib

import pytest

import cfs
from harness import checkout

pytestmark = pytest.mark.long


@pytest.fixture
def changed_tests(monkeypatch):
    monkeypatch.syspath_prepend(f"{checkout.REPOSITORY}/scripts/lib")
    return importlib.import_module("changed_tests")


def test_only_changed_test_files_are_selected(changed_tests):
    changed = {"system.undo.ci", "asan.system.undo"}
    entries = changed | {"system.undo_tools.ci", "asan.unit.store"}
    files = ["store/base/files.cc", "tests/system/test_undo.py"]
    assert changed_tests.select(entries, files) == changed


def git(directory, *words):
    return cfs.run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words,
                   cwd=directory, check=True).stdout.strip()


def commit(directory, name):
    (directory / name).write_text(name)
    git(directory, "add", name)
    git(directory, "commit", "--message=test")
    return git(directory, "rev-parse", "HEAD")


@pytest.fixture
def clone(tmp_path, changed_tests, monkeypatch):
    git(tmp_path, "init", "origin")
    commit(tmp_path / "origin", "moved")
    commit(tmp_path / "origin", "unchanged")
    git(tmp_path, "clone", "origin", "clone")
    monkeypatch.setattr(changed_tests, "REPOSITORY", tmp_path / "clone")
    return tmp_path / "clone"


def test_every_kind_of_change_counts(changed_tests, clone):
    commit(clone, "committed")
    git(clone, "mv", "moved", "renamed")
    (clone / "untracked").touch()
    assert changed_tests.changed_files(changed_tests.base_commit("")) == [
        "committed", "moved", "renamed", "untracked"]


def test_without_an_upstream_changes_count_from_the_start_of_the_branch(changed_tests, clone):
    start = git(clone, "rev-parse", "HEAD")
    git(clone, "remote", "remove", "origin")
    commit(clone, "committed")
    assert changed_tests.base_commit("") == start
    git(clone, "reflog", "delete", git(clone, "branch", "--show-current") + "@{1}")
    with pytest.raises(SystemExit, match="use --since"):
        changed_tests.base_commit("")
    assert changed_tests.base_commit("HEAD~") == start
    with pytest.raises(SystemExit, match="expected a commit"):
        changed_tests.base_commit("no-such-commit")
