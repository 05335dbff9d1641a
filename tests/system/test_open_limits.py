# SPDX-License-Identifier: Apache-2.0
"""What a user other than root can hold or read through open files and connections is limited."""
import errno
import mmap
import os
import pwd
import resource
import socket
import struct

import pytest

import cfs
import nfs_rpc
import nfs_tree

USER_FILES_MAX = 8192
CONNECTIONS_MAX, USER_CONNECTIONS_MAX, ROOT_CONNECTIONS = 4096, 2048, 64
FIDS_MAX, ROOT_FIDS = 524288, 65536
RLERROR, TVERSION, TATTACH, TWALK = 7, 100, 104, 110


def www_data():
    user = pwd.getpwnam("www-data")
    return user.pw_uid, user.pw_gid, []


def allow_many_descriptors():
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def hold_open(waiting, path, count):
    """Returns how many descriptors the user got, and the error that ended it."""
    allow_many_descriptors()
    held, error = [], 0
    try:
        while len(held) < count:
            held.append(os.open(path, os.O_RDONLY))
    except OSError as refusal:
        error = refusal.errno
    waiting.pause()
    return len(held), error


def test_a_user_has_a_limited_number_of_open_files_and_root_has_more(folder):
    cfs.write(f"{folder}/f", b"content")
    half = USER_FILES_MAX // 2
    with cfs.Waiting() as waiting:
        for count in (half, half, 1):
            waiting.start(hold_open, waiting, f"{folder}/f", count, user=www_data())
            waiting.paused()
        assert cfs.read(f"{folder}/f") == b"content"
        for _ in range(3):
            waiting.go_on()
        assert waiting.results() == [[half, 0], [half, 0], [0, errno.EAGAIN]]
    cfs.wait_for(lambda: cfs.in_child(cfs.errno_of, cfs.read, f"{folder}/f", user=www_data()) == 0,
                 "closed files no longer count")


def test_descriptors_share_the_text_of_a_virtual_file(daemon, mount):
    os.makedirs(f"{mount}/nodes/pve1/qemu-server")
    for vmid in range(1000, 1500):
        os.mknod(f"{mount}/nodes/pve1/qemu-server/{vmid}.conf")
    before = cfs.resident_kib(daemon.pid)
    with cfs.Waiting() as waiting:
        waiting.start(hold_open, waiting, f"{mount}/.vmlist", 3000, user=www_data())
        waiting.paused()
        assert cfs.resident_kib(daemon.pid) - before < 32 << 10 or cfs.sanitized()
        waiting.go_on()
        assert waiting.results() == [[3000, 0]]


def test_root_does_not_cache_a_private_file_for_an_earlier_descriptor(mount, folder):
    """All descriptors of a file share the kernel's page cache."""
    os.makedirs(f"{mount}/priv", exist_ok=True)
    cfs.write(f"{folder}/f", b"public")

    def read_later(waiting):
        descriptor = os.open(f"{folder}/f", os.O_RDONLY)
        waiting.pause()
        return cfs.errno_of(os.read, descriptor, 100) or os.pread(descriptor, 100, 0).decode()

    def is_cached(path):
        """Only a descriptor that uses the page cache can be mapped as shared."""
        with open(path, "rb") as file:
            return cfs.errno_of(mmap.mmap, file.fileno(), 0, mmap.MAP_SHARED,
                                mmap.PROT_READ) == 0

    cfs.wait_for(lambda: is_cached(f"{folder}/f"), "readers use the page cache")
    with cfs.Waiting() as waiting:
        waiting.start(read_later, waiting, user=www_data())
        waiting.paused()
        os.rename(f"{folder}/f", f"{mount}/priv/f")
        for name in ("f", "later"):
            cfs.write(f"{mount}/priv/{name}", b"secret")
        cfs.wait_for(lambda: is_cached(f"{mount}/priv/later"), "both files are old enough to cache")
        assert cfs.read(f"{mount}/priv/f") == b"secret"
        waiting.go_on()
        assert waiting.results()[0] in ("EACCES", "EIO", "public")


def message(kind, body):
    """A 9P request."""
    return struct.pack("<IBH", 7 + len(body), kind, 1) + body


def errors_of(replies, count):
    """Reads 9P replies, and returns the error number of each, or 0."""
    def read_one():
        size, kind, _ = struct.unpack("<IBH", replies.read(7))
        body = replies.read(size - 7)
        return struct.unpack("<I", body)[0] if kind == RLERROR else 0
    return [read_one() for _ in range(count)]


VERSION = message(TVERSION, struct.pack("<IH", 65536, 8) + b"9P2000.L")


def hold_connections(waiting, family, address, request):
    """Connects until the daemon refuses. Returns how many connections it has served."""
    allow_many_descriptors()
    held = []
    while len(held) <= CONNECTIONS_MAX:
        connection = socket.socket(family)
        connection.connect(address)
        try:
            connection.sendall(request)
            if not connection.recv(4096):
                break
        except ConnectionError:
            break
        held.append(connection)
    waiting.pause()
    return len(held)


@pytest.mark.parametrize("protocol", ["nfs", "9p"])
def test_a_user_has_a_limited_number_of_connections_and_root_has_a_reserve(make_daemon, protocol):
    daemon = make_daemon(nfs=True).start()
    target = (socket.AF_UNIX, f"{daemon.base}/9p", VERSION)
    if protocol == "nfs":
        null = nfs_rpc.record(nfs_rpc.call(1, nfs_rpc.NFS, 3, 0))
        target = (socket.AF_INET, ("127.0.0.1", nfs_tree.nfs_port(daemon)), null)
    users = [*map(nfs_tree.user, ["www-data", "nobody", "daemon", "root"])]
    with cfs.Waiting() as waiting:
        for user in users:
            waiting.start(hold_connections, waiting, *target, user=user)
            waiting.paused()
        for _ in users:
            waiting.go_on()
        rest = CONNECTIONS_MAX - USER_CONNECTIONS_MAX - ROOT_CONNECTIONS
        assert waiting.results() == [USER_CONNECTIONS_MAX, rest, 0, ROOT_CONNECTIONS]


@pytest.mark.long
def test_users_of_a_9p_mount_leave_fids_for_root(daemon):
    """The kernel's client has one connection for all users, and attaches once for each."""
    def attach(fid, uid):
        return message(TATTACH, struct.pack("<IIHHI", fid, 0xFFFFFFFF, 0, 0, uid))

    def clone_until_refused(fid, first):
        errors, batch = [], 1024
        while not any(errors[-batch:]):
            connection.sendall(b"".join(
                message(TWALK, struct.pack("<IIH", fid, first + len(errors) + number, 0))
                for number in range(batch)))
            errors += errors_of(replies, batch)
        return errors.count(0), errors[-1]

    with socket.socket(socket.AF_UNIX) as connection, connection.makefile("rb") as replies:
        connection.connect(f"{daemon.base}/9p")
        for request in (VERSION, attach(0, 0), attach(1, www_data()[0])):
            connection.sendall(request)
            assert errors_of(replies, 1) == [0]
        assert clone_until_refused(1, 2) == (FIDS_MAX - ROOT_FIDS - 2, errno.ENFILE)
        assert clone_until_refused(0, 2 * FIDS_MAX) == (ROOT_FIDS, errno.ENFILE)
