# SPDX-License-Identifier: Apache-2.0
"""The output and exit codes of `pvecm`, which monitoring checks parse."""
import pathlib
import re
import subprocess

import pytest

import cfs
import cluster
import machines
from harness import prerequisites, proxmox_tools

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

OURS = "/run/pvecm"
SAMPLE = """totem {
    cluster_name: debian
}
nodelist {
    node {
        name: node1
        nodeid: 1
        ring0_addr: 127.0.0.1
    }
}
"""
STANDALONE = ("Error: Corosync config '/etc/pve/corosync.conf' does not exist - "
              "is this node part of a cluster?\n")


def install_ours(node):
    node.exec("ln", "-s", cfs.program("cfsgate"), OURS, check=True)


def call(node, line, program=OURS):
    done = node.exec(program, *line.split())
    return done.returncode, done.stdout


def test_standalone_host_and_cluster():
    with machines.Machines(1) as hosts:
        node = hosts[1]
        install_ours(node)
        sample = pathlib.Path(node.root + "/etc/corosync/corosync.conf")
        sample.parent.mkdir(exist_ok=True)
        sample.write_text(SAMPLE)
        for line in ("status", "nodes", "expected 1"):
            assert call(node, line) == (2, STANDALONE)
        node.exec("systemctl", "stop", "cfsgated", check=True)
        assert call(node, "status") == (2, STANDALONE)
        node.exec("systemctl", "start", "cfsgated", check=True)
        sample.unlink()

        assert call(node, "create lab")[0] == 0
        assert call(node, "create other")[0] == 255
        code, output = call(node, "stat")
        assert code == 0 and re.search(r"^Name: +lab\n.*^Quorate: +Yes$", output, re.M | re.S)
        code, output = call(node, "nodes")
        assert code == 0 and output.splitlines()[4].split() == ["1", "1", "n1", "(local)"]
        assert call(node, "e 1") == (0, "")
        assert call(node, "expected 0")[0] == 255
        assert call(node, "updatecerts --silent") == (0, "")
        assert pathlib.Path(node.tree, "nodes/n1/pve-ssl.pem").exists()


def test_the_man_page_has_every_command_and_option(tmp_path):
    program = tmp_path / "pvecm"
    program.symlink_to(cfs.program("cfsgate"))
    described = subprocess.check_output([program, "help", "--verbose"], text=True)
    page = pathlib.Path(cluster.REPOSITORY, "docs/man/pvecm.1.in").read_text().replace("\\-", "-")
    commands = re.findall(r"^pvecm ((?:[a-z]+ )+)", described, re.M)
    assert len(commands) == 15
    for command in commands:
        assert re.search(rf'^\.B[IR]? "?{command.strip()}\b', page, re.M), command

    def options(text):
        return set(re.findall(r"--([a-z][\w-]*)", re.sub(r"link\d", "link", text)))
    assert options(page) == options(described) | {"dry-run", "json"}


def compare(node, line, lines=None):
    """Compares the exit codes and the output, or its first `lines` lines."""
    def result(program):
        code, output = call(node, line, program)
        kept = [one for one in output.splitlines() if not one.startswith(("setlogsock", "Date:"))]
        return code, kept[:lines]
    assert result(OURS) == result("/usr/bin/pvecm"), line


@pytest.mark.pmxcfs
@pytest.mark.needs(prerequisites.proxmox_tools)
@pytest.mark.seconds(600)
def test_against_proxmox_ve():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        install_ours(first)
        proxmox_tools.install(first)
        for line in ("status", "nodes", "expected 1", "apiver"):
            compare(first, line)
        first.cfsgate("cluster", "create", "lab")
        second.cfsgate("cluster", "join", "n1", "--allow", "latency", "--allow", "loss")
        for line in ("status", "st", "n", "expected 2", "status x", "status -foo", "delnode",
                     "add n2 --f", "add n2 -VOTES", "up --force=2", "help --verbose 0 addn",
                     "create --clustername x"):
            compare(first, line)
        for line in ("", "nosuch", "ad", "qdevice", "q x", "--help", "expected 0", "help x"):
            compare(first, line, lines=1)

        def synopses(program):
            lines = call(first, "", program)[1].splitlines()
            return {line for line in lines if "pvecm" in line}
        assert synopses(OURS) - synopses("/usr/bin/pvecm") == {"       pvecm ca rotate "}
        assert synopses("/usr/bin/pvecm") <= synopses(OURS)

        second.kill()
        cluster.wait_for(lambda: first.ring() == (False, 1), 60, "the first node loses quorum")
        for line in ("status", "nodes"):
            compare(first, line)
        first.exec("systemctl", "stop", "corosync", check=True)
        for line in ("status", "nodes", "expected 1"):
            compare(first, line)
