# SPDX-License-Identifier: Apache-2.0
"""Which kept results a change to a test file or a document invalidates."""
import importlib

import pytest

import cfs
from harness import checkout

pytestmark = pytest.mark.long

CHANGED = "tests/system/test_changed_file.py"
USER = "tests/system/test_user.py"
IMPORT = "import test_changed_file"


@pytest.fixture(name="source_tree")
def import_source_tree(monkeypatch):
    monkeypatch.syspath_prepend(f"{checkout.REPOSITORY}/scripts/lib")
    return importlib.import_module("source_tree")


@pytest.fixture(name="identify")
def make_identify(source_tree, tmp_path, monkeypatch):
    def identify(files, **options):
        """Writes the files first. None deletes one."""
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).unlink(missing_ok=True)
            if text is not None:
                (tmp_path / name).write_text(text)
        return source_tree.identify(**options)
    monkeypatch.setattr(source_tree, "REPOSITORY", tmp_path)
    return identify


def repeated(before, after, *entries):
    assert before.source == after.source
    return {entry for entry in entries if before.inputs(entry) != after.inputs(entry)}


def test_a_test_file_repeats_its_entries_the_checks_and_unknown_entries(identify):
    affected = {"system.changed_file", "system.changed_file.long", "system.changed_file.ci.own",
                "asan.system.changed_file", "tsan.system.changed_file.long", "check.tests",
                "check.lint_python", "new_kind.sample", "system.without_a_file", "system.user-2"}
    others = {"system.user", "system.changed", "check.lint", "unit.store", "tsan.unit.gateway",
              "asan.fuzz.journal", "random.short", "cluster_simulation.sample"}
    before = identify({CHANGED: "", USER: "", "tests/system/test_changed.py": ""})
    assert repeated(before, identify({CHANGED: "1"}), *affected, *others) == affected


@pytest.mark.parametrize("files", [
    {USER: IMPORT},
    {USER: "def f():\n    from test_changed_file import *"},
    {USER: "import test_between", "tests/system/test_between.py": f"import test_user; {IMPORT}"},
    {USER: "from harness import helper", "tests/system/harness/helper.py": IMPORT},
    {USER: "import harness.helper", "tests/system/harness/__init__.py": IMPORT},
    {USER: "import report", "tests/bench/report.py": IMPORT},
    {USER: "run(f'{HERE}/helper.py')", "tests/system/helper.py": IMPORT},
    {USER: "run('python3', '-m', 'model')", "tests/model/__main__.py": IMPORT},
    {USER: "run('python3 -m model search')", "tests/model/__main__.py": IMPORT},
    {USER: "run('-c', 'import os, helper')", "tests/system/helper.py": IMPORT},
    {USER: "", "tests/system/conftest.py": IMPORT},
    {USER: "pytest_plugins = ['harness.plugin']", "tests/system/harness/plugin.py": IMPORT},
    {USER: "pytest_plugins = ['plugin']", "tests/system/plugin.py": IMPORT},
    {USER: "__import__('helper')", "tests/system/helper.py": IMPORT},
    {USER: "import a.b", "tests/a/b.py": "from . import c", "tests/a/c.py": IMPORT},
    {USER: "from system import test_changed_file"},
    {USER: "read(HERE, 'test_changed_file.py')"},
    {USER: "run(b'pytest test_changed_file.py::test_it')"},
    {USER: "importlib.import_module('test_changed_file')"},
    {USER: "importlib.import_module(name)"},
    {USER: "from importlib import import_module as load"},
    {USER: "__import__(name)"},
    {USER: "runpy.run_path(path)"},
    {USER: "read(f'test_{name}.py')"},
    {USER: "read('test_changed_' + name)"},
    {USER: "read(f'{HERE}/{name}.py')"},
    {USER: "tests.glob('test_ch*')"},
    {USER: "tests.glob('*.py')"},
    {USER: "os.listdir(cfs.HERE)"},
    {USER: "pathlib.Path(__file__).parent.iterdir()"},
    {USER: "os.walk(checkout.REPOSITORY)"},
    {USER: "checkout.copy(target, 'tests/system')"},
    {USER: "not valid Python"},
], ids=lambda files: " | ".join(files.values()))
@pytest.mark.parametrize("old, new", [("", "1"), (None, ""), ("", None)],
                         ids=["edited", "added", "removed"])
def test_each_kind_of_use_repeats_the_user(identify, files, old, new):
    before = identify({**files, CHANGED: old})
    assert repeated(before, identify({CHANGED: new}), "system.user")


@pytest.mark.parametrize("text", [
    '"""See test_changed_file.py."""', "# import test_changed_file", "__import__('time')",
    "import test_changed_file_too", "os.listdir(folder)"])
def test_a_mention_is_not_a_use(identify, text):
    before = identify({USER: text, CHANGED: ""})
    assert not repeated(before, identify({CHANGED: "1"}), "system.user")


def test_a_link_follows_its_target(identify, tmp_path):
    identify({CHANGED: ""})
    (tmp_path / USER).symlink_to(tmp_path / CHANGED)
    assert repeated(identify({}), identify({CHANGED: "1"}), "system.user")


def test_a_renamed_file_inherits_no_result(identify):
    before = identify({CHANGED: "1", USER: "2"})
    assert repeated(before, identify({CHANGED: "2", USER: "1"}), "system.user")


@pytest.mark.parametrize("name", [
    "tests/system/conftest.py", "tests/system/harness/test_helper.py", "tests/system/test_a.txt",
    "tests/system/test_directory/a.py", "tests/bench/test_a.py", "tests/data/README.md"])
def test_any_other_file_is_source(identify, name):
    assert identify({name: ""}).source != identify({name: "1"}).source


def test_a_document_repeats_its_readers(identify):
    before = identify({USER: IMPORT, CHANGED: "read('docs/a.md')", "tests/system/test_b.py": ""})
    assert repeated(before, identify({"docs/a.md": ""}), "system.user", "system.b", "unit.store",
                    "check.docs", "check.lint") == {"system.user", "unit.store", "check.docs"}


def test_a_release_ignores_the_imports_of_untracked_files(identify, tmp_path):
    committed = identify({USER: "import helper", CHANGED: ""})
    for words in (["init"], ["add", "."]):
        cfs.run("git", "-C", tmp_path, *words, check=True)
    released = identify({"tests/system/helper.py": IMPORT}, tracked_only=True)
    assert not repeated(committed, released, "system.user", "check.tests")


def test_few_files_of_this_repository_depend_on_an_unrelated_test(source_tree):
    """One line in the harness can make each correction repeat all system tests.

    If a file is listed for an expression that uses no test, add that to module_graph.HARMLESS.
    """
    tree = source_tree.identify()
    entries = [name.removeprefix("tests/system/test_").removesuffix(".py") for name in tree.loose
               if name.startswith("tests/")]
    assert {entry for entry in entries
            if "tests/system/test_stack.py" in tree.files_of(f"system.{entry}")} == {
        "stack", "changed", "hosts_manual", "release", "reporting", "script_order", "source_tree"}
