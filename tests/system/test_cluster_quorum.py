# SPDX-License-Identifier: Apache-2.0
"""A cluster that does not run: nodes are missing, or corosync does not start."""
import json
import pathlib
import re

import pytest

import cfs
import cluster
import machines
from harness import findings
from test_cluster_breaks import killed, steps_of
from test_cluster_changes import addresses, give_addresses

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

CONF = "/etc/corosync/corosync.conf"


def make_cluster(hosts):
    hosts[1].cfsgate("cluster", "create", "lab")
    for node in hosts.nodes[1:]:
        node.cfsgate("cluster", "join", "n1")


def write(node, name, text):
    with open(f"{node.tree}/{name}", "w", encoding="ascii") as file:
        file.write(text)


def said(node):
    """What `cfsgate status` tells people."""
    return node.cfsgate("status", check=False).stdout


def quorate(node):
    return machines.status(node)["quorate"]


def await_quorum(node, wanted):
    cluster.wait_for(lambda: quorate(node) is wanted, 90, f"{node.name} has quorum: {wanted}", every=0.2)


@pytest.mark.seconds(500)
def test_who_is_left_goes_on_and_both_sides_keep_what_they_did():
    with machines.Machines(3) as hosts:
        make_cluster(hosts)
        first = hosts[1]
        assert "Nothing to do" in first.cfsgate("cluster", "force-quorum").stdout
        hosts.partition([1], [2, 3])
        await_quorum(first, False)
        cluster.wait_for(lambda: "1 of 3 votes, 2 required" in said(first), 30, "its own vote")
        cluster.wait_for(lambda: "missing: n2 (1 vote, since 20" in said(first), 30, "its votes")
        assert "n3 (1 vote, since 20" in said(first)
        refused = first.cfsgate("cluster", "force-quorum", check=False)
        assert refused.returncode == 1 and "n2, n3" in refused.stdout and not quorate(first)

        # What the administrator says is wrong here: the others do run.
        first.cfsgate("cluster", "force-quorum", "--allow", "apart")
        write(first, "alone", "of n1")
        assert "Quorum is forced until" in said(first)
        for number in range(20):
            write(hosts[2], f"together-{number}", "of n2 and n3")
        hosts.heal()
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "n3": 1})
        cluster.wait_for(lambda: machines.status(first)["forced_quorum"]["ended"], 60, "it has ended", every=0.2)
        lost = machines.status(first)["lost_tree"]
        assert lost["entries"] == 1 and lost["winner"] in (2, 3), lost
        text = said(first)
        assert "n1 has unmerged changes to 1 path" in text and "Last forced quorum" in text, text
        assert "of n1" in first.cfsgate("diff", f"@{lost['snapshot']}").stdout
        first.cfsgate("restore", f"alone@{lost['snapshot']}")
        with open(hosts[3].tree + "/alone", encoding="ascii") as file:
            assert file.read() == "of n1"
        first.cfsgate("snapshot", "delete", lost["snapshot"])
        assert machines.status(first)["lost_tree"] is None


@pytest.mark.long
@pytest.mark.seconds(400)
def test_a_forced_quorum_ends_when_it_is_told_to():
    with machines.Machines(2) as hosts:
        make_cluster(hosts)
        first, second = hosts.nodes
        second.kill()
        await_quorum(first, False)
        first.cfsgate("cluster", "force-quorum", "--allow", "apart", "--minutes", "5")
        write(first, "alone", "x")
        # The daemon keeps the time over a restart of its own.
        first.exec("systemctl", "restart", "cfsgated", check=True)
        first.cfsgate("cluster", "force-quorum", "--end")
        await_quorum(first, False)
        hosts.restart(second)
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})


@pytest.mark.seconds(500)
def test_a_forced_quorum_is_not_lost_to_a_change_of_the_ring():
    with machines.Machines(4) as hosts:
        first, second, third, fourth = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        for node in (second, third):
            node.cfsgate("cluster", "join", "n1")
        for node in (second, third):
            node.kill()
        await_quorum(first, False)
        first.cfsgate("cluster", "force-quorum", "--allow", "apart", "--minutes", "30")
        version = machines.status(first)["config_version"]
        for node, words in ((fourth, ("join", "n1")), (first, ("link-priority", "0", "10"))):
            refused = node.cfsgate("cluster", *words, check=False)
            assert refused.returncode == 1 and "with 1 of 3 votes" in refused.stdout, refused.stdout
            assert "cfsgate cluster remove" in refused.stdout, refused.stdout
        assert quorate(first) and machines.status(first)["config_version"] == version

        first.cfsgate("cluster", "remove", "n2", "n3")
        fourth.cfsgate("cluster", "join", "n1")
        machines.agree([first, fourth], {"n1": 1, "n4": 1})


@pytest.mark.seconds(300)
def test_a_node_joins_where_corosync_is_ahead_of_the_tree():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        version = machines.status(first)["config_version"]
        first.exec("sed", "-i", f"s/config_version: {version}/config_version: {version + 5}/", CONF, check=True)
        first.exec("corosync-cfgtool", "-R", check=True)
        cluster.wait_for(lambda: machines.status(first)["config_version"] == version + 5, 60, "it runs with that")
        second.cfsgate("cluster", "join", "n1")
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        assert machines.status(first)["config_version"] > version + 5


def stop_ring(node):
    node.exec("systemctl", "stop", "corosync", check=True)
    # If a request is in flight, libqb takes two seconds to notice that corosync has exited.
    await_quorum(node, False)


def problems(node):
    done = node.cfsgate("doctor", "--json", check=False)
    return [one["text"] for one in json.loads(done.stdout)["findings"] if one["level"] == "problem"]


@pytest.mark.long
@pytest.mark.seconds(500)
def test_a_corosync_that_does_not_start_is_mended():
    with machines.Machines(2) as hosts:
        make_cluster(hosts)
        first, second = hosts.nodes
        with open(first.root + CONF, encoding="ascii") as file:
            good = file.read()

        # One node: its file was edited, and names nobody.
        stop_ring(second)
        version = machines.status(second)["config_version"]
        edited = good.replace(f"config_version: {version}", f"config_version: {version + 5}") \
                     .replace("ring0_addr", "ring0_adr")
        with open(second.root + CONF, "w", encoding="ascii") as file:
            file.write(edited)
        assert second.exec("systemctl", "start", "corosync").returncode != 0
        assert "n2 has no address: ring0_addr is missing" in problems(second)
        second.cfsgate("doctor", "--mend")
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        assert machines.status(first)["config_version"] > version + 5

        # All nodes: the tree has a text with which corosync goes on, and never starts again.
        version = machines.status(first)["config_version"]
        with open(first.root + CONF, encoding="ascii") as file:
            bad = file.read().replace(f"config_version: {version}", f"config_version: {version + 1}")
        write(first, "corosync.conf.new", bad.replace("nodelist {", "nodelist"))
        first.exec("mv", "/etc/pve/corosync.conf.new", "/etc/pve/corosync.conf", check=True)
        cluster.wait_for(lambda: b"nodelist\n" in machines.file_of(second, CONF), 30, "n2 has the bad text")
        for node in hosts.nodes:
            stop_ring(node)
        assert first.exec("systemctl", "start", "corosync").returncode != 0
        done = first.cfsgate("doctor", "--mend").stdout
        assert "skipped /etc/corosync/corosync.conf" in done, done
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        assert "Nothing to do" in first.cfsgate("doctor", "--mend").stdout


def store_edit(hosts, old, new):
    """Edits /etc/pve/corosync.conf by hand, and waits until each node has installed it."""
    text = re.sub(r"(?<=config_version: )\d+", lambda found: str(int(found[0]) + 1),
                  machines.file_of(hosts[1], CONF).decode()).replace(old, new)
    write(hosts[1], "corosync.conf.new", text)
    hosts[1].exec("mv", "/etc/pve/corosync.conf.new", "/etc/pve/corosync.conf", check=True)
    for node in hosts.nodes:
        cluster.wait_for(lambda: machines.file_of(node, CONF).decode() == text, 30, "the edit")


def break_corosync(hosts):
    store_edit(hosts, "quorum {", "quorum")
    for node in hosts.nodes:
        stop_ring(node)
    for node in hosts.nodes:
        await_quorum(node, False)


@pytest.mark.long
@pytest.mark.seconds(300)
def test_a_repair_waits_for_each_node_that_it_restarts():
    with machines.Machines(3) as hosts:
        make_cluster(hosts)
        break_corosync(hosts)
        # n1 and n3 have quorum before n2 joins.
        hosts[2].exec("ip", "rule", "add", "ipproto", "udp", "blackhole", check=True)
        hosts[2].spawn("sh", "-c", "until systemctl is-active corosync; do sleep 0.1; done; sleep 10; "
                       "ip rule del ipproto udp blackhole", log="rule")
        assert "all members" in hosts[3].cfsgate("doctor", "--fix").stdout
        assert all(online for _, online in machines.nodes(hosts[3]).values())
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "n3": 1})


@pytest.mark.long
@pytest.mark.seconds(300)
def test_a_node_that_missed_a_repair_catches_up():
    with machines.Machines(3, catch_up=True) as hosts:
        make_cluster(hosts)
        first, second, third = hosts.nodes
        write(first, "nodes/n1/qemu-server/100.conf", "memory: 512\n")
        break_corosync(hosts)
        second.exec("systemctl", "restart", "cfsgated", check=True)
        assert "guests recover" not in said(second), "n1 is a member"

        second.exec("systemctl", "stop", "cfsgated", check=True)
        failed = third.cfsgate("doctor", "--fix", check=False)
        assert failed.returncode == 1 and "n2 did not join" in failed.stdout
        second.exec("systemctl", "stop", "corosync", check=True)
        third.cfsgate("doctor", "--fix")
        second.exec("systemctl", "start", "cfsgated", check=True)
        differs, = [text for text in problems(second) if "copies of corosync.conf differ" in text]
        assert "cfsgate doctor --fix" in differs and "cp /etc/pve" not in differs
        second.cfsgate("doctor", "--fix")
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1, "n3": 1})


@pytest.mark.long
@pytest.mark.seconds(300)
@pytest.mark.parametrize("copy", ["local", "stored"])
def test_an_old_copy_of_corosync_conf_is_repaired(copy):
    with machines.Machines(1) as hosts:
        node = hosts[1]
        node.cfsgate("cluster", "create", "lab")
        local = pathlib.Path(node.root + CONF)
        old = local.read_text().replace(node.address, "10.99.0.1")
        node.cfsgate("cluster", "link-priority", "0", "7")
        if copy == "local":
            local.write_text(old)
            node.cfsgate("doctor", "--fix")
        else:
            write(node, "corosync.conf", old)
            findings.cure(node, "corosync-conf-differs", "cfsgate doctor --fix")
        assert node.address in local.read_text()
        assert machines.file_of(node, "/etc/pve/corosync.conf").decode() == local.read_text()


@pytest.mark.long
@pytest.mark.seconds(400)
def test_a_node_that_started_with_a_mistyped_address_is_reported():
    with machines.Machines(2) as hosts:
        make_cluster(hosts)
        first, second = hosts.nodes
        give_addresses(hosts.nodes, "10.88.0", "eth0")
        first.cfsgate("cluster", "link-add", "1", *addresses(hosts.nodes, "10.88.0"))
        store_edit(hosts, "10.88.0.2", "10.88.0.22")
        second.exec("systemctl", "restart", "corosync", check=True)
        cluster.wait_for(lambda: len(machines.running_versions(second, ["n1", "n2"])) == 2
                         and quorate(second), 60, "n2 runs the edit")

        def refusal(node):
            done = node.cfsgate("doctor", "--fix", check=False)
            assert done.returncode == 1, done.stdout
            return done.stdout
        assert "no interface of this host has 10.88.0.22" in refusal(second)
        assert "n2 still runs config version" in refusal(first)
        for node in hosts.nodes:
            assert "systemctl restart corosync" in refusal(node)
        second.exec("systemctl", "restart", "corosync", check=True)
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        assert "Nothing to do" in first.cfsgate("doctor", "--fix").stdout


@pytest.mark.seconds(300)
def test_an_edit_of_corosyncs_own_file_is_kept():
    with machines.Machines(1) as hosts:
        node = hosts[1]
        node.cfsgate("cluster", "create", "lab")
        text = machines.file_of(node, CONF).decode()
        with open(node.root + CONF, "w", encoding="ascii") as file:
            file.write(text + "# mine\n")
        node.exec("systemctl", "restart", "cfsgated", check=True)
        assert machines.file_of(node, CONF).decode() == text
        kept = node.exec("sh", "-c", f"cat {CONF}.edited-*", check=True).stdout
        assert kept.endswith("# mine\n")


@pytest.mark.long
@pytest.mark.seconds(900)
def test_help_that_was_killed_is_run_again():
    with machines.Machines(2) as hosts:
        make_cluster(hosts)
        first, second = hosts.nodes
        mend = ("doctor", "--mend")
        number, count = 0, 1
        while number < count:
            number += 1
            stop_ring(second)
            second.exec("sed", "-i", "s/ring0_addr/ring0_adr/", CONF, check=True)
            count = len(steps_of(second, mend))
            killed(second, f"[{number}/", mend)
            machines.agree(hosts.nodes, {"n1": 1, "n2": 1})

        force = ("cluster", "force-quorum", "--allow", "apart")
        for step in ("[1/", "[2/"):
            second.kill()
            await_quorum(first, False)
            killed(first, step, force)
            write(first, "alone", "x")
            hosts.restart(second)
            machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
