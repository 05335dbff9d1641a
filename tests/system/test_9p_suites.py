# SPDX-License-Identifier: Apache-2.0
"""Test suites of others against the kernel's 9P mount: those of test_nfs_suites.py, which says where they come
from and what of them does not apply to this tree."""
import os

import pytest

import cfs
import kernel_client
import p9_client
import test_nfs_suites as by_nfs

pytestmark = [pytest.mark.guest(memory=1024, modules=p9_client.MODULES), pytest.mark.suites]

folder = by_nfs.folder
test_connectathon_basic = by_nfs.test_connectathon_basic
test_connectathon_general = by_nfs.test_connectathon_general
test_pjdfstest = by_nfs.test_pjdfstest
test_pjdfstest_in_part = by_nfs.test_pjdfstest_in_part


@pytest.fixture(scope="module")
def daemon():
    with p9_client.Daemon() as instance:
        yield instance
        kernel_client.unmount(instance.nfs_mounts.pop())
        instance.client("check", timeout=120)


@pytest.mark.seconds(400)
@pytest.mark.parametrize("command", [command for command in by_nfs.SPECIAL if command[0] != "bigfile"],
                         ids=lambda command: command[0])
def test_connectathon_special(folder, command):
    by_nfs.connectathon(folder, f"special/{command[0]}", *command[1:])


@pytest.mark.seconds(1500)
@pytest.mark.parametrize("more", [[], ["-c", "100"], ["-Z", "-r", "4096", "-t", "4096", "-w", "4096"]],
                         ids=["plain", "closing", "direct"])
def test_fsx(folder, more):
    """Each read against a copy in memory. Without the cache there are no shared mappings of a file that is open
    for writing."""
    program = by_nfs.suite("xfstests", "ltp", "fsx")
    done = cfs.run(program, "-q", "-N", "5000" if cfs.LONG else "1500", "-l", "262144", "-S", "7",
                   *by_nfs.NO_CLONES, "-R", "-W", "-P", "/tmp", *more, "file", cwd=folder, timeout=1400)
    assert done.returncode == 0, f"{done.stdout[-5000:]}{done.stderr[-2000:]}"


# --- With `cache=mmap`, for programs that write through mappings ---

@pytest.fixture
def cached(daemon, folder, tmp_path):
    """The same folder on such a mount."""
    place = p9_client.mount(daemon.socket, tmp_path / "cached", "cache=mmap")
    yield f"{place}/{os.path.basename(folder)}"
    kernel_client.unmount(place)


@pytest.mark.seconds(1500)
def test_fsx_with_mappings(cached):
    program = by_nfs.suite("xfstests", "ltp", "fsx")
    done = cfs.run(program, "-q", "-N", "5000" if cfs.LONG else "1500", "-l", "262144", "-S", "9",
                   *by_nfs.NO_CLONES, "-P", "/tmp", "file", cwd=cached, timeout=1400)
    assert done.returncode == 0, f"{done.stdout[-5000:]}{done.stderr[-2000:]}"


def test_connectathon_bigfile(cached):
    by_nfs.connectathon(cached, "special/bigfile", "-s", "1", "big")
