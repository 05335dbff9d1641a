# SPDX-License-Identifier: Apache-2.0
"""The tree by 9P as the Linux kernel's client sees it, beside the FUSE mount and an NFS mount of the same tree.

Most tests are those of test_nfs_kernel.py: what it calls `nfs` is here the mount by 9P.
"""
import ctypes
import errno
import os
import socket
import subprocess

import pytest

import cfs
import kernel_client
import p9_client
import test_nfs_kernel as by_nfs
from cfs import raises

pytestmark = pytest.mark.guest(memory=1024, modules=p9_client.MODULES)

folder, fuse, nfs, populated = by_nfs.folder, by_nfs.fuse, by_nfs.nfs, by_nfs.populated

SAME = """
    test_df
    test_both_mounts_show_the_same_tree
    test_both_mounts_have_the_same_links
    test_virtual_files_are_read_whole
    test_a_virtual_file_is_that_of_its_opening
    test_a_mapping_reads_what_read_reads
    test_a_mapping_after_a_change_shows_the_change
    test_content_written_here_is_there
    test_pieces_written_in_any_order
    test_truncating_and_extending
    test_files_end_at_one_mebibyte
    test_names_may_have_255_bytes
    test_times_read_back_as_set
    test_appending_by_several_processes
    test_appending_after_a_change_by_the_other_mount
    test_changes_by_nfs_are_seen_by_fuse
    test_content_is_whole_at_the_next_open
    test_changes_by_fuse_are_seen_by_nfs
    test_a_replaced_file_that_fuse_still_reads_is_gone_for_nfs
    test_changes_by_fuse_are_seen_at_once_without_the_clients_cache
    test_a_file_that_is_open_there_can_be_replaced_here
    test_a_replaced_file_stays_open
    test_refusals_are_the_same
    test_what_root_has_read_stays_private
    test_a_handle_from_root_is_checked_again
""".split()
SAME_BUT_LONG = """
    test_exclusive_creation_has_one_winner
    test_an_open_directory_read_in_small_pieces
    test_removing_all_while_reading_the_directory
""".split()
globals().update({name: getattr(by_nfs, name) for name in SAME + SAME_BUT_LONG * cfs.LONG})


@pytest.fixture(scope="module")
def daemon():
    with p9_client.Daemon() as instance:
        yield instance


@pytest.fixture(scope="module")
def uncached(daemon):
    """A second client."""
    return daemon.mount_nfs()


@pytest.mark.seconds(500)
def test_listings_while_files_come_and_go(daemon, folder, uncached, tmp_path):
    by_nfs.test_listings_while_files_come_and_go(daemon, folder, uncached, tmp_path, "the same mount",
                                                 5000 if cfs.LONG else 400)


# --- Mounting ---

def test_the_command_mounts(daemon, tmp_path):
    place = tmp_path / "by-command"
    place.mkdir()
    assert "9P is experimental" in daemon.client("mount-9p", place).stderr
    assert cfs.mounts_at(str(place))[-1][1] == "9p"
    assert cfs.names(place) == cfs.names(daemon.mount)
    again = daemon.client("mount-9p", place, check=False)
    assert again.returncode == 1 and "already mounted" in again.stderr
    kernel_client.unmount(place)


def test_a_mount_in_a_container(daemon, tmp_path):
    """With a network, mounts and processes of its own: the socket is all that it shares."""
    cfs.write(daemon.path("seen"), b"by the host")
    script = f"""mount -t tmpfs none /mnt && mkdir /mnt/tree
        mount -t 9p -o trans=unix,version=9p2000.L {daemon.socket} /mnt/tree
        cat /mnt/tree/seen; echo written >/mnt/tree/there"""
    done = cfs.run("unshare", "--mount", "--net", "--pid", "--uts", "--ipc", "--fork", "bash", "-ec", script,
                   check=True)
    assert done.stdout == "by the host"
    assert cfs.read(daemon.path("there")) == b"written\n"


def test_a_mount_by_tcp(tmp_path, monkeypatch):
    """Root's client from a reserved port speaks for everybody, from another one for nobody."""
    with p9_client.Daemon(arguments=["--9p-listen", "127.0.0.1:5640"]) as instance:
        cfs.write(instance.path("file"), b"content")
        options = ["trans=tcp", "port=5640"]
        place = p9_client.mount("127.0.0.1", tmp_path / "tcp", *options, "privport")
        assert cfs.read(f"{place}/file") == b"content"
        kernel_client.unmount(place)
        # With the newer mount API, mount(8) itself already fails: it may not stat the new mount.
        monkeypatch.setenv("LIBMOUNT_FORCE_MOUNT2", "always")
        place = p9_client.mount("127.0.0.1", tmp_path / "tcp", *options)
        with raises(errno.EACCES):
            cfs.read(f"{place}/file")
        kernel_client.unmount(place)


def test_the_largest_messages(daemon, folder, tmp_path):
    place = p9_client.mount(daemon.socket, tmp_path / "large", "msize=1048576")
    content = os.urandom(cfs.MIB)
    cfs.write(f"{place}/{folder.name}/f", content)
    assert cfs.read(f"{folder.fuse}/f") == content == cfs.read(f"{place}/{folder.name}/f")
    kernel_client.unmount(place)


def test_a_mount_by_a_descriptor(daemon, tmp_path):
    """With `trans=fd` another program has connected."""
    libc = ctypes.CDLL(None, use_errno=True)
    with socket.socket(socket.AF_UNIX) as link:
        link.connect(daemon.socket)
        options = f"trans=fd,rfdno={link.fileno()},wfdno={link.fileno()},version=9p2000.L"
        assert libc.mount(b"none", os.fsencode(tmp_path), b"9p", 0, options.encode()) == 0, \
            os.strerror(ctypes.get_errno())
    assert cfs.names(tmp_path) == cfs.names(daemon.mount)
    kernel_client.unmount(tmp_path)


def test_a_mount_ends_with_its_daemon(tmp_path):
    with p9_client.Daemon() as instance:
        cfs.write(instance.path("file"), b"content")
        place = p9_client.mount(instance.socket, tmp_path / "other")
        kernel_client.unmount(instance.nfs_mounts.pop())
        cfs.Daemon.stop(instance)
        with raises(errno.EIO, errno.ECONNRESET):
            cfs.read(f"{place}/file")
        kernel_client.unmount(place)
        instance.start()
        p9_client.mount(instance.socket, place)
        assert cfs.read(f"{place}/file") == b"content"
        kernel_client.unmount(place)


# --- What is only so by 9P ---

@pytest.mark.parametrize("user", by_nfs.USERS)
def test_permissions_are_the_same(populated, nfs, fuse, user):
    expected = cfs.in_child(by_nfs.try_everything, fuse, user=by_nfs.USERS[user], seconds=100)
    found = cfs.in_child(by_nfs.try_everything, nfs, user=by_nfs.USERS[user], seconds=100)
    different = {key for key in expected if expected[key] != found[key]}
    if user == "member":  # of a group that the user database does not have
        assert {found[key] for key in different} == {"EACCES"}
        assert {key.partition(":")[0] for key in different} == {"read"}
    else:
        assert not different
    private = "EACCES" if user != "root" else 0
    assert found["read: priv/shadow.cfg"] == found["list: priv"] == private


def test_a_removed_file_stays_open(folder):
    """The daemon keeps it: no hidden file is left meanwhile."""
    cfs.write(f"{folder.nfs}/f", b"content")
    with open(f"{folder.nfs}/f", "r+b", buffering=0) as file:
        os.unlink(f"{folder.nfs}/f")
        assert cfs.names(folder.fuse) == []
        file.write(b"CON")
        os.fsync(file.fileno())
        assert os.pread(file.fileno(), 100, 0) == b"CONtent"
        assert os.fstat(file.fileno()).st_size == 7


CHANGES_BY_NAME = {
    "write": lambda path: cfs.write(path, b"new"),
    "append": lambda path: cfs.write(path, b"new", os.O_WRONLY | os.O_APPEND),
    "truncate": lambda path: os.truncate(path, 1),
    "touch": lambda path: os.utime(path, (1500000000, 1500000000)),
    "remove": os.unlink,
    "rename": lambda path: os.rename(path, f"{path}.old"),
    "save": lambda path: cfs.replace(path, b"new"),
}


def state_of(directory):
    return {name: (cfs.read(f"{directory}/{name}"), os.stat(f"{directory}/{name}").st_mtime)
            for name in cfs.names(directory)}


@pytest.mark.parametrize("recreated", [False, True], ids=["missing", "recreated"])
def test_a_held_name_of_a_moved_file(folder, recreated):
    for name, change in CHANGES_BY_NAME.items():
        path, source, target = (f"{top}/{name}" for top in (folder.nfs, folder.fuse, f"{folder.fuse}/moved"))
        os.makedirs(f"{folder.fuse}/moved", exist_ok=True)
        cfs.write(source, b"old")
        with open(path, "r+b", buffering=0) as held:
            os.rename(source, target)
            if recreated:
                cfs.write(source, b"two")
            before = state_of(f"{folder.fuse}/moved")
            error = cfs.errno_of(change, path)
            assert state_of(f"{folder.fuse}/moved") == before, name
            if name in ("remove", "rename"):
                assert error == (0 if recreated else "ENOENT"), name
            elif name == "save" or recreated and name in ("write", "append"):
                assert cfs.read(source) == cfs.read(path) == b"two" * (name == "append") + b"new", error
            else:
                assert error == "ESTALE", name
            held.write(b"O")
            held.truncate(2)
        assert cfs.read(target) == b"Ol"


def test_a_held_name_of_a_saved_file_can_be_touched_and_truncated(folder):
    cfs.write(f"{folder.fuse}/f", b"old")
    with open(f"{folder.nfs}/f", "rb"):
        cfs.replace(f"{folder.fuse}/f", b"new")
        os.truncate(f"{folder.nfs}/f", 1)
        os.utime(f"{folder.nfs}/f", (1500000000, 1500000000))
    assert state_of(folder.fuse)["f"] == (b"n", 1500000000)


def test_a_held_name_of_a_moved_directory(folder):
    """Only an empty directory can be moved."""
    os.mkdir(f"{folder.fuse}/d")
    held = os.open(f"{folder.nfs}/d", os.O_RDONLY)
    try:
        os.rename(f"{folder.fuse}/d", f"{folder.fuse}/e")
        cfs.write(f"{folder.fuse}/e/f", b"old")
        cfs.write(f"{folder.fuse}/outside", b"")
        before = state_of(f"{folder.fuse}/e")
        for change in (*CHANGES_BY_NAME.values(), os.mkdir, lambda path: os.rename(f"{folder.nfs}/outside", path)):
            with raises(errno.ENOENT):
                change(f"{folder.nfs}/d/f")
        os.mkdir(f"{folder.fuse}/d")
        cfs.replace(f"{folder.nfs}/d/f", b"new")
        assert cfs.read(f"{folder.fuse}/d/f") == b"new"
        assert state_of(f"{folder.fuse}/e") == before
    finally:
        os.close(held)


def test_a_held_name_does_not_follow_saves_of_the_moved_file(folder):
    cfs.write(f"{folder.fuse}/f", b"old")
    with open(f"{folder.nfs}/f", "rb"):
        os.rename(f"{folder.fuse}/f", f"{folder.fuse}/g")
        with raises(errno.ESTALE):
            cfs.read(f"{folder.nfs}/f")
        cfs.replace(f"{folder.fuse}/g", b"saved")
        with raises(errno.ESTALE):
            cfs.write(f"{folder.nfs}/f", b"new")
    cfs.write(f"{folder.nfs}/f", b"new")
    assert [cfs.read(f"{folder.fuse}/{name}") for name in "fg"] == [b"new", b"saved"]


def test_held_names_follow_renames_on_the_same_mount(folder):
    top = folder.nfs
    os.mkdir(f"{top}/d")
    directory = os.open(f"{top}/d", os.O_RDONLY)
    try:
        with open(f"{top}/f", "wb"), open(f"{top}/f2", "wb"):
            os.rename(f"{top}/d", f"{top}/e")
            os.rename(f"{top}/f", f"{top}/e/g")
            os.mkdir(f"{top}/d")
            paths = ["d/g", "e/f", "e/g", "f", "f2"]
            for path in paths:
                cfs.write(f"{top}/{path}", path.encode())
                os.truncate(f"{top}/{path}", len(path))
    finally:
        os.close(directory)
    assert [cfs.read(f"{folder.fuse}/{path}").decode() for path in paths] == paths


def read_without_stat(descriptor):
    """The whole content, or the name of the error."""
    content = b""
    try:
        while piece := os.pread(descriptor, 4096, len(content)):
            content += piece
    except OSError as error:
        return errno.errorcode[error.errno]
    return content


@pytest.mark.parametrize("new", [b"new", b"much longer new content"], ids=["shorter", "longer"])
@pytest.mark.parametrize("save", [cfs.write, cfs.replace])
def test_a_read_ends_after_a_new_size(folder, save, new):
    old, path = b"old content", f"{folder.nfs}/f"
    failure = ["ESTALE", "ENODATA"] * (kernel_client.release() >= (6, 12))
    cfs.write(f"{folder.fuse}/f", old)
    with open(path, "rb") as holder:
        save(f"{folder.fuse}/f", new)
        later = os.open(path, os.O_RDONLY)
        try:
            assert read_without_stat(later) in [new, *failure * (len(new) < len(old))]
            assert os.fstat(later).st_size == len(new)
            assert read_without_stat(later) == new
        finally:
            os.close(later)
        expected = [new] if save is cfs.write else [old, *failure * (len(new) > len(old))]
        assert read_without_stat(holder.fileno()) in expected
        for number in range(20):  # more than the daemon keeps of files that are not open
            cfs.replace(f"{folder.fuse}/f", b"x" * number)
        assert cfs.run("cat", path, check=True).stdout == "x" * 19


@pytest.mark.parametrize("buffer_bytes", [1, 3, 4096])
def test_polling_the_end_of_a_file_is_no_error(folder, buffer_bytes):
    cfs.write(f"{folder.fuse}/f", b"old")
    with open(f"{folder.nfs}/f", "rb", buffering=0) as file:
        assert b"".join(file.read(buffer_bytes) for _ in range(50)) == b"old"


def test_overwriting_is_one_change(daemon, folder):
    """A reader by FUSE sees the old content or the new, as with programs on that mount."""
    contents = [bytes([65 + number]) * 3000 for number in range(20)]
    cfs.write(f"{folder.nfs}/f", contents[-1])
    before = daemon.status()["tree"]["version"]
    for content in contents:
        with open(f"{folder.nfs}/f", "wb") as file:
            assert os.fstat(file.fileno()).st_size == 0
            assert len(cfs.read(f"{folder.fuse}/f")) == 3000
            file.write(content)
        assert cfs.read(f"{folder.fuse}/f") == content
    assert daemon.status()["tree"]["version"] == before + len(contents)


def test_a_file_begun_anew_keeps_what_others_write_then(folder):
    """As on a local file system, though the truncation waits for a write of its own."""
    for writer in (folder.nfs, folder.fuse):
        cfs.write(f"{folder.nfs}/f", b"old content")
        with open(f"{folder.nfs}/f", "wb"):
            cfs.write(f"{writer}/f", b"y")
        assert cfs.read(f"{folder.fuse}/f") == b"y"
    cfs.write(f"{folder.nfs}/empty", b"")
    os.utime(f"{folder.nfs}/empty", (1500000000, 1500000000))
    subprocess.run(["cp", "-p", f"{folder.nfs}/empty", f"{folder.nfs}/f"], check=True)
    assert cfs.read(f"{folder.fuse}/f") == b""
    assert os.stat(f"{folder.fuse}/f").st_mtime == 1500000000


def test_locks_hold_between_the_mounts(folder):
    cfs.write(f"{folder.nfs}/f", b"")
    for one, other in ((folder.nfs, folder.fuse), (folder.fuse, folder.nfs)):
        held = subprocess.Popen(["flock", f"{one}/f", "sh", "-c", "echo held; read line"],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert held.stdout.readline() == b"held\n"
        assert cfs.run("flock", "-n", f"{other}/f", "true").returncode == 1
        waiting = subprocess.Popen(["flock", f"{other}/f", "echo", "mine"], stdout=subprocess.PIPE)
        held.communicate(b"\n", timeout=30)
        assert waiting.communicate(timeout=30)[0] == b"mine\n"


def test_a_program_that_waits_can_be_killed(daemon, folder):
    """The client flushes its request, and others go on meanwhile."""
    cfs.write(f"{folder.nfs}/f", b"")
    with subprocess.Popen(["flock", f"{folder.fuse}/f", "sleep", "1000"]) as holder:
        cfs.wait_for(lambda: cfs.run("flock", "-n", f"{folder.fuse}/f", "true").returncode == 1, "it is held", 10)
        with subprocess.Popen(["flock", f"{folder.nfs}/f", "true"]) as waiting:
            cfs.wait_for(lambda: daemon.status()["locks"]["waiting"] == 1, "it waits", 10)
            assert cfs.read(f"{folder.nfs}/f") == b""
            waiting.kill()
            waiting.wait(10)
        cfs.wait_for(lambda: daemon.status()["locks"]["waiting"] == 0, "nobody waits", 10)
        cfs.run("pkill", "-P", str(holder.pid), check=True)


# --- All three at once ---

def write_files(top, name, count):
    """Makes, overwrites, renames and removes files of its own, in a directory that all share."""
    for number in range(count):
        path = f"{top}/{name}-{number}"
        cfs.write(path, f"{name} {number}".encode())
        if number % 3 == 0:
            cfs.write(path, f"{name} {number} again".encode())
        if number % 3 == 1:
            os.rename(path, f"{top}/{name}-moved-{number}")
            path = f"{top}/{name}-moved-{number}"
        if number % 5 == 4:
            os.unlink(path)


@pytest.mark.seconds(300)
def test_three_doors_show_one_tree_while_all_write(daemon, folder, tmp_path):
    nfs_top = kernel_client.mount(daemon.port, str(tmp_path / "nfs"), "actimeo=0")
    places = {"fuse": folder.fuse, "nfs": f"{nfs_top}/{folder.name}", "9p": folder.nfs}
    children = cfs.Children()
    for name, top in places.items():
        children.start(write_files, top, name, 400 if cfs.LONG else 60)
    children.results(250)
    for top in (places["nfs"], places["9p"]):
        cfs.run("diff", "-r", places["fuse"], top, check=True, timeout=100)
    assert len(cfs.names(folder.fuse)) > 100
    kernel_client.unmount(nfs_top)
