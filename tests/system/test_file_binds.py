# SPDX-License-Identifier: Apache-2.0
"""A bind mount of a single file follows its path."""
import contextlib
import errno
import fcntl
import os
import random
import signal

import pytest

import cfs
import cluster
from harness import recordings, replay
from harness.clusters import start_cluster

pytestmark = pytest.mark.lane("cluster")  # mostly waits for the kernel's caches


@pytest.fixture
def daemon(make_daemon):
    daemon = make_daemon()
    daemon.keep_descriptors()
    daemon.start()
    os.mkdir(daemon.path("d"))
    cfs.write(daemon.path("d/f"), b"first")
    return daemon


@pytest.fixture
def bind(daemon):
    points = []

    def bind(path="d/f"):
        points.append(f"{daemon.base}/bound{len(points)}")
        cfs.write(points[-1], b"")
        cfs.run("mount", "--bind", daemon.path(path), points[-1], check=True)
        return points[-1]

    yield bind
    for point in points:
        cfs.remove_mounts(point)


def save_by_mount(daemon, path, data):
    cfs.replace(daemon.path(path), data)


def save_by_socket(daemon, path, data):
    daemon.request("put", path=f"{path}.tmp.1", data=data)
    daemon.request("mv", path=f"{path}.tmp.1", target=path)


def save_like_an_editor(daemon, path, data):
    replay.save_like(recordings.load("vim"), daemon.path(path), data)


def save_by_deleting(daemon, path, data):
    daemon.request("put", path=path, data=b"")
    daemon.request("rm", path=path)
    daemon.request("put", path=path, data=data)


SAVES = [save_by_mount, save_by_socket, save_like_an_editor, save_by_deleting]


def read_checked(path):
    """The content, which must have the size that fstat() reports."""
    with open(path, "rb") as file:
        data = file.read()
        assert os.fstat(file.fileno()).st_size == len(data)
    return data


def assert_has_no_flags(file):
    fs_ioc_getflags = 0x80086601
    with cfs.raises(errno.ENOTTY):
        fcntl.ioctl(file, fs_ioc_getflags, bytes(8))


@pytest.mark.parametrize("save", [save_by_mount, save_by_socket, save_by_deleting])
@pytest.mark.parametrize("is_bound", [False, True], ids=["by name", "bound"])
def test_an_archiver_can_ask_for_the_flags_of_a_replaced_file(daemon, bind, save, is_bound):
    path = bind() if is_bound else daemon.path("d/f")
    with open(path, "rb") as file:
        save(daemon, "d/f", b"second")
        assert_has_no_flags(file)
        assert read_checked(path) == b"second"


def test_an_archiver_can_ask_for_the_flags_of_a_deleted_file(daemon):
    with open(daemon.path("d/f"), "rb") as file:
        os.unlink(daemon.path("d/f"))
        assert_has_no_flags(file)
        assert file.read() == b"first"


def restart(daemon, how=signal.SIGUSR1):
    daemon.replace(how)
    cfs.wait_for(lambda: daemon.client("status", check=False).returncode == 0, "the next daemon")


@pytest.mark.parametrize("save", SAVES)
def test_the_next_open_has_the_current_content(daemon, bind, save):
    bound = bind()
    assert cfs.read(bound) == b"first"
    # More than the daemon keeps of recently removed files.
    for number in range(70):
        data = b"%d " % number * (1 + number * 997 % 3000)
        save(daemon, "d/f", data)
        assert read_checked(bound) == data
        assert cfs.read(daemon.path("d/f")) == data
    cfs.wait_for(lambda: os.stat(bound).st_size == len(data), "stat shows the current file")


def test_a_file_that_was_itself_saved_by_rename_follows_its_final_name(daemon, bind):
    cfs.replace(daemon.path("d/f"), b"second")
    bound = bind()
    save_by_socket(daemon, "d/f", b"third")
    assert cfs.read(bound) == b"third"


@pytest.mark.parametrize("size", [10, 100_000])
def test_earlier_descriptors_keep_what_they_opened(daemon, bind, size):
    bound = bind()
    with contextlib.ExitStack() as stack:
        opened = []
        for number, length in enumerate((size, 3, 2 * size, 1)):
            data = bytes([number]) * length
            save_by_socket(daemon, "d/f", data)
            opened.append((stack.enter_context(open(bound, "rb", buffering=0)), data))
            assert all(os.pread(file.fileno(), 3 * size, 0) == then for file, then in opened)
        restart(daemon)
        assert all(os.pread(file.fileno(), 3 * size, 0) == then for file, then in opened)


def test_a_descriptor_that_uses_the_page_cache_keeps_its_length(daemon, bind):
    data = os.urandom(100_000)
    cfs.write(daemon.path("d/f"), data)
    bound = bind()

    def is_cached():
        before = daemon.request("status")["mount"]["requests"]
        with open(bound, "rb", buffering=0) as file:
            for _ in range(20):
                os.pread(file.fileno(), 1, 0)
        return daemon.request("status")["mount"]["requests"] < before + 20

    cfs.wait_for(is_cached, "readers use the page cache", every=0.1)
    with open(bound, "rb", buffering=0) as old:
        save_by_socket(daemon, "d/f", b"short")
        assert read_checked(bound) == b"short"
        assert os.pread(old.fileno(), 200_000, 0) == data


@pytest.mark.parametrize("remove", [
    lambda daemon: os.unlink(daemon.path("d/f")),
    lambda daemon: daemon.request("rm", path="d/f"),
    lambda daemon: daemon.request("mv", path="d/f", target="d/elsewhere"),
], ids=["unlink", "rm", "mv"])
def test_a_missing_file_is_an_error_until_it_returns(daemon, bind, remove):
    bound = bind()
    with open(bound, "rb") as old:
        remove(daemon)
        for name in cfs.names(daemon.path("d")):
            assert cfs.read(daemon.path("d", name)) == b"first"
        with cfs.raises(errno.ESTALE):
            cfs.read(bound)
        assert old.read() == b"first"
    daemon.request("put", path="d/f", data=b"back")
    assert cfs.read(bound) == b"back"


def test_a_replaced_directory_is_followed(daemon, bind):
    bound = bind()
    cfs.run("rm", "-r", daemon.path("d"), check=True)
    os.makedirs(daemon.path("d/f"))
    with cfs.raises(errno.ESTALE):
        cfs.read(bound)
    os.rmdir(daemon.path("d/f"))
    cfs.write(daemon.path("d/f"), b"in another directory")
    assert cfs.read(bound) == b"in another directory"


def test_writes_reach_the_current_file(daemon, bind):
    bound = bind()
    save_by_socket(daemon, "d/f", b"a long second version")
    cfs.write(bound, b"third")
    assert daemon.get("d/f") == b"third"
    save_by_mount(daemon, "d/f", b"fourth")
    with open(bound, "ab") as file:
        file.write(b"+")
    assert daemon.get("d/f") == b"fourth+"
    save_by_socket(daemon, "d/f", b"fifth")
    os.truncate(bound, 2)
    assert daemon.get("d/f") == b"fi"


def test_access_is_checked_against_the_path(daemon, bind):
    os.mkdir(daemon.path("priv"))
    cfs.write(daemon.path("priv/key"), b"secret")
    public, private = bind(), bind("priv/key")
    save_by_socket(daemon, "d/f", b"second")
    save_by_socket(daemon, "priv/key", b"another secret")
    assert cfs.read(private) == b"another secret"
    web, other = (1000, cfs.WWW_DATA, []), (1000, 1000, [])
    assert cfs.in_child(lambda: cfs.read(public).decode(), user=web) == "second"
    for path, user in ((private, web), (public, other)):
        assert cfs.in_child(cfs.errno_of, cfs.read, path, user=user) == "EACCES"
    daemon.request("mv", path="d/f", target="priv/moved")
    assert cfs.in_child(cfs.errno_of, cfs.read, public, user=web) != 0


@pytest.mark.parametrize("seed", [1, 2] if cfs.LONG else [1])
def test_binds_follow_through_saves_restarts_and_crashes(daemon, bind, seed):
    chance = random.Random(seed)
    contents = {f"d/{name}": name.encode() for name in "abc"}
    for path, data in contents.items():
        cfs.write(daemon.path(path), data)
    binds = [(path, bind(path)) for path in contents]
    for step in range(150):
        path = chance.choice(list(contents))
        action = chance.random()
        if action < 0.04:
            restart(daemon, chance.choice([signal.SIGUSR1, signal.SIGKILL]))
        elif action < 0.1:
            assert cfs.read(daemon.path(path)) == contents[path]
            binds.append((path, bind(path)))
        elif action < 0.6:
            contents[path] = b"%d;" % step * chance.choice([1, 10, 3000])
            chance.choice([save_by_mount, save_by_socket, save_by_deleting])(
                daemon, path, contents[path])
        else:
            path, bound = chance.choice(binds)
            assert read_checked(bound) == contents[path], f"step {step}"


@pytest.mark.ci
@pytest.mark.needs(cluster.why_not)
def test_saves_on_another_node_are_followed():
    with cluster.Cluster(3, agents=False) as ring:
        start_cluster(ring)
        cfs.write(f"{ring[1].tree}/app.cfg", b"first")
        ring[1].exec("sh", "-ec", "touch /run/bound; mount --bind /etc/pve/app.cfg /run/bound",
                     check=True)
        for number, node in enumerate((2, 1, 3, 2)):
            cfs.replace(f"{ring[node].tree}/app.cfg", b"save %d" % number)
            ring[1].exec(cfs.program("cfsgate"), "sync", check=True)
            assert ring[1].exec("cat", "/run/bound", check=True).stdout == f"save {number}"
