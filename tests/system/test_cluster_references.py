# SPDX-License-Identifier: Apache-2.0
"""What remove, rename-node, guests recover and join do to Proxmox VE's files."""
import fcntl
import os
import signal

import pytest

import cluster
import machines
from harness import proxmox_files
from harness.proxmox_files import read, referring_to, write

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(400)]

RRD = "/var/lib/rrdcached/db"
JOIN = ("cluster", "join", "n1", "--allow", "latency", "--allow", "loss")


@pytest.fixture(name="node", scope="module")
def _node():
    """A cluster of one node. Each test uses a failed node of its own."""
    with machines.Machines(1) as hosts:
        hosts[1].cfsgate("cluster", "create", "lab")
        yield hosts[1]


def refusal(node, *words):
    done = node.cfsgate(*words, check=False)
    assert done.returncode == 1, done.stdout
    return done.stdout


def test_remove_cleans_every_reference(node):
    files = referring_to("dead")
    write(node, {**files, "nodes/dead/qemu-server/100.conf": "scsi0: tank:vm-100-disk-0\n",
                 "firewall/100.fw": "[RULES]\n"})
    done = node.cfsgate("cluster", "remove", "dead", "--keep-keys", "--allow", "guests")
    assert read(node, files) == referring_to(None)
    assert not os.path.exists(node.tree + "/firewall/100.fw")
    assert "jobs.cfg: vzdump: own" in done.stdout


def test_remove_keeps_a_storage_in_use_and_names_what_stays(node):
    files = {"storage.cfg": "zfspool: tank\n\tpool tank\n\tnodes lost\n",
             "ceph.conf": "[mon.lost]\n"}
    write(node, {**files, "nodes/n1/lxc/200.conf": "unused0: tank:subvol-200-disk-0\n",
                 "nodes/lost/config": ""})
    printed = node.cfsgate("cluster", "remove", "lost", "--keep-keys").stdout
    assert read(node, files) == files
    assert "storage.cfg: zfspool: tank" in printed and "ceph.conf: [mon.lost]" in printed


def test_remove_refuses_ha_services_and_unclear_files(node):
    remove = ("cluster", "remove", "failed", "--keep-keys")
    write(node, {"ha/manager_status": '{"service_status":{"vm:7":{"node":"failed"}}}',
                 "nodes/failed/config": ""})
    assert "vm:7" in refusal(node, *remove)
    write(node, {"ha/manager_status": "{}", "storage.cfg": "dir: a\ndir: b\n\tnodes failed\n"})
    assert "storage.cfg: line 2" in refusal(node, *remove)
    assert os.path.exists(node.tree + "/nodes/failed")


def test_remove_waits_for_the_lock_of_ha(node):
    files = {"ha/groups.cfg": "group: g\n\tnodes n1,busy\n", "storage.cfg": ""}
    write(node, files)
    lock = node.tree + "/priv/lock/domain-ha"
    os.makedirs(lock)

    def release(process):
        assert b"waiting for" in process.popen.stdout.readline()
        assert read(node, files) == files
        os.rmdir(lock)

    machines.run_with(node, release, "ha/groups.cfg", "cluster", "remove", "busy", "--keep-keys")
    assert read(node, files)["ha/groups.cfg"] == "group: g\n\tnodes n1\n"


def test_remove_keeps_a_guest_that_arrives_meanwhile(node):
    write(node, {"ha/groups.cfg": "group: g\n\tnodes n1,gone\n", "nodes/gone/config": ""})
    guest = {"nodes/gone/qemu-server/400.conf": "memory: 1\n"}
    lock = node.tree + "/priv/lock/domain-ha"
    os.makedirs(lock)

    def arrive(_):
        write(node, guest)
        os.rmdir(lock)

    printed = machines.run_with(node, arrive, "ha/groups.cfg", "cluster", "remove", "gone",
                                "--keep-keys")
    assert "a guest has been moved to gone" in printed
    assert read(node, guest) == guest


def test_recover_moves_the_guests_that_can_run_here(node):
    moved = {500: "scsi0: san:a", 501: "scsi0: san:a\nunused0: tank:b", 502: "scsi0: tank:a"}
    left = {510: "scsi0: tank:a", 511: "scsi0: /dev/sdb", 512: "hostpci0: 0000:01:00.0",
            513: "scsi0: own:a", 514: "vmstate: tank:a", 515: "scsi0: undefined:a"}
    write(node, {"storage.cfg": "zfspool: tank\n\nlvm: san\n\tshared\n\nnfs: own\n\tnodes off\n",
                 "replication.cfg": "local: 502-0\n\ttarget n1\n",
                 **{f"nodes/off/qemu-server/{vmid}.conf": text
                    for vmid, text in {**moved, **left}.items()}})
    assert "unknown node 'of'" in refusal(node, "guests", "recover", "of", "--allow", "power")
    printed = node.cfsgate("guests", "recover", "off", "--allow", "unfenced-node").stdout
    assert sorted(os.listdir(node.tree + "/nodes/off/qemu-server")) == [
        f"{vmid}.conf" for vmid in left]
    assert "since the last replication" in printed
    assert all(f"guest {vmid} is not moved" in printed for vmid in left)


def test_rename_a_standalone_host():
    with machines.Machines(1) as hosts:
        node = hosts[1]
        files = referring_to("n1")
        write(node, {**files, "nodes/n1/qemu-server/100.conf": "memory: 1\n"})
        node.exec("sh", "-ec", f"""
            echo '192.0.2.9 n1.example.org' >>/etc/hosts
            mkdir -p {RRD}/pve-node-9.0 {RRD}/pve-storage-9.0/n1 /var/lock/qemu-server
            echo node >{RRD}/pve-node-9.0/n1
            echo storage >{RRD}/pve-storage-9.0/n1/local""", check=True)
        lock_path = node.root + "/run/lock/qemu-server/lock-100.conf"
        with open(lock_path, "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)

            def release(process):
                assert b"waiting for" in process.popen.stdout.readline()
                assert os.path.exists(node.tree + "/nodes/n1/qemu-server/100.conf")
                fcntl.flock(lock, fcntl.LOCK_UN)

            machines.run_with(node, release, "nodes/n1 to", "cluster", "rename-node", "n1", "alpha")
        assert read(node, files) == referring_to("alpha")
        assert os.listdir(node.tree + "/qemu-server") == ["100.conf"]
        assert b"192.0.2.9 n1.example.org\n" in machines.file_of(node, "/etc/hosts")
        assert machines.file_of(node, RRD + "/pve-node-9.0/alpha") == b"node\n"
        assert machines.file_of(node, RRD + "/pve-storage-9.0/alpha/local") == b"storage\n"

        # The host name is changed by hand, and the guests are left under the former one.
        node.exec("sh", "-ec", "sed -i s/alpha/beta/g /etc/hosts /etc/hostname; hostname beta;"
                  "systemctl restart cfsgated; cfsgate cluster updatecerts", check=True)
        node.cfsgate("cluster", "rename-node", "alpha", "beta")
        assert read(node, files) == referring_to("beta")
        assert os.listdir(node.tree + "/nodes") == ["beta"]
        assert os.listdir(node.tree + "/qemu-server") == ["100.conf"]
        node.exec("openssl", "verify", "-verify_hostname", "beta", "-CAfile",
                  "/etc/pve/pve-root-ca.pem", "/etc/pve/local/pve-ssl.pem", check=True)
        assert "Nothing to do" in node.cfsgate("cluster", "rename-node", "alpha", "beta").stdout


def join_and_write(node, step, writer, files, *options):
    """The join is paused when `step` begins, while `writer` saves the files."""
    def save(process):
        process.send(signal.SIGSTOP)
        try:
            # nsenter stops after its child, and would miss an earlier SIGCONT.
            os.waitid(os.P_PID, process.popen.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            write(writer, files)
        finally:
            process.send(signal.SIGCONT)
    return machines.run_with(node, save, step, *JOIN, *options)


def test_join_loses_no_guest_that_is_saved_meanwhile():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        own = "nodes/n2/qemu-server/{}.conf".format
        guests = {own(300): "name: new\n"}
        printed = join_and_write(second, "[1/", second, guests)
        assert "changed during the join: 300;" in printed
        assert "All changes were rolled back" in printed
        machines.agree([first], {"n1": 1})
        assert read(second, guests) == guests

        guests = {own(300): "name: changed\n", own(301): "name: late\n"}
        # This is no guest, so it must not count as a change in the next join.
        stray = {own("old"): "name: copy\n"}
        printed = join_and_write(second, "[1/", second, {**guests, **stray}, "--keep-guests")
        assert "changed during the join: 300, 301;" in printed
        assert "All changes were rolled back" in printed

        # Until they are imported, their VMIDs are free on every member, including this one.
        taken = {own(300): "name: here\n", "nodes/n1/qemu-server/301.conf": "name: there\n"}
        printed = join_and_write(second, "give n2 1 vote", first, taken, "--keep-guests")
        assert "300.conf) failed" in printed
        assert "already uses these VMIDs: 300, 301" in refusal(second, *JOIN, "--keep-guests")
        second.cfsgate(*JOIN, "--keep-guests", "--renumber")
        expected = {**taken, own(100): guests[own(300)], own(101): guests[own(301)]}
        assert read(second, expected) == expected


def test_join_brings_what_guests_need_and_rename_replaces_a_name_as_address():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        write(first, proxmox_files.CLUSTER_BEFORE_JOIN)
        write(second, {**proxmox_files.JOINING_HOST, **proxmox_files.JOINING_GUEST,
                       "firewall/300.fw": "[RULES]\nGROUP web\n"})
        join = ("cluster", "join", "n1", "--keep-guests", "--allow", "latency", "--allow", "loss")
        assert "security group web" in refusal(second, *join)
        write(second, proxmox_files.JOINING_GUEST)
        second.cfsgate(*join)
        expected = {**proxmox_files.CLUSTER_AFTER_JOIN, **proxmox_files.JOINING_GUEST}
        assert read(second, expected) == expected

        # Clusters from older releases of Proxmox VE have host names as link addresses.
        version = machines.status(first)["config_version"]
        text = read(first, ["corosync.conf"])["corosync.conf"].replace(second.address, "n2")
        write(first, {"corosync.conf": text.replace(f"config_version: {version}",
                                                    f"config_version: {version + 1}")})
        cluster.wait_for(lambda: machines.running_versions(first, ["n1", "n2"])
                         == {str(version + 1)}, 60, "both nodes have reloaded")
        second.cfsgate("cluster", "rename-node", "n2", "beta")
        second.exec("systemctl", "restart", "corosync", check=True)
        machines.agree(hosts.nodes, {"n1": 1, "beta": 1})
