# SPDX-License-Identifier: Apache-2.0
"""A problem gives one message through a real mail server, and its repair gives one more."""
import json

import pytest

from harness import findings, outcomes, postfix, profiles, scenarios
from harness.lab import PREREQUISITES, on_each
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(1200)]

SETTINGS = "/etc/cfsgate/cfsgate.conf"


def expect(hosts, *subjects, minutes=6):
    """Exactly these messages arrive on all hosts together. Returns their text."""
    postfix.pass_minutes(hosts, minutes)
    messages = [message for host in hosts for message in postfix.take(host)]
    text = "".join(message.get_content() for message in messages)
    assert [one["Subject"].removeprefix("cfsgate on ") for one in messages] == list(subjects), text
    return text


def test_a_standalone_host(proxmox):
    n1, = hosts = proxmox.add("n1")
    scenarios.install_cfsgate(proxmox, hosts)
    assert "sendmail is missing" in n1("cfsgate doctor")
    assert "mail" not in n1("cfsgate notify 2>&1; cfsgate status")
    n1(f"{postfix.INSTALL}; cfsgate notify --test")
    expect(hosts, "n1: test")

    n1(f"""openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=b -keyout b.key -out b.pem
           printf '%s\\n' 'certificate = /root/b.pem' 'directory = /srv/backups' >>{SETTINGS}
           touch /srv/backups; ! systemctl start cfsgate-backup""")
    assert "cfsgate backup-job" in expect(hosts, "n1: backup-failed")
    n1.reboot()
    expect(hosts)
    n1("rm /srv/backups; mkdir /srv/backups; systemctl start cfsgate-backup")
    expect(hosts, "n1: resolved: backup-failed")

    n1("systemctl stop pve-cluster")
    outcomes.wait_for(lambda: n1("ls Maildir/new"), "the timer itself sends the message", 300)
    assert "systemctl start pve-cluster" in expect(hosts, "n1: daemon-unreachable")
    n1("systemctl start pve-cluster")
    expect(hosts, "n1: resolved: daemon-unreachable")

    n1(f"""systemctl stop pve-cluster; echo 'no setting' >>{SETTINGS}
           ! systemctl start pve-cluster""")
    assert SETTINGS in expect(hosts, "n1: daemon-unreachable")


def test_a_cluster(proxmox):
    n1, n2, n3 = hosts = scenarios.start(proxmox, scenarios.three_nodes, *scenarios.NODES)
    on_each(hosts, postfix.INSTALL)

    def await_senders():
        postfix.pass_minutes(hosts, 1)
        outcomes.wait_for(lambda: all(len(json.loads(text)["mail_senders"]) == 3 for text in
                                      on_each(hosts, "cfsgate status --json")), "all send mail")
    await_senders()
    n3("""systemctl stop cfsgate-health.timer corosync pve-cluster; pmxcfs -l
          echo displaced-content >/etc/pve/forked; pid=$(cat /run/pve-cluster.pid)
          kill $pid; tail --pid $pid -f /dev/null""")
    n1("echo majority >/etc/pve/other")
    expect([n1, n2], "n1: node-offline", minutes=13)
    n3("systemctl start pve-cluster corosync")
    outcomes.wait_for(lambda: findings.current(n1, "unmerged-changes"), "the fork is reported")
    await_senders()
    text = expect(hosts, "n1: resolved: node-offline", "n3: unmerged-changes")
    assert "cfsgate merge" in text and "displaced-content" not in text
    findings.cure(n3, "unmerged-changes", "cfsgate merge (?!--)")
    expect(hosts, "n3: resolved: unmerged-changes")

    n2("systemctl stop ssh")
    assert "sshd is reachable" in n1("! cfsgate doctor")
    n2("systemctl start ssh")
    expect(hosts)
    n1("cfsgate status")


@pytest.mark.parametrize("profile", [
    profiles.PROXMOX_VE, pytest.param(profiles.WITH_REAL_PMXCFS, marks=pytest.mark.pmxcfs),
], ids=["stand-in", "pmxcfs"])
def test_shadow_mode(open_lab, profile):
    lab = open_lab(profile)
    n1, = hosts = lab.add("n1")
    n1(f"{postfix.INSTALL}; systemctl restart pve-cluster")
    follow(lab, "shadow.md#enable-shadow-mode", output_varies=True)
    expect(hosts)
    n1("systemctl stop pve-cluster")
    expect(hosts, "n1: pmxcfs-unavailable")
    findings.cure(n1, "pmxcfs-unavailable", "systemctl restart")
    expect(hosts, "n1: resolved: pmxcfs-unavailable")
    n1("cfsgate shadow disable")
    assert n1.unit("cfsgate-health.timer") == "inactive"
    assert "runs pmxcfs" in n1("! cfsgate status 2>&1")
