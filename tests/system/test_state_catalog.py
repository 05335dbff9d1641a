# SPDX-License-Identifier: Apache-2.0
"""Commands that remove a secret find every copy in the state directory, and keep other files."""
import json
import pathlib
import signal

import pytest

import cfs
import machines

pytestmark = pytest.mark.lane("cluster")

SECRET = b"secret-of-the-cluster"
TIME = "20260131-134500"
COPIES = [f"config.db.replaced-{TIME}", f"config.db.replaced-{TIME}.1-wal", "past.a1B2c3",
          f"config.db.edited-{TIME}", f"config.db.pending-7-{TIME}", f"store-{TIME}/tree.mdb",
          f"store-leftovers-{TIME}/journal.1", f"damaged.{TIME}/tree.mdb", "damaged.tree.mdb"]
KEPT = ["config.db.backup", f"store-{TIME}.tar", "damaged.txt", "backup/config-1.sql.gz",
        f"store-before-join-{TIME}/tree.mdb"]


def plant(directory, names):
    for name in names:
        path = pathlib.Path(directory, name)
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(SECRET)


def holders(directory):
    return sorted(str(path.relative_to(directory)) for path in pathlib.Path(directory).rglob("*")
                  if path.is_file() and SECRET in path.read_bytes())


@pytest.mark.ci
@pytest.mark.needs(machines.why_not)
@pytest.mark.seconds(300)
def test_clean_deletes_every_copy_of_the_cluster_state_and_reports_other_files():
    with machines.Machines(1) as hosts:
        node = hosts[1]
        node.exec("sh", "-c", "mkdir -p /etc/cfsgate; "
                  "echo config-db = keep >/etc/cfsgate/cfsgate.conf", check=True)
        node.cfsgate("cluster", "create", "lab")
        pathlib.Path(node.tree, "priv/authkey.key").write_bytes(SECRET)
        cfs.wait_for(lambda: any(name.startswith("config.db") for name in holders(node.disk())),
                     "config.db has the key", 30, every=0.1)
        clean = ("cluster", "clean", "--allow", "unreachable-cluster")

        # A rollback must restore the cluster's config.db, or the next start resets the node.
        printed = machines.run_until(node, signal.SIGINT, "start cfsgated", *clean)
        assert "All changes were rolled back" in printed
        assert pathlib.Path(node.tree, "priv/authkey.key").read_bytes() == SECRET
        assert json.loads(node.cfsgate("status", "--json").stdout)["notices"] == []

        plant(node.disk(), COPIES + KEPT)
        assert f"config.db.replaced-{TIME}" in node.cfsgate(*clean, "--dry-run").stdout
        result = node.cfsgate(*clean).stdout
        assert holders(node.disk()) == sorted(KEPT)
        notes = " ".join(line for line in result.splitlines() if line.startswith("Note: "))
        reported = {word.strip(",").removeprefix("/var/lib/pve-cluster/") for word in notes.split()
                    if word.startswith("/var/lib/pve-cluster/")}
        assert reported == {name.split("/")[0] for name in KEPT}
        node.cfsgate("status")


def not_purged(daemon):
    daemon.put("key", b"leaked")
    daemon.put("key", b"replaced")
    return json.loads(cfs.cfsgate("history", "purge", "--control", daemon.control, "--json", "key",
                                  check=True).stdout)["not_purged"]


def test_purge_names_the_copies_that_it_does_not_reach(make_daemon):
    daemon = make_daemon(arguments=["--config-db", "keep"]).start()
    names = [f"config.db.replaced-{TIME}", "notes", f"store-{TIME}"]
    plant(daemon.state, names)
    cfs.wait_for(lambda: not_purged(daemon) == names, "only those are reported", every=0.1)
