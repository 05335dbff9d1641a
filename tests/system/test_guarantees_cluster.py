# SPDX-License-Identifier: Apache-2.0
"""What docs/reference/guarantees.md says about other nodes, through each kind of mount.

n1 is used over FUSE, n2 over 9P and n3 over NFS.
"""
import contextlib
import errno
import os
import types

import pytest

import cfs
import cluster
import p9_client
from cfs import raises
from harness import forks, nfs_cluster

pytestmark = [pytest.mark.long, pytest.mark.guest(**nfs_cluster.GUEST),
              pytest.mark.needs(cluster.why_not)]

INTERFACES = ("fuse", "9p", "nfs")


@contextlib.contextmanager
def mounted_cluster(directory, *arguments, usual_limit="none"):
    """Yields a function that returns the view from one interface."""
    def prefix(node):
        return ["env", f"LD_PRELOAD={cfs.program('stall_shim.so')}",
                f"STALL_FILE={directory}/{node.name}"]

    @contextlib.contextmanager
    def stalled(stalling, calls=""):
        """Flushes do not return on these members; with ".writes", they apply no change."""
        files = [directory / f"{member.node_name}{calls}" for member in stalling]
        for file in files:
            file.touch()
        try:
            yield
        finally:
            for file in files:
                file.unlink()

    def view(interface):
        forks.await_group(*(member.node for member in members), ack_limit=usual_limit)
        member = members[INTERFACES.index(interface)]
        return types.SimpleNamespace(
            member=member, others=[other for other in members if other is not member],
            root=over_9p if interface == "9p" else member.mount, stalled=stalled)

    with nfs_cluster.members(*arguments, prefix=prefix, ack_limit=usual_limit) as members:
        os.makedirs(members[0].path("priv/lock"))
        os.makedirs(members[0].path("nodes/n1"))
        over_9p = p9_client.mount(f"{members[1].node.root}/run/cfsgate/9p", f"{directory}/9p")
        try:
            yield view
        finally:
            cfs.remove_mounts(over_9p)


def ack_limit(member):
    return member.status()["cluster"]["ack_limit"]


@pytest.mark.seconds(300)
@pytest.mark.parametrize("ack", ["auto", "majority", "delivery", "rotation"])
def test_what_a_change_waits_for_while_the_other_disks_stall(ack, tmp_path):
    usual = "none" if ack in ("auto", "majority") else "configured"
    with mounted_cluster(tmp_path, "--ack", ack, "--deadline", "8", usual_limit=usual) as view:
        for interface in INTERFACES:
            here = view(interface)
            with here.stalled(here.others):
                os.mkdir(f"{here.root}/priv/lock/{interface}")
                cfs.write(f"{here.root}/{interface}.tmp.1", b"saved")
                cfs.replace(f"{here.root}/nodes/n1/lrm_status", b"{}")
                assert ack_limit(here.member) == usual, interface
                if ack == "majority":
                    with raises(errno.EIO):
                        os.mkdir(f"{here.root}/unconfirmed-{interface}")
                else:
                    os.rename(f"{here.root}/{interface}.tmp.1", f"{here.root}/{interface}")
                    has_waited = ack_limit(here.member) != usual
                    assert has_waited == (ack == "auto"), interface


@pytest.mark.seconds(300)
@pytest.mark.parametrize("interface", INTERFACES)
def test_majority_refuses_a_change_without_the_other_daemons_unless_forced(interface, tmp_path):
    with mounted_cluster(tmp_path, "--ack", "majority") as view:
        here = view(interface)
        node, others = here.member.node, [other.node for other in here.others]
        for other in others:
            other.stop_daemon()
        forks.await_group(node)
        with raises(errno.EACCES):
            cfs.replace(f"{here.root}/refused", b"new")
        node.cluster.partition([], [node.number])
        forks.force_quorum(node)
        cfs.replace(f"{here.root}/forced", b"new")
        here.member.client("sync", "forced")
        forks.cfsgate(node, "sync", "refused", code=1)
        node.cluster.heal()
        node.cluster.wait_quorate()
        for other in others:
            other.start_daemon("--mount-type", "nfs" if other.number == 3 else "fuse")


@pytest.fixture(scope="module")
def view(tmp_path_factory):
    with mounted_cluster(tmp_path_factory.mktemp("cluster")) as made:
        yield made


def fsync(path):
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


@pytest.mark.parametrize("barrier", ["sync", "directory", "descriptor"])
@pytest.mark.parametrize("interface", INTERFACES)
def test_a_read_can_lag_until_a_barrier(view, interface, barrier):
    def read_after_barrier():
        if barrier == "sync":
            here.member.client("sync", name)
        else:
            fsync(here.root if barrier == "directory" else f"{here.root}/{name}")
        return cfs.read(f"{here.root}/{name}").decode()

    here, name, reader = view(interface), f"{interface}-{barrier}", cfs.Children()
    cfs.write(f"{here.root}/{name}", b"old")
    with here.stalled([here.member], ".writes"):
        here.others[0].request("put", path=name, data=b"new")
        assert cfs.read(f"{here.root}/{name}") == b"old"
        if interface == "nfs" and barrier != "sync":
            assert read_after_barrier() == "old"
            return
        pid = reader.start(read_after_barrier)
        cfs.wait_for(lambda: cfs.process_state(pid) != "R", "the reader waits")
    assert reader.results() == ["new"]


def test_locks_and_heartbeats_continue_while_the_own_disk_stalls(view):
    def beat(root):
        os.mkdir(f"{root}/priv/lock/agent")
        os.utime(f"{root}/priv/lock/agent")
        cfs.replace(f"{root}/nodes/n1/lrm_status", b"{}")
        os.rmdir(f"{root}/priv/lock/agent")

    for here in map(view, INTERFACES):
        agent = cfs.Children()
        with here.stalled([here.member]):
            agent.start(beat, here.root)
            cfs.wait_for(agent.are_done, f"the calls on {here.member.node_name} return", 20)
        agent.results()


def test_all_nodes_apply_changes_in_the_same_order(view):
    def save_repeatedly(path):
        for number in range(20):
            cfs.write(path, b"%d" % number)

    views = [view(interface) for interface in INTERFACES]
    os.mkdir(f"{views[0].root}/order")
    writers = cfs.Children()
    for here in views:
        here.member.client("sync")
    for here in views:
        writers.start(save_repeatedly, f"{here.root}/order/{here.member.node_name}")
    writers.results()
    orders = []
    for here in views:
        here.member.client("sync")
        orders.append([(record["version"], record["path"])
                       for record in here.member.request("log", path="order")["records"]
                       if "path" in record])  # a state transfer is a record of one node
    assert len(orders[0]) > 60 and orders[0] == orders[1] == orders[2]


@pytest.mark.parametrize("interface", INTERFACES)
def test_writes_and_the_barrier_require_quorum(view, interface):
    here = view(interface)
    ring, path = here.member.node.cluster, f"{here.root}/quorum-{interface}"
    cfs.write(path, b"kept")
    ring.partition([], [here.member.node.number])
    try:
        cfs.wait_for(lambda: not here.member.status()["quorate"], "quorum is lost", 60, every=0.2)
        with raises(errno.EACCES):
            cfs.write(path, b"refused")
        with raises(errno.EACCES):
            os.mkdir(f"{here.root}/priv/lock/refused")
        assert cfs.errno_of(fsync, here.root) == (0 if interface == "nfs" else "EACCES")
        assert cfs.read(path) == b"kept"
    finally:
        ring.heal()
