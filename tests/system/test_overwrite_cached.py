# SPDX-License-Identifier: Apache-2.0
"""An overwrite that changes a file's size, beside a reader that uses the page cache."""
import os
import time

import pytest

import cfs

OLD, NEW = b"o" * 100, b"n" * 600
QUIET_SECONDS = 1.2  # after which a file is read through the page cache
FILES = 2000


def overwrite_on_request(paths, requests, opened):
    for path in paths:
        os.read(requests, 1)
        with open(path, "wb", buffering=0) as file:
            os.write(opened, b"x")
            file.write(NEW)


@pytest.mark.long
@pytest.mark.seconds(600)
@pytest.mark.xfail(reason="the kernel cuts or pads the content to the other version's size")
def test_a_cached_reader_sees_the_old_or_the_new_content(make_daemon):
    daemon = make_daemon(arguments=["--durability", "relaxed"]).start()
    paths = [daemon.path(str(number)) for number in range(FILES)]
    requests, opened = os.pipe(), os.pipe()
    for _ in range(20):
        for path in paths:
            cfs.write(path, OLD)
        time.sleep(QUIET_SECONDS)
        writer = cfs.Children()
        writer.start(overwrite_on_request, paths, requests[0], opened[1])
        seen = set()
        for path in paths:
            with open(path, "rb", buffering=0) as file:
                os.write(requests[1], b"x")
                os.read(opened[0], 1)
                seen.add(file.read(4096))
        writer.results(60)
        assert seen <= {OLD, NEW}
