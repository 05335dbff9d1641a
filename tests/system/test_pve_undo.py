# SPDX-License-Identifier: Apache-2.0
"""After undo, restore and merge, Proxmox VE's guests still start and migrate."""
import base64
import collections
import json
import os
import pty
import re

import pytest

import cfs
from harness import prerequisites, pve_cluster, pve_operations, undo_oracle
from harness.pve_cluster import in_parallel
from harness.pve_comparison import run
from harness.recorded_operations import FUNCTIONS, STAND_INS
from harness.undo_oracle import EXACT, PARTIAL, REFUSED, STOPPED

pytestmark = [pytest.mark.proxmox, pytest.mark.needs(*pve_cluster.NEEDS), pytest.mark.seconds(1200),
              pytest.mark.separately, pytest.mark.lane("cluster")]


def configuration(node, vmid=100):
    return node.sh(f"cfsgate sync >/dev/null; cat /etc/pve/nodes/*/qemu-server/{vmid}.conf")


def refusal(node, *words):
    node.sh("cfsgate sync")
    done = node.exec("cfsgate", *words)
    assert done.returncode == 1, done.stdout
    return done.stdout


def migrate(pve, vmid, source, target):
    source.sh(f"qm migrate {vmid} {target.name} --online")
    assert pve.hosts_of(vmid) == [target.name]


def has_tablet(node):
    """Asks the QEMU process of guest 100."""
    return "Tablet" in node.sh("""perl -MPVE::QemuServer::Monitor=mon_cmd \
        -e 'print $_->{name} for mon_cmd(100, "query-mice")->@*'""")


def test_a_running_guest():
    def scenario(pve):
        first, second = pve.nodes
        pve.add_guest(100, first)
        for node in pve.nodes:
            node.sh("systemctl start pvestatd")
        # A first round can use the old key. If that said "running", it would count for 5 minutes.
        pve.wait(lambda: "pve-vm-9.0/100:" in first.sh("cat /etc/pve/.rrd"), 60, "it is reported")
        first.sh("qm start 100")
        before = configuration(first)
        first.sh("qm set 100 --memory 64 --cores 2 --onboot 1")
        second.sh("cfsgate sync; cfsgate undo --guest 100")
        assert configuration(first) == before
        migrate(pve, 100, first, second)
        assert "on n2: qm migrate 100 n1" in refusal(first, "undo", "--guest", "100")

        second.sh("cfsgate snapshot create good; qm set 100 --name other --memory 48")
        second.sh("cfsgate restore qemu-server/100.conf@good")
        assert configuration(first) == before
        migrate(pve, 100, second, first)

        first.sh("qm set 100 --tablet 1")  # hot-plugged
        plugged = configuration(first)
        pve.wait(lambda: "(running)" in second.exec(
            "cfsgate", "undo", "--guest", "100", "--dry-run").stdout, 60, "pvestatd reports it")
        advice = re.search(r"on n1 run: (qm set 100 [^;\n]+)",
                           refusal(second, "undo", "--guest", "100"))
        assert configuration(first) == plugged and has_tablet(first)
        first.sh(advice[1])
        assert configuration(first) == before and not has_tablet(first)

        first.sh("qm set 100 --tablet 1")
        first.sh("qm stop 100")
        pve.wait(lambda: first.exec("cfsgate", "undo", "--guest", "100").returncode == 0, 60,
                 "the stopped guest is changed")
        assert configuration(first) == before
        first.sh("qm start 100")
        migrate(pve, 100, first, second)

    assert not run(scenario, "cfsgate", 2, qdevice=False)


def test_a_web_edit_is_one_edit_of_the_web_user():
    def scenario(pve):
        first, second = pve.nodes
        pve.add_guest(100, first)
        before = configuration(first)
        first.sh("pveum user add kim@pve --password secret123; "
                 "pveum acl modify / --users kim@pve --roles Administrator; "
                 "systemctl start pvedaemon pveproxy")
        first.sh(FUNCTIONS + "login kim@pve secret123; "
                 "web PUT /nodes/n1/qemu/100/config name=web memory=64 onboot=1")
        assert configuration(second) != before
        assert "kim@pve" in second.sh("cfsgate history -n 1 nodes/n1/qemu-server/100.conf")
        second.sh("cfsgate undo --guest 100")
        assert configuration(first) == before
        first.sh("qm start 100")

    assert not run(scenario, "cfsgate", 2, qdevice=False)


def edits_after(node, sequence, *options):
    """The entries of each later edit, by its sequence."""
    node.cfsgate("sync")
    edits = collections.defaultdict(list)
    for entry in json.loads(node.cfsgate("history", "--json", *options).stdout)["edits"]:
        if entry["sequence"] > sequence:
            edits[entry["sequence"]].append(entry)
    return edits


def file_edits_after(node, sequence):
    return [entries for entries in edits_after(node, sequence, "-n", "30").values()
            if any((entry["after"] or entry["before"])["kind"] == "file" for entry in entries)]


def write_tree(node, files):
    present = undo_oracle.read_tree(node.tree)
    for path in sorted(present.keys() - files.keys(), reverse=True):
        (os.rmdir if path.endswith("/") else os.unlink)(f"{node.tree}/{path}")
    for path, content in sorted(files.items() - present.items()):
        if path.endswith("/"):
            os.mkdir(f"{node.tree}/{path}")
        else:
            cfs.replace(f"{node.tree}/{path}", content)


def undo_on_terminal(node, *words):
    """Confirms each question. A list of edits can have one for each."""
    node.cfsgate("sync")
    keyboard, terminal = pty.openpty()
    try:
        os.write(keyboard, b"yes\n" * len(words[-1].split(",")))
        return node.exec("cfsgate", "undo", *words, stdin=terminal)
    finally:
        os.close(keyboard)
        os.close(terminal)


Undone = collections.namedtuple("Undone", "outcome edits said")


def run_and_undo(node, command, paths, is_shadow):
    """Ends with the files that the command has left."""
    def files():
        return undo_oracle.read_tree(node.tree)
    seen_before, before = pve_operations.observe(node, paths), files()
    last = max(edits_after(node, 0, "-n", "1"))
    undo_oracle.await_isolation(node)
    node.sh(FUNCTIONS + command)
    seen_after, after = pve_operations.observe(node, paths), files()
    assert seen_after != seen_before, command
    edits = len(file_edits_after(node, last))
    outcome, said = undo_oracle.judge(lambda *words: undo_on_terminal(node, *words), "/", files,
                                      before, after, is_isolated=True)
    if outcome in (EXACT, PARTIAL) and (left := pve_operations.observe(node, paths) ^ seen_before):
        outcome, said = undo_oracle.WRONG, f"{said}the undo leaves {sorted(left)}"
    if outcome == EXACT and not is_shadow:
        node.sh("cfsgate undo / --force")
    elif outcome != REFUSED:
        write_tree(node, after)
    assert (pve_operations.observe(node, paths), files()) == (seen_after, after), command
    return Undone(outcome, edits, said)


# The outcome and the number of edits of files, unless it is one edit that is undone exactly or
# refused as pve_operations.py says. The keys are the ends of commands.
EXCEPTIONS = {
    "cfsgate": {},
    "shadow": {
        "delete=net0,tags": (REFUSED, 2),
        "101/template": (REFUSED, 3),
        # Creating the directory priv/realm is an edit of its own.
        "bind_dn=cn=a password=secret": (PARTIAL, 1),
        "DELETE /access/domains/corp": (PARTIAL, 2),
        "pvesm remove pbs": (PARTIAL, 2),
        "ip=192.0.2.99/24": (REFUSED, 3),
        # The IPAM's edit needs --allow state.
        "bridge=net1": (STOPPED, 3),
        "delete=net0": (STOPPED, 3),
        "qm disk rescan": (REFUSED, 2),
        "delete=unused0 cores=2 name=www": (REFUSED, 2),
    },
}
on_both = pytest.mark.parametrize("daemon", EXCEPTIONS)


def undo_each(daemon, operations, paths, setup=""):
    """Returns how many undos ask on a terminal, and how many of those ask about neighbors."""
    asking = []

    def scenario(pve):
        node = pve[1]
        node.sh(STAND_INS + pve_operations.SETUP + setup)
        wrong = []
        for command, refusal in operations:
            outcome, edits, said = run_and_undo(node, command, paths, daemon == "shadow")
            asks = "(yes/no)" in said
            if asks:
                asking.append(said)
            print(f"{outcome}{', asks' if asks else ''}: {edits} edits: {command}")
            expected = next((one for end, one in EXCEPTIONS[daemon].items()
                             if command.endswith(end)), (REFUSED if refusal else EXACT, 1))
            # A shadow does not know the task, so it can give another reason.
            has_reason = daemon == "shadow" or (refusal or "") in said
            if (outcome, edits) != expected or not has_reason:
                wrong.append(f"{command}: {edits} edits, {outcome}: {said}")
        assert not wrong, "\n".join(wrong)

    assert not run(scenario, daemon, 1, qdevice=False)
    return len(asking), sum("Undo only edit" in said for said in asking)


@on_both
@pytest.mark.seconds(3000)
def test_an_undo_restores_the_api_responses_and_the_disks_or_refuses(daemon):
    questions = undo_each(daemon, pve_operations.OPERATIONS, pve_operations.PATHS)
    assert questions == {"cfsgate": (27, 0), "shadow": (29, 3)}[daemon]


@on_both
def test_operations_with_many_saves(daemon):
    questions = undo_each(daemon, pve_operations.MANY_SAVES, pve_operations.MANY_SAVES_PATHS,
                          pve_operations.MANY_SAVES_SETUP)
    assert questions == {"cfsgate": (1, 0), "shadow": (2, 2)}[daemon]


@pytest.mark.needs(prerequisites.proxmox_notifications)
def test_an_undo_restores_the_notification_settings_and_their_secrets():
    undo_each("cfsgate", pve_operations.NOTIFICATION_OPERATIONS, pve_operations.NOTIFICATION_PATHS)


# Ten clients of two users. Each request has a unique value, and a body that follows its header.
# Also on pmxcfs, a worker fails some overlapping requests with "user name not set".
PARALLEL_REQUESTS = r"""
pveum user add lee@pve --password test-password
pveum acl modify / --users lee@pve --roles Administrator
cp /run/web-headers /run/headers0
login lee@pve test-password
cp /run/web-headers /run/headers1
for client in {0..9}; do
    echo 'memory: 32' >/etc/pve/qemu-server/10$client.conf
    printf 'arch: amd64\nostype: unmanaged\nrootfs: /run/template\n' >/etc/pve/lxc/20$client.conf
done
for client in {0..9}; do
    number=0
    for path in nodes/n1/{qemu/10,lxc/20}$client/config{,} cluster/options nodes/n1/config \
                nodes/n1/{lxc/20,qemu/10}$client/config; do
        curl -sSk --fail --retry 30 --retry-delay 1 -H @/run/headers$((client % 2)) -X PUT \
            -d "description=request-$client-$((++number))-$(printf %03000d 0)" \
            https://127.0.0.1:8006/api2/json/$path
    done &
    clients+=($!)
done
for client in "${clients[@]}"; do wait "$client"; done
"""


def requests_in(entry):
    """The values of the clients' requests, and the guests that the HA manager was asked to stop."""
    before, after = (base64.b64decode((entry[side] or {}).get("data", "")).decode("latin-1")
                     for side in ("before", "after"))
    stopped = re.compile(r"vm: \d+(?=\s+state stopped)")
    return [*re.findall(r"request-\d-\d", after),
            *set(stopped.findall(after)) - set(stopped.findall(before))]


@on_both
def test_no_edit_contains_two_requests(daemon):
    def scenario(pve):
        node = pve[1]
        for vmid in (300, 301, 302):
            pve.add_guest(vmid, node)
        pve.start_ha()
        # The HA manager saves ha/resources.cfg for each of these, and never releases its own lock.
        stop = "ha-manager crm-command stop vm:{} 0\n".format
        node.sh(STAND_INS + pve_operations.SETUP + stop(300) + stop(301) + PARALLEL_REQUESTS
                + stop(302))
        pve.wait(lambda: not node.running_guests(), 240, "HA has stopped the guests")
        pve.guests.clear()
        # A worker can take a request for that of the user whose header it has read last.
        logged = {request: user for user, request in re.findall(
            r"<(\S+)> update VM \d+: -description (request-\d-\d)",
            node.log("system", last=1 << 24))}
        assert len(logged) == 30 and set(logged.values()) == {"kim@pve", "lee@pve"}
        seen = []
        for entries in edits_after(node, 0, "-p", "-n", "1000").values():
            requests = [request for entry in entries for request in requests_in(entry)]
            assert len(requests) <= 1, requests
            seen += requests
            if requests and daemon == "cfsgate":
                assert entries[0]["by"].get("user") == logged.get(requests[0]), requests
        # Two requests in one edit of a file would hide the first one's value.
        assert len(seen) == len(set(seen)) == 80 + 3

    assert not run(scenario, daemon, 1, qdevice=False)


def test_an_ha_guest():
    def scenario(pve):
        first, second = pve.nodes
        pve.add_guest(100, first)
        in_parallel(lambda node: node.sh("systemctl start pvestatd"), pve.nodes)
        pve.start_ha()
        first.sh("ha-manager set vm:100 --state stopped")
        pve.wait(lambda: not pve.hosts_of(100), 240, "HA has stopped the guest")
        # qmeventd runs `qm cleanup` some seconds later. If the guest runs again by then, that
        # command holds the guest's lock for 30 s, and `qm set` times out.
        pve.wait(lambda: "Finished cleanup for 100" in first.log("system", last=1 << 24), 120,
                 "qmeventd has cleaned up after the guest")
        assert "guest 100: HA " in second.sh("cfsgate undo ha/resources.cfg")
        pve.wait(lambda: pve.hosts_of(100), 240, "HA has started the guest")
        pve.wait(lambda: "HA shuts it down" in first.exec(
            "cfsgate", "undo", "ha/resources.cfg", "--dry-run").stdout, 60, "pvestatd reports it")
        assert "would make HA shut down guest 100" in refusal(first, "undo", "ha/resources.cfg")

        before = configuration(first)
        first.sh("qm set 100 --memory 64 --name other; cfsgate undo --guest 100")
        assert configuration(second) == before
        first.sh("ha-manager migrate vm:100 n2")
        pve.may_run_twice = {100}
        pve.wait(lambda: pve.hosts_of(100) == ["n2"], 240, "HA has migrated the guest")

    assert not run(scenario, "cfsgate", 2, qdevice=False)


def test_a_merged_guest():
    def scenario(pve):
        first, isolated = pve[1], pve[3]
        pve.add_guest(100, isolated)
        isolated.sh("qm start 100; systemctl start pvestatd")
        pve.partition([1, 2], [3])
        pve.wait_ring([3], quorate=False)
        isolated.sh("pvecm expected 1")
        pve.wait_writable([first, isolated])
        isolated.sh("qm set 100 --name forked --memory 64")
        forked = configuration(isolated)
        first.sh("pvesh create /pools --poolid kept")
        pve.heal()
        pve.wait(lambda: isolated.cluster_status()["forks"], 120, "n3 reports its fork")
        pve.wait_writable(pve.nodes)
        isolated.sh("cfsgate merge")
        assert configuration(first) == forked and "kept" in isolated.read("user.cfg")
        migrate(pve, 100, isolated, first)
        first.sh("qm stop 100; qm start 100")

    assert not run(scenario, "cfsgate", 3, qdevice=False)
