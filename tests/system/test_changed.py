# SPDX-License-Identifier: Apache-2.0
"""`scripts/test --changed` finds the changed files, and selects the ci tests that they need."""
import importlib
import json
import pathlib
import re

import pytest

import cfs
from harness import checkout


def module(name):
    """A file that a test names with its suffix would count as a program that the test runs."""
    return f"tests/system/{name}.py"


@pytest.fixture
def changed_tests(monkeypatch):
    monkeypatch.syspath_prepend(f"{checkout.REPOSITORY}/scripts/lib")
    return importlib.import_module("changed_tests")


@pytest.fixture(scope="module")
def entries():
    """The system tests of the ci tier, as the discovery of this run has listed them."""
    listed = pathlib.Path(cfs.build_directory(), "Testing/system-tests.json").read_text()
    names = {name for name, entry in json.loads(listed).items() if entry["tier"] == "ci"}
    return names | {"check.lint", "asan.unit.gateway", "simulation.auto"}


@pytest.mark.parametrize("name, needed, not_needed", [
    ("gateway/nfs/server.cc", "system.nfs_kernel.ci", "system.hosts_debian.ci"),
    ("gateway/nfs/server.cc", "asan.unit.gateway", "simulation.auto"),
    ("replication/core/winner.h", "system.cluster_winner.ci", "system.nfs_kernel.ci"),
    ("etc/deb/cfsgate/postinst", "system.hosts_debian.ci", "asan.unit.gateway"),
    (module("test_corosync"), "system.corosync.ci", "system.console.ci"),
    (module("harness/interface_output"), "system.compat_output.ci", "system.corosync.ci"),
    ("README.md", "check.lint", "system.hosts_debian.ci"),
])
def test_a_mapped_file_selects_its_tests(changed_tests, entries, name, needed, not_needed):
    assert not_needed in entries
    selected = changed_tests.select(entries, [name])
    assert needed in selected and not_needed not in selected


@pytest.mark.parametrize("name", [
    "store/base/files.cc", "gateway/new/file.cc", "gateway/nfs/new/file.cc",
    "gateway/nfs/CMakeLists.txt", "CMakePresets.json", module("cfs"),
    module("conftest"), module("ha_agents"), module("harness/selection"),
    module("deleted")])
def test_any_other_file_selects_the_whole_tier(changed_tests, entries, name):
    assert changed_tests.select(entries, ["README.md", name]) == entries


def test_the_map_names_only_existing_paths_and_tests(changed_tests):
    root = pathlib.Path(checkout.REPOSITORY)
    for path, patterns in {**changed_tests.NEEDS, **changed_tests.TREE_NEEDS}.items():
        assert (root / path).exists()
        for pattern in patterns:
            if file := re.fullmatch(r"system\.(.*)\.ci", pattern):
                assert list(root.glob(f"tests/system/test_{file[1]}.py")), pattern


def test_a_page_of_the_manual_selects_the_tests_that_read_it(changed_tests, entries):
    readers = [path.stem.removeprefix("test_") for path in pathlib.Path(cfs.HERE).glob("test_*.py")
               if re.search(r'(/| / ")docs["/]', path.read_text())
               and path.name not in ("test_changed.py", "test_build_version.py")]
    needed = (changed_tests.matching(entries, changed_tests.system(*readers))
              | changed_tests.select(entries, [module("harness/manual")]))
    assert "system.findings.ci" in needed
    for page in ("docs/install.md", "docs/reference/metrics.md", "docs/man/pvecm.1.in"):
        assert needed <= changed_tests.select(entries, [page])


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
