# SPDX-License-Identifier: Apache-2.0
"""What Proxmox VE concludes from quorum, and from a save of corosync.conf that has returned."""
import concurrent.futures
import json
import os
import re

import pytest

import cfs
import cluster
from harness.forks import await_group, cfsgate, cluster_status, content, save

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]

# With encryption, which upstream corosync requires after 3.1.10.
DEBIAN_SAMPLE = """totem {
 version: 2
 cluster_name: debian
 crypto_cipher: aes256
 crypto_hash: sha256
}
quorum {
 provider: corosync_votequorum
}
nodelist {
 node {
  name: node1
  nodeid: 1
  ring0_addr: 127.0.0.1
 }
}
"""

# Reads as a service does at boot: as soon as /etc/pve/local is writable.
FIRST_READ = """import os
open("/run/polling", "w").close()
while not os.lstat("/etc/pve/local").st_mode & 0o200:
    pass
print("read:", open("/etc/pve/keys").read())"""

# Stands in for a reload that hangs until /run/release exists.
HUNG_RELOAD = """printf '#!/bin/sh\ntouch /run/reloading
until [ -e /run/release ]; do sleep 0.1; done\n' >/run/hung
chmod +x /run/hung; mount --bind /run/hung "$(command -v corosync-cfgtool)" """


@pytest.fixture(scope="module")
def running():
    with cluster.Cluster(3, agents=False) as ring:
        ring.start_daemons()
        await_group(*ring.nodes)
        yield ring


@pytest.fixture
def ring(running):
    await_group(*running.nodes)
    return running


def quorum_signs(node):
    """What each interface says."""
    status = json.loads(node.exec(cfs.program("cfsgate"), "status", "--json").stdout)
    members = json.loads(cfs.read(f"{node.tree}/.members"))
    return {bool(os.lstat(f"{node.tree}/local").st_mode & 0o200), status["quorate"],
            status["cluster"]["quorate"], members.get("cluster", {}).get("quorate") == 1}


def next_configuration(node):
    text = content(node, "corosync.conf")
    version = int(re.search(r"config_version: (\d+)", text).group(1)) + 1
    return re.sub(r"config_version: \d+", f"config_version: {version}", text), version


def running_version(node):
    shown = node.exec("corosync-cmapctl", "-g", "totem.config_version", check=True)
    return int(shown.stdout.split()[-1])


def test_a_starting_node_shows_no_quorum_during_its_state_sync(ring):
    ring[3].stop_daemon()
    await_group(ring[1], ring[2])
    save(ring[1], "keys", "added while n3 was down")
    ring[1].pause_daemon()
    try:
        ring[3].start_daemon()
        cfs.wait_for(lambda: cluster_status(ring[3]).get("configuration", {}).get("members"),
                     "n3 joins", 30)
        assert quorum_signs(ring[3]) == {False}
        assert "waiting for the state sync" in cfsgate(ring[3], "status", code=1)
        assert quorum_signs(ring[2]) == {True}
    finally:
        ring[1].resume_daemon()
    cfs.wait_for(lambda: True in quorum_signs(ring[3]), "quorum", 60)
    assert content(ring[3], "keys") == "added while n3 was down"


def test_the_first_read_after_a_partition_is_current(ring):
    save(ring[1], "keys", "old")
    ring.partition([1, 2], [3])
    await_group(ring[1], ring[2])
    cfs.wait_for(lambda: quorum_signs(ring[3]) == {False}, "n3 loses quorum", 60, every=0.1)
    save(ring[1], "keys", "new")
    reader = ring[3].spawn("/usr/bin/python3", "-c", FIRST_READ, log="reader")
    cfs.wait_for(lambda: os.path.exists(f"{ring[3].root}/run/polling"), "the reader", 30)
    ring.heal()
    reader.wait(60)
    assert "read: new" in ring[3].log("reader")


@pytest.mark.parametrize("how", ["rename", "in place"])
def test_a_save_of_corosync_conf_returns_after_the_reload(ring, how):
    text, version = next_configuration(ring[1])
    if how == "rename":
        save(ring[1], "corosync.conf", text)
    else:
        cfs.write(f"{ring[1].tree}/corosync.conf", text.encode())
    assert running_version(ring[1]) == version


@pytest.mark.long
def test_a_hung_reload_delays_only_its_own_save():
    with cluster.Cluster(1, daemon=["--deadline", "10"], agents=False) as ring:
        node = ring[1]
        ring.start_daemons()
        await_group(node)
        save(node, "nodes/n1/other", "before")
        node.exec("sh", "-ec", HUNG_RELOAD, check=True)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            saving = pool.submit(save, node, "corosync.conf", next_configuration(node)[0])
            cfs.wait_for(lambda: os.path.exists(f"{node.root}/run/reloading"), "the reload", 30)
            save(node, "nodes/n1/other", "during")
            assert not saving.done()
            saving.result(60)
        cfs.write(f"{node.root}/run/release", b"")


def test_the_quorum_of_another_cluster_does_not_count(ring):
    node = ring[3]
    configuration = content(node, "corosync.conf")
    node.kill_corosync()
    node.write_corosync_conf(DEBIAN_SAMPLE)
    node.start_corosync()
    try:
        cfs.wait_for(lambda: node.ring() == (True, 1), "the sample cluster has quorum", 30)
        cfs.wait_for(lambda: "'debian'" in (cluster_status(node)["why_not_quorate"] or ""),
                     "the daemon says what is wrong", 30, every=0.1)
        assert quorum_signs(node) == {False}
        assert "systemctl restart corosync" in cfsgate(node, "status", code=1)
        with pytest.raises(PermissionError):
            save(node, "refused", "alone")
    finally:
        node.kill_corosync()
        node.write_corosync_conf(configuration)
        node.start_corosync()
    await_group(*ring.nodes)
    save(node, "accepted", "together")
