# SPDX-License-Identifier: Apache-2.0
"""A real fault gives the same finding everywhere, and the command in its remedy clears it."""
import json
import pathlib
import re

import pytest

import cfs
import cluster
from harness.forks import await_group, cfsgate, force_quorum, restart_daemon, save

pytestmark = [pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]


@pytest.fixture(scope="module")
def ring():
    with cluster.Cluster(3, agents=False) as made:
        made.start_daemons()
        await_group(*made.nodes, ack_limit="none")
        yield made


def findings(node, name):
    status = json.loads(cfsgate(node, "status", "--json"))
    return [one for one in status["findings"] if one["id"] == name]


def await_finding(node, name):
    cfs.wait_for(lambda: findings(node, name), f"{node.name} reports {name}", 60, every=0.2)
    return findings(node, name)[0]


def check_agreement(node, name, concerned):
    finding = await_finding(node, name)
    assert (finding["node"], finding["reporter"]) == (concerned, node.name)
    assert finding["remedy"] in cfsgate(node, "status", code=int(finding["severity"] == "problem"))
    diagnoses = json.loads(cfsgate(node, "doctor", "--json", code=None))["findings"]
    assert [one["level"] for one in diagnoses if one["id"] == name] == [finding["severity"]]
    labels = f'id="{name}",severity="{finding["severity"]}",node="{concerned}"'
    assert f"cfsgate_finding{{{labels}}} 1" in cfsgate(node, "metrics")
    return finding


def run_remedy(ring, node, finding):
    """A remedy ends with its command."""
    words = re.split(r": |, run ", finding["remedy"])[-1].split()
    done = node.exec(cfs.program(words[0]) if words[0] == "cfsgate" else words[0], *words[1:])
    assert done.returncode == 0, done.stdout
    await_cleared(ring, finding["id"])


def await_cleared(ring, name):
    cfs.wait_for(lambda: not any(findings(node, name) for node in ring.nodes),
                 f"no node reports {name}", 60, every=0.2)


def check_sample(page, prompt, output):
    """Each line that the guide shows after `prompt` is printed; "..." and ID are wildcards."""
    guide = (pathlib.Path(cfs.HERE).parents[1] / "docs" / page).read_text()
    lines = guide.split(prompt + "\n")[1].split("```")[0].splitlines()
    assert lines
    for line in lines:
        pattern = re.escape(line).replace(r"\.\.\.", ".*").replace(r"fork\-ID", r"fork-\S+")
        assert re.search(f"^{pattern}$", output, re.M), f"{line}\n{output}"


def test_a_trial(ring):
    cfsgate(ring[1], "try", "--for", "1h", "storage.cfg")
    run_remedy(ring, ring[2], check_agreement(ring[2], "trial-pending", "n1"))


def test_a_local_fault_is_shown_on_the_other_nodes(ring):
    local = pathlib.Path(ring[2].root + "/etc/corosync/corosync.conf")
    local.write_text(re.sub(r"cluster_name: \S+", "cluster_name: other", local.read_text()))
    finding = check_agreement(ring[2], "corosync-conf-foreign", "n2")
    assert await_finding(ring[1], "corosync-conf-foreign") == finding
    assert cfsgate(ring[1], "status").startswith("n1: healthy; problems on n2\n")
    status = json.loads(cfsgate(ring[1], "status", "--json"))
    assert {node["version"] for node in status["cluster"]["nodes"]} == {status["version"]}
    run_remedy(ring, ring[2], finding)


def test_unmerged_changes(ring):
    for path in ("datacenter.cfg", "storage.cfg"):
        save(ring[3], path, "ancestor")
    restart_daemon(ring[3], "--local")
    await_group(ring[1], ring[2])
    check_agreement(ring[3], "local-mode", "n3")
    check_agreement(ring[1], "node-offline", "n3")
    check_sample("monitoring.md", "root@n1:~# cfsgate doctor", cfsgate(ring[1], "doctor", code=1))
    for path in ("datacenter.cfg", "storage.cfg"):
        save(ring[3], path, "local")
    save(ring[1], "storage.cfg", "majority")
    restart_daemon(ring[3])
    await_group(*ring.nodes)
    for name in ("local-mode", "node-offline"):
        await_cleared(ring, name)
    check_agreement(ring[1], "unmerged-changes", "n3")
    check_sample("cluster.md", "root@n3:~# cfsgate merge --dry-run",
                 cfsgate(ring[3], "merge", "--dry-run"))
    save(ring[3], "storage.cfg", "local")  # resolves the conflict
    run_remedy(ring, ring[3], check_agreement(ring[3], "unmerged-changes", "n3"))


def test_missing_and_forced_quorum(ring):
    ring.partition([1, 2], [3])
    check_agreement(ring[3], "no-quorum", "n3")
    force_quorum(ring[3])
    run_remedy(ring, ring[3], check_agreement(ring[3], "quorum-forced", "n3"))
    ring.heal()
    await_cleared(ring, "no-quorum")
