# SPDX-License-Identifier: Apache-2.0
"""What administrators do with config.db, step by step, on hosts of the original and of ours.

The steps are those of the original's manual ("Recovery", "Separate a node without reinstalling") and
of its cluster manager (`pvecm add`). CFSGATE_PEER names the original's program; without it only ours
runs. Each host is a machine of the cluster lab, where all paths are the real ones.
"""
import contextlib
import os
import sqlite3

import pytest

import cfs
import cluster
from harness import prerequisites

PEER = os.environ.get("CFSGATE_PEER")
DATABASE = "/var/lib/pve-cluster/config.db"

pytestmark = pytest.mark.needs(cluster.why_not)

# A service manager for the two services that the steps name.
SYSTEMCTL = """#!/bin/sh
action=$1
shift
end() {
    pid=$(cat "$1") && kill "$pid" || exit 1
    while kill -0 "$pid" 2>/dev/null; do sleep 0.02; done
}
for unit; do
    case $action-$unit in
        start-pve-cluster) pmxcfs || exit 1 ;;
        stop-pve-cluster) end /run/pve-cluster.pid ;;
        start-corosync) corosync || exit 1 ;;
        stop-corosync) end /run/corosync.pid ;;
        *) exit 1 ;;
    esac
done
"""
# By the name that the process shows. Of this host alone: the lab's hosts see no others' processes.
KILLALL = """#!/bin/sh
pid=$(cat /run/pve-cluster.pid) && test "$(cat /proc/$pid/comm)" = "$1" && kill "$pid" || exit 1
while kill -0 "$pid" 2>/dev/null; do sleep 0.02; done
"""


class Host:
    """A node of the lab with the commands that an administrator types."""

    def __init__(self, node, program):
        self.node = node
        self.ours = program == "ours"
        os.makedirs(f"{node.root}/run/bin")
        for name, text in (("systemctl", SYSTEMCTL), ("killall", KILLALL)):
            self.write(f"/run/bin/{name}", text)
            os.chmod(f"{node.root}/run/bin/{name}", 0o755)
        os.symlink(cfs.program("cfsgated") if self.ours else PEER, f"{node.root}/run/bin/pmxcfs")
        os.makedirs(f"{node.root}/etc/cfsgate", exist_ok=True)
        self.write("/etc/cfsgate/cfsgate.conf", "nfs = off\n")

    def __call__(self, steps):
        """Runs the steps as one would type them; each must succeed."""
        with_paths = "set -e; PATH=/run/bin:$PATH; cd /root; " + steps
        return self.node.exec("sh", "-c", with_paths, check=True).stdout.strip()

    def write(self, path, text):
        with open(self.node.root + path, "w") as file:
            file.write(text)

    def read(self, path):
        with open(self.node.root + path) as file:
            return file.read()

    def has(self, path):
        return os.path.exists(self.node.root + path)

    def cfsgate(self, words):
        return self(f"{cfs.program('cfsgate')} {words}")

    def kept_tree(self):
        """The name of the snapshot of the tree that was here before."""
        names = [line.split()[-1] for line in self.cfsgate("snapshot list").splitlines()
                 if "before-config-db-" in line]
        assert len(names) == 1, names
        return names[0]


def names_in(database):
    if not os.path.exists(database):
        return set()
    with contextlib.closing(sqlite3.connect(f"file:{database}?mode=ro", uri=True)) as connection:
        return {name for name, in connection.execute("SELECT name FROM tree")}


class Lab(cluster.Cluster):
    """One cluster of one node, and hosts beside it that belong to none. The name pmxcfs alone
    must make the daemon keep config.db."""

    def __init__(self, program):
        super().__init__(1, settings={})
        self.program = program
        self.booted = 1

    @contextlib.contextmanager
    def host(self):
        """A new machine, with neither corosync's configuration nor a tree."""
        self.booted += 1
        node = self.all[self.booted] = cluster.cluster_lab.Node(self, self.booted)
        try:
            node.boot()
            yield Host(node, self.program)
        finally:
            node.kill()
            del self.all[node.number]


@pytest.fixture(scope="module", params=["ours", pytest.param("original", marks=[
    pytest.mark.pmxcfs, pytest.mark.needs(prerequisites.pmxcfs)])])
def lab(request):
    with Lab(request.param) as instance:
        yield instance


def test_a_lost_host_is_recovered_from_its_config_db(lab):
    with lab.host() as lost:
        name = lost.node.name
        lost("""
            systemctl start pve-cluster
            mkdir -p /etc/pve/nodes/$(hostname)/qemu-server
            echo 'memory: 512' >/etc/pve/nodes/$(hostname)/qemu-server/100.conf""")
        # The copy of every night, of a host that runs.
        cfs.wait_for(lambda: "100.conf" in names_in(lost.node.disk() + "/config.db"), "it is there")
        lost(f"sqlite3 {DATABASE} \".backup '/root/config.db'\"")
        with open(lost.node.root + "/root/config.db", "rb") as file:
            copy = file.read()

    with lab.host() as new:
        new("systemctl start pve-cluster; echo mine >/etc/pve/storage.cfg")
        with open(new.node.root + "/root/config.db", "wb") as file:
            file.write(copy)
        new(f"""
            systemctl stop pve-cluster
            cp /root/config.db {DATABASE}
            chmod 0600 {DATABASE}
            echo {name} >/etc/hostname
            echo {new.node.address} {name} >>/etc/hosts
            hostname {name}
            systemctl start pve-cluster""")
        assert new("cat /etc/pve/qemu-server/100.conf") == "memory: 512"
        assert not new.has("/etc/pve/storage.cfg")
        if new.ours:
            assert new.cfsgate(f"show storage.cfg@{new.kept_tree()}") == "mine"
            new.cfsgate(f"restore storage.cfg@{new.kept_tree()}")
            assert new.read("/etc/pve/storage.cfg") == "mine\n"
        new("systemctl stop pve-cluster")


def test_an_edited_config_db_counts(lab):
    """Scripts that repair or reset a host change rows with sqlite3 while the service is stopped."""
    with lab.host() as host:
        host("systemctl start pve-cluster; echo one >/etc/pve/file; echo two >/etc/pve/other")
        host(f"""
            systemctl stop pve-cluster
            sqlite3 {DATABASE} "delete from tree where name = 'file'"
            systemctl start pve-cluster""")
        assert not host.has("/etc/pve/file") and host.read("/etc/pve/other") == "two\n"
        host("systemctl stop pve-cluster")


def has_quorum(host):
    return os.lstat(host.node.tree + "/local").st_mode & 0o200


def test_a_host_moves_into_a_cluster_and_out_of_it(lab):
    with lab.host() as host:
        member = Host(lab[1], lab.program)
        member("systemctl start pve-cluster")
        cfs.wait_for(lambda: has_quorum(member), "the member has quorum", 30)
        member("echo cluster >/etc/pve/storage.cfg")
        host("systemctl start pve-cluster; echo mine >/etc/pve/storage.cfg; echo too >/etc/pve/old")
        for count in range(40):  # its tree gets the higher version
            host.write("/etc/pve/count", str(count))

        # pvecm add: the member takes the node into its configuration and hands that over.
        lab.config_version += 1
        member.write("/etc/pve/corosync.conf.new", lab.corosync_conf())
        member("mv /etc/pve/corosync.conf.new /etc/pve/corosync.conf")
        lab.write_conf(host.node)
        host(f"""
            systemctl stop pve-cluster
            mkdir -p -m 0700 /var/lib/pve-cluster/backup
            sqlite3 {DATABASE} .dump | gzip >/var/lib/pve-cluster/backup/config-$(date +%s).sql.gz
            rm {DATABASE}
            systemctl start corosync pve-cluster""")
        cfs.wait_for(lambda: has_quorum(host), "waiting for quorum... OK", 30)
        cfs.wait_for(lambda: host.has("/etc/pve/storage.cfg"), "it has the cluster's tree", 30)
        assert host.read("/etc/pve/storage.cfg") == member.read("/etc/pve/storage.cfg") == "cluster\n"
        assert not host.has("/etc/pve/old") and not member.has("/etc/pve/old")
        host("echo joined >/etc/pve/joined")
        cfs.wait_for(lambda: member.has("/etc/pve/joined"), "the member sees its changes")
        assert "'old'" in host("zcat /var/lib/pve-cluster/backup/config-*.sql.gz")
        if host.ours:
            assert host.cfsgate(f"show old@{host.kept_tree()}") == "too"

        # The manual: "Separate a node without reinstalling".
        host("""
            systemctl stop pve-cluster
            systemctl stop corosync
            pmxcfs -l
            rm /etc/pve/corosync.conf
            rm -r /etc/corosync/*
            killall pmxcfs
            systemctl start pve-cluster""")
        host("echo alone >/etc/pve/joined")
        assert host.read("/etc/pve/storage.cfg") == "cluster\n"
        assert not host.has("/etc/corosync/corosync.conf")
        host("systemctl stop pve-cluster")


@pytest.mark.parametrize("lab", ["ours"], indirect=True)  # pmxcfs has no store besides config.db
@pytest.mark.parametrize("recorded", [True, False], ids=["recorded", "unrecorded"])
def test_a_host_that_was_killed_joins_or_is_asked(lab, recorded):
    """`pvecm add` after a kill. Unless the store recorded that it wrote config.db, which earlier
    releases did not, nothing says whether the file was removed to join the cluster."""
    with lab.host() as host:
        host(f"""
            systemctl start pve-cluster
            echo mine >/etc/pve/storage.cfg
            pid=$(cat /run/pve-cluster.pid)
            kill -KILL $pid
            while kill -0 $pid 2>/dev/null; do sleep 0.02; done
            rm -f {DATABASE}""")
        lab.config_version += 1
        lab.write_conf(host.node)
        if not recorded:
            host("rm /var/lib/pve-cluster/config-db.written")
            said = host("systemctl start pve-cluster 2>&1 && echo started || true")
            assert "belongs to a standalone node" in said and "started" not in said, said
            host.cfsgate("choose empty")
        host("systemctl start pve-cluster")
        assert not host.has("/etc/pve/storage.cfg") and host.has("/etc/pve/corosync.conf")
        assert host.cfsgate(f"show storage.cfg@{host.kept_tree()}") == "mine"
        host("systemctl stop pve-cluster")
