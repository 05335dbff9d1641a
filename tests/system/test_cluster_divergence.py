# SPDX-License-Identifier: Apache-2.0
"""Replicas that diverge, on real corosync: who wins, what is reported, and cfsgate merge."""
import json
import os
import shutil
import sys

import pytest

import cfs
import cluster
from harness import findings
from harness.forks import (await_forks, await_group, cfsgate, cluster_status, content,
                           force_quorum, restart_daemon, save)

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]

GUEST = "nodes/{}/qemu-server/{}.conf".format


@pytest.fixture(scope="module")
def running():
    with cluster.Cluster(3, agents=False) as ring:
        ring.start_daemons()
        await_group(*ring.nodes, ack_limit="none")
        cfs.wait_for(lambda: content(ring[1], "cluster-id"), "the cluster ID", 30, every=0.1)
        os.makedirs(f"{ring[1].tree}/priv/lock")
        yield ring


@pytest.fixture
def ring(running):
    yield running
    await_group(*running.nodes, ack_limit="none")
    await_forks(running.nodes, 0)


def enter_local_mode(ring):
    await_group(*ring.nodes)
    restart_daemon(ring[3], "--local")
    await_group(ring[1], ring[2])
    save(ring[1], "meanwhile.cfg", os.urandom(8).hex())  # or the higher version would win


def rejoin(ring):
    restart_daemon(ring[3])
    await_group(*ring.nodes)


def test_a_replica_that_is_behind_or_has_only_routine_changes_is_not_reported(ring):
    for path in ("same.cfg", "authkey.pub", "later.cfg"):
        save(ring[3], path, "1")
    enter_local_mode(ring)
    assert "runs in local mode" in cfsgate(ring[3], "status")
    save(ring[3], "same.cfg", "1")
    save(ring[3], "authkey.pub", "rotated")
    save(ring[3], "nodes/n3/lrm_status", "idle")
    save(ring[1], "nodes/n3/lrm_status", "active")
    save(ring[1], "later.cfg", "2")
    rejoin(ring)
    assert [content(ring[3], path) for path in ("authkey.pub", "later.cfg")] == ["1", "2"]
    assert "durable on a majority" in cfsgate(ring[3], "status")


def test_local_changes_are_kept_until_they_are_merged(ring):
    for path in ("both.cfg", "edited.cfg", "deleted.cfg", "priv/token.cfg", GUEST("n1", 100)):
        save(ring[1], path, "ancestor")
    enter_local_mode(ring)
    for number in range(20):
        save(ring[3], "both.cfg", f"local {number}")
    for path in ("edited.cfg", "priv/token.cfg", "new/dir/file", GUEST("n3", 101),
                 "ha/manager_status"):
        save(ring[3], path, "local")
    os.unlink(f"{ring[3].tree}/deleted.cfg")
    os.rename(f"{ring[3].tree}/{GUEST('n1', 100)}", f"{ring[3].tree}/{GUEST('n3', 100)}")
    for path in ("both.cfg", GUEST("n1", 101), "ha/manager_status"):
        save(ring[1], path, "cluster")
    rejoin(ring)
    assert content(ring[3], "both.cfg") == "cluster"
    for _ in range(5):  # lost.snapshot files would be rotated away by now
        ring[3].stop_daemon()
        save(ring[1], "nodes/n1/lrm_status", str(os.urandom(4)))
        ring[3].start_daemon()
        await_group(*ring.nodes)
    await_forks(ring.nodes, 1)
    assert "On n3, review them with: cfsgate merge" in cfsgate(ring[1], "status", code=1)
    assert "problem      divergence: n3 has unmerged" in cfsgate(ring[1], "doctor", code=1)
    assert "cfsgate_unmerged_forks 1" in cfsgate(ring[2], "metrics")
    assert "no unmerged changes" in cfsgate(ring[1], "merge", code=1)

    plan = json.loads(cfsgate(ring[3], "merge", "--dry-run", "--json"))
    assert {one["path"] for one in plan["paths"] if one["action"] == "conflict"} == {
        "both.cfg", "priv/token.cfg", GUEST("n1", 100), GUEST("n3", 100), GUEST("n3", 101)}
    assert [guest["vmid"] for guest in plan["double_guests"]] == [100, 101]
    assert content(ring[1], "edited.cfg") == "ancestor"
    assert "has no change to" in cfsgate(ring[3], "merge", "--take", "misspelt", code=1)

    assert "guest 100 may be running twice" in cfsgate(ring[3], "merge", code=1)
    paths = ("edited.cfg", "deleted.cfg", "new/dir/file", "both.cfg", "ha/manager_status")
    assert [content(ring[2], path) for path in paths] == [
        "local", None, "local", "cluster", "cluster"]
    save(ring[1], "edited.cfg", "after the merge")
    cfsgate(ring[3], "merge", "--take", "both.cfg", "--take", GUEST("n3", 100), "--credentials",
            "--keep", GUEST("n3", 101), "--force")  # guest 100 is possibly running
    paths = ("both.cfg", "edited.cfg", "priv/token.cfg", GUEST("n1", 100), GUEST("n3", 100),
             GUEST("n1", 101))
    assert [content(ring[2], path) for path in paths] == [
        "local 19", "after the merge", "local", None, "ancestor", "cluster"]


def test_guests_are_moved_and_deleted_only_by_name(ring):
    for vmid in (200, 201):
        save(ring[1], GUEST("n1", vmid), "ancestor")
    os.makedirs(f"{ring[1].tree}/nodes/n2/qemu-server", exist_ok=True)
    enter_local_mode(ring)
    save(ring[3], GUEST("n1", 200), "local")
    os.unlink(f"{ring[3].tree}/{GUEST('n1', 201)}")
    for vmid in (200, 201):
        os.rename(f"{ring[1].tree}/{GUEST('n1', vmid)}", f"{ring[1].tree}/{GUEST('n2', vmid)}")
    rejoin(ring)
    assert "2 conflicts" in cfsgate(ring[3], "merge", "--take", "nodes/n1", code=1)
    assert [content(ring[1], GUEST("n2", vmid)) for vmid in (200, 201)] == ["ancestor"] * 2
    printed = cfsgate(ring[3], "merge", "--take", GUEST("n1", 200), "--take", GUEST("n1", 201))
    assert GUEST("n2", 200) in printed
    paths = (GUEST("n1", 200), GUEST("n2", 200), GUEST("n2", 201))
    assert [content(ring[1], path) for path in paths] == ["local", None, None]


def test_a_guest_in_use_moves_only_with_force(ring):
    save(ring[1], GUEST("n2", 210), "cores: 1\nlock: backup\n")
    os.makedirs(f"{ring[1].tree}/nodes/n3/qemu-server", exist_ok=True)
    enter_local_mode(ring)
    os.rename(f"{ring[3].tree}/{GUEST('n2', 210)}", f"{ring[3].tree}/{GUEST('n3', 210)}")
    rejoin(ring)
    take = ("merge", "--take", GUEST("n3", 210))
    assert "move guest 210 (locked)" in cfsgate(ring[3], *take, code=1)
    assert content(ring[1], GUEST("n2", 210))
    cfsgate(ring[3], *take, "--force")
    assert content(ring[1], GUEST("n3", 210))


def test_settings_of_a_new_guest_do_not_reach_another_guest_with_its_vmid(ring):
    save(ring[1], "user.cfg", "")
    save(ring[1], GUEST("n1", 221), "ancestor")
    enter_local_mode(ring)
    for path in (GUEST("n3", 220), GUEST("n1", 221), "firewall/220.fw", "firewall/221.fw"):
        save(ring[3], path, "local")
    save(ring[3], "user.cfg", "acl:1:/vms/220:alice@pve:PVEVMAdmin:\n")
    for vmid in (220, 221):
        save(ring[1], GUEST("n1", vmid), "cluster")
    rejoin(ring)
    assert "another guest 220" in cfsgate(ring[3], "merge", "--keep", "nodes", code=1)
    cfsgate(ring[3], "merge", code=1)
    paths = ("firewall/220.fw", "user.cfg", "firewall/221.fw")
    assert [content(ring[1], path) for path in paths] == [None, "", "local"]
    cfsgate(ring[3], "merge", "--keep", "user.cfg", "--take", "firewall/220.fw")
    assert [content(ring[1], path) for path in paths] == ["local", "", "local"]


def test_a_guest_that_is_kept_keeps_its_firewall(ring):
    paths = (GUEST("n2", 230), "firewall/230.fw", GUEST("n2", 231), "firewall/231.fw")
    for path in paths:
        save(ring[1], path, "ancestor")
    enter_local_mode(ring)
    for path in paths:
        os.unlink(f"{ring[3].tree}/{path}")
    rejoin(ring)
    assert "still has guest 230" in cfsgate(ring[3], "merge", "--keep", paths[0], code=1)
    assert [content(ring[1], path) for path in paths] == ["ancestor", "ancestor", None, None]
    cfsgate(ring[3], "merge", "--discard")


def make_fork(ring, path):
    enter_local_mode(ring)
    save(ring[3], path, "local")
    rejoin(ring)
    await_forks(ring.nodes, 1)


def test_a_fork_is_reported_until_it_is_discarded_or_its_node_is_rebuilt(ring):
    make_fork(ring, "recovered.cfg")
    cfsgate(ring[3], "backup", f"{ring.directory}/with-fork")
    ring[3].stop_daemon()
    cfsgate(ring[3], "recover", "--replace", f"{ring.directory}/with-fork")
    ring[3].start_daemon()
    await_group(*ring.nodes)
    assert "is missing" in cfsgate(ring[3], "merge", code=1)
    assert "recovered.cfg" in cfsgate(ring[3], "merge", "--discard")
    await_forks(ring.nodes, 0)

    make_fork(ring, "deleted-snapshot.cfg")
    cfsgate(ring[3], "snapshot", "delete", cluster_status(ring[3])["lost_tree"]["snapshot"])
    await_forks(ring.nodes, 0)

    make_fork(ring, "rebuilt.cfg")
    ring[3].stop_daemon()
    ring[3].exec("sh", "-c", "rm /var/lib/pve-cluster/fork.*", check=True)
    ring[3].start_daemon()
    await_forks(ring.nodes[:2], 0)


def test_a_purge_spares_and_names_content_that_awaits_a_merge(ring):
    save(ring[1], "priv/storage/old.pw", "leaked")
    make_fork(ring, "priv/storage/backup.enc")
    os.unlink(f"{ring[1].tree}/priv/storage/old.pw")
    snapshot = cluster_status(ring[3])["lost_tree"]["snapshot"]
    purge = ("history", "purge", "priv/storage")
    assert "may be incomplete on n3" in cfsgate(ring[1], *purge, "--all-nodes", code=1)
    cfs.wait_for(lambda: "unmerged content: 'priv/storage/backup.enc'" in ring[3].log("daemon"),
                 "n3 names the spared file", 30, every=0.1)
    assert f"priv/storage/backup.enc@{snapshot}: it awaits" in cfsgate(ring[3], *purge, code=1)
    assert "purged" in cfsgate(ring[3], "show", f"priv/storage/old.pw@{snapshot}", code=1)
    cfsgate(ring[3], "merge")
    assert content(ring[1], "priv/storage/backup.enc") == "local"
    await_forks(ring.nodes, 0)
    cfsgate(ring[1], *purge, "--all-nodes")


@pytest.mark.parametrize("words", ["merge --discard", "merge --keep corosync.conf",
                                   "snapshot delete {}"])
def test_a_node_runs_the_clusters_corosync_conf_after_its_own_is_discarded(ring, words):
    def await_version(version):
        cfs.wait_for(lambda: cluster_status(ring[3])["config_version"] == version,
                     f"n3 runs config version {version}", 30, every=0.1)
    original = content(ring[1], "corosync.conf")
    enter_local_mode(ring)
    save(ring[3], "corosync.conf", ring.corosync_conf(version=2) + "# edited on n3\n")
    rejoin(ring)
    await_forks(ring.nodes, 1)
    await_version(2)
    cfsgate(ring[3], *words.format(cluster_status(ring[3])["lost_tree"]["snapshot"]).split())
    assert cfs.read(f"{ring[3].disk('conf')}/corosync.conf").decode() == original
    await_version(1)
    if "--discard" in words:
        ring[2].restart()  # its corosync would exit if a member ran a higher version


FAKE_GUEST = """
import os, signal, socket, sys
if sys.argv[1] == "-pidfile":
    with open(sys.argv[2], "w") as file:
        print(os.getpid(), file=file)
else:
    monitor = socket.socket(socket.AF_UNIX)
    monitor.bind(f"\\0/var/lib/lxc/{sys.argv[1]}/command")
signal.pause()
"""


def test_guests_that_run_without_their_configuration_are_reported_until_they_stop(ring):
    def await_strays(expected):
        def strays(node):
            return {guest["vmid"]: guest["owner"] for guest in cluster_status(node)["stray_guests"]}
        cfs.wait_for(lambda: all(strays(node) == expected for node in ring.nodes),
                     f"every node reports {expected}", 30, every=0.1)
    for path in (GUEST("n3", 400), GUEST("n3", 401), GUEST("n3", 402), "nodes/n3/lxc/403.conf"):
        save(ring[1], path, "cores: 1\n")
    save(ring[1], GUEST("n1", 404), "lock: migrate\n")
    enter_local_mode(ring)
    ring[3].exec("sh", "-c", "mkdir /run/qemu-server; echo 1 >/run/qemu-server/402.pid", check=True)
    guests = [ring[3].spawn(sys.executable, "-c", FAKE_GUEST, *words) for words in (
        ["403"], *(["-pidfile", f"/var/run/qemu-server/{vmid}.pid"] for vmid in (400, 401, 404)))]
    for vmid in (400, 402):
        os.rename(f"{ring[1].tree}/{GUEST('n3', vmid)}", f"{ring[1].tree}/{GUEST('n1', vmid)}")
    os.unlink(f"{ring[1].tree}/nodes/n3/lxc/403.conf")
    rejoin(ring)
    await_strays({400: "n1", 403: None})
    printed = cfsgate(ring[3], "status", code=1)
    assert "400 may be running twice: it runs on n3, but its configuration is on n1" in printed
    assert "lxc-stop --kill -n 403" in printed
    twice, _ = sorted(findings.current(ring[3], "guest-running-twice"),
                      key=lambda finding: finding["summary"])
    findings.run(ring[3], findings.command(twice, "kill "))
    await_strays({403: None})
    findings.cure(ring[3], "guest-running-twice", "cfsgate undo", about="n3", on=ring[1])
    await_strays({})
    for guest in guests:
        guest.end()


def test_forced_changes_are_not_merged_into_a_side_that_stayed_quorate(ring):
    ring.partition([1, 2], [3])
    ring.wait_ring([3], quorate=False)
    force_quorum(ring[3])
    save(ring[1], "meanwhile.cfg", "confirmed")
    for number in range(20):  # for the higher version
        save(ring[3], "forced.cfg", str(number))
    ring.heal()
    await_group(*ring.nodes)
    await_forks(ring.nodes, 1)
    cfsgate(ring[3], "merge", "--discard")
    assert content(ring[3], "forced.cfg") is None


def test_a_repair_in_local_mode_wins_if_the_others_had_no_quorum(ring):
    for node in ring.nodes:
        node.kill()
    ring[3].boot()
    ring[3].start_daemon("--local")
    save(ring[3], "repaired.cfg", "yes")
    ring[3].restart()
    ring[1].restart()
    await_group(ring[1], ring[3])
    ring[2].restart()
    await_group(*ring.nodes)
    assert content(ring[2], "repaired.cfg") == "yes"


def test_a_store_of_another_cluster_stays_out_until_the_administrator_chooses(ring):
    save(ring[1], "ours.cfg", "ours")
    ring[3].stop_daemon()
    ring[3].exec("sh", "-c", "rm -r /var/lib/pve-cluster/*", check=True)
    ring[3].start_daemon("--local")
    for number in range(400):  # for a higher version
        save(ring[3], "theirs.cfg", str(number))
    save(ring[3], "corosync.conf", ring.corosync_conf())
    restart_daemon(ring[3])
    cfs.wait_for(lambda: cluster_status(ring[3]).get("is_foreign"), "n3 stays out", 30, every=0.1)
    assert os.path.exists(f"{ring[3].tree}/theirs.cfg") and content(ring[1], "theirs.cfg") is None
    findings.cure(ring[3], "stays-out", "cfsgate merge", about="n3")
    await_group(*ring.nodes)
    assert content(ring[3], "ours.cfg") == "ours"
    cfsgate(ring[3], "merge")
    assert content(ring[1], "theirs.cfg") == "399"


def test_restored_stores_win_only_if_they_are_authoritative(ring):
    def recover(node, *options):
        cfsgate(node, "recover", "--replace", *options, f"{ring.directory}/backup")
        node.start_daemon()

    save(ring[1], "restored.cfg", "old")
    cfsgate(ring[1], "backup", f"{ring.directory}/backup")
    save(ring[1], "restored.cfg", "new")
    for node in ring.nodes:
        node.stop_daemon()
    # The option must not outlive its store.
    cfsgate(ring[2], "recover", "--replace", "--authoritative", f"{ring.directory}/backup")
    for number in (2, 3):
        recover(ring[number])
    await_group(ring[2], ring[3], ack_limit="new_stores")
    ring[1].start_daemon()
    await_group(*ring.nodes, ack_limit="none")
    assert content(ring[3], "restored.cfg") == "new"

    ring[3].stop_daemon()
    recover(ring[3], "--authoritative")
    await_group(*ring.nodes)
    assert content(ring[1], "restored.cfg") == "old"
    await_forks(ring.nodes, 2)
    cfsgate(ring[1], "merge", "--discard")  # also on n2, which lost the same state


def test_files_of_format_1_are_read():
    """A store of a node that has returned from local mode, with its lineage and one fork."""
    with cluster.Cluster(3, agents=False) as ring:
        shutil.unpack_archive(f"{cfs.DATA}/formats/epochs-1/store.tar.xz", ring[3].disk())
        ring.start_daemons()
        await_group(*ring.nodes)
        assert "has no rank" not in ring[3].log("daemon")
        cfsgate(ring[3], "merge")
        assert [content(ring[1], name) for name in ("local.cfg", "cluster.cfg")] == [
            "local", "cluster"]
