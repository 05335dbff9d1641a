# SPDX-License-Identifier: Apache-2.0
"""Hosts with large pages, such as arm64. libfuse and libqb derive their limits from the size."""
import os
import shutil
import sys

import pytest

import cfs
import disks


@pytest.mark.parametrize("kibibytes", [16, 64])
def test_the_mount_works_with_large_pages(make_daemon, tmp_path, kibibytes):
    environment = {**disks.Faults(tmp_path).environment, "FAULT_PAGE_BYTES": str(kibibytes * 1024)}
    content = os.urandom(cfs.MIB)
    with make_daemon(environment=environment) as daemon:
        with open(daemon.path("largest"), "wb") as file:
            file.write(content)
        assert daemon.get("largest") == content


# Reads a file repeatedly over one connection, so that a response wraps around the end of the ring.
READ_OVER_IPC = """
import sys
from ipc_client import Client
with Client(sys.argv[1]) as client, open(sys.argv[2], "rb") as file:
    expected = file.read()
    for _ in range(10):
        assert client.config("large") == expected
"""


@pytest.mark.parametrize("kibibytes", [16, 64])
def test_ipc_works_with_large_pages(make_daemon, tmp_path, kibibytes):
    page = str(kibibytes * 1024)
    service = f"cfsgate-test-{os.getpid()}"
    environment = {**disks.Faults(tmp_path).environment, "FAULT_PAGE_BYTES": page}
    with make_daemon(environment=environment,
                     arguments=["--ipc", service, "--rrd-dir", str(tmp_path)]) as daemon:
        cfs.write(daemon.path("large"), os.urandom(300_000))
        client = {"LD_PRELOAD": cfs.program("fault_shim.so"), "FAULT_SYSCONF_PAGE_BYTES": page,
                  "PYTHONPATH": cfs.HERE, "PYTHONDONTWRITEBYTECODE": "1"}
        cfs.run(sys.executable, "-c", READ_OVER_IPC, service, daemon.path("large"), env=client,
                check=True)


@pytest.mark.parametrize("at_creation, at_purge", [(4, 64), (64, 64)])
def test_a_purge_overwrites_every_free_page(make_daemon, tmp_path, at_creation, at_purge):
    """tree.mdb keeps the page size of the host that created it, which LMDB limits to 32 KiB."""
    daemon = make_daemon(environment=disks.Faults(tmp_path).environment)
    daemon.environment["FAULT_SYSCONF_PAGE_BYTES"] = str(at_creation * 1024)
    secret = os.urandom(16).hex().encode()
    daemon.start()
    os.mkdir(daemon.path("secrets"))
    for number in range(40):
        cfs.write(daemon.path(f"secrets/{number}"), secret * 500)
        cfs.write(daemon.path(f"kept{number}"), b"k" * 20_000)
    daemon.stop()
    assert secret in cfs.read(f"{daemon.state}/tree.mdb")
    daemon.environment["FAULT_SYSCONF_PAGE_BYTES"] = str(at_purge * 1024)
    daemon.start()
    shutil.rmtree(daemon.path("secrets"))
    daemon.request("history-purge", path="secrets")
    assert cfs.read(f"{daemon.state}/tree.mdb").count(secret) == 0
    daemon.stop()
