# SPDX-License-Identifier: Apache-2.0
"""Runs a scenario on pmxcfs and on cfsgate, and compares how the two clusters end."""
import contextlib
import json
import pathlib
import re
import subprocess

from cluster import cluster_lab
from harness import findings
from harness.pve_cluster import PveCluster, in_parallel

SETTLE_SECONDS = 45


class EndsWorse(AssertionError):
    """cfsgate ends a scenario with a problem that pmxcfs does not have."""


def guest_problems(pve):
    for vmid in pve.guests:
        hosts = pve.hosts_of(vmid)
        if len(hosts) != 1:
            yield f"guest {vmid} runs on {len(hosts)} nodes"
        for node in pve.online():
            files = list(pathlib.Path(node.tree).glob(f"nodes/*/qemu-server/{vmid}.conf"))
            if hosts and [file.parts[-3] for file in files] != hosts:
                yield f"guest {vmid} does not run where its file is"
            if any(re.search(r"^lock:", file.read_text(), re.MULTILINE) for file in files):
                yield f"guest {vmid} is locked"


def service_problems(node):
    for service, status in node.ha_services().items():
        if status["state"] == "error":
            yield f"HA service {service} is in error"
    for lock in pathlib.Path(node.tree).glob("priv/lock/*"):
        if not lock.name.startswith("ha_"):  # the HA services hold theirs permanently
            yield f"lock {lock.name} is stuck"


def reports_doubled_guests(pve, node):
    reported = {guest["vmid"] for guest in node.cluster_status()["stray_guests"]}
    return reported == pve.doubled_guests()


def status_problems(pve, node):
    """Every scenario ends with the network intact, so a node must show all that are on."""
    actual = ((node.ring() or [None])[0], {one.name for one in pve.online()})
    members = json.loads(node.read(".members"))
    shown = {".members": (bool(members.get("cluster", {}).get("quorate")), {
        name for name, member in members.get("nodelist", {}).items() if member["online"]})}
    if pve.daemon == "cfsgate":
        status = node.cluster_status()
        shown["cfsgate status"] = (
            status["quorate"], {one["name"] for one in status["nodes"] if one["online"]})
        if not reports_doubled_guests(pve, node):
            yield f"cfsgate status on {node.name} is wrong about the guests that run twice"
        for kind in findings.reported_damage(node):
            yield f"{node.name} reports {kind} without cause"
    if not actual[0]:
        yield f"{node.name} has no quorum"
    for source, claim in shown.items():
        if claim != actual:
            yield f"{source} on {node.name} shows the wrong quorum or members"


def current_problems(pve):
    problems = {f"{node.name} was fenced" for node in pve.nodes if node.fenced()}
    try:
        problems.update(guest_problems(pve))
        for node in pve.online():
            problems.update(service_problems(node), status_problems(pve, node))
    except OSError as error:
        problems.add(f"cannot read /etc/pve: {error.strerror}")
    except cluster_lab.LabError as error:  # the watchdog can fence a node at any time
        problems.add(str(error))
    return problems


def lasting_problems(pve):
    """Empty once the cluster has settled. A further sample would prove nothing, because the HA
    manager holds the lock domain-ha for a moment in every round."""
    samples = []

    def settled():
        samples.append(current_problems(pve))
        return not samples[-1]
    with contextlib.suppress(cluster_lab.NotInTime):  # the result names what remains
        pve.wait(settled, SETTLE_SECONDS, "the cluster has settled")
    return samples[-1]


def run(scenario, daemon, count, **options):
    """Returns the problems that the scenario recorded, and those that outlast it."""
    with PveCluster(daemon, count, **options) as pve:
        try:
            pve.form()
            scenario(pve)
        except subprocess.TimeoutExpired as error:
            print(f"=== {daemon}: {error.output}\n{pve.logs()}")
            raise
        problems = lasting_problems(pve) | pve.problems
        if problems:
            print(f"=== {daemon}: {sorted(problems)}\n{pve.logs()}")
        return problems


def compare(scenario, count=3, qdevice=False, candidate="cfsgate"):
    """Runs `scenario(pve)` on both daemons at once. Each of its steps must succeed on both."""
    baseline, ours = in_parallel(lambda daemon: run(scenario, daemon, count, qdevice=qdevice),
                                 ["pmxcfs", candidate])
    if ours - baseline:
        raise EndsWorse(f"only on {candidate}: {sorted(ours - baseline)}; "
                        f"on pmxcfs: {sorted(baseline)}")
    # Otherwise a broken lab would make both sides fail alike, and the scenario pass.
    assert not ours, f"the scenario fails on both daemons: {sorted(ours)}"
