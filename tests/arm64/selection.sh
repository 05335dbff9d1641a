# shellcheck shell=sh disable=SC2034
# SPDX-License-Identifier: Apache-2.0
# The tests that scripts/arm64 runs in a guest. Sourced.

# Unit tests that use what qemu-user does not emulate. The NFS server needs NETLINK_SOCK_DIAG, and
# posix_spawn() reports a failed exec through the memory that it shares with the child.
need_a_kernel='SocketOwnerTest.*:Server*Test.*:SillyRenamesTest.*:ProcessTest.AMissingProgramIsAnError'

# Unit tests that run a second time with 16 KiB pages.
depend_on_the_page_size='CheckpointTest.*:EnvironmentTest.*:LaneTest.*:IpcServerTest.*:ConnectionTest.*'
depend_on_the_page_size=$depend_on_the_page_size':HandoverLayout1.*:NameTable1.*:CrashGuardTest.*'

system_tests="test_attributes.py test_rename.py
    test_file_binds.py::test_earlier_descriptors_keep_what_they_opened
    test_history.py::test_purge_takes_the_bytes_away
    test_ipc.py::test_recorded_chunks_by_the_stock_client
    test_ipc.py::test_recorded_requests_by_the_stock_client
    test_nfs_client.py::test_the_tree_over_nfs
    test_restart.py::test_what_is_open_stays_open
    test_undo.py::test_a_deletion_is_undone"
