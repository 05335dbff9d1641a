# SPDX-License-Identifier: Apache-2.0
"""`cfsgate doctor` on a standalone host."""
import json
import os

import cfs

CONFIGURATION = """totem {{
    version: 2
    cluster_name: debian
    crypto_cipher: none
    crypto_hash: none
}}
quorum {{
    provider: corosync_votequorum
}}
nodelist {{
    node {{
        name: node1
        nodeid: 1
        ring0_addr: {address}
    }}
}}
"""


def diagnose(daemon, directory, address):
    path = directory / "corosync.conf"
    path.write_text(CONFIGURATION.format(address=address))
    done = daemon.client("doctor", "--json", "--corosync-conf", path, check=False)
    return done.returncode, json.loads(done.stdout)


def test_the_sample_configuration_is_not_a_problem(daemon, tmp_path):
    code, report = diagnose(daemon, tmp_path, "127.0.0.1")
    assert (code, report["problems"]) == (0, 0), report
    assert [one["check"] for one in report["findings"]] == [
        "daemon", "store", "disk", "cluster", "service"]


def test_a_leftover_cluster_configuration_is_reported(daemon, tmp_path):
    code, report = diagnose(daemon, tmp_path, "192.0.2.1")
    findings = {one["check"]: one for one in report["findings"]}
    assert code == 1 and findings["node list"]["level"] == "problem"
    assert "the daemon has no corosync.conf" in findings["corosync.conf"]["text"]


def hidden_files(daemon):
    report = json.loads(daemon.client("doctor", "--json", check=False).stdout)
    return [(one["level"], one["text"]) for one in report["findings"]
            if one["check"] == "mount point"]


def test_files_under_the_mount_are_reported_also_without_the_daemon(make_daemon):
    daemon = make_daemon()
    os.mkdir(daemon.path("lost+found"))
    os.mkdir(daemon.path("nodes"))
    for name in ("a", "b", "c", "storage.cfg"):
        cfs.write(daemon.path(name), b"saved while nothing was mounted")
    daemon.start()
    cfs.write(daemon.path("stored"), b"")
    found = hidden_files(daemon)
    (level, text), = found
    assert level == "warning"
    assert text.startswith(f"the mount at {daemon.mount} hides a, b, c and 2 more;")
    daemon.kill(clean=False)
    assert hidden_files(daemon) == found
    cfs.remove_mounts(daemon.mount)
    assert hidden_files(daemon) == found
