# SPDX-License-Identifier: Apache-2.0
"""Steps that bring hosts into a starting state, by the manual's procedures for their profile.

The functions that take only a lab are setups for Lab.restore().
"""
from harness import outcomes, profiles
from harness.lab import on_each
from harness.manual import follow

NODES = ("n1", "n2", "n3")


def install_cfsgate(lab, hosts):
    def install(host):
        as_host = {"n1": host.name, "192.0.2.1": host.address}
        if lab.profile is profiles.PROXMOX_VE:
            follow(lab, "migrate.md#migrate-a-node", as_host)
        else:
            follow(lab, "debian.md#install-cfsgate", as_host)
            follow(lab, "debian.md#check-the-installation", as_host)
            follow(lab, "debian.md#create-roots-key", as_host)
    on_each(hosts, install)


def upgrade(lab, host):
    follow(lab, "upgrade.md#upgrade-a-node", {"n1": host.name})


def authorize_key(source, target):
    """The manual step for a host that does not accept root's password."""
    target("mkdir -p .ssh; cat >>.ssh/authorized_keys", source("cat .ssh/id_*.pub") + "\n")


def allow_ssh(lab, source, target):
    """Lets root on one host log in to another."""
    if lab.profile.of(target.name) is profiles.PROXMOX_VE:
        follow(lab, "cluster.md#set-up-ssh-from-a-new-node",
               {"n2": source.name, "n1": target.name, "192.0.2.1": target.address})
    else:
        authorize_key(source, target)
        follow(lab, "debian.md#reach-a-host-outside-the-cluster",
               {"n1": source.name, "n2": target.name, "192.0.2.2": target.address})


def prepare_join(lab, host, members):
    """Sets up SSH for a join through the first of the members."""
    if lab.profile is profiles.PROXMOX_VE:
        allow_ssh(lab, host, members[0])
        return
    for member in members:
        allow_ssh(lab, host, member)
        allow_ssh(lab, member, host)


def finish_join(lab, host):
    if lab.profile is profiles.PROXMOX_VE:
        # As in a cluster that Proxmox VE has set up, host keys are now only in /etc/pve.
        host("rm -f .ssh/known_hosts*")


def join(lab, host, members):
    prepare_join(lab, host, members)
    follow(lab, "cluster.md#join-over-ssh", only=[host.name])
    finish_join(lab, host)
    outcomes.await_cluster([*members, host])


def create(lab):
    follow(lab, "cluster.md#create-a-cluster")
    outcomes.await_cluster([lab.hosts["n1"]])


def add_guest(host, vmid, storage="shared"):
    """Creates the configuration of a VM with one disk, and the shared storage if it is missing."""
    if storage == "shared" and not host.succeeds("grep -q '^nfs: shared' /etc/pve/storage.cfg"):
        host("cat >>/etc/pve/storage.cfg",
             "\nnfs: shared\n\tserver 192.0.2.100\n\texport /images\n\tpath /mnt/pve/shared\n"
             "\tcontent images\n")
    host(f"mkdir -p /etc/pve/nodes/{host}/qemu-server; cat >/etc/pve/qemu-server/{vmid}.conf",
         f"memory: 512\nscsi0: {storage}:vm-{vmid}-disk-0,size=8G\n")


def standalone_hosts(lab):
    """n1, n2 and n3 run cfsgate, and are in no cluster."""
    install_cfsgate(lab, lab.add(*NODES))


def two_nodes(lab):
    """n1 and n2 are a cluster; n3 is standalone."""
    lab.restore(standalone_hosts)
    n1, n2 = lab.boot("n1", "n2")
    create(lab)
    join(lab, n2, [n1])


def three_nodes(lab):
    n1, n2 = start(lab, two_nodes, "n1", "n2")
    join(lab, *lab.boot("n3"), [n1, n2])


def start(lab, setup, *members):
    """Restores a setup, boots all members of its cluster and waits for them."""
    lab.restore(setup)
    hosts = lab.boot(*members)
    outcomes.await_cluster(hosts)
    return hosts
