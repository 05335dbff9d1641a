# SPDX-License-Identifier: Apache-2.0
"""A descriptor means a file, and a directory means its path, whatever others change meanwhile.

The control socket stands in for another node.
"""
import contextlib
import errno
import mmap
import os
import signal

import pytest

import cfs
import test_file_binds
from test_file_binds import restart, save_by_socket

pytestmark = pytest.mark.lane("cluster")  # mostly waits for the kernel's caches

bind, daemon = test_file_binds.bind, test_file_binds.daemon

EVENTS = {"nothing": lambda daemon: None, "handover": restart,
          "crash": lambda daemon: restart(daemon, signal.SIGKILL)}


@pytest.fixture
def open_file(daemon):
    with contextlib.ExitStack() as stack:
        def open_file(flags, path="d/f"):
            descriptor = os.open(daemon.path(path), flags)
            stack.callback(os.close, descriptor)
            return descriptor
        yield open_file


def run_across(daemon, event, scenario, times):
    """Runs scenario(wait) in a child, and causes the event at each wait(). A process with a
    writable descriptor cannot start the next daemon, because its exec would wait for a flush."""
    with cfs.Waiting() as child:
        child.start(scenario, child.pause)
        for _ in range(times):
            child.paused()
            EVENTS[event](daemon)
            child.go_on()
        child.results()


@pytest.mark.parametrize("event", EVENTS)
def test_an_append_follows_the_path_and_a_patch_fails(daemon, open_file, event):
    def scenario(wait):
        appends, patches = open_file(os.O_RDWR | os.O_APPEND), open_file(os.O_RDWR)
        save_by_socket(daemon, "d/f", b"second")
        for expected in (b"second+", b"second++"):
            wait()
            os.write(appends, b"+")
            with cfs.raises(errno.ESTALE):
                os.write(patches, b"F")
            with cfs.raises(errno.ESTALE):
                os.ftruncate(patches, 1)
            assert daemon.get("d/f") == os.pread(appends, 99, 0) == expected
            assert os.pread(patches, 99, 0) == b"first"

    run_across(daemon, event, scenario, times=2)


def test_only_the_first_write_of_an_overwrite_follows_the_path(daemon, open_file):
    overwrites = open_file(os.O_WRONLY | os.O_TRUNC)
    os.fsync(overwrites)
    save_by_socket(daemon, "d/f", b"a much longer text")
    os.write(overwrites, b"mine")
    os.write(overwrites, b" too")
    assert daemon.get("d/f") == b"mine too"
    save_by_socket(daemon, "d/f", b"theirs")
    with cfs.raises(errno.ESTALE):
        os.write(overwrites, b"!")
    assert daemon.get("d/f") == b"theirs"


def test_an_append_to_a_deleted_file_fails_until_the_path_returns(daemon, open_file):
    appends = open_file(os.O_WRONLY | os.O_APPEND)
    daemon.request("rm", path="d/f")
    with cfs.raises(errno.ESTALE):
        os.write(appends, b"lost")
    daemon.put("d/f", b"back")
    os.write(appends, b"+")
    assert daemon.get("d/f") == b"back+"


@pytest.mark.parametrize("event", EVENTS)
def test_a_file_that_this_mount_has_replaced_stays_privately_writable(daemon, open_file, event):
    def scenario(wait):
        temporary = open_file(os.O_RDWR | os.O_APPEND)
        cfs.replace(daemon.path("d/f"), b"second")
        wait()
        os.write(temporary, b"+")
        assert (os.pread(temporary, 99, 0), daemon.get("d/f")) == (b"first+", b"second")

    run_across(daemon, event, scenario, times=1)


@pytest.mark.parametrize("edit, expected", [
    (lambda path: cfs.write(path, b"a longer text"), b"mine"),
    (lambda path: cfs.write(path, b"appended", os.O_WRONLY | os.O_APPEND), b"minended"),
    (lambda path: os.truncate(path, 6), b"mine\0\0"),
], ids=["overwrite", "append", "extend"])
def test_a_slow_overwrite_replaces_all_but_what_was_built_on_it(daemon, open_file, edit, expected):
    slow = open_file(os.O_WRONLY | os.O_TRUNC)
    os.fsync(slow)
    cfs.in_child(edit, daemon.path("d/f"))
    os.write(slow, b"mine")
    assert daemon.get("d/f") == expected


@pytest.mark.parametrize("event", EVENTS)
def test_a_bound_directory_and_a_descriptor_follow_their_path(daemon, open_file, event):
    bound = f"{daemon.base}/bound"
    os.mkdir(bound)
    cfs.run("mount", "--bind", daemon.path("d"), bound, check=True)
    try:
        held = open_file(os.O_DIRECTORY, "d")
        daemon.request("rm", path="d/f")
        daemon.request("rm", path="d")
        with cfs.raises(errno.ENOENT):
            os.mkdir(f"{bound}/early")
        daemon.request("mkdir", path="d")
        daemon.put("d/f", b"second")
        EVENTS[event](daemon)
        cfs.write(f"{bound}/g", b"new")
        assert (cfs.read(f"{bound}/f"), daemon.get("d/g")) == (b"second", b"new")
        assert sorted(os.listdir(held)) == ["f", "g"]
    finally:
        cfs.remove_mounts(bound)


def copy_in_kernel(source, target):
    descriptor = os.open(source, os.O_RDONLY)  # open() would renew the size with fstat
    with open(target, "wb") as copy:
        while os.sendfile(copy.fileno(), descriptor, None, 1 << 20):
            pass


def test_sendfile_copies_all_of_a_bound_file_whose_old_version_is_open(daemon, bind, tmp_path):
    bound = bind()
    with open(bound, "rb") as old:
        assert old.read() == b"first"
        for data in (os.urandom(50_000), os.urandom(90_000)):
            save_by_socket(daemon, "d/f", data)
            cfs.in_child(copy_in_kernel, bound, tmp_path / "copy")
            assert cfs.read(tmp_path / "copy") == data


def test_a_shared_mapping_keeps_a_file_that_is_replaced(daemon):
    data = os.urandom(20_000)
    daemon.put("d/mapped", data)
    with open(daemon.path("d/mapped"), "rb") as file, \
            mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as mapped:
        save_by_socket(daemon, "d/mapped", b"short")
        assert cfs.read(daemon.path("d/mapped")) == b"short"
        assert mapped[:] == data


def test_stat_shows_a_change_as_soon_as_it_is_acknowledged(daemon):
    for size in range(1, 20, 2):
        daemon.request("put", path="d/f", data=bytes(size))
        assert os.stat(daemon.path("d/f")).st_size == size
        save_by_socket(daemon, "d/f", bytes(size + 1))
        assert os.stat(daemon.path("d/f")).st_size == size + 1


def test_a_redirection_into_a_replaced_bound_file_is_one_change(daemon, bind):
    bound = bind()

    def is_one_change():
        save_by_socket(daemon, "d/f", b"theirs")
        before = cfs.version_of(daemon.path("d/f"))
        cfs.run("bash", "-c", f"printf mine >{bound}", check=True)
        assert daemon.get("d/f") == b"mine"
        return cfs.version_of(daemon.path("d/f")) == before + 1

    # On a busy machine, a shell can be too slow for the hold.
    cfs.wait_for(is_one_change, "an overwrite without an empty file")


@pytest.mark.parametrize("command, fields", [("rm", {}), ("mv", {"target": "elsewhere"})])
def test_a_name_is_gone_as_soon_as_its_removal_is_acknowledged(daemon, command, fields):
    """Otherwise cp -n skips its copy, and reports success."""
    for path in ("d/f", "d"):
        assert os.path.exists(daemon.path(path))
        daemon.request(command, path=path, **{key: f"{value}-{len(path)}"
                                              for key, value in fields.items()})
        with cfs.raises(errno.ENOENT):
            os.stat(daemon.path(path))


def test_reopening_a_deleted_temporary_file_overwrites_no_other(daemon, open_file):
    reopened = f"/dev/fd/{open_file(os.O_RDWR)}"
    os.unlink(daemon.path("d/f"))
    cfs.write(reopened, b"scratch")
    assert cfs.read(reopened) == b"scratch"
    daemon.put("d/f", b"theirs")
    assert cfs.in_child(cfs.errno_of, cfs.write, reopened, b"scratch") == "ESTALE"
    assert daemon.get("d/f") == b"theirs"


def test_an_overwrite_follows_the_path_also_after_an_append(daemon, open_file):
    overwrites = open_file(os.O_WRONLY | os.O_TRUNC)
    cfs.in_child(cfs.write, daemon.path("d/f"), b"appended", os.O_WRONLY | os.O_APPEND)
    save_by_socket(daemon, "d/f", b"a much longer text")
    os.write(overwrites, b"mine")
    assert daemon.get("d/f") == b"mine"


def test_a_bound_log_stays_writable_after_sed_has_replaced_it(daemon, bind):
    bound = bind()
    script = f"exec 3>>{bound}; sed -i s/first/edited/ {daemon.path('d/f')}; printf + >>{bound}"
    cfs.run("bash", "-ec", script, check=True)
    assert daemon.get("d/f") == b"edited+"
