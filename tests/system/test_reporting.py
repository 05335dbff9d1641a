# SPDX-License-Identifier: Apache-2.0
"""A test run reports what happened. Each case runs the real runner, CTest and pytest on a tiny
project of its own."""
import os
import textwrap

import pytest

import cfs
from harness import checkout
from harness.tiers import OPTIONAL

pytestmark = pytest.mark.ci

FAILS_ONCE = """
    def test_stable(): pass
    def test_unstable():
        if not os.path.exists(__file__ + ".ran"):
            open(__file__ + ".ran", "w").close()
            raise TimeoutError
"""


class Project:
    def __init__(self, root):
        self.root = root
        self.build = root / "build"
        self.build.mkdir()
        checkout.copy(root, *(f"tests/system/{name}" for name in (
            "cfs.py", "conftest.py", "guest.py", "guest_tests.py", "harness", "pytest.ini")))
        for name in ("cfsgated", "cfsgate"):
            (self.build / name).touch()
        with open(f"{cfs.HERE}/ctest.cmake.in", encoding="utf-8") as file:
            self.ctest = file.read()
        for name, value in (("CMAKE_COMMAND", "cmake"), ("PROJECT_BINARY_DIR", self.build),
                            ("CMAKE_CURRENT_SOURCE_DIR", root / "tests/system"),
                            ("discovery_options", "")):
            self.ctest = self.ctest.replace(f"@{name}@", str(value))

    def run(self, tests, tiers="default", entries=""):
        """Returns the exit code and, by tier: passed, failed, retried, expected, not run."""
        (self.root / "tests/system/test_sample.py").write_text(
            "import os, pytest\n" + textwrap.dedent(tests))
        (self.build / "CTestTestfile.cmake").write_text(self.ctest + entries)
        done = cfs.run("python3", "-B", f"{checkout.REPOSITORY}/scripts/lib/run_tests.py",
                       self.build, "--output-on-failure", "--no-tests=error", timeout=100,
                       env={**os.environ, "CFSGATE_TIERS": tiers})
        self.output = done.stderr + done.stdout
        print(self.output)
        rows = [line.split() for line in done.stdout.splitlines()[-3 - len(OPTIONAL):-2]]
        return done.returncode, {row[0]: tuple(map(int, row[1:6])) for row in rows}


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_other_tiers_are_counted_as_not_run(project):
    tests = """
        def test_default(): pass
        @pytest.mark.xfail(reason="known")
        def test_known_defect(): assert False
        @pytest.mark.long
        @pytest.mark.parametrize("n", [1, 2])
        def test_long(n): pass
        @pytest.mark.long
        @pytest.mark.pmxcfs
        def test_peer(): assert False
    """
    code, rows = project.run(tests)
    assert (code, rows["default"], rows["long"], rows["pmxcfs"]) == (
        0, (1, 0, 0, 1, 0), (0, 0, 0, 0, 2), (0, 0, 0, 0, 1))
    assert "scripts/test --long" in project.output and "\n1 passed, 0 failed\n" in project.output
    code, rows = project.run(tests, tiers="long")
    assert (code, rows["default"], rows["long"]) == (0, (0, 0, 0, 0, 2), (2, 0, 0, 0, 0))


def test_each_tier_runs_only_its_own_entries_and_the_builds_that_they_require(project):
    tests = """
        def test_default(): pass
        @pytest.mark.ci
        def test_ci(): pass
    """
    entries = """
        add_test(check.sample true)
        add_test(build.sample true)
        add_test(asan.sample true)
        set_tests_properties(build.sample PROPERTIES LABELS ci FIXTURES_SETUP build.sample)
        set_tests_properties(asan.sample PROPERTIES LABELS ci FIXTURES_REQUIRED build.sample)
    """
    code, rows = project.run(tests, entries=entries)
    assert (code, rows["default"], rows["ci"]) == (0, (2, 0, 0, 0, 0), (0, 0, 0, 0, 3))
    code, rows = project.run(tests, tiers="ci", entries=entries)
    assert (code, rows["default"], rows["ci"]) == (0, (0, 0, 0, 0, 2), (3, 0, 0, 0, 0))


@pytest.mark.parametrize("test", [
    "@pytest.mark.needs(lambda: 'a tool')\ndef test_it(): pass",
    "@pytest.mark.needs(lambda: 'a tool')\n@pytest.mark.xfail\ndef test_it(): assert False",
    "def test_it(): pytest.skip('it did not work')",
    "@pytest.mark.xfail\ndef test_it(): pass",
], ids=["missing prerequisite", "also of an expected failure", "skip", "unexpected pass"])
def test_nothing_passes_without_running(project, test):
    code, rows = project.run(test)
    assert (code, rows["default"]) == (1, (0, 1, 0, 0, 0))


def test_a_crashed_file_is_a_failure(project):
    code, rows = project.run("def test_a(): os._exit(1)\ndef test_b(): pass")
    assert (code, rows["default"]) == (1, (0, 1, 0, 0, 1))


def test_a_retry_is_reported_in_the_last_line(project):
    code, rows = project.run(FAILS_ONCE)
    assert (code, rows["default"]) == (0, (1, 0, 1, 0, 0))
    assert project.output.splitlines()[-1].startswith("1 retried")


@pytest.mark.parametrize("command", ['sh -c "test -e ran || ! touch ran"', "/no/such/program"],
                         ids=["would pass the second time", "missing"])
def test_a_unit_test_is_never_retried(project, command):
    code, rows = project.run("def test_it(): pass", entries=f"add_test(unit.sample {command})")
    assert (code, rows["default"]) == (1, (1, 1, 0, 0, 0))
