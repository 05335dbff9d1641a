# SPDX-License-Identifier: Apache-2.0
"""`cfsgate doctor` on a standalone host that has the corosync package installed."""
import json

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
    assert [one["check"] for one in report["findings"]] == ["daemon", "store", "disk", "cluster"]


def test_a_leftover_cluster_configuration_is_reported(daemon, tmp_path):
    code, report = diagnose(daemon, tmp_path, "192.0.2.1")
    findings = {one["check"]: one for one in report["findings"]}
    assert code == 1 and findings["node list"]["level"] == "problem"
    assert "the daemon has no corosync.conf" in findings["corosync.conf"]["text"]
