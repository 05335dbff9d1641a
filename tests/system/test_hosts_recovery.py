# SPDX-License-Identifier: Apache-2.0
"""The manual's procedures for undoing an edit and restoring a backup, on real hosts."""
import pytest

from harness import outcomes, scenarios
from harness.lab import PREREQUISITES
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]


def service_name(host):
    """The replacement that the warning in backup.md asks for."""
    replaces_pmxcfs = host.succeeds("dpkg-query -s cfsgate-pmxcfs")
    return {"cfsgated": "pve-cluster"} if replaces_pmxcfs else None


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
    follow(lab, "backup.md#restore-a-host", service_name(n1))
    assert n1("cat /etc/pve/storage.cfg") == storages
    assert outcomes.guests(n1) == {100: "n1"}
    assert outcomes.is_writable(n1)
