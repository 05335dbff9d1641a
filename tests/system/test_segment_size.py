# SPDX-License-Identifier: Apache-2.0
"""OpenZFS does not log growth by fallocate, so a power failure can undo it."""
import os

import pytest

import cfs
import disks


def segments(daemon):
    return [name for name in os.listdir(daemon.state) if name.startswith("journal.")]


@pytest.mark.parametrize("count", [1, 2], ids=["first-segment", "next-segment"])
def test_a_segment_keeps_its_size_without_fallocate(make_daemon, tmp_path, count):
    faults = disks.Faults(tmp_path)
    # In relaxed mode the next segment is not filled with zeros in advance.
    daemon = make_daemon(arguments=["--durability", "relaxed"],
                         environment={**faults.environment, "FAULT_UNLOGGED_FALLOCATE": "1"})
    daemon.start()
    while len(segments(daemon)) < count:
        cfs.write(daemon.path("filler"), os.urandom(cfs.MIB))
    cfs.write(daemon.path("saved"), b"saved")
    daemon.kill()
    faults.boot()
    daemon.start()
    assert cfs.read(daemon.path("saved")) == b"saved"
    daemon.stop()
    daemon.check()
