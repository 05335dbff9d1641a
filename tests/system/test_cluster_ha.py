# SPDX-License-Identifier: Apache-2.0
"""Changes of a cluster whose nodes would reset themselves, because high availability is active on them.

At the end of each cluster the agents' own words are judged: no host would have been fenced."""
import json
import signal

import pytest

import cluster
import ha_agents
import machines
from test_ha import wait_held

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

UNITS = ("pve-ha-lrm", "pve-ha-crm")
MANAGER_LOCK = "ha_manager_lock"


class Hosts(machines.Machines):
    """A host that has left has its own tree, so its locks are judged apart from the cluster's."""

    agents_outside = frozenset()  # (node name, process ID)

    def agents_said(self):
        for line in super().agents_said():
            if line.startswith("{"):
                event = json.loads(line)
                if (event["node"], event["process"]) in self.agents_outside:
                    event["lock"] = f"{event['node']}:{event['lock']}"
                yield json.dumps(event)


def write(node, path, text):
    with open(f"{node.tree}/{path}", "w", encoding="ascii") as file:
        file.write(text)


def state_of(node):
    try:
        with open(f"{node.tree}/nodes/{node.name}/lrm_status", encoding="ascii") as file:
            return json.load(file)["state"]
    except FileNotFoundError:
        return None


def processes(node):
    """Of its agents that run, by their ids there."""
    found = set()
    for unit in UNITS:
        if node.exec("systemctl", "is-active", unit).returncode == 0:
            found.add(node.exec("cat", f"/run/units/{unit}.pid", check=True).stdout)
    return found


@pytest.mark.seconds(600)
def test_agents_rest_while_the_ring_could_part():
    with Hosts(3) as hosts:
        first, _, third = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        for node in hosts.nodes[1:]:
            node.cfsgate("cluster", "join", "n1")
        first.exec("mkdir", "-p", "/etc/pve/ha", check=True)
        write(first, "ha/resources.cfg", "vm: 100\n\tstate started\n")
        for node in hosts.nodes:
            node.exec("systemctl", "start", *UNITS, check=True)
        cluster.wait_for(lambda: all(state_of(node) == "active" for node in hosts.nodes), 60, "active agents")
        before = [processes(node) for node in hosts.nodes]

        first.cfsgate("cluster", "votes", "n1", "2")  # the ring stays: nobody is asked
        with open(f"{first.tree}/corosync.conf", encoding="ascii") as file:
            text = file.read()
        write(first, "edited", text.replace("  version: 2", "  version: 2\n  token: 4000"))
        change = ("cluster", "edit", "--file", "/etc/pve/edited")
        refused = first.cfsgate(*change, check=False)
        assert refused.returncode == 1 and "--stop-ha" in refused.stdout and "n1, n2, n3" in refused.stdout
        assert [processes(node) for node in hosts.nodes] == before

        # A change that is taken back wakes them too.
        printed = machines.run_until(first, signal.SIGINT, "apply corosync.conf", *change, "--rest-ha")
        assert "All changes were rolled back" in printed
        woken = [processes(node) for node in hosts.nodes]
        assert all(len(one) == 2 and not one & other for one, other in zip(woken, before))

        # After a kill they rest until the same command runs again.
        machines.run_until(first, signal.SIGKILL, "apply corosync.conf", *change, "--rest-ha")
        assert not any(processes(node) for node in hosts.nodes)
        first.cfsgate(*change, "--stop-ha")
        assert all(len(processes(node)) == 2 for node in hosts.nodes)
        assert "4000" in third.exec("corosync-cmapctl", "-g", "totem.token").stdout

        refused = third.cfsgate("cluster", "leave", check=False)
        assert refused.returncode == 1 and "--stop-ha" in refused.stdout
        third.cfsgate("cluster", "leave", "--rest-ha")
        assert machines.nodes(first) == {"n1": (2, True), "n2": (1, True)}

        # Both sides have a manager again. A lock that an agent took as it stopped must expire first.
        hosts.agents_outside = {(third.name, int(process)) for process in processes(third)}
        assert len(hosts.agents_outside) == len(UNITS), "leave did not restart the HA services on n3"
        seconds = ha_agents.FREE_WITHIN + 30
        _, taken = wait_held(hosts, f"n3:{MANAGER_LOCK}", seconds=seconds)
        wait_held(hosts, MANAGER_LOCK, since=taken, seconds=seconds)
