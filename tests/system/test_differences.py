# SPDX-License-Identifier: Apache-2.0
"""The table "Differences between interfaces" of docs/reference/guarantees.md, cell by cell.

Each row has a probe, which returns the sentence that describes what it has seen.
"""
import contextlib
import errno
import fcntl
import mmap
import os
import re

import pytest

import cfs
import cluster
import kernel_client
import p9_client
import test_guarantees as guarantees
from test_guarantees import INTERFACES, Mounted, changes_of, read_uncached

pytestmark = pytest.mark.guest(memory=1024, modules=p9_client.MODULES)

shared, place = guarantees.shared, guarantees.place


def read_table():
    """The cells of each row by interface, without their markup."""
    with open(f"{cluster.REPOSITORY}/docs/reference/guarantees.md") as page:
        section = page.read().split("## Differences between interfaces")[1].split("\n#")[0]
    section = re.sub(r"<!--.*?-->|\]\([^)]*\)|[\[*`]", "", section)
    rows = [line.strip("| ").split(" | ") for line in section.splitlines() if line.startswith("|")]
    return {row[0]: dict(zip(INTERFACES, row[1:], strict=True)) for row in rows[2:]}


TABLE = read_table()
PROBES = {}
WITH_OWN_DAEMON = {}


def row(title, probes=PROBES):
    return lambda probe: probes.setdefault(title, probe)


def outcome(function, *arguments, success="It succeeds"):
    error = cfs.errno_of(function, *arguments)
    return f"It fails with {error}" if error else success


@contextlib.contextmanager
def opened(path, flags, content=b"old"):
    if content is not None:
        cfs.write(path, content)
    descriptor = os.open(path, flags)
    try:
        yield descriptor
    finally:
        cfs.errno_of(os.close, descriptor)  # repeats the error that the probe has seen


def read_old(descriptor):
    assert read_uncached(descriptor) == b"old"


# --- Open files ---

@row("A file is overwritten with O_TRUNC")
def overwrite(place):
    with opened(f"{place.here}/f", os.O_WRONLY | os.O_TRUNC) as descriptor:
        seen = place.daemon.get(f"{place.name}/f")
        os.write(descriptor, b"new")
    writes = [what for what, *_ in changes_of(place)].count("write") - 1
    return {(b"old", 1): "It is one change", (b"", 2): "It is empty first"}[seen, writes]


@row("A file that was missing is created elsewhere, and then overwritten")
def overwrite_unseen(place):
    assert not os.path.exists(f"{place.here}/f")
    cfs.write(f"{place.others[0]}/f", b"old content")
    cfs.write(f"{place.here}/f", b"new")
    is_nfs = place.interface == "nfs"
    keeps_end = is_nfs and kernel_client.release() < (6, 10)
    assert place.daemon.get(f"{place.name}/f") == (b"new content" if keeps_end else b"new")
    return "Linux before 6.10 does not truncate it" if is_nfs else "It is truncated"


@row("An open file is replaced from elsewhere")
def replace_elsewhere(place):
    with opened(f"{place.here}/f", os.O_RDWR | os.O_DIRECT) as descriptor:
        cfs.replace(f"{place.others[0]}/f", b"new")
        read_old(descriptor)
        error = cfs.errno_of(os.pwrite, descriptor, cfs.aligned(4096), 0)
        if place.interface == "9p":  # Linux 6.12 writes nothing, and keeps the error for fsync
            error = error or cfs.errno_of(os.fsync, descriptor)
        assert error == "ESTALE"
    return "It is read-only, for up to 60 s" if place.interface == "nfs" else "It stays readable"


@row("An open file is deleted from elsewhere")
def delete_elsewhere(place):
    with opened(f"{place.here}/f", os.O_RDONLY | os.O_DIRECT) as descriptor:
        os.unlink(f"{place.others[0]}/f")
        is_found = cfs.errno_of(cfs.read, f"{place.here}/f") == 0
        return outcome(read_old, descriptor,
                       success="It stays readable" + ", also by its name" * is_found)


@row("A file that is open for writing grows from elsewhere")
def grow_elsewhere(place):
    with opened(f"{place.here}/f", os.O_WRONLY):
        assert cfs.read(f"{place.here}/f") == b"old"
        cfs.write(f"{place.others[0]}/f", b"er", os.O_WRONLY | os.O_APPEND)
        return {b"older": "Readers see the change",
                b"old\0\0": "Readers miss the change"}[cfs.read(f"{place.here}/f")]


@row("A file is renamed onto an open file, other than by a save")
def rename_onto(place):
    with opened(f"{place.here}/f", os.O_RDONLY):
        cfs.write(f"{place.here}/other", b"new")
        os.rename(f"{place.here}/other", f"{place.here}/f")
    is_deleted = "delete" in [what for what, *_ in changes_of(place)]
    return "The target is deleted first" if is_deleted else "It is atomic"


@row("An open file is deleted beside an unfinished save")
def delete_beside_save(place):
    with opened(f"{place.here}/f", os.O_RDONLY):
        cfs.write(f"{place.here}/f.tmp.1", b"new")
        os.unlink(f"{place.here}/f")
    return "It stays" if "f" in os.listdir(place.daemon.path(place.name)) else "It is deleted"


@row("stat of an open file's name follows its replacement from elsewhere")
def stat_after_replacement(place):
    path = f"{place.here}/f"
    with opened(path, os.O_RDONLY):
        cfs.replace(f"{place.others[0]}/f", b"longer")
        if place.interface == "fuse":
            cfs.wait_for(lambda: os.stat(path).st_size == 6, "stat follows", 2)
            return "It does within 0.5 s"
        if os.stat(path).st_size == 6:
            return "It does at once"
        assert (cfs.read(path), os.stat(path).st_size) == (b"longer", 6)
        return "It does after the next open"


@row("A program locks a file")
def lock(place):
    with opened(f"{place.here}/f", os.O_RDWR) as descriptor:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        other = place.others[-1 if place.interface == "fuse" else 0]
        assert cfs.run("flock", "-n", f"{place.here}/f", "true").returncode == 1
        is_free = cfs.run("flock", "-n", f"{other}/f", "true").returncode == 0
    return f"The lock covers {'only this mount' if is_free else 'the node'}"


# --- Single calls ---

@row("History records a change")
def author(place):
    cfs.write(f"{place.here}/f", b"new")
    origin = place.daemon.request("log", path=place.name)["records"][0]["by"]
    if origin.get("program"):
        return "It names the program"
    user = origin.get("user") or origin.get("login") or "unknown user"
    return f"It shows {user}" + (" and the client" if origin.get("host") else "")


@row("A file is truncated to its current size")
def truncate_to_size(place):
    cfs.write(f"{place.here}/f", b"old")
    before = changes_of(place)
    os.truncate(f"{place.here}/f", 3)
    return "It is a change" if changes_of(place) != before else "Nothing changes"


@row("A link or a special file is created")
def create_special(place):
    cfs.write(f"{place.here}/f", b"")
    codes = set()
    for call in (lambda path: os.symlink("f", path), lambda path: os.link(f"{place.here}/f", path),
                 os.mkfifo):
        with pytest.raises(OSError) as refusal:
            call(f"{place.here}/g")
        codes.add(refusal.value.errno)
    return "It fails with " + " or ".join(sorted(errno.errorcode.get(code, f"error {code}")
                                                 for code in codes))


@row("Root writes to a read-only virtual file")
def write_virtual(place):
    path = f"{place.root}/.version"
    if cfs.errno_of(lambda: os.close(os.open(path, os.O_WRONLY))) == "EACCES":
        return "open fails"
    with opened(path, os.O_WRONLY, None) as descriptor:
        assert cfs.errno_of(write_all, descriptor)
    return "write fails"


@row("A guest's file is created while another has its VMID")
def create_duplicate_guest(place):
    name = f"{100 + INTERFACES.index(place.interface)}.conf"
    for node in ("a", "b"):
        os.makedirs(f"{place.root}/nodes/{node}/qemu-server", exist_ok=True)
    cfs.write(f"{place.root}/nodes/a/qemu-server/{name}", b"")
    result = outcome(cfs.write, f"{place.root}/nodes/b/qemu-server/{name}", b"")
    if place.interface != "nfs":
        return result
    assert result.endswith("ENOENT" if kernel_client.release() >= (6, 12) else "EEXIST")
    return "Linux 6.12 reports ENOENT instead"


@row("A time before 1970 is set")
def set_early_time(place):
    cfs.write(f"{place.here}/f", b"")
    return outcome(os.utime, f"{place.here}/f", (-5, -5))


@row("A file is mapped shared and writable")
def map_shared(place):
    with opened(f"{place.here}/f", os.O_RDWR) as descriptor:
        return outcome(lambda: mmap.mmap(descriptor, 3).close())


@row("stat counts the blocks of a 4 KiB file")
def count_blocks(place):
    cfs.write(f"{place.others[0]}/f", bytes(4096))
    return f"It reports {os.stat(f'{place.here}/f').st_blocks}"


@row("statfs reports the block size")
def block_size(place):
    return f"It is {os.statvfs(place.here).f_bsize // 1024:,} KiB"


# --- Flushes and restarts ---

def write_all(descriptor):
    """Linux 6.12 returns 0 for a failed 9P write, and then the error."""
    while os.write(descriptor, b"new") == 0:
        pass


@row("A flush fails", WITH_OWN_DAEMON)
def fail_flush(interface, directory):
    with Mounted(directory) as mounted:
        cfs.write(mounted.daemon.path("f"), b"old")
        descriptor = os.open(f"{mounted.mounts[interface]}/f", os.O_WRONLY)
        mounted.faults.begin(guarantees.FAILING_FLUSH)
        written, closed = cfs.errno_of(write_all, descriptor), cfs.errno_of(os.close, descriptor)
        assert written or closed
        return "write reports it" if written else "close reports it"


def flush_row(title, call):
    """Waiting is proved by a flush that fails, and not waiting by one that stalls."""
    @row(title, WITH_OWN_DAEMON)
    def probe(interface, directory):
        stall = directory / "stall"
        waits = TABLE[title][interface] == "It waits for the flush"
        with Mounted(directory, stall=None if waits else stall) as mounted:
            guarantees.prepare_calls(mounted.daemon)
            if waits:
                mounted.faults.begin(guarantees.FAILING_FLUSH)
                assert cfs.errno_of(call, mounted.mounts[interface]) in ("EIO", "EROFS")
                return "It waits for the flush"
            stall.touch()
            call(mounted.mounts[interface])
            assert not guarantees.is_flushed(mounted.daemon)
            stall.unlink()
            return "It returns before the flush"


flush_row("A temporary file is written", guarantees.FLUSHED_LATER["temporary file"])
flush_row("A program on this host calls fsync on a heartbeat",
          lambda root: guarantees.write_and_fsync(f"{root}/nodes/n1/lrm_status.tmp.1"))


def read_after(interface, directory, interrupt):
    """Whether an open file is still readable afterwards, a deleted one, and a replaced one."""
    mounted = Mounted(directory)
    mounted.daemon.keep_descriptors()
    with mounted, contextlib.ExitStack() as stack:
        paths = [f"{mounted.mounts[interface]}/{name}" for name in ("f", "deleted", "replaced")]
        files = [stack.enter_context(opened(path, os.O_RDONLY | os.O_DIRECT)) for path in paths]
        os.unlink(paths[1])
        cfs.replace(paths[2], b"new")
        interrupt(mounted.daemon)
        return {(True, True, True): "Open files stay usable",
                (False, False, False): "Open files fail",
                (True, False, False): "Only deleted or replaced open files fail"}[
                    tuple(cfs.errno_of(read_old, file) == 0 for file in files)]


@row("The daemon has restarted", WITH_OWN_DAEMON)
def restart(interface, directory):
    return read_after(interface, directory, lambda daemon: daemon.replace())


@row("The daemon was stopped and has started again", WITH_OWN_DAEMON)
def stop_and_start(interface, directory):
    return read_after(interface, directory, lambda daemon: daemon.restart())


def test_each_row_has_a_probe():
    assert sorted(TABLE) == sorted([*PROBES, *WITH_OWN_DAEMON])


@pytest.mark.parametrize("title", PROBES, ids=[probe.__name__ for probe in PROBES.values()])
def test_a_cell(place, title):
    assert PROBES[title](place) == TABLE[title][place.interface]


@pytest.mark.long
@pytest.mark.parametrize("interface", INTERFACES)
@pytest.mark.parametrize("title", WITH_OWN_DAEMON, ids=lambda title: title.replace(" ", "_"))
def test_a_cell_about_flushes_or_restarts(title, interface, tmp_path):
    assert WITH_OWN_DAEMON[title](interface, tmp_path) == TABLE[title][interface]
