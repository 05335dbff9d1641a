#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records what Proxmox VE and editors write on pmxcfs, and replaces tests/data/recordings/.

Needs root, and the variables and packages of the proxmox tier.
"""
import argparse
import shutil

from harness import (prerequisites, pve_cluster, pve_operations, recorded_operations, recorder,
                     recordings)

NEEDS = (*pve_cluster.NEEDS, *map(prerequisites.program, ("strace", "vim", "nano", "jq", "curl")))
LXC = ("lxc-start", "lxc-info")
VERSIONS = {"pve-manager": "perl -MPVE::pvecfg -e 'print PVE::pvecfg::version()'",
            **{name: f"{name} --version"
               for name in ("vim", "nano", "sed", "cp", "bash", "strace")}}


def form(pve):
    pve.form()
    for node in pve.nodes:
        node.sh(recorded_operations.STAND_INS)
    # The first operation adds the storage.
    pve[1].sh("rm /etc/pve/storage.cfg; systemctl start pvedaemon pveproxy")


def versions(node):
    return {name: node.sh(command).splitlines()[0].strip() for name, command in VERSIONS.items()}


def capture(pve, operation):
    nodes = {node.name: node for node in pve.nodes}
    if operation.reboots:
        nodes[operation.node].kill()
        nodes[operation.node].boot()
        pve.wait_writable(pve.nodes)
    return recorder.capture({name: node.sh for name, node in nodes.items()}, operation)


def record(pve, operations, location):
    recorded = []
    for operation in operations:
        print(operation.name, flush=True)
        recorded.append(recorder.recording_of(operation, capture(pve, operation)))
    recordings.write(location, versions(pve[1]), recorded[0].before, recorded)


def record_running_container():
    with pve_cluster.PveCluster("pmxcfs", 1) as pve:
        pve.form()
        # The node has stand-ins under these names.
        for name in LXC:
            shutil.copy(shutil.which(name), f"{pve.directory}/shared")
        record(pve, recorded_operations.RUNNING_CONTAINER, recordings.RUNNING_CONTAINER)


def record_guest_locks():
    operations = [recorded_operations.Operation(name, command) for name, (command, _) in
                  zip(pve_operations.MANY_SAVES_NAMES, pve_operations.MANY_SAVES, strict=True)]
    with pve_cluster.PveCluster("pmxcfs", 1) as pve:
        pve.form()
        pve[1].sh(recorder.SHOW_IPC_REQUESTS + recorded_operations.STAND_INS
                  + pve_operations.SETUP + pve_operations.MANY_SAVES_SETUP)
        record(pve, operations, recordings.GUEST_LOCKS)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    series = parser.add_mutually_exclusive_group()
    series.add_argument("--guest-locks", action="store_true", help="record only that series")
    series.add_argument("--running-container", action="store_true",
                        help="record only that series, which needs Debian's lxc")
    arguments = parser.parse_args()
    is_container = arguments.running_container
    needs = (*NEEDS, prerequisites.program(LXC[0], "lxc")) if is_container else NEEDS
    missing = [name for check in needs if (name := check())]
    if missing:
        parser.error(f"cannot record without {', '.join(missing)}")
    if arguments.guest_locks:
        record_guest_locks()
        return
    if is_container:
        record_running_container()
        return
    with pve_cluster.PveCluster("pmxcfs", 2) as pve:
        form(pve)
        record(pve, recorded_operations.OPERATIONS, recordings.LOCATION)


if __name__ == "__main__":
    main()
