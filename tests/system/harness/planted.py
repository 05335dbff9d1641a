# SPDX-License-Identifier: Apache-2.0
"""Proxmox VE's files with a marker in each place that takes free text, and in unknown places."""
import base64
import os

import cfs

MARKER = b"Tr0ub4dor-and-3-is-the-secret"
VM = "nodes/n1/qemu-server/100.conf"
# In each line, `$` stands for the marker and `&` for its Base64 form.
# Lines without either are harmless.
TEMPLATES = {
    VM: "#$\nargs: -object secret,data=$\ncipassword: $\ndescription: $\nsshkeys: ssh-rsa%20$\n"
        "smbios1: base64=1,serial=&,uuid=0b0ebaa7-18d5-4900-8861-d49061622d0d\nname: web # $\n"
        "net0: virtio=BC:24:11:00:00:01,bridge=vmbr0\nhookscript: local:snippets/hook.pl\n"
        "scsi0: local-lvm:vm-100-disk-0,cache=writeback,discard=on,iothread=1,size=32G\n"
        "scsi1: iscsi://u%$@nas/iqn/1\nscsi2: rbd:pool/disk:id=admin:key=$\n"
        "scsi3: rbd:pool/disk:key=$==\nscsi4: /dev/sdb,secret=$\nscsi5: u:$@nas:/disk\n"
        "ide2: https://nas/a.iso?token=$,media=cdrom\nide3: https://nas/$/a.iso,media=cdrom\n"
        "boot: order=scsi0;net0\ncicustom: user=local:snippets/a.yml\n"
        "meta: creation-qemu=11.1.3,ctime=1795000000,rtime=1795000000123,uid=aaaabbbbccccddddeeee\n"
        "future: $\n$: 1\n$\n\n[first]\n#$\nmemory: 512\n[special:cloudinit]\ncipassword: $\n",
    "nodes/n1/lxc/200.conf":
        "env: TOKEN=$\nentrypoint: /bin/app --key $\nlxc.environment: KEY=$\nlxc.init.cmd: $\n"
        "lxc.hook.mount: sh -c $\nlxc.cgroup2.devices.allow: c 10:200 rwm\n"
        "lxc.mount.entry: //nas/a a cifs password=$\nlxc.idmap: u 0 100000 65536\n"
        "lxc.mount.entry: 192.0.2.3:/ a ceph name=admin,secret=$ 0 0\n"
        "lxc.mount.entry: //nas/a a cifs uid=0,password2=$ 0 0\n"
        "lxc.mount.entry: //u:$@nas/a a cifs ro 0 0\n"
        "lxc.mount.entry: /dev/dri dev/dri none bind,optional,create=dir\n",
    "nodes/n1/config": "#$\ndescription: $\nlocation: name=$\nwakeonlan: BC:24:11:00:00:02\n",
    "datacenter.cfg": "#$\nconsent-text: &\nhttp_proxy: http://proxy/$\nkeyboard: de\n",
    "notifications.cfg":
        "webhook: chat\n\turl https://hooks.example.org/$\n\theader name=X-Api-Key,value=&\n"
        "\tbody &\n\tcomment $\n\tmethod post\n\ngotify: g\n\tserver https://g/?token=$\n\n"
        "smtp: s\n\tauthor $\n\tmailto push+$@example.org\n",
    "storage.cfg": "cifs: nas\n\tserver nas\n\toptions key=$\n\tpassword $\n\tkeyring $\n"
                   "\tusername bob%$\n\tencryption-key $\n\nvendor: $\n\tapi_secret $\n"
                   "\tcontent images\n\npbs: p\n\tusername a@pbs!t\n"
                   "\tprune-backups keep-daily=14\n",
    "domains.cfg": "openid: sso\r\n\tclient-id pve\r\n\tclient-key $\r\n\tcomment $\r\n"
                   "\ttfa type=yubico,id=$\r\n",
    "user.cfg": "user:a@pve:1:0:$:$:$:$:$:$\ntoken:a@pve!t:0:1:$:\ngroup:g:a@pve:$:\n"
                "pool:p:$:100::\nacl:1:/:@g:PVEAuditor:\nuser:b@pve:1:0:::::x:\n$:a:\n",
    "status.cfg": "influxdb: db\n\tport 8086\n\ttoken $\n\tapi-path-prefix $\n\n"
                  "opentelemetry: o\n\totel-headers &\n\totel-path /$\n"
                  "\totel-resource-attributes &\n",
    "jobs.cfg": "vzdump: nightly\n\tschedule sat 02:00\n\tcomment $\n\tnotes-template $\n"
                "\tmailto $@example.org\n",
    "vzdump.conf": "script: /hook.sh $\nexclude-path: /tmp\n",
    "vzdump.cron": "0 2 * * * root vzdump --notes-template $\n",
    "replication.cfg": "local: 100-0\n\ttarget n2\n\tcomment $\n",
    "ha/resources.cfg": "vm: 100\n\tcomment $\n\tstate started\n",
    "ha/rules.cfg": "node-affinity: near\n\tcomment $\n",
    "ha/groups.cfg": "group: pair\n\tcomment $\n",
    "ha/fence.cfg": "device ipmi fence_ipmilan passwd=$\n",
    "sdn/dns.cfg": "powerdns: p\n\tkey $\n\turl https://dns/$\n",
    "sdn/ipams.cfg": "netbox: n\n\ttoken $\n\turl https://box/$\n",
    "sdn/vnets.cfg": "vnet: net1\n\tzone lab\n\talias $\n",
    "sdn/.running-config": '{"vnets":{"ids":{"net1":{"alias":"$"}}}}',
    "mapping/pci.cfg": "gpu\n\tdescription $\n\tmap description=$,id=8086:1234,node=n1\n",
    "firewall/cluster.fw":
        "# $\n[OPTIONS]\nenable: 1\n$\n[ALIASES]\nnas 192.0.2.9\nlan 192.0.2.0/24 # $\nx $\n"
        "[IPSET blocked] # $\n!192.0.2.7\n192.0.2.8 # $\n[group web] # $\n|IN ACCEPT -p tcp\n"
        "[RULES]\nGROUP web\nIN SSH(ACCEPT) -source +lan # $\n$\n"
        "IN case of emergency use $\nIN an emergency $\nOUT $\n",
    "ceph.conf": "[global]\n\tmon_host = 192.0.2.1\n\trgw_keystone_admin_token = $\n"
                 "; $\n\tfsid = 1 ; $\n",
    "corosync.conf.new": "# $\n",
    "storage.cfg.bak": "dir: $\n",
    "hook.sh": "#!/bin/sh $\ncurl -H 'X-Key: $'\n",
    "qdevice-net-node.p12": "\0\1$",
}
FILES = {path: text.encode().replace(b"$", MARKER).replace(b"&", base64.b64encode(MARKER))
         for path, text in TEMPLATES.items()}


def plant(mount):
    """Each file is one edit."""
    for path, content in FILES.items():
        os.makedirs(os.path.dirname(f"{mount}/{path}"), exist_ok=True)
        cfs.replace(f"{mount}/{path}", content)


def is_in(data):
    """Also in Base64, at any alignment, and in Base64 of Base64."""
    def encoded(text):
        return [base64.b64encode(text[skip:])[:-4] for skip in range(3)]
    forms = (MARKER, *encoded(MARKER), *encoded(base64.b64encode(MARKER)))
    return any(form in data for form in forms)
