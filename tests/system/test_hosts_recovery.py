# SPDX-License-Identifier: Apache-2.0
"""The manual's procedures for undoing an edit and restoring a backup, on real hosts."""
import itertools

import pytest

from harness import outcomes, profiles, scenarios
from harness.lab import PREREQUISITES, on_each
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]


def test_undo_a_bad_edit(lab):
    n1, n2 = scenarios.start(lab, scenarios.two_nodes, "n1", "n2")
    for layout in ("de", "fr"):
        n1(f"echo 'keyboard: {layout}' >/etc/pve/datacenter.cfg")
    history, diff, _ = follow(lab, "history.md#undo-a-bad-edit", output_varies=True)
    assert history.splitlines()[0].endswith("modify  datacenter.cfg")
    assert diff.splitlines()[-2:] == ["-keyboard: de", "+keyboard: fr"]
    outcomes.wait_for(lambda: n2("cat /etc/pve/datacenter.cfg") == "keyboard: de", "the undo")


def test_restore_a_file_and_a_host_from_a_backup(lab):
    lab.restore(scenarios.standalone_hosts)
    n1, = lab.boot("n1")
    outcomes.wait_for(lambda: outcomes.is_writable(n1), "the mount")
    scenarios.add_guest(n1, 100)
    storages = n1("cat /etc/pve/storage.cfg")
    follow(lab, "backup.md#create-a-backup")

    n1("rm /etc/pve/storage.cfg")
    assert follow(lab, "backup.md#restore-a-single-file")[-1] == storages

    n1("rm /etc/pve/storage.cfg /etc/pve/nodes/n1/qemu-server/100.conf")
    follow(lab, "backup.md#restore-a-host")
    assert n1("cat /etc/pve/storage.cfg") == storages
    assert outcomes.guests(n1) == {100: "n1"}
    assert outcomes.is_writable(n1)


def test_restore_a_whole_cluster_from_one_encrypted_backup(lab):
    hosts = scenarios.start(lab, scenarios.three_nodes, *scenarios.NODES)
    n1 = hosts[0]
    scenarios.add_guest(hosts[1], 100)
    n1("""cfsgate sync; apt-get install openssl; mkdir backups
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=b -keyout backup.key -out backup.pem
        cfsgate backup-job --directory backups --certificate backup.pem
        mv backups/*.cfsgate pve.cfsgate""")
    kept = n1("tar -c backup.key pve.cfsgate | base64")
    authkey = outcomes.authkey(hosts)
    host_keys = n1("cat /etc/ssh/ssh_host_*.pub")
    lost_keys = [line.split()[1] for host in hosts
                 for line in host("cat .ssh/id_*.pub").splitlines()]

    lab.clear()
    scenarios.standalone_hosts(lab)
    on_each(hosts, lambda host: host("base64 -d | tar -x", kept))
    on_each(hosts, lambda host: follow(lab, "backup.md#recover-the-nodes", {"n1": host.name}))
    refused = hosts[1].run(
        "cfsgate recover --key backup.key --install /etc/ssh --overwrite pve.cfsgate 2>&1")
    assert refused.returncode == 1 and "if it replaces n1, use --foreign" in refused.stdout
    follow(lab, "backup.md#restore-a-nodes-ssh-host-keys")
    if lab.profile is profiles.DEBIAN:
        for source, target in itertools.permutations(hosts, 2):
            scenarios.allow_ssh(lab, source, target)
    for host in hosts:
        follow(lab, "backup.md#replace-roots-ssh-keys", {"n1": host.name})

    outcomes.await_cluster(hosts)
    outcomes.assert_manageable(lab, hosts)
    assert outcomes.authkey(hosts) == authkey
    assert n1("cat /etc/ssh/ssh_host_*.pub") == host_keys
    for host in hosts:
        assert outcomes.guests(host) == {100: "n2"}
        authorized = host("cat .ssh/authorized_keys")
        assert not [key for key in lost_keys if key in authorized]
        outcomes.wait_for(lambda: host.succeeds("cfsgate status"), f"{host} is healthy")
    if lab.profile is profiles.DEBIAN:
        for source, target in itertools.permutations(hosts, 2):
            source(f"ssh -o BatchMode=yes root@{target.address} true")
