# SPDX-License-Identifier: Apache-2.0
"""Proxmox VE's parser reads each corosync.conf that we write, and sees only the intended change."""
import json

import pytest

import machines
from harness import prerequisites, proxmox_tools

pytestmark = [pytest.mark.needs(machines.why_not, prerequisites.proxmox_tools), pytest.mark.pmxcfs,
              pytest.mark.lane("cluster"), pytest.mark.seconds(900)]

READ = r"""
use JSON; use PVE::Corosync; use PVE::Tools;
my $conf = PVE::Corosync::parse_conf('', PVE::Tools::file_get_contents('/etc/pve/corosync.conf'));
my ($errors) = PVE::Corosync::verify_conf($conf);
die "@$errors" if @$errors;
print encode_json($conf->{main}), "\n";
"""


def flatten(section, prefix=""):
    for key, value in section.items():
        if isinstance(value, dict):
            yield from flatten(value, f"{prefix}{key}.")
        else:
            yield prefix + key, value


def read(node):
    output = node.exec("perl", "-e", READ, check=True, timeout=200).stdout
    return dict(flatten(json.loads(output.splitlines()[-1])))


def test_each_change():
    with machines.Machines(3) as hosts:
        first, second, server = hosts.nodes
        proxmox_tools.install(first)
        first.cfsgate("cluster", "create", "lab")
        settings = read(first)

        def change(node, line, added=None, removed=()):
            nonlocal settings
            node.cfsgate("cluster", *line.split())
            before, settings = settings, read(first)
            version = settings["totem.config_version"]
            assert int(version) > int(before["totem.config_version"])
            kept = {key: value for key, value in before.items() if not key.startswith(removed)}
            assert settings == {**kept, **(added or {}), "totem.config_version": version}, line

        n1, n2, device = "nodelist.node.n1.", "nodelist.node.n2.", "quorum.device."
        # Without an interface section, as in a file that Proxmox VE did not create.
        first.exec("sh", "-c", "sed '/interface {/,/}/d; 1i # edited' /etc/pve/corosync.conf"
                   " >/run/edited", check=True)
        change(first, "edit --file /run/edited", removed=("totem.interface.",))
        change(second, "join n1 --allow latency --allow loss",
               {n2 + "name": "n2", n2 + "nodeid": "2", n2 + "quorum_votes": "1",
                n2 + "ring0_addr": second.address})
        for node in (first, second):
            node.exec("ip", "addr", "add", f"10.88.0.{node.number}/24", "dev", "eth0", check=True)
        change(first, "link-add 1 n1=10.88.0.1 n2=10.88.0.2",
               {n1 + "ring1_addr": "10.88.0.1", n2 + "ring1_addr": "10.88.0.2",
                "totem.interface.0.linknumber": "0", "totem.interface.1.linknumber": "1"})
        change(first, "link-priority 1 7", {"totem.interface.1.knet_link_priority": "7"})
        change(first, "link-remove 1",
               removed=("totem.interface.1.", n1 + "ring1_addr", n2 + "ring1_addr"))
        server.exec("sh", "-ec", "mkdir -p /etc/corosync/qnetd; corosync-qnetd-certutil -i",
                    check=True)
        server.spawn("corosync-qnetd", "-f", log="qnetd")
        change(first, f"qdevice-setup {server.address}",
               {device + "model": "net", device + "votes": "1", device + "net.tls": "on",
                device + "net.algorithm": "ffsplit", device + "net.host": server.address})
        change(first, "qdevice-remove", removed=(device,))
        change(first, "votes n1 2", {n1 + "quorum_votes": "2"})
        change(first, "delnode n2", removed=(n2,))
