# SPDX-License-Identifier: Apache-2.0
"""Steps for tests in which the replicas of a cluster.Cluster diverge."""
import os

import cfs


def cfsgate(node, *words, code=0):
    done = node.cfsgate(*words, check=False)
    assert code is None or done.returncode == code, f"{node.name}: {words}: {done.stdout}"
    return done.stdout


def cluster_status(node):
    """Empty while the daemon does not answer."""
    status = node.status_if_up()
    return status["cluster"] if status else {}


def await_group(*nodes, ack_limit=None):
    def is_ready(node):
        status = cluster_status(node)
        group = status.get("configuration", {})
        return (group.get("mode") == "synced" and len(group["members"]) == len(nodes)
                and status["quorate"] and ack_limit in (None, status.get("ack_limit"))
                and node.cfsgate("sync", check=False).returncode == 0)
    cfs.wait_for(lambda: all(map(is_ready, nodes)), f"a group of {len(nodes)}", 90, every=0.1)


def save(node, path, text):
    os.makedirs(os.path.dirname(f"{node.tree}/{path}"), exist_ok=True)
    cfs.replace(f"{node.tree}/{path}", text.encode())


def content(node, path):
    """None if the file does not exist."""
    cfsgate(node, "sync")
    try:  # stat may answer from the kernel's cache
        return cfs.read(f"{node.tree}/{path}").decode()
    except FileNotFoundError:
        return None


def restart_daemon(node, *arguments):
    node.stop_daemon()
    node.start_daemon(*arguments)


def hand_over(node, *arguments):
    previous = node.daemon
    node.start_daemon("--take-over", *arguments)
    previous.wait(60)


def reinstall(node, path):
    """The node runs standalone, saves one file, and gets its corosync.conf by hand."""
    node.stop_daemon()
    node.exec("sh", "-c", "rm -r /var/lib/pve-cluster/*", check=True)
    node.start_daemon("--local")
    save(node, path, "from the installation\n")
    save(node, "corosync.conf", node.cluster.corosync_conf())
    restart_daemon(node)


def force_quorum(node):
    cfs.wait_for(lambda: node.exec("corosync-quorumtool", "-e", "1").returncode == 0
                 and node.ring() == (True, 1), "forced quorum", 30, every=0.2)
    await_group(node, ack_limit="minority_of_nodes")


def await_forks(nodes, count):
    cfs.wait_for(lambda: all(len(cluster_status(node)["forks"]) == count for node in nodes),
                 f"every node reports {count} forks", 30, every=0.1)
