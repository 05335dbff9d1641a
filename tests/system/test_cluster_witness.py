# SPDX-License-Identifier: Apache-2.0
"""A quorum device by one line of text: no member logs in to its host."""
import json

import pytest

import cluster
import machines

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

# A terminal takes no longer line.
LINE_MAX = 4095


def line_of(witness, name):
    said = witness.cfsgate("cluster", "witness", name).stdout.splitlines()
    return next(line for line in said if line.startswith("cfsgate-witness:"))


@pytest.mark.long
@pytest.mark.seconds(500)
def test_a_witness_that_nobody_logs_in_to():
    with machines.Machines(3) as hosts:
        first, second, witness = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1")
        witness.exec("rm", "/etc/home/.ssh/authorized_keys", check=True)
        witness.exec("mkdir", "-p", "/etc/corosync/qnetd", check=True)
        assert first.cfsgate("cluster", "qdevice-status", check=False).returncode == 1
        assert first.cfsgate("cluster", "qdevice-setup", witness.address, check=False).returncode == 1

        line = line_of(witness, "lab")
        assert len(line) <= LINE_MAX
        witness.spawn("corosync-qnetd", "-f", log="qnetd")
        refused = first.cfsgate("cluster", "qdevice-setup", line_of(witness, "other"), check=False)
        assert refused.returncode == 1 and "for the cluster other" in refused.stdout
        assert first.cfsgate("cluster", "qdevice-setup", "-", input=line[:-9], check=False).returncode == 2

        printed = first.cfsgate("cluster", "qdevice-setup", "-", input=line + "\n").stdout
        assert line not in printed
        assert "Nothing to do" in first.cfsgate("cluster", "qdevice-setup", "-", input=line + "\n").stdout
        cluster.wait_for(lambda: first.cfsgate("cluster", "qdevice-status", check=False).returncode == 0, 60,
                         "all daemons have seen it", every=0.5)
        shown = json.loads(first.cfsgate("cluster", "qdevice-status", "--json").stdout)
        assert shown == {"ok": True, "witness": witness.address,
                         "nodes": [{"name": name, "runs": True, "flags": "A,V,NMW", "good": True}
                                   for name in ("n1", "n2")]}
        # Two clusters of one name cannot use it: whether this is another one, the witness cannot know.
        refused = witness.cfsgate("cluster", "witness", "lab", check=False)
        assert refused.returncode == 1 and "already uses this QNetd server" in refused.stdout

        second.exec("systemctl", "stop", "corosync-qdevice", check=True)
        shown = first.cfsgate("cluster", "qdevice-status", check=False)
        assert shown.returncode == 1
        assert ("on n2: systemctl reset-failed corosync-qdevice; "
                "systemctl enable --now corosync-qdevice") in shown.stdout
        cluster.wait_for(lambda: "not registered" in first.cfsgate("cluster", "qdevice-status", check=False).stdout,
                         60, "the daemon of n2 has seen it", every=0.5)
        second.exec("systemctl", "start", "corosync-qdevice", check=True)

        second.kill()
        cluster.wait_for(lambda: not machines.nodes(first)["n2"][1], 60, "n2 is gone")
        cluster.wait_for(lambda: machines.status(first)["quorate"], 60, "the witness votes for n1")
        with open(first.tree + "/alone", "w", encoding="ascii") as file:
            file.write("x")
