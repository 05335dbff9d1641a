# SPDX-License-Identifier: Apache-2.0
"""The kernel keeps a file's attributes through a rename only if the rename leaves them valid."""
import os
import statistics

import cfs


def cached_mode(descriptor):
    """Requests only the mode, like a permission check. An invalid ctime would refresh all."""
    path = f"/proc/{os.getpid()}/fd/{descriptor}"
    return cfs.run("stat", "-Lc", "%a", path, check=True).stdout.strip()


def test_the_rename_of_a_save_invalidates_nothing(daemon):
    def notifications():
        return daemon.request("status")["mount"]["notifications"]

    def count_for_save(number):
        cfs.write(daemon.path("f.tmp"), b"content")
        before = notifications()
        os.rename(daemon.path("f.tmp"), daemon.path(f"f{number}"))
        return notifications() - before

    # A save in which the second changes gives the file another time.
    assert statistics.median(map(count_for_save, range(21))) == 0


def test_a_rename_that_changes_the_mode_is_enforced_at_once(daemon):
    os.makedirs(daemon.path("priv"), exist_ok=True)
    cfs.write(daemon.path("priv/f"), b"content")
    os.rename(daemon.path("priv/f"), daemon.path("f"))
    descriptor = os.open(daemon.path("f"), os.O_RDONLY)
    assert cached_mode(descriptor) == "640"
    os.rename(daemon.path("f"), daemon.path("priv/f"))
    assert cached_mode(descriptor) == "600"
    os.close(descriptor)


def test_a_rename_through_another_interface_is_seen_at_once(daemon):
    for number in range(5):
        cfs.write(daemon.path("f"), b"content")
        os.stat(daemon.path("f"))
        daemon.cfsgate("mv", "f", f"g{number}")
        assert not os.path.exists(daemon.path("f"))
