# SPDX-License-Identifier: Apache-2.0
"""A real fault gives the same finding everywhere, and the command in its remedy clears it."""
import json
import os
import pathlib
import re
import signal
import subprocess

import pytest

import cfs
import cluster
import machines
from harness import findings
from harness.forks import await_group, cfsgate, content, force_quorum, restart_daemon, save

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(300)]

CONF = "/etc/corosync/corosync.conf"


@pytest.fixture(scope="module")
def ring():
    with cluster.Cluster(3, agents=False) as made:
        made.start_daemons()
        await_group(*made.nodes, ack_limit="none")
        yield made


def await_end_everywhere(ring, name):
    for node in ring.nodes:
        findings.await_end(node, name)


def check_sample(page, prompt, output):
    """Each line that the guide shows after `prompt` is printed; "..." and ID are wildcards."""
    guide = (pathlib.Path(cfs.HERE).parents[1] / "docs" / page).read_text()
    lines = guide.split(prompt + "\n")[1].split("```")[0].splitlines()
    assert lines
    for line in lines:
        pattern = re.escape(line).replace(r"\.\.\.", ".*").replace(r"fork\-ID", r"fork-\S+")
        assert re.search(f"^{pattern}$", output, re.M), f"{line}\n{output}"


def test_each_trial_is_confirmed_by_its_own_remedy(ring):
    for node in ring.nodes:
        cfsgate(node, "try", "--for", "1h", f"{node.name}.cfg")
    for name in ("n1", "n2", "n3"):
        findings.cure(ring[2], "trial-pending", "cfsgate confirm", about=name)
    await_end_everywhere(ring, "trial-pending")


def test_a_local_fault_is_shown_on_the_other_nodes(ring):
    local = pathlib.Path(ring[2].root + CONF)
    local.write_text(re.sub(r"cluster_name: \S+", "cluster_name: other", local.read_text()))
    finding = findings.await_report(ring[2], "corosync-conf-foreign", about="n2")
    cfs.wait_for(lambda: findings.current(ring[1], finding["id"]) == [finding], "n1 shows it", 60,
                 every=0.2)
    assert cfsgate(ring[1], "status").startswith("n1: healthy; problems on n2\n")
    status = json.loads(cfsgate(ring[1], "status", "--json"))
    assert {node["version"] for node in status["cluster"]["nodes"]} == {status["version"]}
    findings.cure(ring[2], "corosync-conf-foreign", "cp ")
    await_end_everywhere(ring, "corosync-conf-foreign")


def test_findings_too_large_to_publish_are_summarized(ring):
    notices = [pathlib.Path(ring[2].disk(), f"notice.{number}") for number in range(100)]
    for notice in notices:
        notice.write_text(f"format 1\nedit-conflict\n1\n\n{'A long message. ' * 40}\n")
    local = pathlib.Path(ring[2].root + CONF)
    good = local.read_text()
    local.write_text(re.sub(r"cluster_name: \S+", "cluster_name: other", good))
    try:
        cfs.wait_for(lambda: findings.current(ring[1], "corosync-conf-foreign"),
                     "n1 shows the finding that follows the notices", 30, every=0.2)
        summary, = findings.current(ring[1], "data-set-aside")
        assert "99 more" in summary["summary"] and "cfsgate status on n2" in summary["remedy"]
    finally:
        local.write_text(good)
        for notice in notices:
            notice.unlink()
    for name in ("data-set-aside", "corosync-conf-foreign"):
        await_end_everywhere(ring, name)


def test_unmerged_changes(ring):
    for path in ("datacenter.cfg", "storage.cfg"):
        save(ring[3], path, "ancestor")
    restart_daemon(ring[3], "--local")
    await_group(ring[1], ring[2])
    with (findings.shown(ring[3], "local-mode", about="n3"),
          findings.shown(ring[1], "node-offline", about="n3")):
        check_sample("monitoring.md", "root@n1:~# cfsgate doctor",
                     cfsgate(ring[1], "doctor", code=1))
        for path in ("datacenter.cfg", "storage.cfg"):
            save(ring[3], path, "local")
        save(ring[1], "storage.cfg", "majority")
        restart_daemon(ring[3])
        await_group(*ring.nodes)
    finding = findings.await_report(ring[1], "unmerged-changes", about="n3")
    check_sample("cluster.md", "root@n3:~# cfsgate merge --dry-run",
                 findings.run(ring[3], findings.command(finding, "cfsgate merge --dry-run")))
    save(ring[3], "storage.cfg", "local")  # resolves the conflict
    findings.cure(ring[3], "unmerged-changes", "cfsgate merge (?!--)", about="n3")
    await_end_everywhere(ring, "unmerged-changes")


def test_missing_and_forced_quorum(ring):
    ring.partition([1, 2], [3])
    with findings.shown(ring[3], "no-quorum", about="n3"):
        force_quorum(ring[3])
        offline = findings.await_report(ring[3], "node-offline", about="n1")
        assert "Start it" not in offline["remedy"], "quorum-forced says the opposite"
        findings.cure(ring[3], "quorum-forced", "cfsgate cluster force-quorum", about="n3")
        ring.heal()
    await_group(*ring.nodes)


def test_a_replica_that_differs(ring):
    text = "before the flipped bit " * 10
    save(ring[1], "flipped.cfg", text)
    await_group(*ring.nodes)
    restart_daemon(ring[3])  # so that it reads the file from tree.mdb
    await_group(*ring.nodes)
    with open(f"{ring[3].disk()}/tree.mdb", "r+b") as tree:
        for found in re.finditer(text.encode(), tree.read()):
            os.pwrite(tree.fileno(), b"B", found.start())
    os.utime(f"{ring[1].tree}/flipped.cfg", (5, 5))  # discards the cached digest
    await_group(*ring.nodes)
    cfsgate(ring[1], "verify")
    assert "run on n1:" in findings.await_report(ring[3], "replica-differed")["remedy"]
    await_group(*ring.nodes)
    assert content(ring[3], "flipped.cfg") == text
    findings.cure(ring[3], "replica-differed", "cfsgate verify", on=ring[1])


def test_a_member_with_a_newer_protocol(ring):
    """Read as a message header, any text has a high protocol version."""
    newer = ring[3].spawn(cfs.program("group_probe"), "pve_dcdb_v1", stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE)
    with newer.popen.stdin as commands, newer.popen.stdout as events:
        assert b"joined\n" in events
        commands.write(b"size 64 newer\n")
        commands.flush()
        with findings.shown(ring[1], "newer-protocol"):
            waiting = findings.await_report(ring[1], "not-in-sync")
            assert "automatically" not in waiting["remedy"], "it stays out until its restart"
            newer.end()
            for node in ring.nodes:
                restart_daemon(node)
    await_group(*ring.nodes)


@pytest.mark.long
def test_a_state_sync_that_waits_for_a_hung_daemon(ring):
    ring[2].stop_daemon()
    ring[3].pause_daemon()
    ring[2].start_daemon()
    try:
        cfs.wait_for(lambda: "waiting for node 3" in cfsgate(ring[1], "status", code=None),
                     "n1 names the hung node", 60, every=0.2)
        with findings.shown(ring[1], "not-in-sync"):
            ring[3].resume_daemon()
            restart_daemon(ring[3])
    finally:
        ring[3].resume_daemon()
    await_group(*ring.nodes)


@pytest.mark.long
def test_overdue_trials(ring):
    for node in ring.nodes[:2]:
        cfsgate(node, "try", "--for", "1h" if node is ring[1] else "10s", f"{node.name}.cfg")
    ring[2].stop_daemon()
    findings.cure(ring[1], "trial-overdue", "cfsgate try --rollback", about="n2")
    ring[2].start_daemon()
    findings.cure(ring[1], "trial-pending", "cfsgate confirm", about="n1")

    await_group(*ring.nodes)
    cfsgate(ring[3], "try", "--for", "10s", "n3.cfg")
    save(ring[3], "n3.cfg", "kept")
    ring.partition([1, 2], [3])
    findings.cure(ring[3], "trial-overdue", "cfsgate confirm", about="n3")
    findings.cure(ring[1], "trial-overdue", "cfsgate confirm", about="n3")
    ring.heal()
    await_group(*ring.nodes)
    assert content(ring[1], "n3.cfg") == "kept"


# --- Remedies of the cluster manager ---

@pytest.fixture(scope="module")
def pair():
    with machines.Machines(2) as hosts:
        hosts[1].cfsgate("cluster", "create", "lab")
        hosts[2].cfsgate("cluster", "join", "n1", "--allow", "latency", "--allow", "loss")
        yield hosts.nodes


def with_next_version(text):
    return re.sub(r"(?<=config_version: )\d+", lambda found: str(int(found[0]) + 1), text)


@pytest.mark.long
def test_a_configuration_that_corosync_has_not_loaded(pair):
    """A daemon that finds the local file current has no reason to reload it."""
    text = with_next_version(content(pair[0], "corosync.conf"))
    for node in pair:
        node.write_corosync_conf(text)
    save(pair[0], "corosync.conf", text)
    findings.cure(pair[0], "reload-missing", "corosync-cfgtool")
    findings.await_end(pair[1], "reload-missing")


@pytest.mark.long
@pytest.mark.parametrize("version", ["same", "higher"])
def test_a_local_edit_of_corosync_conf_is_distributed(pair, version):
    text = content(pair[1], "corosync.conf")
    token = f"token: {3100 if version == 'same' else 3200}"
    text = re.sub(r"\n *token: \d+", "", text).replace("totem {", f"totem {{\n  {token}")
    pair[1].write_corosync_conf(text if version == "same" else with_next_version(text))
    findings.cure(pair[1], "corosync-conf-differs", "cfsgate cluster edit")
    assert token in content(pair[0], "corosync.conf")


@pytest.mark.long
def test_guests_of_a_host_that_is_not_a_member(pair):
    save(pair[0], "nodes/former/qemu-server/100.conf", "memory: 512\n")
    findings.cure(pair[0], "guests-unowned", "cfsgate guests recover", about="former")
    assert content(pair[1], "nodes/n1/qemu-server/100.conf") == "memory: 512\n"


@pytest.mark.long
def test_a_killed_cluster_command(pair):
    machines.run_until(pair[0], signal.SIGKILL, "[2/", "cluster", "rekey")
    with findings.shown(pair[0], "operation-unfinished"):
        cfs.wait_for(lambda: findings.current(pair[1], "operation-unfinished", "n1"),
                     "n2 shows it", findings.SECONDS, every=0.2)
        while_running = findings.run(pair[0], "flock /var/lock/pvecm.lock cfsgate status --json")
        assert "operation-unfinished" not in while_running
        pair[0].cfsgate("cluster", "rekey")


@pytest.mark.long
def test_a_node_that_was_edited_out_of_the_node_list(pair):
    text = with_next_version(content(pair[0], "corosync.conf"))
    save(pair[0], "corosync.conf", re.sub(r" *node \{[^}]*name: n2\n[^}]*\}\n", "", text))
    findings.await_report(pair[1], "not-a-member")
    pair[1].exec("systemctl", "stop", "corosync", check=True)  # as `pvecm delnode` does next
    cfs.wait_for(lambda: not machines.status(pair[1])["quorate"], "n2 has no quorum", 60, every=0.2)
    finding = findings.cure(pair[1], "not-a-member", "cfsgate cluster clean")
    findings.run(pair[1], findings.command(finding, "cfsgate cluster join"))
    machines.agree(pair, {"n1": 1, "n2": 1})


BAD_EDITS = {
    "brace": lambda text: with_next_version(text).rstrip().removesuffix("}"),
    "address": lambda text: with_next_version(text).replace("10.77.0.2", "10.77.0.22"),
    "empty": lambda text: "",
    "no version": lambda text: re.sub(
        r" *config_version: \d+\n| *node \{[^}]*name: n2\n[^}]*\}\n", "", text),
}


@pytest.mark.long
@pytest.mark.parametrize("mistake", BAD_EDITS)
def test_doctor_repairs_a_bad_edit_while_corosync_runs(pair, mistake):
    before = content(pair[0], "corosync.conf")
    save(pair[0], "corosync.conf", BAD_EDITS[mistake](before))
    if mistake in ("empty", "no version"):
        findings.await_report(pair[1], "corosync-conf-lost")
        finding = findings.cure(pair[0], "corosync-conf-lost", "cfsgate doctor --fix")
    else:
        finding = findings.cure(pair[0], "reload-rejected", "cfsgate doctor --fix")
    findings.await_end(pair[1], finding["id"])
    after = content(pair[1], "corosync.conf")
    assert len({re.sub(r"config_version: \d+", "", text) for text in (before, after)}) == 1
    assert cfs.read(pair[1].root + CONF).decode() == after


@pytest.mark.long
def test_a_misspelled_node_name(pair):
    good = content(pair[0], "corosync.conf")
    save(pair[0], "nodes/n2/qemu-server/103.conf", "memory: 512\n")
    save(pair[0], "corosync.conf", with_next_version(good).replace("name: n2", "name: n22"))
    cfs.wait_for(lambda: findings.current(pair[0], "node-misnamed"), "n1 knows", 60, every=0.2)
    findings.run(pair[0],
                 "cfsgate guests recover n2 --allow unfenced-node 2>&1 | grep 'wrong name'")
    findings.cure(pair[1], "node-misnamed", "cfsgate cluster rename-node")


@pytest.mark.long
def test_a_changed_host_name(pair):
    save(pair[0], "nodes/n2/qemu-server/102.conf", "memory: 512\n")
    findings.run(pair[1], f"""hostname pve2; echo '{pair[1].address} pve2' >>/etc/hosts
                              systemctl restart cfsgated""")
    cfs.wait_for(lambda: machines.status(pair[1])["quorate"], "pve2 has quorum", 60, every=0.2)
    # As Proxmox VE does at each start.
    findings.run(pair[1], "cfsgate cluster updatecerts; test -f /etc/pve/nodes/pve2/pve-ssl.pem")
    findings.cure(pair[1], "node-misnamed", "cfsgate cluster rename-node")
    machines.agree(pair, {"n1": 1, "pve2": 1})
    assert content(pair[1], "local/qemu-server/102.conf") == "memory: 512\n"
    assert "CERTIFICATE" in content(pair[1], "local/pve-ssl.pem")
