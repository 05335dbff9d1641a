# SPDX-License-Identifier: Apache-2.0
"""What tests on real hosts check, by the means that other programs use: files, corosync and SSH."""
import contextlib
import json
import re
import uuid

import cfs
from harness import profiles


def wait_for(condition, what, seconds=120):
    return cfs.wait_for(condition, what, seconds, every=0.5)


def node_list(host):
    """The names in the host's corosync.conf."""
    return set(re.findall(r"^\s*name: (\S+)", host("cat /etc/corosync/corosync.conf"), re.M))


def votes(host):
    """corosync's numbers: the votes that are present, and those that are expected."""
    text = host("corosync-quorumtool -s", check=False)
    found = [re.search(rf"^{key} votes: +(\d+)", text, re.M) for key in ("Total", "Expected")]
    return tuple(int(one[1]) if one else None for one in found)


def online(host):
    """The nodes that Proxmox VE would see as online, or None without quorum."""
    members = json.loads(host("cat /etc/pve/.members", check=False) or "{}")
    if not members.get("cluster", {}).get("quorate"):
        return None
    return {name for name, node in members["nodelist"].items() if node["online"]}


def is_writable(host):
    return host.succeeds("date >/etc/pve/write-probe")


def await_cluster(hosts, offline=()):
    """Waits until exactly these hosts form a quorate cluster, in which every write replicates.

    `offline`: the other names in the node list.
    """
    names = {host("hostname") for host in hosts}
    mark = uuid.uuid4().hex
    for host in hosts:
        wait_for(lambda: online(host) == names, f"{host} is quorate with {sorted(names)}")
        wait_for(lambda: node_list(host) == {*names, *offline}, f"{host} has the new node list")
    for host in hosts:
        host(f"echo {mark} >/etc/pve/written-by-{host}")
    files = " ".join(f"/etc/pve/written-by-{host}" for host in hosts)
    for host in hosts:
        wait_for(lambda: host(f"cat {files}", check=False).split() == [mark] * len(hosts),
                 f"{host} has the files that the others wrote")


def await_links_down(host, *dead):
    """The daemon polls corosync's links, so they can appear connected after a node has left."""
    def are_down():
        cluster = json.loads(host("cfsgate status --json", check=False))["cluster"]
        if cluster["links"] is None:  # before the first poll
            return False
        ids = {node["name"]: node["id"] for node in cluster["nodes"]}
        up = {link["node"] for link in cluster["links"] if link["connected"]}
        return not any(ids[other.name] in up for other in dead)
    wait_for(are_down, f"{host} has no link to the dead nodes")


def assert_standalone(host):
    assert "cluster" not in json.loads(host("cat /etc/pve/.members"))
    host("test ! -e /etc/pve/corosync.conf; test ! -e /etc/corosync/authkey")
    assert host.unit("corosync") != "active"
    assert is_writable(host)


def authkey(hosts):
    """The digest of the corosync authkey, which must be the same on all of them."""
    digests = {host("sha256sum </etc/corosync/authkey") for host in hosts}
    assert len(digests) == 1, f"{hosts} have different keys"
    return digests.pop()


def guests(host):
    """The node of each VMID."""
    listed = json.loads(host("cat /etc/pve/.vmlist")).get("ids", {})
    return {int(vmid): guest["node"] for vmid, guest in listed.items()}


def can_migrate(source, target):
    """Whether SSH works as Proxmox VE calls it: with the host key from the target's directory."""
    name = target("hostname")
    return source.succeeds(
        f"ssh -o BatchMode=yes -o HostKeyAlias={name} -o GlobalKnownHostsFile=none "
        f"-o UserKnownHostsFile=/etc/pve/nodes/{name}/ssh_known_hosts root@{target.address} true")


def serves_current_certificate(host):
    """Whether pveproxy and pvedaemon have been started or reloaded since it last changed."""
    digest = host("sha256sum </etc/pve/local/pve-ssl.pem").split()[0]
    return all(host(f"tail -n 1 /run/{unit}.loads").split()[1] == digest
               for unit in ("pveproxy", "pvedaemon"))


def assert_manageable(lab, hosts):
    """On Proxmox VE, API calls and migrations would work between all of these nodes."""
    if lab.profile is not profiles.PROXMOX_VE:
        return
    for host in hosts:
        host("openssl verify -CAfile /etc/pve/pve-root-ca.pem /etc/pve/local/pve-ssl.pem")
        assert serves_current_certificate(host), f"{host} serves an outdated certificate"
        for other in hosts:
            assert other is host or can_migrate(host, other), f"SSH from {host} to {other}"


@contextlib.contextmanager
def mount_is_kept(host):
    """A process that has a file open in /etc/pve before the block must be able to use it after."""
    # The holder reads the file only once somebody opens the FIFO.
    host("""echo kept >/etc/pve/held; mkfifo /run/held
        systemd-run --collect --unit holder --property Type=notify --property NotifyAccess=all \\
            bash -c 'exec 5</etc/pve/held; systemd-notify --ready; cat <&5 >/run/held'
        """)
    device = host("stat -c %d /etc/pve")
    yield
    assert host("stat -c %d /etc/pve") == device
    assert host("timeout 60 cat /run/held; rm /run/held") == "kept"
