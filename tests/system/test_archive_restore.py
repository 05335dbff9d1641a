# SPDX-License-Identifier: Apache-2.0
"""Archives of the state directory, made and unpacked with GNU tar."""
import glob
import os
import subprocess
import threading

import pytest

import cfs
from harness import releases

pytestmark = pytest.mark.ci


def tar(*arguments):
    return cfs.run("tar", *arguments, check=True)


def pack(daemon, archive):
    """tar exits with 1 if a file changes while it is read."""
    done = cfs.run("tar", "-C", daemon.state, "-cf", archive, ".")
    assert done.returncode in ((0, 1) if daemon.alive() else (0,)), done.stderr


def move_on(daemon):
    """Leaves a newer segment, snapshots and a purge list, and stops the daemon."""
    cfs.write(daemon.path("newer"), b"newer")
    daemon.client("snapshot")
    cfs.cfsgate("snapshot", "create", "later", "--control", daemon.control, check=True)
    cfs.cfsgate("history", "purge", "newer", "--control", daemon.control, check=True)
    cfs.write(daemon.path("newest"), b"newest")
    daemon.stop()


def leftovers(daemon):
    return glob.glob(f"{daemon.state}/store-leftovers-*/journal.*")


@pytest.mark.parametrize("live", [False, True])
def test_an_archive_replaces_a_newer_state(make_daemon, tmp_path, live):
    daemon = make_daemon().start()
    cfs.write(daemon.path("archived"), b"archived")
    if not live:
        daemon.stop()
    pack(daemon, tmp_path / "a.tar")
    move_on(daemon if live else daemon.start())
    tar("-C", daemon.state, "-xf", tmp_path / "a.tar")
    assert daemon.client("cat", "archived").stdout == "archived"
    assert daemon.client("cat", "newer", check=False).returncode != 0
    assert "not part of the unpacked archive" in daemon.client("check", check=False).stdout
    assert not leftovers(daemon)
    daemon.start()
    assert cfs.read(daemon.path("archived")) == b"archived"
    assert not {"newer", "newest"} & set(os.listdir(daemon.mount))
    assert leftovers(daemon) and "unpacked archive detected" in daemon.log()
    daemon.stop()
    daemon.check()


@pytest.mark.parametrize("kind", ["clean", "killed"])
@pytest.mark.parametrize("release", ["e0897f6", *releases.SINCE_0_2])
def test_an_archive_of_the_previous_release_replaces_a_newer_state(make_daemon, release, kind):
    daemon = make_daemon(node_name="n1")
    unpack = ("-xf", releases.DIRECTORY / release / "store.tar.gz", "-C", daemon.state,
              "--strip-components=2", f"./{kind}")
    tar(*unpack)
    move_on(daemon.start())
    tar(*unpack)
    daemon.start()
    assert cfs.read(daemon.path("fx/last")) == b"last\n"
    assert not {"newer", "newest"} & set(os.listdir(daemon.mount))
    assert leftovers(daemon)
    daemon.stop()
    daemon.check()


def test_an_incomplete_archive_is_refused(make_daemon, tmp_path):
    daemon = make_daemon().start()
    daemon.stop()
    pack(daemon, tmp_path / "a.tar")
    move_on(daemon.start())
    tar("-C", daemon.state, "-xf", tmp_path / "a.tar", "--exclude=journal.*")

    def contents():
        return {name: cfs.read(name) for name in glob.glob(f"{daemon.state}/*")}

    before = contents()
    done = cfs.run(*daemon.command())
    assert done.returncode != 0
    assert "the archive is incomplete" in done.stderr and "cfsgate choose archive" in done.stderr
    assert daemon.client("repair", check=False).returncode != 0
    assert contents() == before


def test_history_queries_do_not_disturb_tar(make_daemon):
    daemon = make_daemon().start()
    cfs.write(daemon.path("f"), b"first")
    version = str(daemon.status()["tree"]["version"])
    cfs.write(daemon.path("f"), b"second")
    daemon.restart()
    finished, answers = threading.Event(), []

    def query():
        while not finished.is_set():
            answers.append(daemon.request("show", path="f", at=version)["ok"])

    thread = threading.Thread(target=query)
    thread.start()
    try:
        while thread.is_alive() and len(answers) < 50:
            done = subprocess.run(["tar", "-C", daemon.state, "-cvf", os.devnull, "."],
                                  capture_output=True, text=True, check=False)
            assert done.returncode in (0, 1), done.stderr
            assert "past." not in done.stdout + done.stderr
            assert "spare.journal.tmp" not in done.stdout + done.stderr
    finally:
        finished.set()
        thread.join()
    assert len(answers) >= 50 and all(answers)
