# SPDX-License-Identifier: Apache-2.0
"""Proxmox VE's own parsers read the files that the cluster commands have rewritten."""
import json
import os
import subprocess

import pytest

import cfs
import machines
from harness import prerequisites, proxmox_files

pytestmark = [pytest.mark.pmxcfs, pytest.mark.lane("cluster"), pytest.mark.seconds(400),
              pytest.mark.needs(machines.why_not, prerequisites.proxmox_tools)]

SCRIPT = os.path.join(os.path.dirname(cfs.HERE), "support", "parse_proxmox_file.pl")
# The parser of fabrics is in a Rust library, and a password has none.
WITHOUT_PERL_PARSER = {"sdn/fabrics.cfg", "priv/storage/pbs.pw"}


def parse(files):
    """The meaning of each file. No parser may warn."""
    root = os.environ["CFSGATE_PEER_ROOT"]
    binary = subprocess.check_output(["perl", "-MConfig", "-e", "print $Config{vendorarch}"],
                                     text=True)
    pairs = [pair for pair in files.items() if pair[0] not in WITHOUT_PERL_PARSER]
    output = subprocess.check_output(
        ["perl", f"-I{root}/usr/share/perl5", f"-I{root}{binary}", SCRIPT],
        input=json.dumps(pairs), text=True)
    results = dict(zip((path for path, _ in pairs), json.loads(output), strict=True))
    assert not {path: result["warnings"] for path, result in results.items() if result["warnings"]}
    return {path: result["value"] for path, result in results.items()}


def test_remove_and_rename_change_only_what_they_should():
    with machines.Machines(1) as hosts:
        node = hosts[1]
        node.cfsgate("cluster", "create", "lab")
        files = proxmox_files.referring_to("dead")
        proxmox_files.write(node, {**files, "nodes/dead/qemu-server/100.conf": "memory: 1\n"})
        node.cfsgate("cluster", "remove", "dead", "--keep-keys", "--allow", "guests")
        removed = parse(proxmox_files.read(node, files))
        assert removed == parse(proxmox_files.referring_to(None))
        assert "dead" not in json.dumps(removed)
        assert sorted(removed["storage.cfg"]["ids"]) == ["local", "nas", "san"]

        proxmox_files.write(node, proxmox_files.referring_to("n1"))
        before = json.dumps(parse(proxmox_files.read(node, files)))
        node.cfsgate("cluster", "rename-node", "n1", "alpha")
        for old, new in (('"n1', '"alpha'), ("node=n1", "node=alpha")):
            before = before.replace(old, new)
        assert parse(proxmox_files.read(node, files)) == json.loads(before)


def test_join_adds_only_what_the_guests_need():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        proxmox_files.write(first, proxmox_files.CLUSTER_BEFORE_JOIN)
        proxmox_files.write(second, {**proxmox_files.JOINING_HOST, **proxmox_files.JOINING_GUEST})
        second.cfsgate("cluster", "join", "n1", "--keep-guests", "--allow", "latency",
                       "--allow", "loss")
        after = parse(proxmox_files.read(second, proxmox_files.CLUSTER_AFTER_JOIN))

    own, cluster = parse(proxmox_files.JOINING_HOST), parse(proxmox_files.CLUSTER_BEFORE_JOIN)
    storages = cluster["storage.cfg"]["ids"]
    storages["tank"]["nodes"]["n2"] = 1
    for name in ("pbs", "san", "vg"):
        storages[name] = {**own["storage.cfg"]["ids"][name], "nodes": {"n2": 1}}
    assert after["storage.cfg"]["ids"] == storages
    assert after["jobs.cfg"]["ids"] == {
        **cluster["jobs.cfg"]["ids"], "daily": {**own["jobs.cfg"]["ids"]["daily"], "node": "n2"}}
    assert after["vzdump.cron"]["jobs"] == [{**own["vzdump.cron"]["jobs"][0], "node": "n2"}]
    maps = [files["mapping/pci.cfg"]["ids"]["gpu"]["map"] for files in (after, own, cluster)]
    assert maps[0] == maps[1] + maps[2]
