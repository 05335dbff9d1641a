# SPDX-License-Identifier: Apache-2.0
"""What a state sync does to the writers of the node that receives it."""
import errno
import os

import pytest

import cfs
import cluster
import nfs_rpc
from harness.clusters import connect_over_nfs
from harness.forks import (await_forks, await_group, cfsgate, cluster_status, content,
                           force_quorum, hand_over, reinstall, save)

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]

GUEST = "nodes/{}/qemu-server/{}.conf".format


@pytest.fixture(scope="module")
def running():
    with cluster.Cluster(3, agents=False) as ring:
        ring.start_daemons()
        await_group(*ring.nodes, ack_limit="none")
        cfs.wait_for(lambda: content(ring[1], "cluster-id"), "the cluster ID", 30, every=0.1)
        yield ring


@pytest.fixture
def ring(running):
    await_group(*running.nodes, ack_limit="none")
    await_forks(running.nodes, 0)
    return running


def isolate_n3(ring):
    await_group(*ring.nodes)
    ring.partition([1, 2], [3])
    ring.wait_ring([3], quorate=False)
    await_group(ring[1], ring[2])


# --- Writers ---

def test_writes_wait_for_the_sync_and_resolve_their_paths_again(ring):
    n1, n2, n3 = ring.nodes
    # Each has its own directory, because the kernel locks it during a rename or a creation.
    # A second cp would refuse for as long as the kernel has the name's previous inode cached.
    commands = {"overwritten": "echo n3 >f", "appended": "echo n3 >>f", "deleted": "echo n3 >>f",
                "moved": "mv f g", "truncated": "truncate -s 1 f", "recreated": "echo n3 >$PWD/g",
                "edited": "sed -i '$an3' f || sed -i '$an3' f",
                "copied": "cp f ../g || cat f >../g"}
    save(n3, "g", "")
    for name in commands:
        save(n3, f"{name}/f", "old\n")
    n3.stop_daemon()
    await_group(n1, n2)
    n1.exec("rm", "-r", "/etc/pve/recreated", check=True)
    for name in commands:
        save(n1, f"{name}/f", "new\n")
    os.unlink(f"{n1.tree}/deleted/f")
    for node in (n1, n2):
        node.stop_daemon()

    n3.start_daemon()
    cfs.wait_for(lambda: cluster_status(n3).get("awaits_sync"), "n3 awaits its peers", 30, 0.05)
    writers = [n3.spawn("bash", "-ec", f"cd /etc/pve/{name}; {command}")
               for name, command in commands.items()]
    cfs.wait_for(lambda: cluster_status(n3)["held"] == len(writers), "all writers wait", 30, 0.05)
    for node in (n1, n2):
        node.start_daemon(wait=False)
    assert [writer.wait(60) for writer in writers] == [0] * len(writers), n3.log("spawn")
    await_group(*ring.nodes)
    expected = {"overwritten/f": "n3\n", "appended/f": "new\nn3\n", "deleted/f": "n3\n",
                "moved/g": "new\n", "truncated/f": "n", "recreated/g": "n3\n",
                "edited/f": "new\nn3\n", "g": "new\n"}
    assert {path: content(n1, path) for path in expected} == expected


def test_a_process_cannot_save_an_input_from_before_the_sync_also_after_a_handover(ring):
    n1, _, n3 = ring.nodes
    script = """cd /etc/pve; exec 3<input-$0; mkfifo /run/$0; read </run/$0
        if echo >output-$0; then exit 0; fi; echo >output-$0 && exit 7"""
    codes = {"replaced": 7, "moved": 7, "edited": 7, "unchanged": 0}
    for name in codes:
        save(n1, f"input-{name}", "old")
    isolate_n3(ring)
    cfs.wait_for(lambda: not cluster_status(n3)["quorate"], "n3 has lost quorum", 30, 0.05)
    editors = {name: n3.spawn("bash", "-c", script, name) for name in codes}
    cfs.wait_for(lambda: codes.keys() <= set(os.listdir(f"{n3.root}/run")), "all read", 30, 0.05)
    save(n1, "input-replaced", "new")
    os.rename(f"{n1.tree}/input-moved", f"{n1.tree}/input-elsewhere")
    cfs.write(f"{n1.tree}/input-edited", b"new")
    hand_over(n3)
    ring.heal()
    await_group(*ring.nodes)
    for name in codes:
        cfs.write(f"{n3.root}/run/{name}", b"\n")
    assert {name: editor.wait() for name, editor in editors.items()} == codes


def test_a_file_that_a_sync_has_removed_refuses_writes_also_after_a_handover(ring):
    n1, _, n3 = ring.nodes
    files = {name: os.open(f"{n3.tree}/open-{name}", os.O_RDWR | os.O_CREAT | os.O_APPEND)
             for name in ("replaced", "deleted", "moved", "edited", "unlinked")}
    await_group(*ring.nodes)
    os.unlink(f"{n3.tree}/open-unlinked")
    isolate_n3(ring)
    save(n1, "open-replaced", "new")
    os.unlink(f"{n1.tree}/open-deleted")
    os.rename(f"{n1.tree}/open-moved", f"{n1.tree}/open-elsewhere")
    cfs.write(f"{n1.tree}/open-edited", b"new")
    with cfs.raises(errno.EACCES):
        os.write(files["edited"], b"without quorum")
    ring.heal()
    for step in (lambda node: None, hand_over):
        step(n3)
        await_group(*ring.nodes)
        for name in ("replaced", "deleted"):
            with cfs.raises(errno.ESTALE):
                os.write(files[name], b"+")
            with cfs.raises(errno.ESTALE):
                os.ftruncate(files[name], 1)
        for name in ("moved", "edited", "unlinked"):
            os.write(files[name], b"+")
    assert os.pread(files["unlinked"], 9, 0) == b"++"
    for descriptor in files.values():
        os.close(descriptor)
    assert [content(n1, f"open-{name}") for name in ("replaced", "elsewhere", "edited")] == [
        "new", "++", "new++"]


def test_a_write_does_not_reach_the_file_that_has_its_inode_number_after_a_split_brain(ring):
    n1, _, n3 = ring.nodes
    isolate_n3(ring)
    force_quorum(n3)
    for node, name in ((n1, "sdn"), (n3, "scratch")):
        os.makedirs(f"{node.tree}/{name}/fw")
    scratch = os.open(f"{n3.tree}/scratch/fw", os.O_DIRECTORY)
    assert os.fstat(scratch).st_ino == os.stat(f"{n1.tree}/sdn/fw").st_ino
    cfs.write(f"{n1.tree}/winner", b"intact")
    cfs.write(f"{n3.tree}/loser", b"")
    with open(f"{n3.tree}/loser", "r+b", buffering=0) as file, connect_over_nfs(n3) as nfs:
        assert os.fstat(file.fileno()).st_ino == os.stat(f"{n1.tree}/winner").st_ino
        handle = nfs.walk("loser")
        ring.heal()
        await_group(*ring.nodes)
        with cfs.raises(errno.ESTALE):
            file.write(b"FUSE")
        with cfs.raises(errno.ESTALE):
            file.read(100)
        assert nfs.ask("write", handle, 0, b"NFS")["status"] == nfs_rpc.STALE
        assert nfs.ask("write", nfs.walk("winner"), 6, b"!")["status"] == nfs_rpc.OK
        cfs.write(f"{n3.tree}/winner", b"!", os.O_WRONLY | os.O_APPEND)
    assert content(n1, "winner") == "intact!!"
    cfsgate(n3, "merge", "--discard")

    save(n1, "sdn/fw/cluster.fw", "rules")
    opened = [scratch]
    for step in (lambda node: None, hand_over,
                 lambda node: opened.append(os.open(f"{node.tree}/sdn/fw", os.O_DIRECTORY))):
        step(n3)
        await_group(*ring.nodes)
        with cfs.raises(errno.ENOENT):
            os.unlink("cluster.fw", dir_fd=scratch)
        with cfs.raises(errno.ENOENT):
            os.open("junk", os.O_CREAT | os.O_WRONLY, dir_fd=scratch)
    hand_over(n3)
    assert os.listdir(f"{n3.tree}/sdn") == ["fw"] and os.listdir(opened[1]) == ["cluster.fw"]
    for descriptor in opened:
        os.close(descriptor)


# --- New installations ---

def count_refusals(node):
    return node.log("daemon", 1 << 20).count("node's state has another cluster ID")


def test_a_reinstalled_node_joins_after_a_snapshot_unless_it_has_guests(ring):
    n1, _, n3 = ring.nodes
    for number in range(10):  # for the higher version
        save(n1, GUEST("n3", 300), f"cores: {number}\n")
    reinstall(n3, GUEST("n3", 301))
    cfs.wait_for(lambda: count_refusals(n3) > 1, "n3 stays out twice", 60, 0.2)
    assert cluster_status(n3)["is_foreign"]

    reinstall(n3, "installed.cfg")
    await_group(*ring.nodes, ack_limit="none")
    assert content(n3, GUEST("n3", 300)) and content(n1, "installed.cfg") is None
    assert cluster_status(n3)["forks"] == []
    name, = (word for word in cfsgate(n3, "snapshot", "list").split() if "before-join-" in word)
    assert cfsgate(n3, "show", f"installed.cfg@{name}") == "from the installation\n"


@pytest.mark.long
def test_two_reinstalled_nodes_do_not_outnumber_the_intact_one(ring):
    n1, n2, n3 = ring.nodes
    for number in range(10):
        save(n1, "intact.cfg", str(number))
    n1.stop_daemon()
    n3.stop_daemon()
    reinstall(n2, "a/higher/version/installed.cfg")
    n3.start_daemon("--local")
    refusals = count_refusals(n3)
    reinstall(n3, "installed.cfg")
    cfs.wait_for(lambda: count_refusals(n3) > refusals + 1, "n3 stays out twice", 60, 0.2)
    n1.start_daemon()
    await_group(*ring.nodes)
    assert [content(node, "intact.cfg") for node in ring.nodes] == ["9"] * 3
