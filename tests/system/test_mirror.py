# SPDX-License-Identifier: Apache-2.0
"""cfsgate mirror: what it copies, what it never touches, and how it catches up."""
import contextlib
import os
import pathlib
import random
import shutil
import signal
import stat

import pytest

import cfs
import cluster
from harness import recordings, replay
from harness.clusters import await_writable, start_cluster
from harness.mirrors import IN_DELETE, IN_MOVED_TO, Inotify, Mirror, files_in

pytestmark = [pytest.mark.ci, pytest.mark.lane("cluster")]  # mostly waits for files to settle


@pytest.fixture
def daemon(make_daemon):
    return make_daemon().start()


@pytest.fixture
def mirror(daemon):
    save(daemon, "app/a", b"1")
    mirror = Mirror(daemon).declare("base = app", "path = .")
    yield mirror
    mirror.kill()


def save(daemon, path, data):
    os.makedirs(os.path.dirname(daemon.path(path)), exist_ok=True)
    cfs.replace(daemon.path(path), data)


def await_problem(daemon, text):
    cfs.wait_for(lambda: text in daemon.client("status", check=False).stdout, text, 30, every=0.2)
    assert daemon.client("status", check=False).returncode == 1
    assert [one["behind"] for one in daemon.status()["mirrors"]] == [True]


def await_health(daemon):
    cfs.wait_for(lambda: daemon.client("status", check=False).returncode == 0, "health", every=0.1)


def test_the_copy_is_complete_when_ready_and_has_the_declared_access(daemon, mirror):
    for path in ("nodes/pve1/cert.pem", "nodes/pve1/other", "app/sub/b"):
        save(daemon, path, path.encode())
    mirror.declare("path = local/cert.pem", f"path = {daemon.mount}/app/", "path = later",
                   "owner = 100000:100033", "mode = 0640").start()
    assert mirror.files() == {"local/cert.pem": b"nodes/pve1/cert.pem", "app/a": b"1",
                              "app/sub/b": b"app/sub/b"}
    for path in (mirror.target, *mirror.target.rglob("*")):
        info = path.stat()
        assert (info.st_uid, info.st_gid, stat.S_IMODE(info.st_mode)) == (
            100000, 100033, 0o550 if path.is_dir() else 0o640)
    assert "later does not exist" in mirror.log.read_text()
    save(daemon, "nodes/pve1/cert.pem", b"renewed")
    save(daemon, "later", b"now")
    mirror.await_files({"local/cert.pem": b"renewed", "later": b"now", "app/a": b"1",
                        "app/sub/b": b"app/sub/b"})


@pytest.mark.parametrize("paths, secrets", [
    (["."], []),
    (["local", "nodes"], []),
    ([".", "local/public"], []),
    ([".", "priv/acme"], ["priv/acme/key"]),
    (["local", "local/priv/key"], ["local/priv/key"]),
])
def test_private_files_are_copied_only_when_named(daemon, mirror, paths, secrets):
    def write_all(suffix):
        for path in ("priv/token", "priv/acme/key", "nodes/pve1/priv/key", "nodes/pve1/priv/more"):
            save(daemon, path, b"secret" + suffix)
        save(daemon, "nodes/pve1/public", b"public" + suffix)

    def copied(start):
        return sorted(path for path, data in mirror.files().items() if data.startswith(start))

    write_all(b"")
    mirror.declare(*(f"path = {path}" for path in paths)).start()
    assert copied(b"secret") == secrets
    write_all(b"2")
    cfs.wait_for(lambda: copied(b"public2") and copied(b"secret2") == secrets, "the last save")
    assert copied(b"secret") == secrets


def test_a_watcher_sees_only_whole_files_arrive(daemon, mirror):
    mirror.start()
    with contextlib.closing(Inotify(mirror.target)) as watcher:
        with open(daemon.path("app/slow"), "wb", buffering=0) as slow:
            slow.write(b"half")
            for name in ("a.tmp.7", ".a.swp", "a~"):
                cfs.write(daemon.path("app", name), b"temporary")
            # Copied only after the time that a file needs to settle.
            cfs.write(daemon.path("app/a"), b"2")
            mirror.await_files({"a": b"2"})
            slow.write(b" and whole")
        mirror.await_files({"a": b"2", "slow": b"half and whole"})
        save(daemon, "app/a", b"2")
        os.unlink(daemon.path("app/slow"))
        mirror.await_files({"a": b"2"})
        assert watcher.read() == [(IN_MOVED_TO, "a"), (IN_MOVED_TO, "slow"), (IN_DELETE, "slow")]


def test_a_recorded_save_arrives_once_and_without_its_temporary_files(daemon, mirror):
    mirror.start()
    with contextlib.closing(Inotify(mirror.target)) as watcher:
        for name in ("vim", "nano", "sed-in-place", "cp", "redirect"):
            replay.save_like(recordings.load(name), daemon.path("app/a"), name.encode())
            mirror.await_files({"a": name.encode()})
            assert watcher.read() == [(IN_MOVED_TO, "a")], name


def test_a_stream_of_saves_does_not_hold_the_copy_back(daemon, mirror):
    mirror.start()
    seen = set()

    def has_progressed():
        save(daemon, "app/a", os.urandom(8))
        seen.add(cfs.read(mirror.target / "a"))
        return len(seen) > 10

    cfs.wait_for(has_progressed, "ten versions arrive", 30, every=0)


def test_the_command_runs_after_changes_and_may_fail(daemon, mirror):
    calls = pathlib.Path(daemon.base, "calls")
    mirror.declare("base = app", "path = .",
                   f"exec = echo \"#$(cat) $(cat {mirror.target}/a)\" >>{calls}; exit 3 # why")
    mirror.start()
    for count, data in enumerate((b"2", b"3"), 1):
        save(daemon, "app/a", data)
        cfs.wait_for(lambda: mirror.log.read_text().count("exit code 3") == count, "the command")
    mirror.kill()
    save(daemon, "app/a", b"4")
    mirror.start()
    cfs.wait_for(lambda: calls.read_text() == "#a 2\n#a 3\n#a 4\n", "the command after a restart")


def test_the_copy_outlasts_the_daemon_and_follows_a_replaced_store(daemon, mirror):
    mirror.start()
    directory = mirror.target.stat().st_ino
    daemon.stop()
    cfs.wait_for(lambda: "cannot connect" in mirror.log.read_text(), "the mirror has noticed")
    assert mirror.files() == {"a": b"1"}
    shutil.rmtree(daemon.state)
    daemon.start()
    save(daemon, "app/b", b"2")
    mirror.await_files({"b": b"2"})
    assert mirror.target.stat().st_ino == directory


def test_it_waits_for_the_daemon_before_it_is_ready(daemon, mirror):
    def start_daemon():
        cfs.wait_for(lambda: "cannot connect" in mirror.log.read_text(), "the first attempt")
        daemon.start()

    daemon.stop()
    assert mirror.start(start_daemon).files() == {"a": b"1"}


def test_a_changed_declaration_revokes_files(daemon, mirror):
    save(daemon, "app/sub/b", b"2")
    assert mirror.run("--once").returncode == 0
    mirror.declare("base = app", "path = a", "owner = www-data", "mode = 400")
    assert mirror.run("--once").returncode == 0
    assert os.listdir(mirror.target) == ["a"]
    assert (mirror.target / "a").stat().st_gid == cfs.WWW_DATA
    assert b"2" not in files_in(mirror.target.parent).values()
    assert mirror.run("--remove").returncode == 0
    assert os.listdir(mirror.target.parent) == []


@pytest.mark.parametrize("was_used", [False, True])
@pytest.mark.parametrize("name", ["a", "notes"])
def test_a_target_with_foreign_files_is_refused_unchanged(mirror, was_used, name):
    if was_used:
        assert mirror.run("--once").returncode == 0
    mirror.target.mkdir(parents=True, exist_ok=True)
    (mirror.target / name).unlink(missing_ok=True)
    (mirror.target / name).write_text("mine")
    before = mirror.files(), mirror.target.stat()
    for options in ([], ["--once"], ["--remove"]):
        done = mirror.run(*options)
        assert done.returncode == 1
        assert f"{mirror.target}/{name} was not written by this mirror" in done.stderr
    assert mirror.files() == before[0]
    assert mirror.target.stat().st_ctime_ns == before[1].st_ctime_ns


def test_links_in_the_target_are_never_followed(daemon, mirror):
    outside = pathlib.Path(daemon.base, "outside")
    outside.mkdir()
    (outside / "file").write_text("untouched")
    mirror.start()
    (mirror.target / "sub").symlink_to(outside)
    (mirror.target / "b").symlink_to(outside / "file")
    for path in ("app/sub/file", "app/b", "app/a"):
        save(daemon, path, b"2")
    await_problem(daemon, "is a symbolic link")
    cfs.wait_for(lambda: cfs.read(mirror.target / "a") == b"2", "other files are still copied")
    assert files_in(outside) == {"file": b"untouched"}
    for name in ("sub", "b"):
        (mirror.target / name).unlink()
    mirror.await_files({"a": b"2", "b": b"2", "sub/file": b"2"})
    await_health(daemon)

    mirror.kill()
    shutil.rmtree(mirror.target)
    mirror.target.symlink_to(outside)
    assert "is a symbolic link" in mirror.run("--once").stderr
    assert files_in(outside) == {"file": b"untouched"}


def test_a_full_disk_keeps_the_old_file(daemon, mirror):
    mirror.target.parent.mkdir()
    cfs.run("mount", "-t", "tmpfs", "-o", "size=64k,mode=755", "tmpfs", mirror.target.parent,
            check=True)
    try:
        mirror.start()
        save(daemon, "app/a", bytes(100_000))
        await_problem(daemon, "No space left on device")
        assert mirror.files() == {"a": b"1"}
        cfs.run("mount", "-o", "remount,size=1m", mirror.target.parent, check=True)
        mirror.await_files({"a": bytes(100_000)})
    finally:
        cfs.remove_mounts(str(mirror.target.parent))


def test_status_shows_a_mirror_that_hangs_or_has_stopped(daemon, mirror):
    mirror.start()
    await_health(daemon)
    assert daemon.status()["mirrors"] == [
        {"name": "web", "target": str(mirror.target), "running": True, "behind": False}]
    assert "it is running" in mirror.run("--remove").stderr
    mirror.process.send_signal(signal.SIGSTOP)
    save(daemon, "app/a", b"2")
    await_problem(daemon, "The mirror web is behind: it has not copied the changes since")
    mirror.process.send_signal(signal.SIGCONT)
    await_health(daemon)
    mirror.kill()
    await_problem(daemon, "it is not running")
    mirror.file.unlink()
    assert daemon.status()["mirrors"] == []


@pytest.mark.parametrize("lines, message", [
    ([], "nothing to mirror"),
    (["paths = a"], "web.conf:2: paths: unknown key"),
    (["path ="], "web.conf:2: path: the value is missing"),
    (["path = ../a"], "'..' is not allowed"),
    (["path = /etc/hosts"], "/etc/hosts is not in /tmp/"),
    (["path = a", "target = /tmp/b"], "web.conf:3: target: set more than once"),
    (["path = a", "mode = rw"], "mode: expected an octal mode"),
    (["path = a", "mode = 4755"], "mode: expected an octal mode"),
    (["path = a", "owner = no-such-user"], "no user 'no-such-user'"),
    (["path = a", "owner = 0:"], "no group ''"),
    (["path = .members"], "virtual files are not reported"),
    (["base = app/a", "path = ."], "base is a file"),
])
def test_a_bad_declaration_names_the_cause(mirror, lines, message):
    done = mirror.declare(*lines).run("--once")
    assert done.returncode != 0
    assert message in done.stderr
    assert mirror.files() == {}


def test_a_target_in_the_mount_is_refused(daemon, mirror):
    mirror.file.write_text(f"path = app\ntarget = {daemon.mount}/app/copy\n")
    assert "overlaps" in mirror.run("--once").stderr
    assert cfs.names(daemon.path("app")) == ["a"]


@pytest.mark.parametrize("seed", range(6 if cfs.LONG else 1))
def test_it_converges_after_random_changes_and_kills(daemon, mirror, seed):
    chance = random.Random(seed)
    names = ["a", "b", "Tom's file", "line\nbreak", os.fsdecode(b"\xff")]
    mirror.start()

    def some_path():
        return daemon.path(chance.choice(["app", "app", "elsewhere"]),
                           *chance.choices(names, k=chance.randint(1, 3)))

    def saved_files():
        # A save onto a directory fails, and leaves its temporary file.
        return {path: data for path, data in files_in(daemon.path("app")).items()
                if ".tmp." not in path}

    for step in range(400):
        path = some_path()
        action = chance.random()
        if action < 0.01:
            mirror.kill()
            mirror.start()
        elif action < 0.03:
            mirror.await_files(saved_files())
        # Many paths are impossible, because a name is a file where a directory is needed.
        with contextlib.suppress(OSError):
            if action < 0.55:
                os.makedirs(os.path.dirname(path), exist_ok=True)
                chance.choice([cfs.write, cfs.replace])(path, b"%d" % step)
            elif action < 0.8:
                os.rename(path, some_path())
            else:
                (shutil.rmtree if os.path.isdir(path) else os.unlink)(path)
    mirror.await_files(saved_files())
    await_health(daemon)


@pytest.mark.needs(cluster.why_not)
def test_it_follows_a_state_transfer():
    with cluster.Cluster(3, agents=False) as ring:
        start_cluster(ring)
        for name in ("kept", "deleted"):
            cfs.write(f"{ring[1].tree}/{name}", b"1")
        ring[3].exec("sh", "-ec", "printf 'path = kept\\npath = deleted\\npath = new' >/run/m.conf",
                     check=True)
        ring[3].exec("sh", "-c", f"{cfs.program('cfsgate')} mirror --file /run/m.conf m"
                                 " </dev/null >/run/m.log 2>&1 &", check=True)

        def shows(text):
            return ring[3].exec("sh", "-c", "cd /run/cfsgate-mirrors/m && grep . *").stdout == text

        cfs.wait_for(lambda: shows("deleted:1\nkept:1\n"), "the first copy", every=0.1)
        ring.partition([1, 2], [3])
        ring.wait_ring([1, 2], quorate=True, members=2)
        ring.wait_ring([3], quorate=False, members=1)
        await_writable(ring[1])
        cfs.replace(f"{ring[1].tree}/kept", b"2")
        cfs.write(f"{ring[1].tree}/new", b"3")
        os.unlink(f"{ring[1].tree}/deleted")
        ring.heal()
        cfs.wait_for(lambda: shows("kept:2\nnew:3\n"), "the transferred state", 60, every=0.1)
