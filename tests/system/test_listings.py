# SPDX-License-Identifier: Apache-2.0
"""A listing returns each name once, and ends, while its files are saved by rename."""
import itertools
import os

import pytest

import cfs
import nfs_rpc

# A listing of these takes several calls.
GUESTS = [f"{vmid}.conf" for vmid in range(100, 250)]


def over_fuse(daemon):
    with os.scandir(daemon.path("guests")) as entries:
        yield from (entry.name for entry in entries)


def over_nfs(daemon):
    port = int(daemon.status()["nfs"]["addresses"][0].rpartition(":")[2])
    with nfs_rpc.as_root(port) as connection:
        directory, cookie = connection.walk("guests"), 0
        while True:
            part = connection.ask("readdir", directory, cookie, bytes(8), 1024)
            yield from (entry["name"] for entry in part["entries"] if entry["name"][0] != ".")
            if part["eof"]:
                return
            cookie = part["entries"][-1]["cookie"]


@pytest.fixture
def daemon(make_daemon):
    daemon = make_daemon(nfs=True)
    daemon.start()
    os.mkdir(daemon.path("guests"))
    for name in GUESTS:
        cfs.write(daemon.path("guests", name), b"512")
    return daemon


@pytest.mark.parametrize("listing", [over_fuse, over_nfs])
def test_a_listing_has_each_guest_once_while_others_save_them_all(daemon, listing):
    names = listing(daemon)
    met = [next(names)]
    for name in GUESTS:
        daemon.put("saved.tmp.1", b"1024")
        daemon.request("mv", path="saved.tmp.1", target=f"guests/{name}")
    assert sorted([*met, *names]) == GUESTS


@pytest.mark.parametrize("listing", [over_fuse, over_nfs])
def test_a_script_that_saves_each_guest_meets_each_once(daemon, listing):
    met = []
    for name in itertools.islice(listing(daemon), 2 * len(GUESTS)):
        cfs.replace(daemon.path("guests", name), b"1024")
        met.append(name)
    assert sorted(met) == GUESTS
