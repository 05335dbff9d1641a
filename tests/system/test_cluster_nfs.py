# SPDX-License-Identifier: Apache-2.0
"""The file system, lock and permission tests of FUSE, on a node that has only the NFS mount.

Also replays the recorded operations there, and compares their history with that on a FUSE node.
"""
import collections
import inspect

import pytest

import cluster
import test_attributes
import test_file_locks
import test_locks
import test_operations
import test_rename
import test_replace
from harness import nfs_cluster, recordings, replay

pytestmark = [pytest.mark.long, pytest.mark.guest(**nfs_cluster.GUEST),
              pytest.mark.needs(cluster.why_not)]

# Editors and shell commands. Every operation of Proxmox VE must have exactly the same history.
WRITE_IN_PLACE = {"vim", "vim-private-file", "nano", "cp", "redirect", "redirect-append",
                  "redirect-several-writes"}


@pytest.fixture(scope="module")
def members():
    with nfs_cluster.members() as made:
        yield made


@pytest.fixture(scope="module")
def daemon(members):
    return members[2]


@pytest.fixture
def sized():
    """Three nodes in one guest kernel need about 50 ms of CPU time for each change."""
    return lambda count: count // 5


def adopt(module, *excluded):
    """A class with the module's fixtures, and with its tests that use the shared daemon."""
    def applies(name, function):
        uses = inspect.signature(function).parameters
        return not name.startswith("test_") or (uses and "make_daemon" not in uses)

    functions = dict(inspect.getmembers(module, inspect.isfunction))
    for name in excluded:
        del functions[name]
    return type(module.__name__, (), {name: staticmethod(function)
                                      for name, function in functions.items()
                                      if applies(name, function)})


Change = collections.namedtuple("Change", "what path target offset bytes truncate")


def history_of(member, recording, player):
    """Replays the recording, and returns the changes that it made."""
    replay.prepare(member.mount, recording.before)
    last = member.request("log", count=1)["records"][0]["sequence"]
    player.play(recording)
    assert replay.differences(member.mount, recording.after) == {}, recording.name
    records = member.request("log", oldest_first=True, **{"from": last})["records"]
    return [Change(*map(record.get, Change._fields)) for record in records]


def as_nfs_calls(history):
    """Yields the changes without the details in which writes in place differ.

    FUSE merges a truncation with the next write, but after a shell has closed its first descriptor
    only within 20 ms, so its own history depends on the load. The NFS client sets the time instead
    of truncating to the current size, and before Linux 6.12 it extends a write to the page's start.
    """
    for change in history:
        if change.what not in ("write", "mtime"):
            yield change
        if change.what == "mtime" or change.truncate:
            yield "SETATTR", change.path
        if change.bytes:
            yield "WRITE", change.path, change.offset + change.bytes


@pytest.mark.seconds(900)
def test_recordings_have_the_same_results_and_history_as_over_fuse(members):
    histories = []
    for member in members[0], members[2]:
        member.client("sync")
        with replay.Player(member.mount) as player:
            histories.append({name: history_of(member, recordings.load(name), player)
                              for name in recordings.names()})
    replay.prepare(members[2].mount, {})
    over_fuse, over_nfs = histories
    for name in recordings.names():
        compared = as_nfs_calls if name in WRITE_IN_PLACE else iter
        assert list(compared(over_nfs[name])) == list(compared(over_fuse[name])), name


# Each excluded test asserts behavior that the NFS protocol or client does not have. It is listed
# in docs/reference/guarantees.md, "Differences between interfaces".
TestOperations = adopt(
    test_operations,
    "test_no_symbolic_links",
    "test_no_hard_links",
    "test_no_unix_sockets",
    "test_mknod_makes_regular_files_only",
    "test_difference_times_that_do_not_fit_are_refused",
    "test_private_mappings_work_and_shared_writable_ones_are_refused",
    "test_statfs_shows_the_limits_and_what_is_used",
    "test_truncate_to_the_present_length_is_a_change",
    "test_virtual_files_do_not_change")
TestAttributes = adopt(
    test_attributes,
    "test_sizes_and_blocks_of_files",
    "test_difference_the_nanoseconds_of_ctime_are_the_version")  # counts changes per overwrite
TestRename = adopt(test_rename)
TestLocks = adopt(test_locks)
# test_nfs_only.py runs the excluded test, whose 320 MiB are too much for this cluster.
TestReplace = adopt(test_replace, "test_what_is_kept_is_given_back")
# With `nolock`, the kernel keeps these locks. The excluded tests ask the daemon who waits for one.
TestFileLocks = adopt(
    test_file_locks,
    "test_who_waits_gets_it_when_it_is_free",
    "test_a_signal_ends_the_waiting",
    "test_who_is_stopped_and_continued_goes_on_waiting",
    "test_a_killed_process_holds_nothing_and_waits_for_nothing",
    "test_a_circle_is_refused",
    "test_waiting_for_a_lock_of_an_open_file_description",
    "test_many_who_wait_hold_nobody_else_up")
