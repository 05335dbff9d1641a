# SPDX-License-Identifier: Apache-2.0
"""Proxmox VE's boot and pvecm procedures end no worse on cfsgate than on pmxcfs."""
import pytest

from cluster import cluster_lab
from harness import pve_cluster
from harness.pve_comparison import compare

pytestmark = [pytest.mark.proxmox, pytest.mark.needs(*pve_cluster.NEEDS), pytest.mark.seconds(900),
              pytest.mark.separately, pytest.mark.lane("cluster")]

KEYS = "priv/authorized_keys"


def test_booting_node_keeps_key_changes_that_it_missed():
    def new_key(node, name):
        return node.sh(f"ssh-keygen -q -t ed25519 -N '' -C {name} -f {name}; cat {name}.pub")

    def scenario(pve):
        first, late = pve[1], pve[3]
        for attempt in range(3):
            revoked, added = (new_key(first, f"{name}{attempt}") for name in ("revoked", "added"))
            first.sh(f"cat >>/etc/pve/{KEYS}", input=revoked)
            pve.wait(lambda: revoked in late.read(KEYS), 30, "n3 has the key")
            late.sh("systemctl stop corosync pve-cluster")
            late.kill()
            pve.wait_writable([first])
            first.sh(f"cat >/etc/pve/{KEYS}", input=first.read(KEYS).replace(revoked, added))

            # The link comes up after pveproxy's ExecStartPre has forked to wait for quorum.
            pve.partition([1, 2], [3])
            late.boot()
            update = late.spawn("pvecm", "updatecerts", "--silent")
            pve.wait(lambda: late.exec("pgrep", "-c", "pvecm").stdout == "2\n", 60, "pvecm waits")
            pve.heal()
            assert update.wait(120) == 0
            pve.wait_writable(pve.nodes)
            if any(added not in node.read(KEYS) for node in pve.nodes):
                pve.problems.add("an added key is lost")
            if any(revoked in node.read(KEYS) for node in pve.nodes):
                pve.problems.add("a revoked key is back")

    compare(scenario)


def test_qdevice_setup():
    def scenario(pve):
        first, server = pve[1], pve[cluster_lab.QNETD]
        # The setup relies on this, but on a busy machine its SSH logins hide a late reload.
        loaded = first.sh("cd /etc/pve; "
                          "sed 's/config_version: .*/config_version: 10/' corosync.conf >new; "
                          "mv new corosync.conf; corosync-cmapctl -g totem.config_version")
        if not loaded.endswith("= 10\n"):
            pve.problems.add("the save of corosync.conf returns before the reload")
        server.sh("corosync-qnetd-certutil -i; systemctl start corosync-qnetd")
        pve.authorize(first, server)
        setup = first.exec("pvecm", "qdevice", "setup", server.address, timeout=300)
        if setup.returncode != 0:
            print(setup.stdout)
            pve.problems.add("pvecm qdevice setup failed")
            return
        pve.wait(lambda: all("Total votes:      3" in node.exec("corosync-quorumtool").stdout
                             for node in pve.nodes), 60, "the QDevice votes")
        pve[2].kill()
        pve.wait_writable([first])

    compare(scenario, count=2, qdevice=True)
