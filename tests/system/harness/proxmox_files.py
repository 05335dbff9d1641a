# SPDX-License-Identifier: Apache-2.0
"""Proxmox VE configuration that refers to nodes, guests and storages in every supported way."""
import json
import os


def write(node, files):
    for path, text in files.items():
        os.makedirs(os.path.dirname(f"{node.tree}/{path}"), exist_ok=True)
        with open(f"{node.tree}/{path}", "w", encoding="utf-8", newline="") as file:
            file.write(text)


def read(node, paths):
    texts = {}
    for path in paths:
        with open(f"{node.tree}/{path}", encoding="utf-8", newline="") as file:
            texts[path] = file.read()
    return texts


def compact(value):
    return json.dumps(value, separators=(",", ":"))


def referring_to(node):
    """Files that refer to n9, and to `node` and its guest 100 unless `node` is None."""
    def only(text):
        return text if node else ""

    zone = {"type": "evpn", "nodes": {"n9": 1}}
    running = {"zones": {"ids": {"ev": zone}}, "controllers": {"ids": {}}, "version": 2}
    if node:
        zone["nodes"][node] = 1
        zone["exitnodes"] = {node: 1}
        running["controllers"]["ids"]["bgp1"] = {"type": "bgp", "node": node}
    return {
        "storage.cfg":
            f"# shared\nnfs: nas\n\tserver s\n\texport /n1\n\tnodes {only(f'{node}; ')}n9\n\n"
            + only(f"zfspool: tank\n\tpool tank\n\tnodes {node}\n\n")
            + "lvm: san\n\tvgname san\n\tshared",
        "jobs.cfg":
            only(f"vzdump: own\n\tschedule 02:00\n\tall 1\n\tnode {node}\n\n")
            + f"vzdump: some\n\tschedule 03:00\n\tstorage nas\n\tvmid {only('100,')}900\n",
        "vzdump.cron":
            only(f"0 2 * * 6 root vzdump --all 1 --node {node} --quiet 1\n")
            + f"0 3 * * * root vzdump {only('100 ')}900 --storage nas\n",
        "replication.cfg":
            only(f"local: 900-0\n\ttarget {node}\n\tsource n9\n\n") + "local: 901-0\n\ttarget n9\n",
        "user.cfg":
            f"user:a@pve:1:0::::::\npool:p::{only('100,')}900:nas{only(',tank')}:\n"
            + only(f"acl:1:/nodes/{node}:a@pve:PVEAuditor:\nacl:1:/vms/100:a@pve:PVEVMUser:\n"
                   "acl:1:/storage/tank:a@pve:PVEDatastoreUser:\n")
            + "acl:1:/vms/1000:a@pve:PVEVMUser:\n",
        "ha/groups.cfg": f"group: pair\n\tnodes {only(f'{node}:2 ')}n9:1\n",
        "ha/rules.cfg":
            f"node-affinity: near\n\tnodes n9{only(f',{node}:3')}\n"
            f"\tresources {only('vm:100,')}vm:900\n",
        "ha/resources.cfg": only("vm: 100\n\tstate ignored\n\n") + "vm: 900\n\tstate ignored\n",
        "ha/fence.cfg":
            "device pdu fence_apc ip=192.0.2.9\n" + only(f"connect pdu node={node} plug=1\n")
            + "connect pdu node=n9 plug=2\n",
        "sdn/zones.cfg":
            f"evpn: ev\n\tcontroller evpn1\n\tvrf-vxlan 100\n\tnodes n9{only(f',{node}')}\n"
            + only(f"\texitnodes {node}\n\texitnodes-primary {node}\n"),
        "sdn/controllers.cfg":
            only(f"bgp: bgp1\n\tasn 65000\n\tnode {node}\n\tpeers 192.0.2.9\n\n")
            + "evpn: evpn1\n\tasn 65000\n\tpeers 192.0.2.9\n",
        "sdn/fabrics.cfg":
            "ospf_fabric: fab\n\tarea 0\n\n" + only(f"ospf_node: fab_{node}\n\tip 192.0.2.1\n"),
        "sdn/.running-config": compact(running),
        "mapping/pci.cfg":
            "gpu\n" + only(f"\tmap id=1234:5678,node={node},path=0000:01:00.0\n")
            + "\tmap id=1234:5678,node=n9,path=0000:02:00.0\n",
        "mapping/usb.cfg": only(f"stick\n\tmap id=1234:5678,node={node}\n"),
        "mapping/directory.cfg":
            "share\n\tmap node=n9,path=/srv\n" + only(f"\tmap node={node},path=/srv\n"),
    }


# Before a join with --keep-guests, and the cluster's files after it.
JOINING_GUEST = {
    "nodes/n2/qemu-server/300.conf":
        "hostpci0: mapping=gpu\nscsi0: file=vg:vm-300-disk-0\n\n[old]\nscsi1: tank:vm-300-disk-1\n",
    "firewall/300.fw": "[RULES]\nIN ACCEPT -p tcp\n",
}
JOINING_HOST = {
    "storage.cfg":
        "iscsi: san\n\tportal 192.0.2.9\n\ttarget iqn.2001-01.com.example:a\n\n"
        "lvm: vg\n\tvgname vg\n\tbase san:0.0.0.scsi-1\n\n"
        "zfspool: tank\n\tpool tank\n\tsparse\n\tcontent images,rootdir\n\n"
        "dir: unused\n\tpath /unused\n\npbs: pbs\n\tserver s\n\tdatastore d",
    "priv/storage/pbs.pw": "secret\n",
    "jobs.cfg": "vzdump: daily\n\tschedule 02:00\n\tall 1\n\tstorage pbs\n",
    "vzdump.cron": "0 2 * * 6 root vzdump 300 --storage pbs\n",
    "mapping/pci.cfg": "gpu\n\tmap id=1234:5678,node=n2,path=0000:02:00.0\n",
}
CLUSTER_BEFORE_JOIN = {
    "storage.cfg": "zfspool: tank\n\tnodes n1\n\tcontent rootdir,images\n\tpool tank\n\tsparse 1",
    "jobs.cfg": "vzdump: weekly\n\tschedule sat\n\tvmid 100\n",
    "mapping/pci.cfg": "gpu\n\tmap id=1234:5678,node=n1,path=0000:01:00.0\n",
}
CLUSTER_AFTER_JOIN = {
    "storage.cfg":
        "zfspool: tank\n\tnodes n1,n2\n\tcontent rootdir,images\n\tpool tank\n\tsparse 1\n\n"
        "pbs: pbs\n\tnodes n2\n\tserver s\n\tdatastore d\n\n"
        "iscsi: san\n\tnodes n2\n\tportal 192.0.2.9\n\ttarget iqn.2001-01.com.example:a\n\n"
        "lvm: vg\n\tnodes n2\n\tvgname vg\n\tbase san:0.0.0.scsi-1\n\n",
    "priv/storage/pbs.pw": "secret\n",
    "jobs.cfg":
        "vzdump: weekly\n\tschedule sat\n\tvmid 100\n\n"
        "vzdump: daily\n\tnode n2\n\tschedule 02:00\n\tall 1\n\tstorage pbs\n\n",
    "vzdump.cron":
        'PATH="/usr/sbin:/usr/bin:/sbin:/bin"\n\n'
        "0 2 * * 6 root vzdump 300 --node n2 --storage pbs\n",
    "mapping/pci.cfg":
        "gpu\n\tmap id=1234:5678,node=n2,path=0000:02:00.0\n"
        "\tmap id=1234:5678,node=n1,path=0000:01:00.0\n",
}
