# SPDX-License-Identifier: Apache-2.0
"""Nodes that run their daemon as systemd does, and a client beside it."""
import concurrent.futures
import json
import os
import pathlib
import re
import signal
import time

import cfs
from harness import packaged, power_cuts, services
from random_faults import client
from random_faults.expected import Absence, Manner

SECONDS = 120
JOINED = re.compile(rb"dcdb.*members: \d")  # pmxcfs logs this too


def each(action, nodes):
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(action, nodes))


class Node(services.Node, power_cuts.Node):
    program = None  # cfsgated or pmxcfs
    client = None
    open_files_client = None
    absence = None  # the latest
    kills_since_boot = 0
    most_kills_in_one_boot = 0

    @property
    def is_cfsgate(self):
        return os.path.basename(self.program) != "pmxcfs"

    @property
    def interfaces(self):
        return ["fuse", "nfs"] if self.is_cfsgate else ["fuse"]

    def start_service(self):
        if self.is_cfsgate:
            packaged.configure(self, packaged.known_to(self.program))
        super().start_service(self.program, "-f")

    def check_alive(self):
        assert self.daemon.alive(), f"the daemon of {self.name} has ended by itself"
        for process in filter(None, (self.client, self.open_files_client)):
            assert process.alive(), self.log("client")

    def _stop_service(self, number):
        self.check_alive()
        self.daemon.end(number, SECONDS)
        self.kills_since_boot += number == signal.SIGKILL
        self.most_kills_in_one_boot = max(self.most_kills_in_one_boot, self.kills_since_boot)
        if self.is_cfsgate and number != signal.SIGKILL:
            assert self.daemon.wait() == 0, f"the daemon of {self.name} failed as it stopped"

    def _leave(self, manner, end_process):
        self.absence = Absence(self.name, manner, time.monotonic())
        self.cluster.absences.append(self.absence)
        end_process()
        self.absence.exited = time.monotonic()

    def _return(self, start_process):
        """The absence lasts until the daemon has joined its group, before the state sync."""
        with open(self.log_path("daemon"), "rb") as log:
            log.seek(0, os.SEEK_END)
            lines = bytearray()

            def has_joined():
                self.check_alive()
                lines.extend(log.read())
                return JOINED.search(lines)
            start_process()
            cfs.wait_for(has_joined, f"the daemon of {self.name} joins", SECONDS, every=0.02)
        self.absence.end = time.monotonic()

    def interrupt_service(self, manner):
        hands_over = manner == Manner.HANDOVER and self.is_cfsgate
        number = (signal.SIGKILL if manner == Manner.KILL
                  else signal.SIGUSR1 if hands_over else signal.SIGTERM)
        self._leave(manner, lambda: self._stop_service(number))
        if manner == Manner.STOP:
            self.drop_descriptors()

    def resume_service(self):
        self._return(self.start_service)

    def restart_service(self, manner=Manner.HANDOVER, program=None):
        self.interrupt_service(manner)
        self.program = program or self.program
        self.resume_service()

    def _stop_corosync(self, number):
        processes = (self.qdevice, self.corosync)
        for process in filter(None, reversed(processes) if number == signal.SIGKILL else processes):
            process.end(number, SECONDS)
        self.qdevice = self.corosync = None

    def interrupt_corosync(self, number):
        self._leave(Manner.COROSYNC, lambda: self._stop_corosync(number))

    def resume_corosync(self):
        self._return(self.start_corosync)

    def start_client(self):
        with open(self.cluster.operations_file, "ab") as output:
            self.client = self.spawn(
                "env", f"PYTHONPATH={cfs.HERE}", "/usr/bin/python3", "-SB", "-m", client.__name__,
                self.cluster.load_directory, *self.interfaces, log="client", stdout=output)
        if self.cluster.open_files:
            self.open_files_client = self.cluster.open_files.spawn_client(self)

    def stop_client(self):
        self.client.end(signal.SIGTERM, SECONDS)
        assert self.client.wait() == 0, self.log("client")
        self.client = None

    def power_on(self):
        """The client is already trying when corosync starts."""
        self.boot()
        self.kills_since_boot = 0
        self.start_service()
        self.start_client()
        self.start_corosync()

    def shut_down(self):
        """In the order of the units. The client works until it is refused."""
        self._stop_corosync(signal.SIGTERM)
        for process in filter(None, (self.client, self.open_files_client)):
            process.end(seconds=SECONDS)
        self.client = self.open_files_client = None
        self._stop_service(signal.SIGTERM)
        self.kill()

    def can_write(self):
        """Also a read barrier, and one that pmxcfs has too."""
        return not cfs.errno_of(cfs.write, f"{self.tree}/probe.tmp.{self.number}", b"x")

    def start_corosync(self):
        """Cluster.settle() starts the QDevice."""
        self.corosync = self.spawn("corosync", "-f", log="corosync")

    def check_corosync(self):
        assert self.corosync.alive(), f"corosync of {self.name} has ended: {self.log('corosync')}"

    def is_in_group_of(self, count):
        self.check_alive()
        self.check_corosync()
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
        self.open_files = None  # the current fault's open_files.load.Load, if it has one
        self.absences = []
        self.operations_file = pathlib.Path(self.directory, "logs/operations")
        self._operations, self._parsed_bytes = [], 0

    def abort(self):
        super().abort()
        each(Node.drop_descriptors, self.nodes)

    def down(self):
        self.abort()
        super().down()

    def forget_operations(self):
        self.operations_file.write_text("")
        self.absences, self._operations, self._parsed_bytes = [], [], 0

    def operations(self):
        with open(self.operations_file, "rb") as file:
            file.seek(self._parsed_bytes)
            *lines, _unfinished = file.read().split(b"\n")
        self._parsed_bytes += sum(len(line) + 1 for line in lines)
        self._operations += (client.Operation(*json.loads(line)) for line in lines)
        return self._operations

    def _start_qdevices_of(self, nodes):
        """corosync 3.1 can abort if a QDevice registers while the ring is forming."""
        missing = [node for node in nodes if not node.qdevice]
        if missing:
            self.wait_ring([node.number for node in nodes], seconds=SECONDS)
        for node in missing:
            node.qdevice = node.spawn("corosync-qdevice", "-f", log="qdevice")
        for node in missing:
            cfs.wait_for(lambda: node.exec("corosync-quorumtool", "-l").stdout.count(" A,V,")
                         == len(nodes), f"the QDevice votes for {node.name}", SECONDS, every=0.05)

    def settle(self, nodes):
        if self.options["qdevice"]:
            self._start_qdevices_of(nodes)
        cfs.wait_for(lambda: all(node.is_in_group_of(len(nodes)) for node in nodes),
                     f"{[node.name for node in nodes]} form a writable group", SECONDS, every=0.1)

    def await_progress(self, nodes, since):
        """Until these nodes have saved in each way, through each interface. The counter waits for
        its lock's holder, so it must advance only if all nodes are present."""
        wanted = {(node.name, interface, kind) for node in nodes for interface in node.interfaces
                  for kind in ("rename", "append", "overwrite", "read")}

        def is_done():
            for node in nodes:
                node.check_alive()
            done = {(one.node, one.interface, one.kind) for one in self.operations()
                    if one.result == client.OK and one.begin > since}
            has_counted = any(kind == "increment" for _, _, kind in done)
            return wanted <= done and (has_counted or len(nodes) < len(self.nodes))
        cfs.wait_for(is_done, "every client makes progress", SECONDS, every=0.05)
