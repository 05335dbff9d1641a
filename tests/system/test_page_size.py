# SPDX-License-Identifier: Apache-2.0
"""The mount on hosts with large pages, such as arm64. libfuse derives its limits from the size."""
import os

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
