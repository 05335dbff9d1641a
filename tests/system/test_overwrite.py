# SPDX-License-Identifier: Apache-2.0
"""Overwriting a file in place: readers see the old content or the new, and nothing else."""
import collections
import concurrent.futures
import contextlib
import errno
import os
import subprocess
import threading
import time

import pytest

import cfs
from cfs import MIB

pytestmark = pytest.mark.sanitizers("tsan")

SECONDS = 4


def writer(path, size, seconds):
    """O_TRUNC, one write, close, with a new letter each time. Returns how many, and whether the machine was too slow: the
    kernel makes two requests of such an open, and the daemon knows them by 200 ms."""
    end = time.monotonic() + seconds
    contents = [cfs.aligned(bytes([letter]) * size) for letter in b"abcdefgh"]
    rounds, is_late = 0, False
    while time.monotonic() < end:
        start = time.monotonic()
        fd = os.open(path, os.O_WRONLY | os.O_TRUNC)
        is_late = is_late or time.monotonic() - start >= 0.2
        assert os.write(fd, contents[rounds % 8]) == size
        os.close(fd)
        rounds += 1
    return rounds, is_late


def reader(path, size, seconds):
    """Reads the file whole, by one read; counts what is neither old nor new."""
    end = time.monotonic() + seconds
    memory = cfs.aligned(size + 4096)
    found = {"reads": 0, "empty": 0, "short": 0, "mixed": 0, "changes": 0, "stat": 0}
    last = None
    while time.monotonic() < end:
        fd = os.open(path, os.O_RDONLY)
        if os.fstat(fd).st_size != size:
            found["stat"] += 1
        count = os.readv(fd, [memory])
        os.close(fd)
        content = memory[:count]
        found["reads"] += 1
        if count == 0:
            found["empty"] += 1
        elif count != size:
            found["short"] += 1
        elif content != content[:1] * size:
            found["mixed"] += 1
        else:
            found["changes"] += content[:1] != last
            last = content[:1]
    return found


@pytest.mark.parametrize("size", [100, 4096, 100_000, MIB])
def test_difference_an_overwrite_is_one_step_for_readers(folder, size):
    path = f"{folder}/f"
    cfs.write(path, cfs.aligned(b"z" * size))
    rounds, total = 0, collections.Counter()
    while rounds <= 10 or total["changes"] <= 5:  # a busy machine needs longer for as much
        children = cfs.Children()
        children.start(writer, path, size, SECONDS)
        for _ in range(3):
            children.start(reader, path, size, SECONDS)
        (written, is_late), *readers = children.results(SECONDS + 30)
        if is_late:
            continue
        rounds += written
        for found in readers:
            total.update(found)
    assert (total["empty"], total["short"], total["mixed"], total["stat"]) == (0, 0, 0, 0), total


def test_difference_two_writers_never_mix(folder):
    path = f"{folder}/f"
    cfs.write(path, b"z" * 50_000)
    is_late = True
    while is_late:
        children = cfs.Children()
        children.start(writer, path, 50_000, 2)
        children.start(writer, path, 50_000, 2)
        children.start(reader, path, 50_000, 2)
        *writers, found = children.results()
        is_late = any(late for _, late in writers)
    assert (found["empty"], found["short"], found["mixed"]) == (0, 0, 0), found


def test_an_overwrite_that_another_has_passed_does_not_empty_the_file(daemon, folder):
    path = f"{folder}/f"

    def changes():
        """None if the machine was too slow for the daemon to recognize each open."""
        cfs.write(path, b"the old content")
        before = daemon.status()["tree"]["version"]
        start = time.monotonic()
        slow = os.open(path, os.O_WRONLY | os.O_TRUNC)
        passing = other_thread.submit(os.open, path, os.O_WRONLY | os.O_TRUNC).result()
        os.write(passing, b"the first content")
        os.close(passing)
        last = other_thread.submit(os.open, path, os.O_WRONLY | os.O_TRUNC).result()
        in_time = time.monotonic() - start < 0.2
        os.write(slow, b"the second")
        os.write(last, b"third")
        os.close(slow)
        os.close(last)
        assert cfs.read(path) == b"third"
        return daemon.status()["tree"]["version"] - before if in_time else None
    with concurrent.futures.ThreadPoolExecutor(1) as other_thread:
        assert cfs.wait_for(changes, "the opens are in time") == 3


@pytest.mark.parametrize(("flags", "offset", "expected"), [
    (os.O_APPEND, 0, b"second third"), (0, 4, b"seco third")], ids=["append", "offset"])
def test_an_overtaken_truncation_discards_nothing(folder, flags, offset, expected):
    path = f"{folder}/f"
    cfs.write(path, b"the old content")
    slow = os.open(path, os.O_WRONLY | os.O_TRUNC)
    with concurrent.futures.ThreadPoolExecutor(1) as other_thread:
        other_thread.submit(cfs.write, path, b"first").result()
        last = other_thread.submit(os.open, path, os.O_WRONLY | os.O_TRUNC | flags).result()
        os.write(slow, b"second")
        os.pwrite(last, b" third", offset)
        os.close(slow)
        os.close(last)
    assert cfs.read(path) == expected


def first_in_line(thread=0, priority=1):
    """For a process that must not wait for a busy machine, as far as that can be had."""
    with contextlib.suppress(OSError):
        os.sched_setscheduler(thread, os.SCHED_RR, os.sched_param(priority))


def changes_by_a_late_write(daemon, others):
    """The changes of a truncation whose write comes in time, behind those of `others`, to a daemon that has no
    processor when the time is over; none where the machine was too slow to tell."""
    path = daemon.path("f")
    cfs.write(path, b"old")
    before = daemon.status()["tree"]["version"]
    opening = time.monotonic()
    first = os.open(path, os.O_WRONLY | os.O_TRUNC)
    other = os.dup(first)
    start = time.monotonic()
    os.close(first)
    with cfs.stopped(daemon):
        in_time = start - opening < 0.2 and time.monotonic() - start < 0.02
        large = cfs.aligned(b"x" * MIB)
        writing = [threading.Thread(target=os.pwrite, args=(fd, large, 0)) for fd in others]
        for thread in writing:
            thread.start()
        time.sleep(0.05)  # longer than a shell may take
        writing.append(threading.Thread(target=os.write, args=(other, b"new")))
        writing[-1].start()
        # This shows the arguments only while the thread is blocked in the call.
        call = f"/proc/self/task/{writing[-1].native_id}/syscall"
        cfs.wait_for(lambda: cfs.read(call).split()[1:2] == [b"%#x" % other], "the write is queued")
        time.sleep(0.02)
    for thread in writing:
        thread.join()
    in_time = in_time and time.monotonic() - start < 0.4  # the daemon waits for half a second at most
    os.close(other)
    assert cfs.read(path) == b"new"
    return daemon.status()["tree"]["version"] - before - len(others) if in_time else None


@pytest.mark.without_sanitizers("the writes must finish within 0.4 s")
def test_a_daemon_that_is_late_takes_the_write_first(make_daemon):
    daemon = make_daemon().start()
    # The daemon waits only 5 ms for a worker that is preempted just after it has read the write.
    # The timer thread ranks highest, so that it looks while the write is still queued.
    for thread in os.listdir(f"/proc/{daemon.pid}/task"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has exited
            is_timer = cfs.read(f"/proc/{thread}/comm") == b"fuse-held\n"
            first_in_line(int(thread), 2 if is_timer else 1)
    others = [os.open(daemon.path(f"other-{i}"), os.O_WRONLY | os.O_CREAT) for i in range(4)]
    # An attempt counts only if this process was scheduled in time.
    found = cfs.wait_for(lambda: {changes_by_a_late_write(daemon, others) for _ in range(8)} - {None},
                         "an attempt with the intended timing", 60)
    for fd in others:
        os.close(fd)
    assert found == {1}, "the file was empty in between"


def test_difference_a_redirection_of_the_shell_is_one_step(folder):
    """If the shell does not write within 20 ms of its open, others see the empty file."""
    path = f"{folder}/f"
    cfs.run("sh", "-c", f"echo line 10000 > {path}", check=True)
    script = f"i=10000; while [ $i -lt 99999 ]; do echo line $i > {path}; i=$((i+1)); done"
    shell = subprocess.Popen(["sh", "-c", script], preexec_fn=first_in_line)
    try:
        end = time.monotonic() + SECONDS
        seen = set()
        while time.monotonic() < end:
            content = cfs.read(path)
            assert len(content) == 11 and content.startswith(b"line ") and content.endswith(b"\n"), \
                f"read {content!r}"
            seen.add(content)
        for _ in range(50):
            content = cfs.run("cat", path, check=True).stdout
            assert len(content) == 11, f"cat printed {content!r}"
    finally:
        shell.kill()
        shell.wait()
    assert len(seen) > 20


def test_a_redirection_without_output_empties(folder):
    path = f"{folder}/f"
    for _ in range(30):
        done = cfs.run("sh", "-c", f"echo content > {path}; : > {path}; cat {path}", check=True)
        assert done.stdout == ""
    assert os.stat(path).st_size == 0


def test_the_writer_sees_its_own_truncation(folder):
    path = f"{folder}/f"
    cfs.write(path, b"old content")
    fd = os.open(path, os.O_RDWR | os.O_TRUNC)
    assert os.pread(fd, 100, 0) == b""
    os.write(fd, b"new")
    assert os.pread(fd, 100, 0) == b"new"
    os.close(fd)
    assert cfs.read(path) == b"new"


def test_a_truncation_alone_is_published_at_close(folder):
    path = f"{folder}/f"
    cfs.write(path, b"content")
    os.close(os.open(path, os.O_WRONLY | os.O_TRUNC))
    assert cfs.fresh_stat(path).size == 0
    assert cfs.read(path) == b""


def test_a_truncation_is_published_by_fsync(folder):
    path = f"{folder}/f"
    cfs.write(path, b"content")
    fd = os.open(path, os.O_WRONLY | os.O_TRUNC)
    os.fsync(fd)
    assert cfs.in_child(lambda: len(cfs.read(path))) == 0
    os.close(fd)


def test_readers_do_not_wait_for_ever_for_a_held_truncation(folder):
    path = f"{folder}/f"
    cfs.write(path, b"content")
    fd = os.open(path, os.O_WRONLY | os.O_TRUNC)
    with cfs.faster_than(5, "a reader while a truncation is held back"):
        assert cfs.in_child(lambda: len(cfs.read(path)), seconds=10) in (0, 7)
    os.write(fd, b"x")
    os.close(fd)
    assert cfs.read(path) == b"x"


def test_a_writer_that_dies_after_truncating_leaves_a_file_in_service(folder):
    path = f"{folder}/f"
    cfs.write(path, b"content")

    def die():
        os.open(path, os.O_WRONLY | os.O_TRUNC)
        os._exit(0)

    pid = os.fork()
    if pid == 0:
        die()
    os.waitpid(pid, 0)
    cfs.wait_for(lambda: cfs.read(path) == b"", "the truncation is published", 5)
    cfs.write(path, b"again")
    assert cfs.read(path) == b"again"


def test_truncation_then_several_writes_end_with_all_of_them(folder):
    path = f"{folder}/f"
    cfs.write(path, b"x" * 1000)
    with open(path, "wb", buffering=0) as file:
        file.write(b"one,")
        file.write(b"two,")
        file.seek(10)
        file.write(b"three")
    assert cfs.read(path) == b"one,two,\0\0three"


def test_truncation_then_a_write_behind_the_start(folder):
    path = f"{folder}/f"
    cfs.write(path, b"x" * 100)
    fd = os.open(path, os.O_WRONLY | os.O_TRUNC)
    os.pwrite(fd, b"end", 50)
    os.close(fd)
    assert cfs.read(path) == bytes(50) + b"end"


def test_truncation_then_a_write_that_is_refused_leaves_an_empty_file(folder):
    path = f"{folder}/f"
    cfs.write(path, b"content")
    fd = os.open(path, os.O_WRONLY | os.O_TRUNC)
    with cfs.raises(errno.EFBIG):
        os.pwrite(fd, b"x", MIB)
    os.close(fd)
    assert cfs.read(path) == b""


def test_a_truncation_takes_nothing_that_another_process_has_written_after_it(folder):
    for flags, expected in ((os.O_TRUNC, b"new"), (0, b"new"), (os.O_APPEND, b"new")):
        cfs.write(f"{folder}/f", b"old content")
        first = os.open(f"{folder}/f", os.O_WRONLY | os.O_TRUNC)
        cfs.in_child(write_through, f"{folder}/f", flags)
        os.close(first)
        assert cfs.read(f"{folder}/f") == expected, flags


def test_of_overlapping_overwrites_the_last_write_counts(folder):
    cfs.write(f"{folder}/f", b"old content")
    first = os.open(f"{folder}/f", os.O_WRONLY | os.O_TRUNC)
    cfs.in_child(write_through, f"{folder}/f", os.O_TRUNC)
    os.write(first, b"N")
    os.close(first)
    assert cfs.read(f"{folder}/f") == b"N"


@pytest.mark.parametrize("flags", [0, os.O_APPEND], ids=["plain", "append"])
def test_an_overwrite_keeps_what_another_has_added(folder, flags):
    path = f"{folder}/f"
    cfs.write(path, b"old content")
    first = os.open(path, os.O_WRONLY | os.O_TRUNC)
    other = os.open(path, os.O_WRONLY | os.O_TRUNC | flags)
    os.write(other, b"one\n")
    os.write(other, b"two\n")
    os.write(first, b"ONE\n")
    os.write(other, b"three\n")
    os.close(first)
    os.close(other)
    assert cfs.read(path) == b"ONE\ntwo\nthree\n"


@pytest.mark.parametrize("is_slow", [False, True])
def test_two_truncating_opens_of_a_thread_combine(folder, is_slow):
    """As in `command >f 2>f`."""
    path = f"{folder}/f"
    cfs.write(path, b"old content")
    output, errors = (os.open(path, os.O_WRONLY | os.O_TRUNC) for _ in range(2))
    if is_slow:
        os.fsync(errors)
    os.write(output, b"one two ")
    os.write(errors, b"ONE")
    os.write(output, b"three")
    os.close(output)
    os.close(errors)
    assert cfs.read(path) == b"ONE two three"


@pytest.mark.parametrize("by_path", [False, True])
def test_truncated_content_does_not_return_when_the_file_grows(folder, by_path):
    path = f"{folder}/f"
    cfs.write(path, b"old content")
    other = os.open(path, os.O_WRONLY)
    first = os.open(path, os.O_WRONLY | os.O_TRUNC)
    os.truncate(path if by_path else other, 8)
    os.close(first)
    os.close(other)
    assert cfs.read(path) == bytes(8)


def test_two_truncations_of_a_thread_take_nothing_either(folder):
    paths = [f"{folder}/a", f"{folder}/b"]
    for path in paths:
        cfs.write(path, b"old content")
    descriptors = [os.open(path, os.O_WRONLY | os.O_TRUNC) for path in paths]
    cfs.in_child(write_through, paths[0], os.O_TRUNC)
    for descriptor in descriptors:
        os.close(descriptor)
    assert [cfs.read(path) for path in paths] == [b"new", b""]


def test_a_truncation_takes_nothing_that_came_past_the_mount(daemon, folder):
    path = f"{folder}/f"
    cfs.write(path, b"old content")
    first = os.open(path, os.O_WRONLY | os.O_TRUNC)
    os.utime(path)  # no content, so it changes nothing
    other = os.open(f"{folder}/other", os.O_WRONLY | os.O_CREAT)
    os.close(other)
    daemon.put(os.path.relpath(path, daemon.mount), b"new")
    os.close(first)
    assert cfs.read(path) == b"new"
    first = os.open(path, os.O_WRONLY | os.O_TRUNC)
    os.utime(path)
    os.close(first)
    assert cfs.read(path) == b""


def write_through(path, flags):
    fd = os.open(path, os.O_WRONLY | flags)
    os.write(fd, b"new")
    os.close(fd)


def test_truncation_by_path_while_another_handle_writes(folder):
    path = f"{folder}/f"
    cfs.write(path, b"content")
    fd = os.open(path, os.O_WRONLY)
    os.truncate(path, 0)
    assert cfs.read(path) == b""
    os.pwrite(fd, b"x", 3)
    os.close(fd)
    assert cfs.read(path) == b"\0\0\0x"


@pytest.mark.parametrize("size", [1, 4096, 131072, 131073, 600_000, MIB])
def test_difference_one_write_is_one_change(folder, size):
    path = f"{folder}/f"
    cfs.write(path, b"")
    before = cfs.version_of(path)
    fd = os.open(path, os.O_WRONLY)
    assert os.write(fd, cfs.aligned(os.urandom(size))) == size
    os.close(fd)
    assert cfs.version_of(path) == before + 1


def test_a_write_from_unaligned_memory_arrives_whole(folder):
    """1 MiB that begins inside a page needs 257 pages, a request holds 256: the kernel sends two, and
    they are two changes (docs/reference/compatibility.md)."""
    path = f"{folder}/f"
    cfs.write(path, b"")
    before = cfs.version_of(path)
    data = os.urandom(MIB)  # begins somewhere inside a page
    fd = os.open(path, os.O_WRONLY)
    assert os.write(fd, data) == MIB
    os.close(fd)
    assert cfs.read(path) == data
    assert cfs.version_of(path) - before in (1, 2)


def test_difference_an_overwrite_is_one_change(folder):
    path = f"{folder}/f"
    for content in (b"x" * 100, b"y" * 10, b"z" * 100_000, b""):
        cfs.write(path, b"before")
        before = cfs.version_of(path)
        cfs.write(path, content)
        assert cfs.version_of(path) == before + 1
        assert cfs.read(path) == content


def test_difference_offsets_of_4_gibibytes_are_refused(folder):
    path = f"{folder}/f"
    cfs.write(path, b"content")
    fd = os.open(path, os.O_RDWR)
    for offset in (1 << 32, (1 << 32) + 5, 1 << 40):
        with cfs.raises(errno.EFBIG):
            os.pwrite(fd, b"X", offset)
        with cfs.raises(errno.EFBIG):
            os.ftruncate(fd, offset)
    os.close(fd)
    assert cfs.read(path) == b"content"
