# SPDX-License-Identifier: Apache-2.0
"""Durability and consistency as docs/reference/guarantees.md states them, on each kind of mount.

The kernel's clients mount one daemon in a guest. test_power.py cuts the power of a real disk, and
test_guarantees_cluster.py covers the sentences about other nodes.
"""
import errno
import itertools
import mmap
import os
import pwd
import types

import pytest

import cfs
import disks
import kernel_client
import p9_client
from cfs import raises

pytestmark = pytest.mark.guest(memory=1024, modules=p9_client.MODULES)

INTERFACES = ("fuse", "nfs", "9p")
NFS_OPTIONS = ("nosharecache", "actimeo=0", "sync", "sloppy", "noalignwrite")
FAILING_FLUSH = f"flush {errno.EIO} /s/journal."


class Mounted:
    """A daemon with all three mounts. Its disk can fail, or with `stall` does not flush while that
    file exists."""

    def __init__(self, directory, *arguments, stall=None):
        self.faults = disks.Faults(directory)
        environment = self.faults.environment
        if stall:
            environment = {"LD_PRELOAD": cfs.program("stall_shim.so"), "STALL_FILE": str(stall)}
        self.daemon = kernel_client.Daemon(arguments=arguments, environment=environment)
        self.mounts = {}

    def __enter__(self):
        self.daemon.start()
        self.mounts = {"fuse": self.daemon.mount, "nfs": self.daemon.mount_nfs(*NFS_OPTIONS),
                       "9p": p9_client.mount(f"{self.daemon.base}/9p", f"{self.daemon.base}/p9")}
        return self

    def __exit__(self, *_):
        self.daemon.abort()
        cfs.remove_mounts(f"{self.daemon.base}/p9")
        self.daemon.remove()


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with Mounted(tmp_path_factory.mktemp("faults")) as mounted:
        yield mounted


@pytest.fixture(params=INTERFACES)
def place(shared, request):
    """A new directory: `here` through the interface under test, `others` through the rest."""
    name = request.node.name.replace("[", "-").rstrip("]")
    os.mkdir(shared.daemon.path(name))
    paths = {kind: f"{mount}/{name}" for kind, mount in shared.mounts.items()}
    return types.SimpleNamespace(
        interface=request.param, name=name, daemon=shared.daemon, root=shared.mounts[request.param],
        here=paths.pop(request.param), others=list(paths.values()))


def read_uncached(descriptor):
    """The start of a file that is open with O_DIRECT."""
    memory = mmap.mmap(-1, 4096)
    return memory[:os.preadv(descriptor, [memory], 0)]


def changes_of(place):
    """The kind and path of each change in the directory, oldest first."""
    records = place.daemon.request("log", path=place.name, oldest_first=True)["records"]
    return [(record["what"], os.path.basename(record["path"]), record.get("target"))
            for record in records]


# --- Durability ---

def write_all_and_close(path_or_descriptor):
    """Continues after a short write. Linux 6.12 returns 0 for a failed 9P write, then the error."""
    with open(path_or_descriptor, "wb") as file:
        file.write(b"new")


@pytest.mark.parametrize("interface", INTERFACES)
def test_an_acknowledged_change_survives_a_crash_and_a_failed_flush_is_reported(interface,
                                                                                tmp_path):
    with Mounted(tmp_path) as mounted:
        root, daemon = mounted.mounts[interface], mounted.daemon
        for name in ("written", "removed", "failing"):
            cfs.write(f"{root}/{name}", b"old")
        cfs.replace(f"{root}/written", b"new")
        os.utime(f"{root}/written", (1000, 1000))
        os.unlink(f"{root}/removed")
        os.mkdir(f"{root}/made")
        os.mkdir(f"{root}/gone")
        os.rmdir(f"{root}/gone")

        descriptor = os.open(f"{root}/failing", os.O_WRONLY)
        mounted.faults.begin(FAILING_FLUSH)
        with raises(errno.EIO, errno.EROFS):
            write_all_and_close(descriptor)

        daemon.kill()
        mounted.faults.end()
        mounted.faults.boot()
        daemon.start()
        assert {"written", "removed", "made", "gone"} & set(os.listdir(daemon.mount)) == {
            "written", "made"}
        assert cfs.read(daemon.path("written")) == b"new"
        assert os.stat(daemon.path("written")).st_mtime == 1000


def write_and_fsync(path):
    with open(path, "wb", buffering=0) as file:
        file.write(b"new")
        os.fsync(file.fileno())


# Each call starts in a directory that has the file `f`, and the directories of prepare_calls().
ACKNOWLEDGING = {
    "close": lambda root: write_all_and_close(f"{root}/f"),
    "truncation": lambda root: os.truncate(f"{root}/f", 0),
    "fsync": lambda root: write_and_fsync(f"{root}/f"),
    "fsync of a temporary file": lambda root: write_and_fsync(f"{root}/f.tmp.1"),
    "save": lambda root: cfs.replace(f"{root}/f", b"new"),
    "manager status": lambda root: cfs.replace(f"{root}/ha/manager_status", b"new"),
    "mkdir": lambda root: os.mkdir(f"{root}/new"),
    "rename": lambda root: os.rename(f"{root}/f", f"{root}/new"),
    "unlink": lambda root: os.unlink(f"{root}/f"),
    "rmdir": lambda root: os.rmdir(f"{root}/d"),
    "utime": lambda root: os.utime(f"{root}/f", (1000, 1000)),
}
FLUSHED_LATER = {
    "lock": lambda root: os.mkdir(f"{root}/priv/lock/held"),
    "temporary file": lambda root: cfs.write(f"{root}/f.tmp.1", b"new"),
    "heartbeat": lambda root: cfs.replace(f"{root}/nodes/n1/lrm_status", b"new"),
}


def is_flushed(daemon):
    journal = daemon.status()["store"]["journal"]
    return journal["synced"] == journal["appended"]


def prepare_calls(daemon):
    for directory in ("priv/lock", "nodes/n1", "ha", "d"):
        os.makedirs(daemon.path(directory))
    cfs.write(daemon.path("f"), b"old")


@pytest.mark.long
@pytest.mark.parametrize("interface, call", [
    *itertools.product(INTERFACES, ACKNOWLEDGING), ("nfs", "temporary file")])
def test_a_call_does_not_succeed_without_its_flush(interface, call, tmp_path):
    with Mounted(tmp_path) as mounted:
        prepare_calls(mounted.daemon)
        mounted.faults.begin(FAILING_FLUSH)
        with raises(errno.EIO, errno.EROFS):
            (ACKNOWLEDGING | FLUSHED_LATER)[call](mounted.mounts[interface])


@pytest.mark.long
@pytest.mark.parametrize("interface, durability, call", [
    *itertools.product(["fuse", "9p"], ["durable"], FLUSHED_LATER),
    *itertools.product(["nfs"], ["durable"], ["lock", "heartbeat"]),
    *itertools.product(INTERFACES, ["relaxed"], ["save"])])
def test_a_call_returns_before_its_flush(interface, durability, call, tmp_path):
    stall = tmp_path / "stall"
    with Mounted(tmp_path, "--durability", durability, stall=stall) as mounted:
        prepare_calls(mounted.daemon)
        stall.touch()
        (ACKNOWLEDGING | FLUSHED_LATER)[call](mounted.mounts[interface])
        assert not is_flushed(mounted.daemon)
        stall.unlink()
        if call == "temporary file":
            cfs.wait_for(lambda: is_flushed(mounted.daemon), "it is flushed without a rename")


@pytest.mark.long
@pytest.mark.parametrize("durability", ["durable", "relaxed"])
@pytest.mark.parametrize("interface", INTERFACES)
def test_a_completed_write_survives_a_crash(interface, durability, tmp_path):
    def write_and_close(waiting, path):
        descriptor = os.open(path, os.O_WRONLY | os.O_TRUNC)
        os.write(descriptor, b"new")
        waiting.pause()
        return cfs.errno_of(os.close, descriptor)

    with Mounted(tmp_path, "--durability", durability) as mounted, cfs.Waiting() as waiting:
        cfs.write(mounted.daemon.path("f"), b"longer than the new content")
        waiting.start(write_and_close, waiting, f"{mounted.mounts[interface]}/f")
        waiting.paused()
        mounted.daemon.kill()
        mounted.daemon.start()
        waiting.go_on()
        closed, = waiting.results()
        assert closed == 0 or interface != "nfs", "only the NFS mount outlives this crash"
        assert mounted.daemon.get("f") == b"new"


# --- Consistency ---

def test_a_reader_keeps_the_content_of_a_replaced_file(place):
    for writer in [*place.others, place.here]:
        cfs.replace(f"{writer}/f", b"old")
        descriptor = os.open(f"{place.here}/f", os.O_RDONLY | os.O_DIRECT)
        try:
            cfs.replace(f"{writer}/f", b"new")
            assert read_uncached(descriptor) == b"old"
            if place.interface != "nfs" or writer == place.here:
                assert os.fstat(descriptor).st_size == 3
            assert cfs.read(f"{place.here}/f") == b"new"
        finally:
            os.close(descriptor)


def test_a_save_is_stored_while_a_reader_still_has_the_replaced_file(place):
    cfs.write(f"{place.here}/f", b"old")
    with open(f"{place.here}/f", "rb"):
        cfs.replace(f"{place.others[0]}/f", b"new")
        cfs.write(f"{place.here}/f", b"saved")
        assert place.daemon.get(f"{place.name}/f") == b"saved"


@pytest.mark.parametrize("source", ["100.conf.tmp.1", "100.conf.new"])
@pytest.mark.parametrize("is_old", [False, True])
def test_replacing_an_open_file_is_one_change(place, is_old, source):
    cfs.write(f"{place.here}/100.conf", b"old")
    with open(f"{place.here}/100.conf", "rb") as reader:
        cfs.write(f"{place.here}/{source}", b"new")
        if is_old:
            os.utime(f"{place.here}/{source}", (1, 1))
        before = changes_of(place)
        os.rename(f"{place.here}/{source}", f"{place.here}/100.conf")
        assert reader.read() == b"old"
    assert [change[:2] for change in changes_of(place)[len(before):]] == [("rename", source)]
    assert cfs.names(place.here) == ["100.conf"]


@pytest.mark.parametrize("command", [
    "sed -i s/old/new/ f",
    "printf new >other; mv other f",
    "mkdir d; printf new >d/other; mv d/other f",
    "printf new >$0/source; touch -d @1 $0/source; rsync -t $0/source f"],
    ids=["sed", "mv", "mv-across", "rsync"])
def test_a_tool_replaces_an_open_file_without_deleting_it_except_over_nfs(place, command, tmp_path):
    cfs.write(f"{place.here}/f", b"old")
    with open(f"{place.here}/f", "rb") as reader:
        cfs.run("bash", "-ec", command, tmp_path, cwd=place.here, check=True)
        assert reader.read() == b"old"
    assert cfs.read(f"{place.here}/f") == b"new"
    assert ("delete" in [what for what, *_ in changes_of(place)]) == (place.interface == "nfs")


def test_replacing_an_open_file_from_another_name_is_one_edit(place):
    cfs.replace(f"{place.others[0]}/f", b"old\n")
    with open(f"{place.here}/f", "rb"):
        cfs.run("sed", "-i", "s/old/new/", "f", cwd=place.here, check=True)
    place.daemon.client("undo", "--yes", f"{place.name}/f")
    assert cfs.read(f"{place.here}/f") == b"old\n"


def test_a_refused_rename_keeps_its_open_target_except_from_another_name_over_nfs(place):
    cfs.write(f"{place.here}/f", b"kept")
    with open(f"{place.here}/f", "rb"), raises(errno.EACCES):
        os.rename(f"{place.root}/.version", f"{place.here}/f")
    assert cfs.names(place.here) == ([] if place.interface == "nfs" else ["f"])


def test_deleting_an_open_file_is_one_change(place):
    cfs.write(f"{place.here}/f", b"content")
    cfs.write(f"{place.others[0]}/f.tmp.1", b"a save through another mount")
    before = changes_of(place)
    with open(f"{place.here}/f", "r+b", buffering=0) as file:
        os.unlink(f"{place.here}/f")
        assert cfs.names(place.daemon.path(place.name)) == ["f.tmp.1"]
        file.write(b"CON")
        os.fsync(file.fileno())
        assert os.fstat(file.fileno()).st_size == 7
        assert os.pread(file.fileno(), 100, 0) == b"CONtent"
    assert [change[:2] for change in changes_of(place)[len(before):]] == [("delete", "f")]


def test_deleting_an_open_file_beside_an_unfinished_save_has_no_effect_over_nfs(place):
    name = f"{place.name}.cfg"
    for path in (name, f"{name}.tmp.1"):
        cfs.write(f"{place.here}/{path}", b"content")
    with open(f"{place.here}/{name}", "rb") as file:
        os.unlink(f"{place.here}/{name}")
        assert file.read() == b"content"
    if place.interface == "nfs":
        warning = f"unfinished save: {name} (NFS client 127.0.0.1)"
        cfs.wait_for(lambda: warning in place.daemon.log(), "the last close is logged")
        assert cfs.read(f"{place.here}/{name}") == b"content"
        os.unlink(f"{place.here}/{name}")
    assert cfs.names(place.daemon.path(place.name)) == [f"{name}.tmp.1"]


# What a program does after it has deleted the open file `f`, and what `f` then contains.
AFTER_DELETING = {
    "append": ("echo new >>f", b"new\n"),
    "exclusive create": ("echo new | dd of=f conv=excl status=none", b"new\n"),
    "mkdir": ("perl -e 'mkdir q(f) or die $!'; rmdir f", None),
    "stat": ("test ! -e f", None),
    "list": ('test -z "$(ls -A)"', None),
    "write": ("echo new >&7", None),
    "truncate": ("perl -e 'truncate STDOUT, 1 or die $!' >&7", None),
}


@pytest.mark.long
@pytest.mark.parametrize("action", AFTER_DELETING)
def test_a_deleted_open_file_does_not_return(place, action):
    script, content = AFTER_DELETING[action]
    cfs.run("bash", "-ec", "echo old >f; exec 7>>f; rm f; " + script, cwd=place.here, check=True)
    stored = place.daemon.path(place.name)
    if content:
        assert cfs.read(f"{stored}/f") == content
    else:
        assert cfs.names(stored) == []


@pytest.mark.long
def test_the_directory_of_a_deleted_open_file_can_be_removed(place):
    cfs.run("bash", "-ec", "mkdir d; touch d/f; exec 7<d/f; rm d/f; rmdir d", cwd=place.here,
            check=True)


@pytest.mark.parametrize("command", ["cp", "mv"])
def test_undo_restores_a_file_that_was_copied_onto_itself_through_two_mounts(place, command):
    place.daemon.put(f"{place.name}/f", b"content")
    cfs.run(command, f"{place.others[0]}/f", f"{place.here}/f")
    stored = place.daemon.path(place.name)
    if "f" not in os.listdir(stored) or cfs.read(f"{stored}/f") != b"content":
        place.daemon.client("undo", "--yes", f"{place.name}/f")
    assert cfs.read(f"{place.here}/f") == b"content"


def test_an_overwrite_is_atomic_except_over_nfs(place):
    cfs.write(f"{place.here}/f", b"old")
    descriptor = os.open(f"{place.here}/f", os.O_WRONLY | os.O_TRUNC)
    seen = place.daemon.get(f"{place.name}/f")
    os.write(descriptor, b"new")
    os.close(descriptor)
    assert seen == (b"" if place.interface == "nfs" else b"old")
    assert place.daemon.get(f"{place.name}/f") == b"new"


def test_a_read_returns_one_version(place):
    versions = [bytes([letter]) * 4096 for letter in b"ab"]
    cfs.write(f"{place.here}/f", versions[0])

    def rewrite():
        descriptor = os.open(f"{place.others[0]}/f", os.O_WRONLY | os.O_SYNC)
        for number in range(100):
            os.pwrite(descriptor, versions[number % 2], 0)

    writer = cfs.Children()
    writer.start(rewrite)
    descriptor = os.open(f"{place.here}/f", os.O_RDONLY | os.O_DIRECT)
    seen = {read_uncached(descriptor)}
    while not writer.are_done():
        seen.add(read_uncached(descriptor))
    os.close(descriptor)
    writer.results()
    assert seen <= set(versions)


def test_the_next_open_sees_a_change_and_stat_follows_within_half_a_second(place):
    for size, other in enumerate(place.others * 2, 1):
        (cfs.write if size < 3 else cfs.replace)(f"{other}/f", b"x" * size)
        assert cfs.read(f"{place.here}/f") == b"x" * size
    cfs.write(f"{place.others[0]}/f", b"")
    cfs.wait_for(lambda: os.stat(f"{place.here}/f").st_size == 0, "stat follows",
                 2 if place.interface == "fuse" else 0)


def writes_whole_pages(place, flags):
    """Whether Linux extends a write to its cached page (nfs_can_extend_write)."""
    return (place.interface == "nfs" and not flags & os.O_DSYNC
            and not kernel_client.knows_noalignwrite())


def open_appender(path, flags):
    return open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | flags), "wb", buffering=0)


@pytest.mark.parametrize("flags", [0, os.O_DSYNC])
def test_an_append_keeps_an_append_from_elsewhere(place, flags):
    with open_appender(f"{place.here}/f", flags) as file:
        file.write(b"1")
        assert cfs.read(f"{place.here}/f") == b"1"
        with open(f"{place.others[0]}/f", "ab") as other:
            other.write(b"2")
        assert cfs.read(f"{place.here}/f") == (b"1\0" if place.interface == "nfs" else b"12")
        if writes_whole_pages(place, flags):
            with raises(errno.ESTALE):
                file.write(b"3")
            assert cfs.read(f"{place.here}/f") == b"12"
        file.write(b"3")
    assert place.daemon.get(f"{place.name}/f") == cfs.read(f"{place.here}/f") == b"123"


@pytest.mark.parametrize("flags", [0, os.O_DSYNC])
def test_an_append_keeps_an_overwrite_from_elsewhere_unless_it_writes_whole_pages(place, flags):
    with open_appender(f"{place.here}/f", flags) as file:
        file.write(b"old")
        cfs.write(f"{place.others[0]}/f", b"new")
        file.write(b"er")
    assert place.daemon.get(f"{place.name}/f") == (
        b"older" if writes_whole_pages(place, flags) else b"newer")


# --- Permissions ---

@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_descriptor_does_not_follow_its_file_into_priv(place, is_deleted):
    user = pwd.getpwnam("www-data")
    path = f"{place.name}/f"
    private = f"priv/{place.name}"
    os.makedirs(place.daemon.path("priv"), exist_ok=True)
    cfs.write(place.daemon.path(path), b"public")

    def read_later(waiting):
        descriptor = os.open(f"{place.root}/{path}", os.O_RDONLY | os.O_DIRECT)
        assert read_uncached(descriptor) == b"public"
        waiting.pause()
        return cfs.errno_of(read_uncached, descriptor)

    with cfs.Waiting() as waiting:
        waiting.start(read_later, waiting, user=(user.pw_uid, user.pw_gid, []))
        waiting.paused()
        os.rename(place.daemon.path(path), place.daemon.path(private))
        cfs.write(place.daemon.path(private), b"secret")
        if is_deleted:
            cfs.replace(place.daemon.path(private), b"")
        waiting.go_on()
        assert waiting.results() == ["EACCES"]
