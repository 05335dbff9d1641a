# SPDX-License-Identifier: Apache-2.0
"""Hosts that are in no cluster yet, for the cluster manager to make one of them.

Each is a node of cluster.py on which `cfsgated`, `cfsgate` and a stand-in for `systemctl` are
installed, and which the others reach by ssh as root:

    with machines.Machines(3) as hosts:
        hosts[1].cfsgate("cluster", "create", "lab")
"""
import json
import os
import shutil
import signal
import subprocess
import threading
import time

import cfs
import cluster

SYSTEMCTL = os.path.join(os.path.dirname(cfs.HERE), "support", "systemctl")
PROGRAMS = {"ssh": "openssh-client", "ssh-keygen": "openssh-client", "dropbear": "dropbear-bin"}

# Lower layers alone: a /usr/bin that has the programs under test too. Root has a home of its own.
INSTALL = r"""
set -e
mkdir -p /run/tools /run/units /etc/home/.ssh /etc/dropbear
echo "$1/logs" >/run/units/logs
ln -s "$2" "$3" "$4" /run/tools
printf '%s' "$5" >/run/tools/pvecm
chmod +x /run/tools/pvecm
[ -s /run/tools/pvecm ] || rm /run/tools/pvecm
mount -t overlay overlay -o lowerdir=/run/tools:/usr/bin /usr/bin
sed -i 's|^\(root:[^:]*:0:0:[^:]*\):[^:]*:|\1:/etc/home:|' /etc/passwd
cp "$1/id" "$1/id.pub" /etc/home/.ssh
cp "$1/id.pub" /etc/home/.ssh/authorized_keys
chmod -R go= /etc/home
cat >/etc/ssh/ssh_config <<END
Host *
    IdentityFile /etc/home/.ssh/id
    StrictHostKeyChecking no
    UserKnownHostsFile /dev/null
    LogLevel ERROR
END
"""


def why_not():
    """The reason for which this cannot run here, or nothing: for pytest.mark.needs."""
    missing = sorted({package for program, package in PROGRAMS.items() if not shutil.which(program)})
    return cluster.why_not() or (f"missing packages: {' '.join(missing)}" if missing else None)


class Machine(cluster.Node):
    def cfsgate(self, *words, **options):
        return run(self, *words, **options)


class Machines(cluster.Cluster):
    """`count` hosts; on each runs a daemon in local mode. `pvecm`: a script that stands in for the original's.
    `catch_up`: before its corosync starts, a host asks the others for what it has missed."""

    node_class = Machine

    def __init__(self, count, pvecm="", catch_up=False):
        self.pvecm = pvecm
        self.catch_up = catch_up
        super().__init__(count)

    def up(self):
        cfs.live.append(self)
        self.power_on()
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f",
                        os.path.join(self.directory, "id")], check=True)
        for node in self.nodes:
            self.start(node)

    def program(self, node, name):
        """The path of the program that is installed on this node."""
        return cfs.program(name)

    def start(self, node):
        """What a host does when it is switched on. Those with a cluster come back to it."""
        node.exec("sh", "-c", INSTALL, "sh", self.directory, self.program(node, "cfsgated"),
                  self.program(node, "cfsgate"), SYSTEMCTL, self.pvecm, check=True)
        if self.catch_up:
            node.exec("touch", "/run/units/catch-up", check=True)
        node.spawn("dropbear", "-F", "-E", "-R", log="ssh")
        if os.path.exists(os.path.join(node.disk("conf"), "corosync.conf")):
            node.exec("systemctl", "start", "corosync")
        node.exec("systemctl", "start", "cfsgated", check=True)
        if self.agents:
            self.daemon_started(node)

    def start_agents(self, nodes):
        """The stand-in for high-availability services, on members: a node that joins has left the tree of its locks."""
        for node in nodes:
            self.daemon_started(node)

    def restart(self, node):
        """Power off, and on again."""
        node.kill()
        node.boot()
        self.start(node)


def run(node, *words, check=True, **options):
    """`cfsgate` on that host."""
    done = node.exec("cfsgate", *words, timeout=200, **options)
    assert not check or done.returncode == 0, f"{node.name}: cfsgate {words}: {done.stdout}"
    return done


def run_until(node, number, text, *words):
    """`cfsgate` on that host, which gets the signal when a step begins whose line has the text."""
    def send(process):
        process.send(number)
        return number == signal.SIGKILL
    return run_with(node, send, text, *words)


def run_with(node, act, text, *words):
    """`cfsgate` on that host. `act` gets its process when a step begins whose line has the text; true: it has
    ended it. Returns what was printed."""
    process = node.spawn("cfsgate", *words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    printed = ""
    with process.popen.stdout as output:
        for line in map(bytes.decode, output):
            printed += line
            if line.startswith("[") and text in line and act(process):
                break
    process.wait(200)
    assert text in printed, printed
    return printed


def status(node):
    """What its daemon says of the cluster; nothing in local mode."""
    return node.status()["cluster"]


def nodes(node):
    """Name: (votes, online) of all members, as this one has it."""
    return {one["name"]: (one["votes"], one["online"]) for one in status(node)["nodes"]}


def file_of(node, path):
    with open(node.root + path, "rb") as file:
        return file.read()


def has_all(node, names):
    """Whether the node has these files, whole."""
    run(node, "sync")
    for name in names:
        assert file_of(node, f"/etc/pve/{name}").decode() == name
    return True


def running_versions(node, names):
    """What this node was told of the corosync.conf that these run with."""
    values = json.loads(run(node, "values", "--json").stdout)["values"]
    return {value["value"] for value in values
            if value["key"] == "totem.config_version" and value["node"] in names}


def agree(members, votes):
    """Waits until all say the same of the members and their votes, and have the same tree."""
    wanted = {name: (count, True) for name, count in votes.items()}
    cluster.wait_for(lambda: all(nodes(node) == wanted for node in members), 60,
                     f"{wanted}; {[nodes(node) for node in members]}", every=0.2)
    version = str(status(members[0])["config_version"])
    cluster.wait_for(lambda: all(running_versions(node, votes) == {version} for node in members), 60,
                     f"every corosync runs with version {version}", every=0.2)
    run(members[0], "verify")
    cluster.wait_for(lambda: all((status(node)["last_verification"] or {}).get("equal")
                                 for node in members), 60, "the trees are equal", every=0.2)


class Writer:
    """Writes one new file after the other on a node, and remembers those that were acknowledged."""

    def __init__(self, node, interval=0.2):
        """At much shorter intervals, corosync passes its token without a rest and occupies a CPU."""
        self.node = node
        self._interval = interval
        self.written = []
        self.errors = []
        self._pause = 0
        self._stop = threading.Event()
        os.makedirs(os.path.join(node.tree, "written"), exist_ok=True)
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        number = 0
        while not self._stop.is_set():
            number += 1
            name = f"written/{self.node.name}-{number}"
            begin = time.monotonic()
            try:
                with open(os.path.join(self.node.tree, name), "w", encoding="ascii") as file:
                    file.write(name)
                self.written.append(name)
            except OSError as error:
                self.errors.append((number, error))
            self._pause = max(self._pause, time.monotonic() - begin)
            time.sleep(self._interval)

    def take_pause(self):
        """The longest time that one of them took, in seconds, since the last call."""
        pause, self._pause = self._pause, 0
        return pause

    def stop(self):
        self._stop.set()
        self._thread.join()
        return self.written
