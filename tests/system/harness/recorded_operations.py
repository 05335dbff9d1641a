# SPDX-License-Identifier: Apache-2.0
"""The operations that record_operations.py records, in order, on a cluster of n1 and n2."""
import dataclasses

# Shell functions for the operations. `web` uses pveproxy as the web interface does.
FUNCTIONS = r"""
api() { curl -sSk --fail-with-body -H @/run/web-headers -X "$1" "${@:3}" \
        "https://127.0.0.1:8006/api2/json$2"; }
login() {
    : >/run/web-headers
    api POST /access/ticket -d "username=$1" -d "password=$2" | jq -r '.data |
        "Cookie: PVEAuthCookie=\(.ticket)\nCSRFPreventionToken: \(.CSRFPreventionToken)"' >/run/new
    mv /run/new /run/web-headers
}
web() {
    local options=() option response task
    for option in "${@:3}"; do options+=(--data-urlencode "$option"); done
    [ "$1" != DELETE ] || options+=(-G)
    response=$(api "$1" "$2" "${options[@]}") || { echo "$response"; return 1; }
    task=$(jq -r '.data | strings | select(startswith("UPID:"))' <<<"$response")
    [ -n "$task" ] || return 0
    task=/nodes/n1/tasks/$task
    while api GET "$task/status" | grep -q '"running"'; do sleep 1; done
    api GET "$task/status" | grep -q '"exitstatus":"OK"' || { api GET "$task/log"; return 1; }
}
# terminal COMMAND [SECONDS KEYS]...: types the keys after each pause.
terminal() {
    local command=$1
    shift
    while (($#)); do sleep "$1"; printf "$2"; shift 2; done |
        TERM=xterm script -qec "$command" /dev/null >/dev/null
}
"""

# The hosts lack some programs that never access /etc/pve. vzdump calls vma for a VM without disks,
# and Debian's qemu-img does not have the zeroinit filter.
STAND_INS = r"""
mkdir -p /var/lib/pve-manager/jobs
mv /usr/bin/qemu-img /usr/bin/qemu-img.debian
printf '#!/bin/bash\nexec qemu-img.debian "${@/#zeroinit:}"\n' >/usr/bin/qemu-img
cat >/usr/bin/vma <<'END'
#!/bin/bash
echo archive | sh -c "$(sed s/^exec:// <<<"${@: -1}")"
END
printf '#!/bin/sh\necho ifupdown2:3.3.0-1+pmx11\n' >/usr/bin/ifreload
printf '#!/bin/sh\necho UTC\n' >/usr/bin/timedatectl
chmod +x /usr/bin/{vma,ifreload,qemu-img,timedatectl}
"""

EMULATED = "--kvm 0 --cpu qemu64 --memory 32 --balloon 0 --vga none --tablet 0"
GUESTS = "/etc/pve/nodes/n1/qemu-server"
RULES = "/etc/pve/firewall/cluster.fw"
CONTAINER_TEMPLATE = """mkdir -p /run/template/{etc,sbin} /var/lib/vz/template/cache
cp /usr/bin/true /run/template/sbin/init
tar -C /run/template -czf /var/lib/vz/template/cache/empty.tar.gz ."""


@dataclasses.dataclass(frozen=True)
class Operation:
    """`setup` runs before the command and is not recorded. `reboots` restarts the node first, up to
    the point at which it has quorum."""
    name: str
    command: str
    setup: str = ""
    node: str = "n1"
    reboots: bool = False


OPERATIONS = [
    Operation("storage-add", 'pvesm add dir shared --path /var/lib/shared --shared 1 '
              "--content images,rootdir,backup"),
    Operation("user-add", "pveum user add kim@pve --password test-password --comment Kim"),
    Operation("acl-modify", "pveum acl modify / --users kim@pve --roles Administrator"),
    Operation("web-storage-add-with-password",
              "web POST /storage storage=pbs type=pbs server=192.0.2.9 datastore=main "
              "username=backup@pbs password=first-password disable=1",
              setup="login kim@pve test-password"),
    Operation("web-storage-change-password",
              "web PUT /storage/pbs password=second-password prune-backups=keep-last=3"),
    Operation("web-storage-remove", "web DELETE /storage/pbs"),
    Operation("web-user-add", "web POST /access/users userid=lee@pve password=test-password"),
    Operation("web-token-add", "web POST /access/users/lee@pve/token/monitor"),
    Operation("web-user-password", "web PUT /access/password userid=lee@pve "
              "password=other-password confirmation-password=test-password"),
    Operation("web-user-delete", "web DELETE /access/users/lee@pve"),
    Operation("web-datacenter-options", "web PUT /cluster/options keyboard=de migration=secure"),
    Operation("web-pool-add", "web POST /pools poolid=test"),

    Operation("qm-create", f"qm create 100 --name web {EMULATED} "
              "--virtio0 shared:0.001,format=qcow2,aio=threads"),
    Operation("qm-set-stopped", "qm set 100 --memory 64 --cores 2 --onboot 1"),
    Operation("qm-set-one-option", "qm set 100 --cores 1"),
    Operation("web-guest-set", "web PUT /nodes/n1/qemu/100/config memory=32 tags=test"),
    Operation("web-guest-add-disk",
              "web POST /nodes/n1/qemu/100/config virtio1=shared:0.001,format=qcow2,aio=threads"),
    Operation("qm-snapshot", "qm snapshot 100 first"),
    Operation("web-guest-rollback", "web POST /nodes/n1/qemu/100/snapshot/first/rollback",
              setup="web PUT /nodes/n1/qemu/100/config tags=changed"),
    Operation("web-guest-delete-snapshot", "web DELETE /nodes/n1/qemu/100/snapshot/first"),
    Operation("web-firewall-guest-rule", "web POST /nodes/n1/qemu/100/firewall/rules type=in "
              "action=ACCEPT proto=tcp dport=443 enable=1"),
    Operation("qm-clone", "qm clone 100 101 --name copy --full --pool test"),
    Operation("web-backup-job-add",
              "web POST /cluster/backup id=nightly schedule=02:00 vmid=100,101 storage=shared"),
    Operation("qm-destroy", "qm destroy 101 --purge",
              setup="web PUT /access/acl path=/vms/101 users=kim@pve roles=PVEVMUser"),
    Operation("qm-start", "qm start 100"),
    Operation("qm-set-running", "qm set 100 --memory 64 --cores 2 --name www"),
    Operation("web-guest-revert-pending",
              "web PUT /nodes/n1/qemu/100/config revert=memory,cores"),
    Operation("qm-migrate-online", "qm migrate 100 n2 --online"),
    Operation("web-guest-create", "web POST /nodes/n1/qemu vmid=102 name=diskless memory=32 "
              "kvm=0 cpu=qemu64 pool=test"),
    Operation("vzdump-vm", "vzdump 102 --storage shared"),
    Operation("web-guest-migrate-offline", "web POST /nodes/n1/qemu/102/migrate target=n2"),
    Operation("mv-guest", f"mv /etc/pve/nodes/n2/qemu-server/102.conf {GUESTS}/"),
    Operation("pct-create", "pct create 200 local:vztmpl/empty.tar.gz --ostype unmanaged "
              "--arch amd64 --unprivileged 0 --rootfs shared:0", setup=CONTAINER_TEMPLATE),
    Operation("pct-set", "pct set 200 --memory 64 --cores 2 --onboot 0"),
    Operation("vzdump-container", "vzdump 200 --storage shared"),

    Operation("web-firewall-cluster-rule", "web POST /cluster/firewall/rules type=in "
              "action=ACCEPT proto=tcp dport=22 enable=1"),
    Operation("web-firewall-host-options", "web PUT /nodes/n1/firewall/options nosmurfs=1"),
    Operation("web-sdn-zone-add", "web POST /cluster/sdn/zones zone=lab type=simple ipam=pve"),
    Operation("web-sdn-vnet-add", "web POST /cluster/sdn/vnets vnet=net1 zone=lab"),
    Operation("web-sdn-subnet-add", "web POST /cluster/sdn/vnets/net1/subnets type=subnet "
              "subnet=198.51.100.0/24 gateway=198.51.100.1"),
    Operation("web-sdn-apply", "web PUT /cluster/sdn"),

    # The pause before saving lets vim write the text to its swap file.
    Operation("vim", f"terminal 'vim {GUESTS}/102.conf' 3 'Gocores: 2\\033' 6 ':wq\\r'"),
    Operation("vim-private-file",
              "terminal 'vim /etc/pve/priv/storage/nas.pw' 3 'Snew-password\\033' 6 ':wq\\r'",
              setup="echo old-password >/etc/pve/priv/storage/nas.pw"),
    Operation("nano", "terminal 'nano /etc/pve/datacenter.cfg' 3 'language: en\\r' 2 '\\017' "
              "1 '\\r' 1 '\\030'"),
    Operation("sed-in-place", "sed -i 's/keyboard: de/keyboard: fr/' /etc/pve/datacenter.cfg"),
    Operation("cp", "cp /root/datacenter.cfg /etc/pve/datacenter.cfg",
              setup="echo 'keyboard: en-us' >/root/datacenter.cfg"),
    Operation("cp-within-mount", "cp /etc/pve/storage.cfg /etc/pve/storage.cfg.bak"),
    Operation("redirect", "echo 'keyboard: it' >/etc/pve/datacenter.cfg"),
    Operation("redirect-append", "echo 'language: it' >>/etc/pve/datacenter.cfg"),
    Operation("redirect-slow", "(sleep 3; echo 'keyboard: es') >/etc/pve/datacenter.cfg"),
    Operation("redirect-several-writes", f"sed s/ACCEPT/DROP/ /root/cluster.fw >{RULES}",
              setup=f"""{{ echo '[RULES]'; seq -f 'IN ACCEPT -p tcp -dport %g -log nolog' 8001 8150
                        }} | tee {RULES} >/root/cluster.fw"""),

    # Last, because the HA services keep writing.
    Operation("ha-manager-add", "ha-manager add vm:100 --state started"),
    Operation("boot", "systemctl start pvedaemon pveproxy pvestatd pve-ha-crm pve-ha-lrm; "
              "pvesh --nooutput create /nodes/localhost/startall; "
              "until test -e /run/qemu-server/100.pid; do sleep 1; done; sleep 15",
              node="n2", reboots=True),
    Operation("ha-heartbeats", "sleep 25", node="n2"),
]

# A series of its own, on one node. `pct start` needs cgroups, which a test host must not change, so
# LXC starts the container without them. That rules out options such as `memory`.
RUNNING_CONTAINER_SETUP = STAND_INS + CONTAINER_TEMPLATE + """
pvesm set shared --content images,rootdir
pveum user add kim@pve --password test-password
pveum acl modify / --users kim@pve --roles Administrator
pct create 200 local:vztmpl/empty.tar.gz --ostype unmanaged --arch amd64 --unprivileged 0 \\
    --rootfs shared:0
root=/var/lib/shared/images/200/subvol-200-disk-0.subvol
mkdir -p $root/{usr,dev,proc}
ln -s usr/lib usr/lib64 $root
cp --remove-destination /var/lib/shared/lxc-* /usr/bin
lxc-start -n 200 -f /dev/null -s lxc.rootfs.path=$root -s 'lxc.mount.entry=/usr usr none bind,ro' \\
    -s lxc.net.0.type=empty -s lxc.apparmor.profile=unchanged -- /usr/bin/sleep infinity
systemctl start pvedaemon pveproxy
login kim@pve test-password
"""
CONTAINER_CONFIG = "/nodes/n1/lxc/200/config"
RUNNING_CONTAINER = [
    Operation("pct-set-running", "pct set 200 --cores 2 --onboot 1 --features nesting=1",
              setup=RUNNING_CONTAINER_SETUP),
    Operation("web-container-pending", f"web PUT {CONTAINER_CONFIG} tty=4 cmode=shell"),
    Operation("web-container-notes", f"web PUT {CONTAINER_CONFIG} description=notes tags=test"),
    Operation("web-container-revert-pending", f"web PUT {CONTAINER_CONFIG} revert=tty"),
]
