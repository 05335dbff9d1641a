# SPDX-License-Identifier: Apache-2.0
"""Operations of Proxmox VE to undo, and what its API and the disks show of them."""
import json

from harness.recorded_operations import CONTAINER_TEMPLATE, EMULATED, FUNCTIONS

SETUP = FUNCTIONS + CONTAINER_TEMPLATE + """
pveum user add kim@pve --password test-password
pveum acl modify / --users kim@pve --roles Administrator
mkdir -p /var/lib/shared/images
pvesm set shared --content images,rootdir,backup
systemctl start pvedaemon pveproxy
login kim@pve test-password
"""
VM = "/nodes/n1/qemu/100"
CONTAINER = "/nodes/n1/lxc/200"
DISK = "shared:0.001,format=qcow2,aio=threads"
MAC = "BC:24:11:00:00:01"
# Each with the name of the refusal that its undo must give.
OPERATIONS = [(command, refusal and f"--allow {refusal}") for command, refusal in [
    (f"qm create 100 --name web {EMULATED} --virtio0 {DISK}", "storage"),
    ("qm set 100 --memory 64 --cores 2 --onboot 1", None),
    (f"web PUT {VM}/config tags=a description=notes", None),
    (f"web POST {VM}/config sockets=2 name=www", None),
    (f"web PUT {VM}/config net0=virtio,bridge=vmbr0", None),
    (f"web PUT {VM}/config delete=net0,tags", None),
    (f"web POST {VM}/config virtio1={DISK}", "storage"),
    (f"web PUT {VM}/config delete=virtio1", None),
    (f"web PUT {VM}/config delete=unused0", "storage"),
    (f"web PUT {VM}/config virtio2={DISK}", "storage"),
    (f"web PUT {VM}/resize disk=virtio0 size=+1M", "task"),
    (f"web POST {VM}/snapshot snapname=first", "task"),
    (f"web PUT {VM}/snapshot/first/config description=text", None),
    (f"web PUT {VM}/config cores=1", None),
    (f"web POST {VM}/snapshot/first/rollback", "task"),
    (f"web DELETE {VM}/snapshot/first", "task"),
    (f"web POST {VM}/firewall/rules type=in action=ACCEPT enable=1", None),
    (f"web PUT {VM}/firewall/options enable=1", None),
    (f"web POST {VM}/clone newid=101 full=1", "storage"),
    ("web POST /nodes/n1/qemu/101/template", "task"),
    ("web DELETE /nodes/n1/qemu/101", "storage"),
    ("web POST /pools poolid=test", None),
    ("web POST /nodes/n1/qemu vmid=102 memory=32 pool=test", None),
    ("qm snapshot 102 diskless", None),
    ("qm destroy 102 --purge", None),

    ("pct create 200 local:vztmpl/empty.tar.gz --ostype unmanaged --arch amd64 --unprivileged 0 "
     "--rootfs shared:0", "task"),
    ("pct set 200 --memory 64 --cores 2", None),
    (f"web PUT {CONTAINER}/config hostname=ct description=notes", None),
    ("pct set 200 --mp0 /run/template,mp=/mnt", None),
    ("pct set 200 --delete mp0", None),
    (f"web PUT {CONTAINER}/config mp1=shared:0,mp=/data", "storage"),
    (f"web POST {CONTAINER}/firewall/rules type=in action=DROP", None),

    ("web POST /access/users userid=lee@pve password=test-password", None),
    ("web POST /access/users/lee@pve/token/monitor", None),
    ("web POST /access/groups groupid=ops", None),
    ("web PUT /access/users/lee@pve groups=ops comment=Lee", None),
    ("web POST /access/roles roleid=Look privs=VM.Audit", None),
    ("web PUT /access/acl path=/vms/100 groups=ops roles=Look", None),
    ("web PUT /access/users/lee@pve enable=0", None),
    ("web DELETE /access/users/lee@pve/token/monitor", None),
    ("pveum user delete lee@pve", None),
    ("web DELETE /access/groups/ops", None),
    ("web PUT /pools poolid=test vms=100", None),
    ("web POST /access/domains realm=corp type=ldap server1=127.0.0.1 base_dn=dc=x user_attr=uid "
     "bind_dn=cn=a password=secret", None),
    ("web DELETE /access/domains/corp", None),

    ("web POST /storage storage=pbs type=pbs server=127.0.0.1 datastore=main username=a@pbs "
     "password=first-password disable=1", None),
    ("web PUT /storage/pbs password=second-password prune-backups=keep-last=3", None),
    ("web PUT /access/acl path=/storage/pbs users=kim@pve roles=PVEDatastoreUser", None),
    ("pvesm remove pbs", None),
    ("pvesm add dir more --path /run/more --content iso", None),
    ("web DELETE /storage/more", None),
    ("web POST /cluster/backup id=nightly schedule=02:00 vmid=100 storage=shared", None),
    ("web PUT /cluster/backup/nightly schedule=03:00", None),
    ("web DELETE /cluster/backup/nightly", None),
    ("web PUT /cluster/options keyboard=de", None),
    ("web PUT /nodes/n1/config description=rack", None),

    ("web POST /cluster/firewall/groups group=web", None),
    ("web POST /cluster/firewall/ipset name=blocked", None),
    ("web POST /cluster/firewall/aliases name=office cidr=192.0.2.0/24", None),
    ("web POST /cluster/firewall/rules type=group action=web", None),
    ("web POST /cluster/sdn/zones zone=lab type=simple ipam=pve", None),
    ("web POST /cluster/sdn/vnets vnet=net1 zone=lab", None),
    ("web POST /cluster/sdn/vnets/net1/subnets type=subnet subnet=198.51.100.0/24", None),
    ("web DELETE /cluster/sdn/vnets/net1/subnets/lab-198.51.100.0-24", None),
    ("web DELETE /cluster/sdn/vnets/net1", None),

    ("web POST /cluster/ha/resources sid=vm:100 state=stopped", None),
    ("web PUT /cluster/ha/resources/vm:100 max_restart=3", None),
    ("web POST /cluster/ha/rules rule=near type=node-affinity resources=vm:100 nodes=n1", None),
    ("web DELETE /cluster/ha/rules/near", None),
    ("ha-manager remove vm:100", None),
]]

PATHS = [f"{guest}/{part}" for guest in (VM, CONTAINER)
         for part in ("pending", "snapshot", "firewall/rules", "firewall/options")] + [
    "/nodes/n1/qemu/101/config", "/nodes/n1/qemu/102/config", "/nodes/n1/qemu/102/snapshot",
    "/nodes/n1/config", "/storage", "/pools", "/pools?poolid=test", "/access/users?full=1",
    *(f"/access/{part}" for part in ("groups", "roles", "acl", "domains")),
    *(f"/cluster/{part}" for part in (
        "backup", "options", "firewall/groups", "firewall/ipset", "firewall/aliases",
        "firewall/rules", "sdn/zones", "sdn/vnets", "sdn/vnets/net1/subnets", "ha/resources",
        "ha/rules"))]

# Proxmox VE takes container 200 for running, because a process has its command socket. pvestatd
# does not report that to cfsgate, which would refuse to change its network.
MANY_SAVES_SETUP = f"""
web POST /cluster/sdn/zones zone=lab type=simple ipam=pve dhcp=dnsmasq
web POST /cluster/sdn/vnets vnet=net1 zone=lab
web POST /cluster/sdn/vnets/net1/subnets type=subnet subnet=198.51.100.0/24 \\
    dhcp-range=start-address=198.51.100.10,end-address=198.51.100.99
perl -MPVE::Network::SDN -e 'PVE::Cluster::cfs_update(); PVE::Network::SDN::commit_config()'
for vmid in 100 101; do
    web POST /nodes/n1/qemu vmid=$vmid memory=32
    web POST /nodes/n1/storage/shared/content vmid=$vmid filename=vm-$vmid-disk-0.raw size=1M
done
truncate -s 1M /run/import.raw
mount -t tmpfs tmpfs /sys/class/net  # it showed the machine's devices, not the node's
mkdir /sys/class/net/vmbr0
echo 1500 >/sys/class/net/vmbr0/mtu
for vmid in 200 201; do
    pct create $vmid local:vztmpl/empty.tar.gz --ostype unmanaged --arch amd64 --unprivileged 0 \\
        --rootfs shared:0 --net0 name=eth0,bridge=vmbr0,hwaddr={MAC},ip=192.0.2.10/24
done
setsid python3 -c 'import signal, socket
s = socket.socket(socket.AF_UNIX); s.bind("\\0/var/lib/lxc/200/command"); s.listen(); signal.pause()
' &>/dev/null </dev/null &
rm /usr/bin/lxc-info /usr/bin/lxc-attach
printf '#!/bin/sh\\necho PID: %s\\n' $! >/usr/bin/lxc-info
chmod +x /usr/bin/lxc-info
ln -s true /usr/bin/lxc-attach
"""
IMPORTED = "shared:0,import-from=/run/import.raw"
# Each saves several times under its guests' locks.
MANY_SAVES = [(command, refusal and f"--allow {refusal}") for command, refusal in [
    (f"web PUT {CONTAINER}/config net0=name=eth0,bridge=vmbr0,hwaddr={MAC},ip=192.0.2.99/24", None),
    (f"web PUT {VM}/config net0=virtio,bridge=net1", None),
    (f"web PUT {VM}/config delete=net0", None),
    ("qm disk rescan", "storage"),
    (f"web PUT {VM}/config delete=unused0 cores=2 name=www", "storage"),
    (f"qm set 100 --scsi0 {IMPORTED} --scsi1 {IMPORTED}", "storage"),
    ("web POST /nodes/n1/lxc/201/clone newid=202 full=1", "task"),
]]
# The names of their recordings.
MANY_SAVES_NAMES = ["web-container-address", "web-dhcp-device-add", "web-dhcp-device-remove",
                    "qm-disk-rescan", "web-unused-disk-delete", "qm-import-disks",
                    "web-container-clone"]
MANY_SAVES_PATHS = [f"{VM}/pending", f"{CONTAINER}/pending", "/nodes/n1/qemu/101/config",
                    "/nodes/n1/lxc/202/config", "/cluster/sdn/ipams/pve/status"]

ENDPOINTS = "/cluster/notifications/endpoints"
MATCHERS = "/cluster/notifications/matchers"
# No undo of these may be refused. A webhook's values are in Base64.
NOTIFICATION_OPERATIONS = [(command, None) for command in [
    f"web POST {ENDPOINTS}/gotify name=push server=http://127.0.0.1 token=first-token",
    f"web PUT {ENDPOINTS}/gotify/push token=second-token",
    f"web POST {ENDPOINTS}/sendmail name=local mailto-user=kim@pve",
    f"web PUT {ENDPOINTS}/sendmail/mail-to-root disable=1",
    f"pvesh create {ENDPOINTS}/smtp --name relay --server 127.0.0.1 --mailto-user kim@pve "
    "--from-address pve@lab.invalid --username pve --password first-password",
    f"web PUT {ENDPOINTS}/smtp/relay port=2525 password=second-password",
    f"web POST {ENDPOINTS}/webhook name=hook method=post url=http://127.0.0.1/a body=dGV4dA== "
    "header=name=X-Source,value=bGFi secret=name=key,value=Zmlyc3Q=",
    f"web PUT {ENDPOINTS}/webhook/hook url=http://127.0.0.1/b secret=name=key,value=c2Vjb25k",
    f"web POST {MATCHERS} name=errors match-severity=error target=push target=relay",
    f"web PUT {MATCHERS}/errors match-field=exact:type=vzdump target=hook",
    f"web DELETE {MATCHERS}/errors",
    f"web DELETE {ENDPOINTS}/sendmail/local",
    f"web DELETE {ENDPOINTS}/webhook/hook",
    f"pvesh delete {ENDPOINTS}/smtp/relay",
    f"web DELETE {ENDPOINTS}/gotify/push",
]]
NOTIFICATION_PATHS = [
    "/cluster/notifications/targets", MATCHERS,
    *(f"{ENDPOINTS}/{kind}" for kind in ("gotify", "sendmail", "smtp", "webhook"))]


def _ordered(value):
    """Perl lists the keys of a hash in any order, also within a string."""
    if isinstance(value, dict):
        # A job's next run follows from its schedule and the current time.
        return {key: _ordered(one) for key, one in sorted(value.items())
                if key not in ("digest", "next-run")}
    if isinstance(value, list):
        return sorted(map(_ordered, value), key=str)
    return ",".join(sorted(str(value).split(",")))


def observe(node, paths):
    """A set of lines: the API's responses, and the checksums of the disks and the passwords."""
    urls = " ".join(f"'https://127.0.0.1:8006/api2/json{path}'" for path in paths)
    responses = node.sh(f"curl -sk -H @/run/web-headers -w '\\n' {urls}").splitlines()
    sums = node.sh("find /var/lib/shared/images /etc/pve/priv -type f -size +0 "
                   r"\( -path '*/images/*' -o -name '*.pw' -o -name '*.cfg' \) -exec md5sum {} +")
    return {*sums.splitlines(), *(f"{path} {_ordered(json.loads(response)['data'])}"
                                  for path, response in zip(paths, responses, strict=True))}
