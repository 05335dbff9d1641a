# SPDX-License-Identifier: Apache-2.0
"""Undo and trials on real hosts: another node's guest locks, a reboot, and a lost quorum."""
import pytest

from harness import outcomes, scenarios
from harness.lab import PREREQUISITES

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]

GUEST = "/etc/pve/nodes/n2/qemu-server/100.conf"
LOCK = "/var/lock/qemu-server/lock-100.conf"
RULES = "/etc/pve/firewall/cluster.fw"


def save(host, path, text):
    host(f"mkdir -p $(dirname {path}); cat >{path}.tmp.1; mv {path}.tmp.1 {path}", text + "\n")


def test_undo_takes_the_lock_on_the_guests_node(proxmox):
    n1, n2 = scenarios.start(proxmox, scenarios.two_nodes, "n1", "n2")
    for name in ("old", "new"):  # a setting that can be undone while the guest may be running
        save(n1, GUEST, f"name: {name}")
    n2(f"mkdir -p $(dirname {LOCK}); systemd-run --unit=task flock {LOCK} sleep 600")
    outcomes.wait_for(lambda: n2(f"flock -n {LOCK} true || echo held"), "the task has the lock")
    assert "cannot lock guest 100 on n2" in n1(f"! cfsgate undo {GUEST} 2>&1")

    n2("systemctl stop task")
    assert "not taken" not in n1(f"cfsgate undo {GUEST} 2>&1")
    assert n1(f"cat {GUEST}") == "name: old"
    n2(f"flock -w 10 {LOCK} true")

    n2("systemctl stop ssh.service ssh.socket || true")
    assert "the lock of guest 100 on n2 was not taken" in n1(f"cfsgate undo {GUEST} 2>&1")
    assert n1(f"cat {GUEST}") == "name: new"


def test_a_trial_outlasts_a_reboot_and_waits_for_quorum(proxmox):
    n1, n2 = scenarios.start(proxmox, scenarios.two_nodes, "n1", "n2")
    save(n1, RULES, "open")
    n1("cfsgate try --for 20s firewall")
    save(n2, RULES, "closed")
    n2.cut_power()
    n1.reboot()
    outcomes.wait_for(lambda: "is overdue: this node has no quorum"
                      in n1("cfsgate status || true"), "the rollback waits")
    assert n1(f"cat {RULES}") == "closed"
    n2.boot()
    outcomes.wait_for(lambda: n2(f"cat {RULES} || true") == "open", "the rollback")
