# SPDX-License-Identifier: Apache-2.0
"""Changes of a running cluster that are broken in the middle: killed, without a node, or refused by corosync.

Files are written on every node meanwhile, and the stand-in for high-availability services runs (cluster.py): nobody
may be fenced.
"""
import contextlib
import json
import os
import signal
import time

import pytest

import cfs
import cluster
import machines
from test_cluster_changes import addresses, conf_of, give_addresses, links_of
from test_cluster_manager import check_certificates

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

KEY = "/etc/corosync/authkey"


@contextlib.contextmanager
def members(count, nets=(), interval=0.2, **options):
    """A cluster of that many hosts, with addresses of these networks and a writer on each. No write may be lost."""
    with machines.Machines(count) as hosts:
        hosts[1].cfsgate("cluster", "create", "lab", *options.get("create", ()))
        for node in hosts.nodes[1:]:
            node.cfsgate("cluster", "join", "n1")
        for net in nets:
            give_addresses(hosts.nodes, net, "eth0")
        hosts.start_agents(hosts.nodes)
        hosts.writers = [machines.Writer(node, interval) for node in hosts.nodes]
        yield hosts
        written = [name for writer in hosts.writers for name in writer.stop()]
        # Their trees are equal: one is read, and the others are asked for the names.
        assert machines.has_all(hosts[1], written)
        for node in hosts.nodes[1:]:
            node.cfsgate("sync")
            assert not set(written) - {f"written/{name}" for name in os.listdir(node.tree + "/written")}
        pause = max(writer.take_pause() for writer in hosts.writers)
        print(f"{len(written)} acknowledged files, and none is lost; the longest write took {pause:.1f} s")


def whole(hosts, *links):
    """Waits until all members agree, and reach each other by exactly these links."""
    machines.agree(hosts.nodes, {node.name: 1 for node in hosts.nodes})
    wanted = {link: [True] * (len(hosts.nodes) - 1) for link in links}
    cluster.wait_for(lambda: all(links_of(node) == wanted for node in hosts.nodes), 60,
                     f"links {links}; {[links_of(node) for node in hosts.nodes]}", every=0.5)
    assert len({conf_of(node) for node in hosts.nodes}) == 1


def ring_works(hosts):
    """corosync lists a member until the token is lost, so each one must get a message through first."""
    return (all(node.cfsgate("sync", check=False).returncode == 0 for node in hosts.nodes)
            and all(member[1] for member in machines.nodes(hosts[1]).values()))


def steps_of(node, words):
    return json.loads(node.cfsgate(*words, "--dry-run", "--json").stdout)["steps"]


def unrecorded_locks(node):
    """The cluster-wide locks that a retry cannot recognize as its own, except those of the HA services."""
    recorded = node.exec("cat", "/var/lock/pvecm.lock", check=False).stdout
    folder = f"{node.tree}/priv/lock"
    locks = os.scandir(folder) if os.path.isdir(folder) else []
    return [lock.name for lock in locks if not lock.name.startswith("ha_") and str(lock.inode()) != recorded]


def killed(node, step, words, ready=None):
    """The command is killed when a step begins whose line has the text, and run again: it finishes. `ready`: what has
    to be true between, since programs that it had started go on."""
    machines.run_until(node, signal.SIGKILL, step, *words)
    if ready:
        cluster.wait_for(ready, 60, f"{node.name} is ready after a kill at {step}", every=0.2)
    leftovers = unrecorded_locks(node)
    done = node.cfsgate(*words).stdout
    assert "Done: " in done or "Nothing to do: " in done, done
    # The kill can arrive when the step has taken a lock but not recorded it. That lock must expire.
    without_wait = done.partition("[1/")[0] if leftovers else done
    assert "cfsgate: waiting for" not in without_wait, "the lock of the killed one is free"
    assert not steps_of(node, words) or words[1] in ("rekey", "rotate-ca")


def killed_at_each_step(node, there, back, ready=None):
    """Two commands that undo each other, in turn. Things are as before at the end."""
    number, count = 0, 1
    while number < count:
        number += 1
        for words in (there, back):
            steps = len(steps_of(node, words))
            count = max(count, steps)
            killed(node, f"[{min(number, steps)}/", words, ready)


@pytest.mark.long
@pytest.mark.separately
@pytest.mark.seconds(2000)
def test_a_command_that_was_killed_is_run_again():
    with members(3, ("10.88.0",), interval=1) as hosts:  # it runs for many minutes
        first = hosts[1]
        change = ("cluster", "link-address", "0")
        there, back = [(*change, *(f"{node.name}={address(node)}" for node in hosts.nodes))
                       for address in (lambda node: f"10.88.0.{node.number}", lambda node: node.address)]
        count = len(steps_of(first, there))
        assert count == 8
        for number in range(1, count + 1):
            killed(first, f"[{number}/", there)
            whole(hosts, 0)
            there, back = back, there
        assert f"ring0_addr: {first.address}" in conf_of(first)  # there and back
        killed_at_each_step(first, ("cluster", "link-add", "1", *addresses(hosts.nodes, "10.88.0")),
                            ("cluster", "link-remove", "1"))
        killed_at_each_step(first, ("cluster", "link-priority", "0", "10"), ("cluster", "link-priority", "0", "0"))
        killed_at_each_step(first, ("cluster", "votes", "n3", "2"), ("cluster", "votes", "n3", "1"))
        text = conf_of(first)
        texts = {"before": text, "edited": text.replace("secauth: on", "secauth: on\n  token: 4000")}
        for name, content in texts.items():
            with open(f"{first.tree}/{name}", "w", encoding="ascii") as file:
                file.write(content)
        # The stand-ins for the HA services are not units, so --stop-ha cannot stop them.
        edit = ("cluster", "edit", "--allow", "ha", "--file")
        killed_at_each_step(first, (*edit, "/etc/pve/edited"), (*edit, "/etc/pve/before"))
        whole(hosts, 0)
        assert not any(writer.errors for writer in hosts.writers)

        # The authority has a new key then, and no certificate of it. Another node may need one before all is done.
        authority = ("cluster", "rotate-ca")
        machines.run_until(first, signal.SIGKILL, "sign the certificate of the cluster", *authority)
        hosts[2].cfsgate("cluster", "updatecerts")
        check_certificates([hosts[2]])
        killed(first, "on n2", authority)
        check_certificates(hosts.nodes)

        # The reload can partition the ring for seconds, and rekey is refused while a member is offline.
        rekey = ("cluster", "rekey")
        keys = {machines.file_of(node, KEY) for node in hosts.nodes}
        count = len(steps_of(first, rekey))
        for number in range(1, count + 1):
            killed(first, f"[{number}/", rekey, ready=lambda: ring_works(hosts))
            whole(hosts, 0)
            keys |= {machines.file_of(node, KEY) for node in hosts.nodes}
            for node in hosts.nodes:
                assert node.exec("sh", "-c", f"ls {KEY}*").stdout.split() == [KEY]
        assert len(keys) == 1 + count


@pytest.mark.long
@pytest.mark.seconds(500)
def test_a_node_that_was_away_gets_the_change():
    with members(3, ("10.88.0",)) as hosts:
        first, third = hosts[1], hosts[3]
        add = ("cluster", "link-add", "1", *addresses(hosts.nodes, "10.88.0"))

        # Off, and on again with its old file and its old key.
        hosts.writers.pop().stop()
        third.kill()
        cluster.wait_for(lambda: not machines.nodes(first)["n3"][1], 60, "n3 is gone")
        refused = first.cfsgate(*add, check=False).stdout
        assert "cannot verify that n3 has the address" in refused and "Nothing was changed" in refused
        join = "run 'cfsgate cluster join n1' on it"
        assert join in first.cfsgate(*add, "--allow", "address").stdout
        refused = first.cfsgate("cluster", "rekey", check=False).stdout
        assert "'cfsgate cluster join n1' on it" in refused
        first.cfsgate("cluster", "rekey", "--allow", "absent")
        hosts.restart(third)
        give_addresses([third], "10.88.0", "eth0")
        # Its HA status from before the power failure is recent enough to count as armed.
        third.cfsgate("cluster", "join", "n1", "--allow", "ha")
        whole(hosts, 0, 1)

        # Cut off when the change begins: it fails, and the node follows by itself when the network is back.
        def cut(_):
            hosts.partition([1, 2], [3])
        remove = ("cluster", "link-remove", "1")
        failed = machines.run_with(first, cut, "apply corosync.conf", *remove)
        assert "lost n3. All changes were rolled back." in failed, failed
        assert "n3 has missed the rollback" in failed, failed
        hosts.heal()
        whole(hosts, 0, 1)
        first.cfsgate(*remove)
        whole(hosts, 0)


@pytest.mark.long
@pytest.mark.seconds(500)
def test_a_change_that_does_not_work_goes_back_by_itself():
    with members(3, ("10.88.0",)) as hosts:
        first, third = hosts[1], hosts[3]
        first.cfsgate("cluster", "link-add", "1", *addresses(hosts.nodes, "10.88.0"))
        whole(hosts, 0, 1)
        before = conf_of(first)

        def is_back():
            whole(hosts, 0, 1)
            return [line for line in conf_of(third).splitlines() if "config_version" not in line] == \
                [line for line in before.splitlines() if "config_version" not in line]

        # One node refuses each reload. That is told before, and nothing is lost by going on.
        key = machines.file_of(third, KEY)
        priority = ("cluster", "link-priority", "1", "10")
        third.exec("sh", "-c", f"echo short >{KEY}", check=True)
        refused = first.cfsgate(*priority, check=False).stdout
        assert "corosync on n3 would reject the new corosync.conf: Could only read" in refused, refused
        failed = first.cfsgate(*priority, "--allow", "refused", check=False).stdout
        assert "n3 still runs config version" in failed and "All changes were rolled back" in failed, failed
        with open(third.root + KEY, "wb") as file:
            file.write(key)
        first.cfsgate(*priority)
        first.cfsgate("cluster", "link-priority", "1", "0")
        before = conf_of(first)
        assert not any(writer.errors for writer in hosts.writers)

        # The ring parts when link 0 goes, since link 1 has just failed: of another node, then of this one.
        for node in (third, first):
            def fail(_, node=node):
                node.exec("ip", "addr", "del", f"10.88.0.{node.number}/24", "dev", "eth0", check=True)
            failed = machines.run_with(first, fail, "apply corosync.conf", "cluster", "link-remove", "0")
            assert "All changes were rolled back" in failed, failed
            node.exec("ip", "addr", "add", f"10.88.0.{node.number}/24", "dev", "eth0", check=True)
            assert is_back()
        # Also not the node that was without quorum meanwhile: it is back within a watchdog's minute.
        assert not [line for line in hosts.agents_said() if '"fenced"' in line]


@pytest.mark.long
@pytest.mark.seconds(500)
def test_the_first_of_two_links_is_cut():
    with members(3, ("10.88.0",)) as hosts:
        first, third = hosts[1], hosts[3]
        first.cfsgate("cluster", "link-add", "1", *addresses(hosts.nodes, "10.88.0"))
        whole(hosts, 0, 1)
        third.exec("ip", "addr", "del", f"{third.address}/24", "dev", "eth0", check=True)
        cluster.wait_for(lambda: sorted(links_of(first)[0]) == [False, True], 60, "n3 is not reached by link 0")
        # The one that carries the ring stays, and the dead one goes and comes back.
        kept = first.cfsgate("cluster", "link-remove", "1", check=False)
        assert kept.returncode == 1 and "All changes were rolled back" in kept.stdout, kept.stdout
        first.cfsgate("cluster", "link-remove", "0")
        whole(hosts, 1)
        third.exec("ip", "addr", "add", f"{third.address}/24", "dev", "eth0", check=True)
        first.cfsgate("cluster", "link-add", "0", *(f"{node.name}={node.address}" for node in hosts.nodes))
        whole(hosts, 0, 1)
        assert not any(writer.errors for writer in hosts.writers)


@pytest.mark.long
@pytest.mark.separately
@pytest.mark.lane("alone")  # eight real-time corosyncs would starve the other tests
@pytest.mark.seconds(1800)
def test_eight_nodes_change_under_load():
    with members(8, ("10.88.0", "10.89.0"), interval=1) as hosts:
        first = hosts[1]
        for words, links in (
                (("cluster", "link-address", "0", *addresses(hosts.nodes, "10.88.0")), (0,)),
                (("cluster", "link-add", "1", *addresses(hosts.nodes, "10.89.0")), (0, 1)),
                (("cluster", "link-remove", "1"), (0,)),
                (("cluster", "rekey"), (0,))):
            if words[1] == "rekey":
                assert not any(writer.errors for writer in hosts.writers)
            begin = time.monotonic()
            first.cfsgate(*words)
            seconds = time.monotonic() - begin
            pause = max(writer.take_pause() for writer in hosts.writers)
            print(f"{words[1]}: {seconds:.0f} s, longest pause of a write {pause:.1f} s")
            whole(hosts, *links)
