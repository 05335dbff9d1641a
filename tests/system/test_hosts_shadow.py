# SPDX-License-Identifier: Apache-2.0
"""The shadow's unit and packaging on a real host.

The stand-in writes config.db only when it stops, so an undo through the unit needs a real pmxcfs.
test_hosts_getting_started.py has that.
"""
import json

import pytest

from harness import scenarios
from harness.lab import PREREQUISITES
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(600)]


def save(host, keyboard):
    host(f"echo 'keyboard: {keyboard}' >/etc/pve/datacenter.cfg; systemctl restart pve-cluster")


@pytest.fixture
def n1(proxmox):
    host, = proxmox.add("n1")
    save(host, "de")
    pmxcfs = host.unit("pve-cluster", "MainPID")
    follow(proxmox, "shadow.md#enable-shadow-mode", output_varies=True)
    assert host.unit("pve-cluster", "MainPID") == pmxcfs
    save(host, "fr")
    return host


def test_the_history_survives_a_reboot_and_the_switch(proxmox, n1):
    n1.reboot()
    n1("for i in $(seq 300); do cfsgate sync && break; sleep 0.1; done")
    assert "+keyboard: fr" in n1("cfsgate history -p datacenter.cfg")
    assert json.loads(n1("cfsgate shadow status --json"))["obstacles"] == []
    assert "use pvecm" in n1("! cfsgate cluster create lab 2>&1")
    assert n1("stat -c '%U %a' /var/lib/cfsgate-shadow") == "root 700"
    pid = n1.unit("cfsgate-shadow", "MainPID")
    assert "Read-only" in n1(f"! nsenter -t {pid} -m touch /var/lib/pve-cluster/config.db 2>&1")
    save(n1, "it")

    scenarios.install_cfsgate(proxmox, [n1])
    assert n1.unit("cfsgate-shadow", "ActiveState") == "inactive"
    assert not n1.succeeds("test -e /var/lib/cfsgate-shadow")
    assert "+keyboard: fr" in n1("cfsgate history -p datacenter.cfg")
    assert n1("cat /etc/pve/datacenter.cfg") == "keyboard: it"


def test_disabling_leaves_pmxcfs_as_it_was(proxmox, n1):
    def pmxcfs():
        return n1.unit("pve-cluster", "MainPID"), n1("ls -l --full-time /var/lib/pve-cluster")

    before = pmxcfs()
    follow(proxmox, "shadow.md#disable-shadow-mode")
    assert pmxcfs() == before
    assert not n1.succeeds("test -e /var/lib/cfsgate-shadow")
    assert n1("systemctl is-enabled cfsgate-shadow || true") == "disabled"
    assert n1("systemctl --failed --no-legend") == ""


def test_getting_started(proxmox):
    host, = proxmox.add("n1")
    storages = host("cat /etc/pve/storage.cfg")
    host("echo 'keyboard: it' >/etc/pve/example.cfg; systemctl restart pve-cluster")
    follow(proxmox, "getting-started.md#record-history-beside-pmxcfs")
    host("rm /etc/pve/example.cfg; systemctl restart pve-cluster")
    host("for i in $(seq 300); do cfsgate sync && break; sleep 0.1; done")
    status, = follow(proxmox, "getting-started.md#check-that-the-host-can-migrate",
                     output_varies=True)
    assert "Nothing was found that would prevent a switch" in status
    *_, history = follow(proxmox, "getting-started.md#replace-pmxcfs", output_varies=True)
    assert history, "the shadow's history was not kept"
    # The page undoes in shadow mode, but a shadow cannot see the stand-in's writes in time.
    *_, content, _ = follow(proxmox, "getting-started.md#undo-a-mistake", output_varies=True)
    assert content == "keyboard: de"
    follow(proxmox, "getting-started.md#go-back-to-pmxcfs")
    assert host("cat /etc/pve/storage.cfg") == storages
    assert not host.succeeds("test -e /etc/pve/example.cfg")


def has_corosync_hook(host):
    return "catch-up" in host("systemctl cat corosync")


def test_corosync_has_the_hook_only_while_cfsgate_serves(proxmox, n1):
    assert not has_corosync_hook(n1)
    scenarios.install_cfsgate(proxmox, [n1])
    assert has_corosync_hook(n1)
    follow(proxmox, "migrate.md#revert-to-pmxcfs")
    assert not has_corosync_hook(n1)


def test_corosync_has_the_hook_on_debian(debian):
    host, = debian.add("n1")
    host("apt install ./cfsgate_*.deb corosync")
    assert has_corosync_hook(host)
    host.reboot()
    assert "catch-up" in host.unit("corosync", "ExecStartPre")
    host("apt remove cfsgate")
    assert not has_corosync_hook(host)
