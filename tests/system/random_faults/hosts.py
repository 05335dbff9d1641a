# SPDX-License-Identifier: Apache-2.0
"""Nodes that run their daemon as systemd does, and a client beside it."""
import concurrent.futures
import json
import os
import pathlib
import signal
import time

import cfs
from cluster import cluster_lab
from harness import packaged, power_cuts
from random_faults import client

SECONDS = 120
# corosync 3.1 can abort if a QDevice registers while two nodes form their first ring.
COROSYNC_BUG = "votequorum_nodeinfo: Assertion `sender_node != NULL' failed."


def each(action, nodes):
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(action, nodes))


class Node(power_cuts.Node):
    program = None  # cfsgated or pmxcfs
    client = None
    keeper = None

    @property
    def is_cfsgate(self):
        return os.path.basename(self.program) != "pmxcfs"

    @property
    def interfaces(self):
        return ["fuse", "nfs"] if self.is_cfsgate else ["fuse"]

    def start_service(self):
        if self.is_cfsgate:
            packaged.configure(self, packaged.known_to(self.program))
        self.keeper = self.keeper or cfs.Keeper(f"{self.directory}/notify")
        environment = dict(os.environ)
        command, kept = self.keeper.pass_to([self.program, "-f"], environment)
        if not kept and self.mounted():
            self.exec("umount", "-l", self.mount, check=True)
        self.daemon = self.spawn(*command, log="daemon", env=environment, pass_fds=kept)
        self.wait_mounted(SECONDS)

    def check_alive(self):
        assert self.daemon.alive(), f"the daemon of {self.name} has ended by itself"
        assert not self.client or self.client.alive(), self.log("client")

    def _stop_service(self, number):
        self.check_alive()
        self.daemon.end(number, SECONDS)
        if self.is_cfsgate and number != signal.SIGKILL:
            assert self.daemon.wait() == 0, f"the daemon of {self.name} failed as it stopped"

    def restart_service(self, number=None, program=None):
        self._stop_service(number or (signal.SIGUSR1 if self.is_cfsgate else signal.SIGTERM))
        self.cluster.restarts.append((self.name, time.monotonic()))
        self.program = program or self.program
        self.start_service()

    def start_client(self):
        with open(self.cluster.operations_file, "ab") as output:
            self.client = self.spawn(
                "env", f"PYTHONPATH={cfs.HERE}", "/usr/bin/python3", "-SB", "-m", client.__name__,
                self.cluster.load_directory, *self.interfaces, log="client", stdout=output)

    def stop_client(self):
        self.client.end(signal.SIGTERM, SECONDS)
        assert self.client.wait() == 0, self.log("client")
        self.client = None

    def power_on(self):
        """The client is already trying when corosync starts."""
        self.boot()
        self.start_service()
        self.start_client()
        self.start_corosync()

    def shut_down(self):
        """In the order of the units. The client works until it is refused."""
        for process in filter(None, (self.qdevice, self.corosync)):
            process.end(signal.SIGTERM, SECONDS)
        self.client.end(seconds=SECONDS)
        self.client = None
        self._stop_service(signal.SIGTERM)
        self.kill()

    def drop_descriptors(self):
        """A process that waits for the mount cannot die while they are kept."""
        keeper, self.keeper = self.keeper, None
        if keeper:
            keeper.close()

    def kill(self):
        self.drop_descriptors()
        super().kill()

    def can_write(self):
        """Also a read barrier, and one that pmxcfs has too."""
        return not cfs.errno_of(cfs.write, f"{self.tree}/probe.tmp.{self.number}", b"x")

    def start_corosync(self):
        try:
            super().start_corosync()
        except cluster_lab.LabError:
            if self.corosync.alive():
                raise
            self._restart_corosync_after_its_bug()

    def _restart_corosync_after_its_bug(self):
        assert self.log("corosync").rstrip().endswith(COROSYNC_BUG), self.log("corosync")
        print(f"    corosync aborted on {self.name}: {COROSYNC_BUG}", flush=True)
        if self.qdevice:
            self.qdevice.end()
        self.start_corosync()

    def check_corosync(self):
        if not self.corosync.alive():
            self._restart_corosync_after_its_bug()

    def is_in_group_of(self, count):
        self.check_alive()
        members = cfs.read(f"{self.tree}/.members")
        return members.count(b'"online": 1') == count and self.can_write()


class Cluster(power_cuts.Cluster):
    """Two nodes get a QDevice. The clients write the HA heartbeats, because the usual agents would
    wait two minutes for their locks after each boot."""
    node_class = Node

    def __init__(self, count, program):
        super().__init__(count, agents=False, qdevice=count == 2)
        for node in self.nodes:
            node.program = program
        self.load_directory = None
        self.restarts = []
        self.operations_file = pathlib.Path(self.directory, "logs/operations")

    def abort(self):
        super().abort()
        each(Node.drop_descriptors, self.nodes)

    def down(self):
        self.abort()
        super().down()

    def operations(self):
        *lines, _unfinished = self.operations_file.read_text().split("\n")
        return [client.Operation(*fields) for fields in json.loads(f"[{','.join(lines)}]")]

    def settle(self, nodes):
        def is_settled():
            for node in nodes:
                node.check_corosync()
            return all(node.is_in_group_of(len(nodes)) for node in nodes)
        cfs.wait_for(is_settled, f"{[node.name for node in nodes]} form a writable group", SECONDS,
                     every=0.1)

    def await_progress(self, nodes, since):
        """Until these nodes have saved in each way, through each interface."""
        wanted = {(node.name, interface, kind) for node in nodes for interface in node.interfaces
                  for kind in ("rename", "append", "overwrite", "read")}

        def is_done():
            for node in nodes:
                node.check_alive()
            return wanted <= {(one.node, one.interface, one.kind) for one in self.operations()
                              if one.result == client.OK and one.begin > since}
        cfs.wait_for(is_done, "every client makes progress", SECONDS, every=0.2)
