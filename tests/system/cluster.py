# SPDX-License-Identifier: Apache-2.0
"""Clusters for tests: the nodes of scripts/cluster, with the daemon under test.

    with cluster.Cluster(3) as ring:
        ring.start_daemons()
        ring[1].tree        # /etc/pve of node 1, as a path from here

Defaults are knet with a key, as in real clusters, with times that let rings form and fail early. See Cluster and
Node in scripts/lib/cluster_lab.py, and docs/internals/testing.md.

On every node runs a stand-in for the high-availability services (ha_agents.py). At the end of the block
their longest gap is reported, and it fails if a host would have been fenced.
"""
import contextlib
import glob
import os
import pathlib
import re
import shlex
import signal
import sys

import cfs
import ha_agents
from harness import node as interface
from harness import packaged, prerequisites

REPOSITORY = os.path.dirname(os.path.dirname(cfs.HERE))
sys.path.insert(0, os.path.join(REPOSITORY, "scripts", "lib"))

# pylint: disable=wrong-import-position,unused-import
import cluster_lab  # noqa: E402
from cluster_lab import DISK, QNETD, LabError, Process, forking, wait_for  # noqa: E402,F401


SANITIZER_REPORT = re.compile(r"(?:(?:ERROR|WARNING): \w+Sanitizer|: runtime error:).{0,50000}", re.DOTALL)
ha_reports = []  # a line for each cluster that was up, for the end of the run


def why_not():
    """The reason for which no cluster can run here, or nothing: for pytest.mark.needs."""
    if os.geteuid() != 0:
        return "a cluster of namespaces needs root"
    missing = cluster_lab.missing_packages(qdevice=True)
    return f"missing packages: {' '.join(missing)}" if missing else None


class Node(cluster_lab.Node, interface.Node):
    """Commands return their standard error as part of their output."""

    def boot(self):
        super().boot()
        self.apply_settings()

    def apply_settings(self):
        if self.cluster.settings:
            packaged.configure(self, self.cluster.settings)
            packaged.receive_audit_log(self)

    def shell(self, script, data=""):
        directory = shlex.quote(os.path.dirname(cfs.program("cfsgate")))
        return self.exec("bash", "-ec", f"PATH={directory}:$PATH; {script}", input=data, timeout=200)

    def cfsgate(self, *words, check=True):
        return interface.checked(self.exec(cfs.program("cfsgate"), *words), check)

    def read(self, path):
        return pathlib.Path(self.tree, path).read_text()


class Cluster(cluster_lab.Cluster):
    """`daemon`: further arguments of cfsgated. `agents`: whether the stand-in for the high-availability
    services runs. `settings`: the daemons' defaults. Options of corosync as in cluster_lab.DEFAULTS.

    While it is up it is in cfs.live: a failed test shows its logs, and one that hangs loses it.
    """

    node_class = Node

    def __init__(self, count=3, daemon=(), agents=True, settings=packaged.SETTINGS, **options):
        prerequisites.before_mounting()
        self.settings = settings
        self.with_agents = agents
        self.agents = {}
        daemon_command = options.pop("daemon_command", None)
        if daemon_command is None and cfs.find_program("cfsgated"):
            daemon_command = [cfs.program("cfsgated"), "--foreground", *daemon]
        super().__init__(count, daemon_command or (), **options)

    @property
    def mount(self):
        """For the heading of its logs."""
        return f"{cluster_lab.MOUNT} of {len(self.nodes)} nodes"

    def log(self):
        return self.logs()

    def up(self):
        cfs.live.append(self)
        super().up()

    def down(self):
        if self in cfs.live:
            cfs.live.remove(self)
        super().down()

    def abort(self):
        """Power off, everywhere. Whoever waits for something in a node gets an error."""
        for node in list(self.all.values()):
            if node.init:
                node.init.send(signal.SIGKILL)

    def __exit__(self, kind, error, trace):
        verdict = ha_agents.judge(self.agents_said())
        reports = self.sanitizer_reports()
        super().__exit__(kind, error, trace)
        assert not reports, reports
        if verdict.where:
            ha_reports.append(f"longest gap of a lock {verdict.longest_gap:.1f} s ({verdict.where})")
        assert kind or not verdict.problems, verdict.problems

    def sanitizer_reports(self):
        """A daemon that fails as it stops would otherwise go unnoticed."""
        found = (SANITIZER_REPORT.search(node.log("daemon", sys.maxsize)) for node in self.nodes)
        return "\n".join(report[0] for report in found if report)

    def daemon_started(self, node):
        running = self.agents.get(node.number)
        if self.with_agents and not (running and running.alive()):
            self.agents[node.number] = node.spawn("/usr/bin/python3", "-ES", ha_agents.__file__,
                                                  log="agents")

    def agents_said(self):
        logs = os.path.join(self.directory, "logs")
        for name in glob.glob(f"{logs}/agents-*.log") + glob.glob(f"{logs}/pve-ha-*.log"):
            with open(name, encoding="utf-8", errors="replace") as file:
                yield from file

    @contextlib.contextmanager
    def quiet(self):
        """Inside, nobody but the test changes the tree. For some seconds at most."""
        agents = [agent for agent in self.agents.values() if agent.alive()]

        def keeper(agent, state):
            """nsenter stops with its child, and when it goes on it wakes the child once more."""
            return not agent.alive() or cfs.process_state(agent.popen.pid) == state

        def standing(agent):
            return keeper(agent, "T") and cfs.thread_states(agent.pid) <= {"T"}
        try:
            for agent in agents:
                agent.send(signal.SIGSTOP)
            wait_for(lambda: all(standing(agent) for agent in agents), 30, "the agents stand still")
            yield
        finally:
            for agent in agents:
                agent.send(signal.SIGCONT)
            wait_for(lambda: all(keeper(agent, "S") for agent in agents), 30, "the agents go on")

    def start_daemons(self):
        """On all nodes that are on; returns when each has mounted."""
        starting = [node for node in self.nodes if node.on()]
        for node in starting:
            node.start_daemon(wait=False)
        for node in starting:
            node.wait_mounted()
