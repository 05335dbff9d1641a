# SPDX-License-Identifier: Apache-2.0
"""Clusters of different servers that start with the same guests, and what they consume."""
import contextlib
import glob
import os
import shutil
import subprocess
import tempfile
import time

import ipc
from servers import cfs, cluster, cluster_lab, wait_for

PMXCFS = "pmxcfs"
MEMBER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "member.py")
QUIET_BYTES_PER_NODE = 4000  # in 0.25 s; an idle corosync sends less


def cfsgated(options, *arguments):
    return [f"{options.build}/gateway/cfsgated", "--foreground", "--nfs", "off", *arguments]


def pmxcfs(options):
    return cluster_lab.forking(options.peer)


def builds(options):
    """This build, and those of --old and --peer if they are set."""
    commands = {"cfsgate": cfsgated(options)}
    if options.old:
        commands["other cfsgate"] = [os.path.abspath(options.old), *cfsgated(options)[1:]]
    return commands | ({PMXCFS: pmxcfs(options)} if options.peer else {})


def commands_for(options, count):
    commands = {"default": cfsgated(options)}
    if count > 1:
        commands["delivery"] = cfsgated(options, "--ack", "delivery")
    commands["relaxed"] = cfsgated(options, "--ack", "delivery", "--durability", "relaxed")
    return commands | ({PMXCFS: pmxcfs(options)} if options.peer else {})


def write_cluster_database(path, ring, guests):
    """Guests are spread over the nodes. One node alone has no corosync.conf, as in local mode."""
    rows = [(2, 0, 4, "nodes", None)]
    for node in ring.nodes:
        rows += [(2 * node.number + 1, 2, 4, node.name, None),
                 (2 * node.number + 2, 2 * node.number + 1, 4, "qemu-server", None)]
    for number in range(guests):
        rows.append((len(rows) + 2, 2 * (number % len(ring.nodes)) + 4, 8, f"{100 + number}.conf",
                     ipc.configuration(100 + number)))
    if len(ring.nodes) > 1:
        rows.append((len(rows) + 2, 0, 8, "corosync.conf", ring.corosync_conf().encode()))
    cfs.make_database(path, rows)


def is_writable(node):
    return not cfs.errno_of(cfs.write, f"{node.tree}/bench-{node.name}", b"here")


def await_members(ring):
    for node in ring.nodes:
        node.wait_mounted()
        wait_for(lambda: is_writable(node), 300, f"{node.name} can write", every=0.05)
    for node in ring.nodes if len(ring.nodes) > 1 else ():
        wait_for(lambda: cfs.read(f"{node.tree}/.members").count(b'"online": 1') == len(ring.nodes),
                 300, f"{node.name} sees all members", every=0.05)


@contextlib.contextmanager
def running_ring(options, command, count, guests, prepare=lambda node: None, agents=True):
    """`command` runs on `count` nodes. `prepare` is called for each before its daemon starts.
    A benchmark that counts messages or writes its own HA heartbeats turns `agents` off."""
    directory = tempfile.mkdtemp(prefix="ring-", dir=options.directory)
    with cluster.Cluster(count, daemon_command=command, directory=directory, agents=agents,
                         quick=False, token=3000) as ring:
        database = os.path.join(ring.directory, "config.db")
        write_cluster_database(database, ring, guests)
        for node in ring.nodes:
            shutil.copy(database, node.disk())
            if count == 1:
                node.kill_corosync()
                os.unlink(f"{node.disk('conf')}/corosync.conf")
            prepare(node)
            node.start_daemon(wait=False)
        await_members(ring)
        yield ring


@contextlib.contextmanager
def member(node):
    """Runs member.py in the node. Yields a function that sends it a line and returns the answer."""
    process = node.spawn("/usr/bin/python3", "-B", MEMBER, log="member", text=True,
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def ask(line):
        print(line, file=process.popen.stdin, flush=True)
        answer = process.popen.stdout.readline()
        if not answer:
            raise RuntimeError(f"{node.name}: {line}: {node.log('member')}")
        return [float(word) for word in answer.split()]
    try:
        yield ask
    finally:
        process.popen.stdin.close()
        process.wait()


def cpu_seconds(processes):
    """Of the threads that exist, to the nanosecond."""
    total = 0
    for process in filter(None, processes):
        for path in glob.glob(f"/proc/{process.pid}/task/*/schedstat"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                total += int(cfs.read(path).split()[0])
    return total / 1e9


def written_bytes(processes):
    return sum(int(line.split()[1]) for process in processes
               for line in cfs.read(f"/proc/{process.pid}/io").splitlines()
               if line.startswith(b"write_bytes:"))


def sent_bytes(ring):
    """On the wire, by all nodes."""
    return sum(int(line.split()[9]) for node in ring.nodes
               for line in cfs.read(f"/proc/{node.init.pid}/net/dev").decode().splitlines()[2:]
               if not line.strip().startswith("lo:"))


def await_quiet(ring):
    """Returns the bytes sent until the network became quiet."""
    def sample():
        before = sent_bytes(ring)
        time.sleep(0.25)
        is_quiet = sent_bytes(ring) - before < QUIET_BYTES_PER_NODE * len(ring.nodes)
        return is_quiet and before
    return wait_for(sample, 300, "the network is quiet", every=0)


def totem_counter(node, name):
    shown = node.exec("corosync-cmapctl", "-m", "stats", "-g", f"stats.srp.{name}", check=True)
    return int(shown.stdout.split()[-1])
