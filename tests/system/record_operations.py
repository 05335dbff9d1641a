#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Records what Proxmox VE and editors write on pmxcfs, and replaces tests/data/recordings/.

Needs root, and the variables and packages of the proxmox tier.
"""
import argparse

from harness import prerequisites, pve_cluster, recorded_operations, recorder, recordings

NEEDS = (*pve_cluster.NEEDS, *map(prerequisites.program, ("strace", "vim", "nano", "jq", "curl")))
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


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.parse_args()
    missing = [name for check in NEEDS if (name := check())]
    if missing:
        parser.error(f"cannot record without {', '.join(missing)}")
    recorded = []
    with pve_cluster.PveCluster("pmxcfs", 2) as pve:
        form(pve)
        for operation in recorded_operations.OPERATIONS:
            print(operation.name, flush=True)
            recorded.append(recorder.recording_of(operation, capture(pve, operation)))
        recordings.write(recordings.LOCATION, versions(pve[1]), recorded[0].before, recorded)


if __name__ == "__main__":
    main()
