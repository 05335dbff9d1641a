# SPDX-License-Identifier: Apache-2.0
"""The Proxmox VE services on a cluster in which n3 has `mount-type = nfs`.

The whole cluster runs in a guest kernel, for its NFS client. pmxcfs has no such mount, so there is
no second cluster to compare with.
"""
import pathlib

import pytest

import cfs
from cluster import cluster_lab
from harness import nfs_cluster, pve_cluster, pve_comparison
from harness.pve_cluster import await_lrm_rounds

pytestmark = [pytest.mark.proxmox, pytest.mark.needs(*pve_cluster.NEEDS), pytest.mark.seconds(900),
              pytest.mark.guest(**nfs_cluster.GUEST | {"memory": 4096})]

# corosync has real-time priority. With its defaults, three of them can occupy the guest's processor
# by passing the token.
TOTEM = "token: 10000\nseqno_unchanged_const: 2\n"
ONLY_N2_AND_N3 = "node-affinity: not-n1\n\tresources vm:100\n\tnodes n2,n3\n\tstrict 1\n"


def leftovers(node):
    """The temporary files of saves and the files of silly renames."""
    return [str(file) for pattern in ("*.tmp.*", ".nfs*")
            for file in pathlib.Path(node.tree).rglob(pattern)]


def test_guest_migrates_through_the_nfs_node_and_fails_over_to_it():
    def scenario(pve):
        mounts = cfs.mounts_at(cluster_lab.MOUNT, pve[3].init.pid)
        assert [kind for _, kind in mounts] == ["nfs"]

        pve.add_guest(100, pve[1])
        pve[1].sh("qm start 100; qm migrate 100 n3 --online")
        assert pve.hosts_of(100) == ["n3"]
        pve[3].sh("qm set 100 --name saved-over-nfs; qm migrate 100 n2 --online")
        assert pve.hosts_of(100) == ["n2"]

        # As the HA manager, n3 also takes the failed node's lock and moves the guest's file.
        pve[3].sh("mkdir -p /etc/pve/ha; cat >/etc/pve/ha/rules.cfg", input=ONLY_N2_AND_N3)
        pve.start_ha(manager=pve[3])
        pve.wait(lambda: pve[3].ha_services()["vm:100"]["state"] == "started", 120,
                 "HA has taken over the guest")
        await_lrm_rounds(pve, 2)
        assert pve.hosts_of(100) == ["n2"]
        pve[2].kill()
        pve.wait(lambda: pve.hosts_of(100) == ["n3"], 500, "n3 has recovered the guest")
        await_lrm_rounds(pve, 3)

        assert "name: saved-over-nfs\n" in pve[1].read("nodes/n3/qemu-server/100.conf")
        pve.wait(lambda: not leftovers(pve[1]), 30, "no temporary file remains")

    cfs.run("mount", "-t", "cgroup2", "none", "/sys/fs/cgroup", check=True)  # qm requires it
    assert not pve_comparison.run(scenario, "cfsgate", 3, nfs_nodes=[3], totem=TOTEM)
