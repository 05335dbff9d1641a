# SPDX-License-Identifier: Apache-2.0
"""Runs in a node: renews a lock every 0.2 s, and prints the monotonic time of each success.

    renew_lock.py mount|nfs PATH    # PATH is relative to /etc/pve
"""
import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))

import nfs_rpc  # noqa: E402

INTERVAL = 0.2


def report(succeeded):
    if succeeded:
        print(time.monotonic(), flush=True)
    time.sleep(INTERVAL)


def renew_through_mount(path):
    while True:
        os.utime(f"/etc/pve/{path}", (0, time.time()))
        report(True)


def renew_over_nfs(path):
    with nfs_rpc.as_root(2049, timeout=60) as connection:
        handle = connection.walk(path)
        while True:
            now = nfs_rpc.attributes_to_set(mtime=int(time.time()))
            report(connection.ask("setattr", handle, now)["status"] == nfs_rpc.OK)


def main():
    interface, path = sys.argv[1:]
    while True:
        with contextlib.suppress(OSError):
            {"mount": renew_through_mount, "nfs": renew_over_nfs}[interface](path)
        report(False)


if __name__ == "__main__":
    main()
