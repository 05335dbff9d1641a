# SPDX-License-Identifier: Apache-2.0
"""The control socket reads a file while it is saved by rename."""
import concurrent.futures

import pytest

import cfs

pytestmark = pytest.mark.ci


def test_get_returns_a_file_that_keeps_being_replaced(daemon):
    def save_repeatedly():
        for _ in range(2000):
            cfs.replace(daemon.path("datacenter.cfg"), b"saved")

    def read_until(saves):
        while not saves.done():
            assert daemon.get("datacenter.cfg") == b"saved"

    cfs.replace(daemon.path("datacenter.cfg"), b"saved")
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        saves = pool.submit(save_repeatedly)
        for job in [saves] + [pool.submit(read_until, saves) for _ in range(4)]:
            job.result()
