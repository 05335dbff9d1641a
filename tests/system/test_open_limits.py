# SPDX-License-Identifier: Apache-2.0
"""What a user other than root can hold or read through open files is limited."""
import errno
import mmap
import os
import pwd
import resource

import cfs

USER_FILES_MAX = 8192


def www_data():
    user = pwd.getpwnam("www-data")
    return user.pw_uid, user.pw_gid, []


def hold_open(waiting, path, count):
    """Returns how many descriptors the user got, and the error that ended it."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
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
