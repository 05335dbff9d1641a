# SPDX-License-Identifier: Apache-2.0
"""`mount-type = nfs`: the daemon mounts the tree through the kernel's NFS client, in a guest."""
import contextlib
import json
import os
import random
import signal
import socket
import subprocess
import time

import pytest

import cfs
import cluster
import kernel_client
import nfs_tree
import test_replace

pytestmark = pytest.mark.guest(memory=1024)

OVER_NFS = ["--mount-type", "nfs"]


@contextlib.contextmanager
def without_fuse():
    os.rename("/dev/fuse", "/dev/fuse.hidden")
    try:
        yield
    finally:
        os.rename("/dev/fuse.hidden", "/dev/fuse")


def mount_types(daemon):
    return [kind for _, kind in cfs.mounts_at(daemon.mount)]


def test_the_mount_needs_no_fuse_and_outlives_the_process(make_daemon):
    with without_fuse():
        daemon = make_daemon(arguments=OVER_NFS).start()
        assert mount_types(daemon) == ["nfs"]
        assert daemon.status()["mount"]["point"] == daemon.mount
        options = cfs.run("findmnt", "-no", "OPTIONS", daemon.mount, check=True).stdout
        assert ("noalignwrite" in options) == kernel_client.knows_noalignwrite()
        with open(daemon.path("f"), "wb", buffering=0) as file:
            for how in (signal.SIGUSR1, signal.SIGKILL):
                # Flushed, or the next daemon would wait for itself as it closes the inherited file.
                file.write(b"x")
                os.fsync(file.fileno())
                daemon.replace(how)
                os.mkdir(daemon.path(how.name))
        assert (mount_types(daemon), daemon.get("f")) == (["nfs"], b"xx")
        daemon.stop()


def test_a_reader_can_stat_a_file_that_was_replaced_from_elsewhere(make_daemon):
    daemon = make_daemon(arguments=OVER_NFS, nfs=True).start()
    cfs.write(daemon.path("f"), b"old")
    with open(daemon.path("f"), "rb") as file:
        cfs.cfsgate("nfs", "put", "--port", nfs_tree.nfs_port(daemon), "f", data=b"longer",
                    check=True)
        assert file.read() == b"old"
        assert os.fstat(file.fileno()).st_size == 3
        assert cfs.read(daemon.path("f")) == b"longer"


@pytest.mark.parametrize("source", ["f.tmp.1", "f.new"])
def test_a_killed_save_keeps_its_open_target(source):
    with kernel_client.Daemon() as daemon, kernel_client.Proxy(daemon.port) as proxy:
        mount = daemon.mount_nfs(port=proxy.port)
        cfs.write(f"{mount}/f", b"kept")
        cfs.write(f"{mount}/{source}", b"new")
        with open(f"{mount}/f", "rb"):
            proxy.lose = {kernel_client.RENAME}
            with subprocess.Popen(["mv", source, "f"], cwd=mount) as mover:
                cfs.wait_for(lambda: proxy.lost, "the silly rename is answered")
                mover.kill()
            proxy.lose = set()
            proxy.disconnect()
            daemon.restart()  # the request is then executed again
            proxy.connect()
            cfs.write(f"{mount}/later", b"")
        daemon.stop()
        assert daemon.start().get("f") == b"kept"


@pytest.mark.long
@pytest.mark.seconds(300)
def test_replaced_files_are_freed_when_they_are_closed(make_daemon):
    daemon = make_daemon(arguments=OVER_NFS).start()
    test_replace.test_what_is_kept_is_given_back(daemon, daemon.mount)


def save_repeatedly(path, started):
    temporary = f"{path}.tmp.{os.getpid()}"
    while True:
        with open(path, "rb"):
            cfs.write(temporary, b"new")
            os.write(started, b"x")
            os.rename(temporary, path)


@pytest.mark.long
@pytest.mark.seconds(300)
def test_killed_savers_delete_nothing(make_daemon):
    daemon = make_daemon(arguments=OVER_NFS).start()
    path, delays = daemon.path("f"), random.Random(1)
    cfs.write(path, b"old")
    reader, writer = os.pipe()
    for _ in range(500):
        with open(path, "rb") as held:
            saver = cfs.Children()
            saver.start(save_repeatedly, path, writer)
            os.read(reader, 4096)
            time.sleep(delays.uniform(0, 0.002))  # chooses the moment of the kill
            saver.kill()
            assert held.read() in (b"old", b"new")
        assert daemon.get("f") in (b"old", b"new")
    assert "kept an open file" in daemon.log(1000), "no kill came between the two requests"
    changes = json.loads(daemon.client("log", "--json", "-n", 100000, "f").stdout)["records"]
    assert {change["what"] for change in changes} == {"create", "write", "rename"}


def test_a_save_by_another_client_does_not_prevent_a_deletion():
    with kernel_client.Daemon() as daemon:
        other = f"{daemon.base}/other"
        os.mkdir(other)
        cfs.cfsgate("mount-nfs", "--address", "::1", "--port", daemon.port, other, check=True)
        daemon.nfs_mounts.append(other)
        for name in ("f", "f.tmp.1"):
            cfs.write(f"{other}/{name}", b"")
        with open(f"{daemon.nfs_mount}/f", "rb"):
            os.unlink(f"{daemon.nfs_mount}/f")
            assert "f" not in os.listdir(daemon.mount)


@pytest.mark.parametrize("is_export", [False, True])
def test_an_open_file_does_not_become_another_after_a_rollback(is_export, tmp_path):
    with kernel_client.Daemon(arguments=OVER_NFS) as daemon:
        mount = daemon.nfs_mount if is_export else daemon.mount
        cfs.write(f"{mount}/earlier", b"")
        with cfs.stopped(daemon):
            cfs.run("cp", "-a", daemon.state, tmp_path / "copy", check=True)
        with open(f"{mount}/earlier", "ab", buffering=0) as earlier:
            lost = os.open(f"{mount}/lost", os.O_WRONLY | os.O_CREAT | os.O_SYNC)
            inode = os.fstat(lost).st_ino
            daemon.state = str(tmp_path / "copy")
            daemon.replace(signal.SIGKILL)
            with open(f"{mount}/new", "ab", buffering=0) as new:
                assert os.fstat(new.fileno()).st_ino == inode
                daemon.replace(signal.SIGKILL)
                refusal = cfs.errno_of(os.write, lost, b"misdirected")
                cfs.errno_of(os.close, lost)
                new.write(b"new")
                earlier.write(b"earlier")
        assert (refusal, daemon.get("new"), daemon.get("earlier")) == ("ESTALE", b"new", b"earlier")


def test_a_daemon_without_a_mount_removes_only_its_own_former_mount(make_daemon):
    daemon, other = make_daemon(arguments=OVER_NFS).start(), make_daemon()
    daemon.kill(clean=False)
    other.mount = daemon.mount
    for started, left in ((other, ["nfs"]), (daemon, [])):
        started.arguments = ["--mount-type", "none"]
        started.spawn()
        cfs.wait_for(lambda: "serves without a mount" in started.log(), "the start", 30)
        assert mount_types(daemon) == left


def test_a_second_daemon_is_refused_and_the_mount_type_can_be_changed(make_daemon):
    daemon = make_daemon(arguments=OVER_NFS).start()
    cfs.write(daemon.path("f"), b"kept")
    for arguments in ([], OVER_NFS):
        other = make_daemon(arguments=arguments)
        other.mount, own = daemon.mount, other.mount
        done = cfs.run(*other.command())
        other.mount = own
        assert done.returncode != 0 and "another daemon serves this mount" in done.stderr
    for arguments, kind in (([], "fuse"), (OVER_NFS, "nfs")):
        daemon.kill(clean=False)
        daemon.arguments = arguments
        daemon.spawn()
        cfs.wait_for(lambda: mount_types(daemon) == [kind], f"mounted over {kind}", 30)
        assert cfs.read(daemon.path("f")) == b"kept"
        if kind == "fuse":
            assert "mount-type has changed; unmounting the NFS mount" in daemon.log()
            assert "stale mount" not in daemon.log()
    cfs.run("umount", "-l", daemon.mount, check=True)
    assert daemon.process.wait(30) == 0 and "mount lost" in daemon.log()


def test_open_files_fail_after_a_change_to_fuse(make_daemon):
    daemon = make_daemon(arguments=OVER_NFS).start()
    with subprocess.Popen(["dd", "of=" + daemon.path("f")], stdin=subprocess.PIPE) as writer:
        cfs.wait_for(lambda: os.path.exists(daemon.path("f")), "the file is open")
        daemon.stop()
        daemon.arguments = []
        daemon.start()
        cfs.write(daemon.path("f"), b"newer")
        writer.communicate(b"too late", timeout=30)
    assert (writer.returncode, daemon.get("f")) == (1, b"newer")
    daemon.stop()


@contextlib.contextmanager
def shell_that_must_not_hang(directory):
    """A shell works in the directory. After the block, its next write must fail."""
    shell = subprocess.Popen(["sh", "-c", "read -r line; true >late || exit 7"], cwd=directory,
                             stdin=subprocess.PIPE)
    try:
        yield
        shell.communicate(timeout=30)
        assert shell.returncode == 7
    finally:
        shell.kill()


def test_calls_fail_after_a_new_store_and_a_change_to_fuse(make_daemon, tmp_path):
    """`pvecm add` replaces the store. The kernel keeps the first store's name for the server."""
    daemon = make_daemon(arguments=OVER_NFS).start()
    with shell_that_must_not_hang(daemon.mount):
        daemon.stop()
        daemon.state = str(tmp_path / "state")
        daemon.start()
        with shell_that_must_not_hang(daemon.mount):
            daemon.stop()
            daemon.arguments = []
            daemon.start()
    daemon.stop()


def test_calls_fail_after_the_next_mount_got_another_port(make_daemon):
    with socket.create_server(("127.0.0.1", 640)):
        daemon = make_daemon(arguments=OVER_NFS).start()
    with shell_that_must_not_hang(daemon.mount):
        daemon.stop()
        daemon.start()
    daemon.stop()


@pytest.mark.long
def test_the_mount_of_another_store_is_replaced(make_daemon, tmp_path):
    daemon = make_daemon(arguments=OVER_NFS).start()
    cfs.write(daemon.path("f"), b"")
    daemon.kill(clean=False)
    daemon.state = str(tmp_path / "state")
    daemon.spawn()
    cfs.wait_for(lambda: "startup complete" in daemon.log(1), "the second start", 30)
    assert mount_types(daemon) == ["nfs"] and "f" not in os.listdir(daemon.mount)


@pytest.mark.long
def test_scripts_run_starts_replaces_and_stops_it(tmp_path):
    def run(*arguments):
        cfs.run(f"{cluster.REPOSITORY}/scripts/run", "--build", cfs.build_directory(), "--state",
                "/run/only/state", "--mount", tmp_path, *arguments, check=True, timeout=120)

    with without_fuse():
        run("--mount-type", "nfs")
        cfs.write(tmp_path / "f", b"kept")
        with open(tmp_path / "f", "rb") as file:
            run("--replace")
            assert file.read() == b"kept"
        assert [kind for _, kind in cfs.mounts_at(str(tmp_path))] == ["nfs"]
        run("--stop")
    assert not cfs.mounts_at(str(tmp_path))


def test_calls_fail_once_the_host_shuts_down(make_daemon):
    daemon = make_daemon(arguments=OVER_NFS).start()
    with subprocess.Popen(["dd", "of=" + daemon.path("f")], stdin=subprocess.PIPE) as writer:
        cfs.wait_for(lambda: os.path.exists(daemon.path("f")), "the file is open")
        daemon.stop()
        with subprocess.Popen([cfs.program("cfsgated"), "--refuse-nfs"]) as refusal:
            try:
                writer.communicate(b"last words", timeout=30)
                assert refusal.wait(timeout=30) == 0, "it ends with the mount's last user"
            finally:
                refusal.terminate()
        assert writer.returncode == 1


@pytest.mark.parametrize("arguments", [OVER_NFS, []], ids=["nfs", "fuse"])
def test_a_daemon_takes_the_ports_over_from_the_refusal(make_daemon, arguments):
    """As `pmxcfs -l` does after a failed start."""
    daemon = make_daemon(arguments=OVER_NFS).start()
    cfs.write(daemon.path("f"), b"kept")
    daemon.kill(clean=False)
    with subprocess.Popen([*daemon.command(), "--refuse-nfs"]) as refusal:
        try:
            assert cfs.errno_of(cfs.read, daemon.path("f")) == "EIO"
            daemon.arguments = arguments
            daemon.spawn()
            assert refusal.wait(timeout=30) == 0
        finally:
            refusal.terminate()
    cfs.wait_for(lambda: "startup complete" in daemon.log(1), "the second start", 30)
    assert cfs.read(daemon.path("f")) == b"kept"
