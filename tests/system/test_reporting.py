# SPDX-License-Identifier: Apache-2.0
"""A test run reports what happened. Each case runs the real runner, CTest and pytest on a tiny
project of its own."""
import os
import shutil
import signal
import subprocess
import textwrap

import pytest

import cfs
from harness import checkout
from harness.containers import RESTRICTED
from harness.tiers import OPTIONAL

pytestmark = pytest.mark.long

PASSES = "def test_it(): pass"
LAB = "import sys; sys.path.append('../scripts/lib'); import cluster_lab; "
FAILS_ONCE = """
    def test_stable(): pass
    def test_unstable():
        if not os.path.exists("ran"):
            open("ran", "w").close()
            {}
"""


class Project:
    def __init__(self, root):
        self.root = root
        self.build = root / "build"
        self.build.mkdir(parents=True)
        checkout.copy(root, "scripts/lib", *(f"tests/system/{name}" for name in (
            "cfs.py", "conftest.py", "guest.py", "guest_tests.py", "harness", "pytest.ini")))
        for name in ("cfsgated", "cfsgate"):
            (self.build / name).touch()
        with open(f"{cfs.HERE}/ctest.cmake.in", encoding="utf-8") as file:
            self.ctest = file.read()
        for name, value in (("CMAKE_COMMAND", "cmake"), ("PROJECT_BINARY_DIR", self.build),
                            ("CMAKE_CURRENT_SOURCE_DIR", root / "tests/system"),
                            ("discovery_options", "")):
            self.ctest = self.ctest.replace(f"@{name}@", str(value))

    def write(self, name, tests):
        (self.root / f"tests/system/test_{name}.py").write_text(
            "import os, pytest\n" + textwrap.dedent(tests))

    def command(self, *options, tiers="default", entries=""):
        (self.build / "CTestTestfile.cmake").write_text(self.ctest + entries)
        return ["env", f"CFSGATE_TIERS={tiers}", "python3", "-B",
                self.root / "scripts/lib/run_tests.py", *options, self.build, "--no-tests=error"]

    def listing(self):
        return cfs.run("python3", "-B", self.root / "scripts/lib/kept_results.py", self.build)

    def started(self):
        return {line.split()[-1] for line in self.output.splitlines() if " Start " in line}

    def run(self, tests, *options, **selection):
        """Returns the exit code and, by tier: passed, failed, retried, expected, not run."""
        self.write("sample", tests)
        done = cfs.run(*self.command(*options, **selection), timeout=100)
        self.output = done.stderr + done.stdout
        print(self.output)
        rows = [line.split() for line in done.stdout.splitlines()[-3 - len(OPTIONAL):-2]]
        return done.returncode, {row[0]: tuple(map(int, row[1:6])) for row in rows}


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.delenv("CFSGATE_RESULTS", raising=False)
    return Project(tmp_path / "project")


def test_a_separate_test_runs_once_and_has_its_own_result(project):
    code, rows = project.run("""
        def test_with_its_file(): pass
        @pytest.mark.separately
        @pytest.mark.lane("background")
        @pytest.mark.parametrize("word", ["good", "--not good"])
        def test_slow(word): assert (word, os.nice(0)) == ("good", 19)
    """)
    assert (code, rows["default"]) == (1, (2, 1, 0, 0, 0))
    assert project.started() == {"system.sample", "system.sample.slow_good",
                                 "system.sample.slow_not_good"}
    assert "    FAILED " in project.output.partition("failed: system.sample.slow_not_good")[2]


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


def test_only_an_accepted_lack_of_mounts_counts_as_not_run(project, monkeypatch):
    tests = """
        from harness import prerequisites
        def test_plain(): pass
        def test_fixture(daemon): assert False
        @pytest.mark.needs(prerequisites.mounts)
        def test_marker(): assert False
    """
    monkeypatch.setenv("CFSGATE_CANNOT_MOUNT", "no device")
    code, rows = project.run(tests, tiers="default,long")
    assert (code, rows["default"]) == (0, (1, 0, 0, 0, 2))
    assert "not run: 2 tests that need a mount or a namespace: no device" in project.output
    assert "incomplete" in project.listing().stdout
    code, rows = project.run("def test_it(): pytest.skip('not run: another reason')")
    assert (code, rows["default"]) == (1, (0, 1, 0, 0, 0))


def test_ci_fails_on_a_machine_that_cannot_mount(tmp_path):
    checkout.copy(tmp_path, ".ci", "scripts")
    done = cfs.run(*RESTRICTED, tmp_path / ".ci/run")
    assert (done.returncode, done.stdout) == (1, "") and "cannot mount" in done.stderr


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
    assert (code, rows["default"], rows["ci"]) == (0, (2, 0, 0, 0, 0), (0, 0, 0, 0, 2))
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
    code, rows = project.run(FAILS_ONCE.format("raise TimeoutError"))
    assert (code, rows["default"]) == (0, (1, 0, 1, 0, 0))
    assert project.output.splitlines()[-1].startswith("1 retried")


@pytest.mark.parametrize("command", ['sh -c "test -e ran || ! touch ran"', "/no/such/program"],
                         ids=["would pass the second time", "missing"])
def test_a_unit_test_is_never_retried(project, command):
    code, rows = project.run("def test_it(): pass", entries=f"add_test(unit.sample {command})")
    assert (code, rows["default"]) == (1, (1, 1, 0, 0, 0))


@pytest.mark.parametrize("failure, code", [
    ("assert 'wrong' == 'right'", 1),
    ("print('ERROR: Address' + 'Sanitizer'); raise TimeoutError", 1),
    ("try: assert False\n            finally: raise TimeoutError", 1),
    (LAB + "raise cluster_lab.LabError('the daemon has ended')", 1),
    (LAB + "cluster_lab.wait_for(bool, 0, 'quorum')", 0),
], ids=["wrong data", "crash", "wait in a cleanup", "error of a node", "wait for a node"])
def test_only_a_failure_by_waiting_is_retried(project, failure, code):
    assert project.run(FAILS_ONCE.format(failure))[0] == code


def test_a_failure_is_not_resumed_and_stays_in_the_list(project):
    tests = FAILS_ONCE.format("assert False")
    for started in ({"system.sample"}, set()):
        assert (project.run(tests, "--resume")[0], project.started()) == (1, started)
    assert "failed     default  system.sample" in project.listing().stdout
    assert project.run(tests, tiers="default,long")[0] == 0
    assert "other attempts that failed: 1" in project.listing().stdout


def test_a_run_that_is_stopped_twice_repeats_no_finished_entry(project):
    entries = "".join(
        f'add_test(unit.{name} sh -c "echo {name} >>started; test -e {name} || exec sleep 100")\n'
        for name in "abc")
    started = project.build / "started"
    started.touch()
    command = project.command("--resume", entries=entries)
    for passes, hangs, kill, number in (("a", "b", os.killpg, signal.SIGKILL),
                                        ("b", "c", os.kill, signal.SIGTERM)):
        (project.build / passes).touch()
        with subprocess.Popen(command, start_new_session=True, stdout=subprocess.PIPE) as runner:
            assert any(b"Passed" in line for line in runner.stdout)
            cfs.wait_for(lambda name=hangs: name in started.read_text(), "the next entry", 60)
            kill(runner.pid, number)
        listing = project.listing()
        assert listing.returncode == 3 and f"not run    default  unit.{hangs}" in listing.stdout
    (project.build / "c").touch()
    assert "\n3 passed, 0 failed\n" in cfs.run(*command, check=True).stdout
    assert started.read_text().split() == ["a", "b", "b", "c", "c"]
    assert project.listing().returncode == 0


def test_an_interruption_reaches_the_programs_that_a_test_started(project):
    project.write("sample", """
        import cfs
        def test_it():
            cfs.run("sh", "-c", "sh -c 'echo $$ >new; mv new pid; exec sleep 300'; :", timeout=300)
    """)
    pid = project.build / "pid"
    with subprocess.Popen(project.command()) as runner:
        cfs.wait_for(pid.exists, "the program runs", 60)
        runner.terminate()
    cfs.wait_for(lambda: cfs.process_state(int(pid.read_text())) in (None, "Z"),
                 "the program exits", 20)


def test_a_document_repeats_its_readers_and_a_source_everything(project):
    project.write("reader", f"from harness import manual\n{PASSES}")
    entries = "add_test(check.docs true)\nadd_test(simulation.short true)"
    readers = {"system.reader", "check.docs"}
    everything = readers | {"system.sample", "simulation.short"}
    for changed, started in (("a.cc", everything), ("README.md", readers), ("a.cc", everything)):
        with open(project.root / changed, "a", encoding="utf-8") as file:
            file.write("more")
        code, rows = project.run(PASSES, "--resume", entries=entries)
        assert (code, rows["default"], project.started()) == (0, (4, 0, 0, 0, 0), started)


def test_a_corrected_test_repeats_its_entries_its_importers_and_the_checks(project):
    tests = """
        def test_it(): pass
        @pytest.mark.long
        def test_long(): pass
        @pytest.mark.separately
        def test_own(): assert {}
    """
    project.write("importer", f"import test_sample\n{PASSES}")
    project.write("other", PASSES)
    names = ("check.docs", "check.lint", "check.lint_python", "unit.store", "simulation.short")
    gate = {"tiers": "default,long", "entries": "".join(f"add_test({n} true)\n" for n in names)}
    assert project.run(tests.format(False), "--resume", "--complete", **gate)[0] == 1
    assert project.run(tests.format(True), "--resume", "--complete", **gate)[0] == 0
    assert project.started() == {"system.sample", "system.sample.long", "system.sample.own",
                                 "system.importer", "check.docs", "check.lint_python"}
    listing = project.listing()
    assert listing.returncode == 0 and "attempts that failed before a change: 1" in listing.stdout


def test_the_list_follows_added_and_removed_test_files(project):
    def gate():
        return project.run(PASSES, "--resume", "--complete", tiers="default,long")[0]
    added = project.root / "tests/system/test_added.py"
    assert gate() == 0
    for started in ({"system.added"}, set()):  # its failure counts again when the file returns
        project.write("added", "def test_it(): assert False")
        assert project.listing().returncode == 3
        assert (gate(), project.started()) == (1, started)
        added.unlink()
        assert (gate(), project.started()) == (0, set())
        listing = project.listing()
        assert listing.returncode == 0 and "system.added" not in listing.stdout


@pytest.mark.parametrize("edited", ["sample", "other"])
def test_an_edit_during_a_run_loses_only_the_results_that_it_affects(project, edited):
    entries = f"""
        add_test(unit.edit sh -c "echo >>../tests/system/test_{edited}.py")
        set_tests_properties(unit.edit PROPERTIES COST 1000000000)
    """
    for _ in range(2):  # each time, the files return to the content from before the edit
        project.write("other", PASSES)
        assert project.run(PASSES, "--resume", entries=entries)[0] == 0
    assert project.started() == {f"system.{edited}"}


def test_no_result_is_kept_once_the_source_has_changed(project):
    assert project.run("def test_it(): open('../a.cc', 'w')", tiers="default,long")[0] == 0
    (project.root / "a.cc").unlink()
    assert "no test has run" in project.listing().stdout


def test_only_a_pass_at_full_size_completes_the_list(project):
    for tiers, code in (("default", 1), ("default,long", 0)):
        assert project.run(PASSES, "--resume", "--complete", tiers=tiers)[0] == code
        assert project.started() == {"system.sample"}


def test_another_machine_runs_what_lacked_a_prerequisite(project, tmp_path):
    tests = f"@pytest.mark.needs(lambda: None if os.path.exists('tool') else 'a tool')\n{PASSES}"
    selection = {"tiers": "default,long", "entries": "add_test(unit.sample true)"}
    assert project.run(tests, **selection)[0] == 1
    other = Project(tmp_path / "other")
    (other.build / "tool").touch()
    shutil.copytree(project.build / "test-results", other.build / "test-results")
    assert other.run(tests, "--resume", "--complete", **selection)[0] == 0
    assert other.started() == {"system.sample"}
    [file] = (other.build / "test-results").iterdir()
    file.write_bytes(file.read_bytes()[:-9])
    listing = other.listing()
    assert listing.returncode == 1 and f"cannot read the test results in {file}" in listing.stderr
