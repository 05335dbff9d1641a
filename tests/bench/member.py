#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Does in a node what the services of Proxmox VE do.

Each line of input names a method of Services and its arguments. The answer is a line with the
duration of each operation in milliseconds.
"""
import itertools
import json
import os
import random
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))
import cfs  # noqa: E402
import ipc_client  # noqa: E402
from random_faults.client import Fuse, Nfs  # noqa: E402

GUESTS_PER_NODE = 100
STORAGES = 8
TASKS = 50
LISTS_PER_CONNECTION = 20


def timed(action, *arguments):
    begin = time.perf_counter()
    action(*arguments)
    return 1000 * (time.perf_counter() - begin)


class Services:
    def __init__(self):
        self.node = socket.gethostname()
        self.first_guest = 100 + int(self.node[1:]) - 1
        self.client = ipc_client.Client()
        self.files = {"fuse": Fuse(), "nfs": Nfs()}
        self.reader = None
        self.further_clients = []
        # RRD files accept one update for each second.
        self.clock = itertools.count(int(time.time()))

    def task(self):
        return (f"UPID:{self.node}:{random.getrandbits(24):08X}:{random.getrandbits(28):08X}:"
                f"{int(time.time()):08X}:qmstart:{random.randrange(100, 10000)}:root@pam:")

    def status(self, guests=GUESTS_PER_NODE):
        """One round of pvestatd: an update for each guest, and ten more."""
        now = next(self.clock)

        def numbers(count):
            return ":".join(str(random.randrange(10 ** 9)) for _ in range(count))
        updates = [(f"rrd/pve-vm-9.0/{1000 * self.first_guest + number}",
                    f"100:guest:running:0:{now}:{numbers(17)}")
                   for number in range(int(guests))]
        updates += [(f"rrd/pve-storage-9.0/{self.node}/storage{number}", f"{now}:{numbers(2)}")
                    for number in range(STORAGES)]
        updates += [(f"rrd/pve-node-9.0/{self.node}", f"100::{now}:{numbers(19)}"),
                    ("kv/static-info", json.dumps({"cpus": 8, "memory": 1 << 36}))]
        return [timed(lambda: [self.client.set(*update) for update in updates])]

    def read(self):
        """What an API request reads: the versions, the guest list and a configuration."""
        path = f"nodes/{self.node}/qemu-server/{self.first_guest}.conf"
        return [timed(lambda: (self.client.ask(1), self.client.ask(3), self.client.config(path)))]

    def guests(self):
        return [timed(self.client.ask, 3)]

    def heartbeat(self):
        status = {"mode": "active", "state": "active", "results": {}, "timestamp": next(self.clock)}
        return [timed(cfs.replace, f"/etc/pve/nodes/{self.node}/lrm_status",
                      json.dumps(status).encode())]

    def save(self):
        content = b"memory: 8192\ndescription: " + os.urandom(500).hex().encode() + b"\n"
        return [timed(cfs.replace,
                      f"/etc/pve/nodes/{self.node}/qemu-server/{self.first_guest}.conf",
                      content)]

    def save_bytes(self, interface, size):
        files, temporary = self.files[interface], f"bench.cfg.tmp.{os.getpid()}"
        text = os.urandom(int(size) // 2).hex()
        return [timed(lambda: (files.write(temporary, text), files.rename(temporary, "bench.cfg")))]

    def read_saved(self, interface):
        """By a C program, because Python needs as long for an NFS call as the server."""
        self.reader = self.reader or subprocess.Popen(
            [cfs.program("nfs_load"), "read"], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE)
        print(interface, "bench.cfg", file=self.reader.stdin, flush=True)
        return [float(self.reader.stdout.readline())]

    def connect(self, count):
        """Keeps that many further IPC connections, which have used all of their buffers."""
        self.further_clients = [ipc_client.Client() for _ in range(int(count))]
        for client in self.further_clients * LISTS_PER_CONNECTION:
            client.ask(3)
        return [0]

    def tasks(self, log_entries):
        """Publishes a full task list, and adds entries to the cluster log."""
        self.client.set("tasklist", json.dumps([
            {"upid": self.task(), "type": "qmstart", "user": "root@pam", "status": "OK",
             "starttime": random.getrandbits(31), "saved": "1"} for _ in range(TASKS)]))
        for _ in range(int(log_entries)):
            self.client.log(f"starting task {self.task()}", tag="pvedaemon")
        return [0]

    def run(self, *command):
        """Returns the CPU milliseconds and the wake-ups of a program and its children."""
        silent = [(os.POSIX_SPAWN_OPEN, 1, os.devnull, os.O_WRONLY, 0)]
        child = os.posix_spawnp(command[0], command, os.environ, file_actions=silent)
        _, status, used = os.wait4(child, 0)
        assert status == 0, f"{command}: wait status {status}"
        return [1000 * (used.ru_utime + used.ru_stime), used.ru_nvcsw]


def main():
    services = Services()
    for line in sys.stdin:
        name, *arguments = line.split()
        print(*getattr(services, name)(*arguments), flush=True)


if __name__ == "__main__":
    main()
