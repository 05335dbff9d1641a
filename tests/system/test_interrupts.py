# SPDX-License-Identifier: Apache-2.0
"""Which signals interrupt a change that has to wait. Here it waits for a stalled disk."""
import ctypes
import errno
import os
import signal
import time

import pytest

import cfs

# Longer than the daemon's grace period, after which it first checks the caller's signals.
PAST_GRACE_SECONDS = 1.0


def make_directory(path, blocked):
    """The result of a single mkdir(2), with handlers that do nothing."""
    for number in (signal.SIGCHLD, signal.SIGALRM, signal.SIGTERM):
        signal.signal(number, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_BLOCK, blocked)
    libc = ctypes.CDLL(None, use_errno=True)
    return "ok" if libc.mkdir(path.encode(), 0o755) == 0 else errno.errorcode[ctypes.get_errno()]


def waits_for_fuse(pid):
    where = cfs.read(f"/proc/{pid}/wchan")
    return b"fuse" in where or b"request_wait_answer" in where


class StalledChange:
    """A process whose mkdir waits until resume_disk()."""

    def __init__(self, make_daemon, tmp_path):
        self._make_daemon = make_daemon
        self._stall_file = tmp_path / "stall"
        self.children = cfs.Children()
        self.daemon = self.pid = None

    def start(self, *arguments, blocked=()):
        environment = {"LD_PRELOAD": cfs.program("stall_shim.so"),
                       "STALL_FILE": str(self._stall_file),
                       "ASAN_OPTIONS": "verify_asan_link_order=0"}
        self.daemon = self._make_daemon(arguments=arguments, environment=environment).start()
        self._stall_file.touch()
        before = self._journal_records()
        self.pid = self.children.start(make_directory, self.daemon.path("new"), blocked)
        cfs.wait_for(lambda: self._journal_records() > before and waits_for_fuse(self.pid),
                     "the change waits for its flush")

    def _journal_records(self):
        return self.daemon.request("status")["store"]["journal"]["appended"]

    def survives(self, *signals):
        for number in signals:
            os.kill(self.pid, number)
        time.sleep(PAST_GRACE_SECONDS)
        return not self.children.are_done()

    def resume_disk(self):
        self._stall_file.unlink(missing_ok=True)


@pytest.fixture
def change(make_daemon, tmp_path):
    instance = StalledChange(make_daemon, tmp_path)
    yield instance
    instance.resume_disk()
    instance.children.kill()


def test_sigchld_does_not_interrupt_a_change(change):
    change.start()
    assert change.survives(signal.SIGCHLD)
    change.resume_disk()
    assert change.children.results(10) == ["ok"]


def test_a_blocked_stop_signal_does_not_interrupt_a_change(change):
    change.start(blocked=[signal.SIGTERM])
    assert change.survives(signal.SIGTERM, signal.SIGCHLD)
    change.resume_disk()
    assert change.children.results(10) == ["ok"]


def test_sigalrm_after_sigchld_interrupts_a_change(change):
    change.start()
    assert change.survives(signal.SIGCHLD)
    os.kill(change.pid, signal.SIGALRM)
    assert change.children.results(10) == ["EINTR"]


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGUSR1], ids=["KILL", "unhandled-USR1"])
def test_a_fatal_signal_after_sigchld_terminates_the_caller(change, number):
    change.start()
    assert change.survives(signal.SIGCHLD)
    os.kill(change.pid, number)
    cfs.wait_for(lambda: cfs.process_state(change.pid) == "Z", "the caller terminates")


def test_the_deadline_applies_after_sigchld(change):
    change.start("--deadline", "2")
    os.kill(change.pid, signal.SIGCHLD)
    assert change.children.results(10) == ["EIO"]
