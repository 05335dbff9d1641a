# SPDX-License-Identifier: Apache-2.0
"""A mailed finding is called resolved only after its check has passed."""
import json
import pathlib
import re

import pytest

import machines
from harness import checkout, findings

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not)]

REFERENCE = pathlib.Path(checkout.REPOSITORY, "docs/reference/diagnostics.md").read_text()
PROBLEMS = re.findall(r"^\| `([\w-]+)` \| (?:Problem|Either) ", REFERENCE.partition("## Probes")[0],
                      re.MULTILINE)
MAILED = {*PROBLEMS, "daemon-unreachable", "backup-failed", "backup-old", "mass-deletion",
          "history-gap", "repeated-crashes", "feature-unsupported"}
PROBES = {"mount-failed", "ipc-failed", "directory-unwritable", "pmxcfs-unavailable",
          "pmxcfs-no-quorum", "start-fails", "standalone-in-cluster"}
STATE = "/var/lib/pve-cluster"
MINUTES = "PATH=/run/mock:$PATH; for _ in 1 2 3 4; do cfsgate notify; done"


@pytest.fixture(scope="module")
def host():
    with machines.Machines(1) as hosts:
        findings.run(hosts[1], "mkdir /run/mock; cat >/run/mock/sendmail; chmod +x /run/mock/*",
                     "#!/bin/sh\ncat >>/run/mock/mail\n")
        hosts[1].cfsgate("doctor", check=False)  # without systemd, this begins the start check
        yield hosts[1]


def unresolved(host, script):
    """Pretends that every finding was mailed, and returns those that `script` leaves open."""
    topics = [{"id": name, "node": "n2" if name == "node-offline" else "", "told": 1,
               "is_mailed_here": True} for name in MAILED]
    findings.run(host, "rm -rf /var/lib/cfsgate-health; : >/run/mock/mail;"
                       "cat >/run/cfsgate/control.mail-state",
                 json.dumps({"format": 1, "serial": 1, "topics": topics}))
    findings.run(host, script)
    mail = findings.run(host, "cat /run/mock/mail")
    return MAILED - set(re.findall(r"^Resolved: ([\w-]+)", mail, re.MULTILINE))


def test_every_check_can_pass(host):
    assert unresolved(host, MINUTES) == set()


def test_nothing_is_checked_without_the_daemon(host):
    assert unresolved(host, f"systemctl stop cfsgated; {MINUTES};"
                            "systemctl start cfsgated; cfsgate doctor || true") == MAILED


def test_a_sandbox_cannot_probe(host):
    assert unresolved(host, f"unshare -m bash -ec '{MINUTES}'") == PROBES
    assert "Not checked: service: cannot probe" in findings.run(host, "unshare -m cfsgate status")


def test_a_failed_probe_postpones_the_start_check(host):
    script = f"mount -t tmpfs none /etc/pve; {MINUTES}; umount /etc/pve"
    assert unresolved(host, script) == {"mount-failed", "start-fails"}


def test_a_running_backup_has_not_succeeded(host):
    findings.run(host, f"""cd /run/mock; mkdir root; touch {STATE}/backup-unfinished; cfsgate status
        openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=b -keyout key -out pem""")
    job = f"""cfsgate backup-job --host-root /run/mock/root --certificate /run/mock/pem \\
        --command '{MINUTES}; cfsgate status >/run/mock/meanwhile; cat >/dev/null'"""
    assert unresolved(host, job) == {"backup-failed"}
    assert "backup job failed" in findings.run(host, "cat /run/mock/meanwhile")
    findings.await_end(host, "backup-failed")
