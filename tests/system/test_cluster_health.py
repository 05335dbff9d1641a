# SPDX-License-Identifier: Apache-2.0
"""Cluster commands check their result, and findings about the network and about absent nodes."""
import json
import pathlib
import re
import signal

import pytest

import cfs
import cluster
import machines
from harness import findings
from harness.forks import await_group, content, save
from test_cluster_witness import line_of

pytestmark = [pytest.mark.long, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(600)]


def create(first, second):
    first.cfsgate("cluster", "create", "lab")
    second.cfsgate("cluster", "join", "n1", "--allow", "latency", "--allow", "loss")


def has_vote(node):
    flags = machines.status(node)["votes"]["device_flags"]
    return flags and flags["alive"] and flags["casts_vote"]


def test_an_edit_keeps_the_vote_of_the_qdevice():
    with machines.Machines(3) as hosts:
        first, second, server = hosts.nodes
        create(first, second)
        server.exec("mkdir", "-p", "/etc/corosync/qnetd", check=True)
        token = line_of(server, "lab")
        server.spawn("corosync-qnetd", "-f", log="qnetd")
        first.cfsgate("cluster", "qdevice-setup", "-", input=token + "\n")
        before = content(first, "corosync.conf")

        def attempt(text, *options):
            pathlib.Path(first.root + "/run/edited").write_text(text)
            return first.cfsgate("cluster", "edit", "--file", "/run/edited", *options, check=False)

        def edit(text):
            done = attempt(text, "--allow", "outdated")
            assert "restart corosync-qdevice" not in done.stdout, done.stdout
            assert has_vote(first), done.stdout
            assert first.exec("corosync-quorumtool", "-l").stdout.count(" A,V,") == 2, done.stdout
            return done

        heuristics = ("model: net\n    heuristics {{\n      exec_true: /bin/true\n"
                      "      interval: {}\n      mode: on\n    }}")
        for old, new in [("model: net", heuristics.format(30)),  # it exits at the reload
                         (f"host: {server.address}", "host: 10.77.0.99")]:  # at its next start
            done = edit(before.replace(old, new))
            assert done.returncode == 1, done.stdout
            assert "All changes were rolled back" in done.stdout, done.stdout
        done = attempt(before.replace("model: net", heuristics.format(30000)))
        assert done.returncode == 1 and "--allow outdated" in done.stdout, done.stdout
        done = edit(before.replace("model: net", heuristics.format(30000)))
        assert done.returncode == 0, done.stdout

        without = re.sub(r"(?ms)^  device {.*?^  }\n", "", before)
        done = attempt(without)
        assert done.returncode == 1 and "changes the section quorum" in done.stdout, done.stdout
        done = attempt(without, "--allow", "outdated", "--dry-run")
        assert done.returncode == 0 and "restart" not in done.stdout, done.stdout

        # On n2, corosync-qdevice exits at once whenever it is started again.
        findings.run(second, "mount --bind /bin/false $(command -v corosync-qdevice)")
        done = attempt(before, "--allow", "outdated")
        assert "The rollback is incomplete" in done.stdout, done.stdout
        assert "does not vote for n2 (NR)" in done.stdout and has_vote(first), done.stdout
        findings.run(second, "umount $(command -v corosync-qdevice);"
                     + re.search(r"then run: (.*?)\)", done.stdout)[1])
        cfs.wait_for(lambda: has_vote(second), "the QDevice votes for n2", 30, every=0.2)
        assert edit(before).returncode == 0

        second.kill()
        cfs.wait_for(lambda: not machines.nodes(first)["n2"][1] and has_vote(first)
                     and machines.status(first)["quorate"] and not any(
                         link["connected"] and link["node"] == 2
                         for link in machines.status(first)["links"]),
                     "n1 has quorum through the QDevice", 60, every=0.5)
        await_group(first)
        done = attempt(before.replace("model: net", heuristics.format(30)), "--allow", "outdated")
        assert "would lose quorum" in done.stdout, done.stdout
        assert has_vote(first) and machines.status(first)["quorate"]


def mentions_after(node, *words):
    """The command's warnings about files, which its dry run must have printed too."""
    def warnings(*options):
        printed = node.cfsgate("cluster", *words, "--json", *options).stdout
        found = json.loads(printed[printed.index("{\n"):])["warnings"]
        return [warning for warning in found if "still contain" in warning]
    predicted = warnings("--dry-run")
    assert warnings() == predicted
    return predicted


def test_remove_names_the_files_that_still_mention_the_node():
    with machines.Machines(1) as hosts:
        node = hosts[1]
        node.cfsgate("cluster", "create", "lab")
        for path, text in {"status.cfg": "comment moved%0Adead", "c.cfg": "deadline",
                           "nodes/dead/config": "description: dead",
                           "storage.cfg": "dir: d\n\tnodes n1,dead\n"}.items():
            save(node, path, text)
        findings.run(node, "echo dead.example.org >/etc/mailname")
        in_tree, on_host = mentions_after(node, "remove", "dead", "--keep-keys")
        assert in_tree.endswith(": status.cfg") and on_host.endswith(": /etc/mailname")


def test_what_commands_leave_behind():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        create(first, second)
        for path, text in {"other/a.cfg": "target=n2.example.org", "priv/b": "root@n2",
                           "c.cfg": "n22 an2 n2-new",
                           "storage.cfg": "dir: d\n\tnodes n2\n"}.items():
            save(first, path, text)
        (warning,) = mentions_after(second, "rename-node", "n2", "n2-new")
        assert {"other/a.cfg", "priv/b"} <= set(warning.split(": ")[-1].split(", "))
        assert not re.search(r"\bc\.cfg|storage\.cfg", warning)

        printed = machines.run_until(second, signal.SIGTERM, "keys and certificates",
                                     "cluster", "leave")
        assert "remain in effect" in printed, printed
        with findings.shown(second, "operation-unfinished") as finding:
            assert finding["severity"] == "problem"
            assert finding["commands"] == ["cfsgate cluster leave"]
            second.cfsgate("cluster", "leave")


def test_a_standalone_daemon_beside_a_voting_corosync():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        second.write_corosync_conf(content(first, "corosync.conf").replace("n1", "n2")
                                   .replace(first.address, second.address))
        findings.run(second, "corosync-keygen; systemctl start corosync")
        with findings.shown(second, "standalone-in-cluster") as finding:
            for command in finding["commands"]:
                findings.run(second, command)


def test_a_node_that_may_be_off():
    with cluster.Cluster(3, agents=False) as ring:
        ring.start_daemons()
        await_group(*ring.nodes)
        save(ring[1], "nodes/n3/qemu-server/100.conf", "memory: 512\n")
        ring[3].kill()
        with findings.shown(ring[1], "node-offline", about="n3"):
            save(ring[2], "nodes/n3/may-be-off", "")
        assert "offline, as allowed" in findings.run(ring[1], "cfsgate status")
        save(ring[1], "ha/resources.cfg", "vm: 100\n\tstate started\n")
        with findings.shown(ring[1], "node-offline", about="n3"):
            save(ring[1], "ha/resources.cfg", "vm: 100\n\tstate stopped\n")
        ring[2].kill()
        assert "n3 (1 vote" in findings.await_report(ring[1], "no-quorum")["summary"]
        assert "may be outdated" in findings.run(ring[1], "cfsgate backup /run/backup 2>&1")


def test_a_link_that_flaps():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        create(first, second)
        for node in hosts.nodes:
            node.exec("ip", "addr", "add", f"10.88.0.{node.number}/24", "dev", "eth0", check=True)
        first.cfsgate("cluster", "link-add", "1", "n1=10.88.0.1", "n2=10.88.0.2")

        def await_link(up):
            sample = f'cfsgate_link_up{{node="n2",link="1"}} {up}'
            cfs.wait_for(lambda: sample in first.cfsgate("metrics").stdout, sample, 60, every=0.5)

        await_link(1)
        for _ in range(4):
            assert findings.current(first, "network-unstable") == []
            for verb, up in (("add", 0), ("del", 1)):
                second.exec("ip", "route", verb, "blackhole", "10.88.0.1", check=True)
                await_link(up)
        metrics = first.cfsgate("metrics").stdout
        assert re.search(r'^cfsgate_link_flaps_total\{node="n2",link="1"} [4-9]', metrics, re.M)
        with findings.shown(first, "network-unstable", about="n1") as finding:
            assert "link 1 to n2" in finding["summary"] and "link 0" not in finding["summary"]
            first.exec("systemctl", "restart", "cfsgated", check=True)
