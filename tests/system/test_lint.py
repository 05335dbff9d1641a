# SPDX-License-Identifier: Apache-2.0
"""scripts/lint rejects a faulty new file in each language, and exempts older files."""
import os
import pathlib

import pytest

import cfs
from harness import checkout

pytestmark = pytest.mark.long

UNLOCKED_ACCESS = """#include "store/base/mutex.h"
class Counter {
public:
    void add() { ++count_; }

private:
    cfsgate::Mutex mutex_;
    int count_ CFSGATE_GUARDED_BY(mutex_) = 0;
};
"""
NULL_ACCESS = "int first(const int* list) { return list == nullptr ? *list : 0; }\n"
# Name: content, and the finding.
FAULTY = {
    "store/names.cc": ("int BadName() { return 0; }\n", "readability-identifier-naming"),
    "tests/names.h": ("#pragma once\nint BadName();\n", "readability-identifier-naming"),
    "store/counter.cc": (UNLOCKED_ACCESS, "thread-safety"),
    "store/null.cc": (NULL_ACCESS, "clang-analyzer-core.NullDereference"),
    "tests/unused.py": ("import os\n", "F401"),
    "scripts/untyped": ("#!/usr/bin/env python3\ndef f(x):\n    return x\n", "no-untyped-def"),
    "scripts/unquoted": ("#!/bin/sh\nls $1\n", "SC2086"),
    "clients/undefined.js": ("export const a = missing;\n", "no-undef"),
}
# The analyzer does not run in tests/. One entry for each directory lets an interrupted gate resume.
ANALYZED = [top.name for top in sorted(pathlib.Path(checkout.REPOSITORY).iterdir())
            if top.name not in ("build", "tests") and any(top.rglob("*.cc"))]


class Clone:
    def __init__(self, root):
        self.root = root
        checkout.copy(root, "scripts/lint", ".clang-tidy", ".gitignore", "tests/support/npm")
        (root / "build").mkdir()
        os.symlink(f"{checkout.REPOSITORY}/build/npm", root / "build/npm")
        self.git("init")
        self.commit()
        self.git("tag", "base")

    def git(self, *words):
        cfs.run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words,
                cwd=self.root, check=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message=test")

    def write(self, name, text):
        (self.root / name).parent.mkdir(exist_ok=True)
        (self.root / name).write_text(text)

    def lint(self, base="base", *options):
        return cfs.run(self.root / "scripts/lint", "--base", base, *options,
                       "--build", cfs.build_directory(), timeout=100)


@pytest.fixture
def clone(tmp_path):
    return Clone(tmp_path)


@pytest.mark.parametrize("name", FAULTY)
def test_a_faulty_new_file_fails(clone, name):
    text, finding = FAULTY[name]
    clone.write(name, text)
    clone.commit()
    done = clone.lint()
    assert done.returncode == 1 and finding in done.stdout, done.stdout + done.stderr


@pytest.mark.parametrize("name", ["store/names.cc", "tests/names.h"])
def test_a_batch_reports_the_faulty_file(clone, name):
    clone.write(name, FAULTY[name][0])
    clone.write(f"{os.path.dirname(name)}/good.cc", "int good() { return 0; }\n")
    done = clone.lint()
    assert done.returncode == 1 and f"{name}:" in done.stdout, done.stdout + done.stderr


def test_files_of_a_batch_may_define_the_same_name(clone):
    for name in ("store/one.cc", "store/two.cc"):
        clone.write(name, "int main() { return 0; }\n")
    done = clone.lint()
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_name_defined_twice_hides_no_finding_in_its_batch(clone):
    for name in ("store/one.cc", "store/two.cc"):
        clone.write(name, "int main() { return 0; }\n")
    clone.write("store/null.cc", NULL_ACCESS)
    done = clone.lint()
    assert done.returncode == 1 and "store/null.cc:1:" in done.stdout, done.stdout + done.stderr


def test_an_untracked_file_is_new(clone):
    clone.write("unused.py", "import os\n")
    assert "F401" in clone.lint().stdout


def test_since_lints_the_changed_files_or_all_if_the_rules_have_changed(clone):
    clone.write("earlier.py", "import os\n")
    clone.commit()
    clone.write("later.py", "import os\n")
    findings = clone.lint("base", "--since", "HEAD").stdout
    assert "later.py" in findings and "earlier.py" not in findings
    clone.write(".clang-tidy", "Checks: '-*'\n")
    assert "earlier.py" in clone.lint("base", "--since", "HEAD").stdout


def test_a_directory_stands_for_its_new_files(clone):
    clone.write("store/older.py", "import os\n")
    clone.commit()
    for name in ("store/newer.py", "stores/other.py"):
        clone.write(name, "import os\n")
    findings = clone.lint("HEAD", clone.root / "store").stdout
    assert "newer.py" in findings and "older.py" not in findings and "other.py" not in findings


def test_each_file_is_in_one_part(clone):
    python, other = {"tests/unused.py", "scripts/untyped"}, {"scripts/unquoted"}
    for name in python | other:
        clone.write(name, FAULTY[name][0])
    for part, names in (("python", python), ("other", other)):
        findings = clone.lint("base", "--part", part).stdout
        assert {name for name in python | other if name in findings} == names


def test_tests_need_no_type_annotations(clone):
    clone.write("tests/untyped.py", FAULTY["scripts/untyped"][0])
    done = clone.lint()
    assert done.returncode == 0 and "1 linter runs" in done.stdout, done.stdout + done.stderr


def test_older_files_are_exempt_also_when_moved(clone):
    for name, (text, _) in FAULTY.items():
        clone.write(name, text)
    clone.commit()
    clone.git("mv", "store", "moved")
    done = clone.lint("HEAD")
    assert done.returncode == 0 and "0 linter runs" in done.stdout, done.stdout + done.stderr


def test_missing_history_is_an_error(clone):
    done = clone.lint("0123abc")
    assert done.returncode == 1 and "full history" in done.stderr


@pytest.mark.separately
@pytest.mark.lane("background")
@pytest.mark.seconds(14400)
@pytest.mark.parametrize("directory", ANALYZED)
def test_the_deep_analysis_has_no_findings(directory):
    done = cfs.run(f"{checkout.REPOSITORY}/scripts/lint", "--deep", "--build",
                   cfs.build_directory(), f"{checkout.REPOSITORY}/{directory}", timeout=14400)
    assert done.returncode == 0, done.stdout + done.stderr
    assert ": 0 linter runs" not in done.stdout
