# SPDX-License-Identifier: Apache-2.0
"""A cluster that runs the unmodified Proxmox VE services on pmxcfs or on cfsgate.

    with PveCluster("cfsgate", 2) as pve:
        pve.form()
        pve.add_guest(100, pve[1])
        pve[1].sh("qm start 100 && qm migrate 100 n2 --online")

The network and the power switches are those of cluster.py. pve_node/ has the files of a node.
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shutil
import sys

import cfs
import cluster
from cluster import cluster_lab
from harness import prerequisites

BOOT = pathlib.Path(__file__).with_name("pve_node") / "boot.sh"
NEEDS = (cluster.why_not, prerequisites.pmxcfs, prerequisites.proxmox_tools,
         prerequisites.program("qemu-system-x86_64", "qemu-system-x86"),
         prerequisites.program("sshd", "openssh-server"), prerequisites.program("rrdcached"))
HA_SERVICES = "pve-ha-crm pve-ha-lrm"
# Enables the ACPI power button, halts until it is pressed, and powers off.
BOOT_SECTOR = bytes.fromhex("ba0206b80001effbf4ba0006edf6c40174f5ba0406b80020eff4").ljust(
    510, b"\0") + b"\x55\xaa"
# The default cache mode needs O_DIRECT, which tmpfs lacks before Linux 6.6.
GUEST = """balloon: 0
boot: order=virtio0
cpu: qemu64
kvm: 0
memory: 32
tablet: 0
vga: none
virtio0: shared:{0}/vm-{0}-disk-0.qcow2,aio=threads,cache=writeback
"""


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(function, items))


class PveNode(cluster.Node):
    def boot(self):
        """Powers the node on and starts its base services, including corosync on a member."""
        os.makedirs(self.directory, exist_ok=True)
        pathlib.Path(self.directory, "hosts").write_text(self.cluster.hosts())
        self.init = self.cluster.hold(
            ["-m", "-u", "-i", "-p", "-f", "--mount-proc", "--kill-child"], 'exec bash "$@"\n',
            [BOOT, self.name, self.address, self.directory, os.environ["CFSGATE_PEER_ROOT"]],
            self.log_path("system"))
        cluster.wait_for(lambda: os.path.exists(self.root + "/run/node-is-ready") or not self.on(),
                         120, f"{self.name} has booted", every=0.1)
        assert self.on(), self.log("system")
        self.cluster.plug_in(self)
        self.apply_settings()
        if self.number in self.cluster.nfs_nodes:
            self.sh("umount /dev/fuse; mkdir -p /etc/cfsgate; cat >/etc/cfsgate/cfsgate.conf",
                    input="mount-type = nfs\n")
        self.sh("systemctl start ssh" if self.number == cluster_lab.QNETD else
                "systemctl start ssh rrdcached qmeventd pve-cluster")

    def _enter(self):
        return [*super()._enter(), "env", "-i", "-C", "/root", "PATH=/usr/sbin:/usr/bin",
                "HOME=/root", "USER=root", "LC_ALL=C.UTF-8"]

    def sh(self, script, **options):
        """Runs a script that must succeed, and returns its output."""
        return self.exec("bash", "-ec", script, timeout=300, check=True, **options).stdout

    def run_task(self, command):
        """Runs a pvecm command whose task must succeed. pvecm exits with 0 even if it fails."""
        output = self.sh(command)
        task = self.sh("tail -n 1 /var/log/pve/tasks/index")
        assert task.endswith(" OK\n"), f"{self.name}: {command}: {task}{output}"

    def cfsgate(self, *words, check=True):
        return self.exec("cfsgate", *words, check=check)

    def cluster_status(self):
        """The `cluster` object of `cfsgate status`."""
        return self.status()["cluster"]

    def fenced(self):
        return self.init is not None and not self.on()

    def running_guests(self):
        """The VMIDs of the node's QEMU processes."""
        found = set()
        with contextlib.suppress(OSError):  # the watchdog can fence the node at any time
            for path in pathlib.Path(self.root, "proc").glob("[0-9]*/cmdline"):
                with contextlib.suppress(OSError):
                    match = re.match(rb"/usr/bin/kvm\0.*?/(\d+)\.pid\0", path.read_bytes())
                    found.update([int(match[1])] if match else [])
        return found

    def ha_services(self):
        """The CRM's state of each service, by service ID."""
        try:
            return json.loads(self.read("ha/manager_status")).get("service_status", {})
        except FileNotFoundError:
            return {}


class PveCluster(cluster.Cluster):
    """`daemon` is "pmxcfs", "cfsgate", or "shadow" for pmxcfs with cfsgate in shadow mode.

    With `qdevice`, there is also a host for QNetd. The nodes with the numbers in `nfs_nodes` have
    `mount-type = nfs` and no FUSE, so the kernel needs an NFS client. `totem` has further lines
    for that section of corosync.conf.
    """

    node_class = PveNode

    def __init__(self, daemon, count, qdevice=False, nfs_nodes=(), totem=""):
        super().__init__(count, agents=False, qdevice=qdevice, totem=totem)
        self.daemon = daemon
        self.nfs_nodes = nfs_nodes
        self.guests = set()
        self.may_run_twice = set()  # while the scenario runs, but not at its end
        self.problems = set()

    def up(self):
        """Boots standalone nodes."""
        cfs.live.append(self)
        programs = pathlib.Path(self.directory, "programs")
        programs.mkdir()
        os.mkdir(f"{self.directory}/shared")
        for name in ("cfsgate", "cfsgated"):
            (programs / name).symlink_to(cfs.program(name))
        if self.daemon == "cfsgate":
            (programs / "pmxcfs").symlink_to("cfsgated")
        else:
            shutil.copy(os.environ["CFSGATE_PEER"], programs / "pmxcfs")
        self.power_on()

    def logs(self, last=sys.maxsize):
        """Complete by default. A node's services share one log, so the errors that follow a
        service's exit soon displace its last messages."""
        return super().logs(last)

    def online(self):
        return [node for node in self.nodes if node.on()]

    def authorize(self, client, server):
        """Replaces the password prompt and the host key prompt of a first SSH login."""
        server.sh("cat >>.ssh/authorized_keys", input=client.sh("cat .ssh/id_rsa.pub"))
        client.sh(f"ssh -o StrictHostKeyChecking=accept-new {server.address} true")

    def form(self):
        """Creates the cluster with pvecm, and adds the storage "shared"."""
        first, *others = self.nodes
        # On a busy machine, `updatecerts` times out on its larger key, and leaves an empty file.
        first.sh("mkdir -p /etc/pve/priv; openssl genrsa -out /etc/pve/priv/pve-root-ca.key 2048")
        first.sh("pvecm updatecerts --silent")
        first.run_task(f"pvecm create lab --link0 {first.address}")
        if self.options["totem"]:
            self.wait_writable([first])
            text = first.read("corosync.conf").replace(
                "config_version: 1\n", "config_version: 2\n" + self.options["totem"])
            first.sh("cd /etc/pve; cat >corosync.conf.new; mv corosync.conf.new corosync.conf",
                     input=text)
        for node in others:
            self.wait_writable([first])
            self.authorize(node, first)
            node.run_task(f"pvecm add {first.address} --use_ssh --link0 {node.address}")
        self.wait_writable(self.nodes)
        if self.daemon == "shadow":
            in_parallel(lambda node: node.sh("cfsgate shadow enable"), self.nodes)
        first.sh("cat >/etc/pve/storage.cfg",
                 input="dir: shared\n\tpath /var/lib/shared\n\tcontent images\n\tshared 1\n")

    def wait_writable(self, nodes):
        for node in nodes:
            self.wait(lambda: node.exec("sh", "-c", "mkdir $0 && rmdir $0",
                                        f"/etc/pve/probe-{node.name}").returncode == 0,
                      120, f"{node.name} accepts writes")

    def add_guest(self, vmid, node):
        """Defines an emulated VM on shared storage. The final checks expect it to run."""
        image = pathlib.Path(self.directory, f"shared/images/{vmid}/boot.raw")
        image.parent.mkdir(parents=True)
        image.write_bytes(BOOT_SECTOR.ljust(1 << 20, b"\0"))
        node.sh(f"cd /var/lib/shared/images/{vmid}; "
                f"qemu-img convert -O qcow2 boot.raw vm-{vmid}-disk-0.qcow2; rm boot.raw; "
                f"cat >/etc/pve/qemu-server/{vmid}.conf", input=GUEST.format(vmid))
        self.guests.add(vmid)

    def start_ha(self, manager=None):
        """Puts all guests under HA, and waits until they run."""
        self[1].sh("mkdir -p /etc/pve/ha; cat >/etc/pve/ha/resources.cfg",
                   input="".join(f"vm: {vmid}\n\tstate started\n\n" for vmid in self.guests))
        if manager:
            manager.sh(f"systemctl start {HA_SERVICES}")
            self.wait(manager.ha_services, 120, f"{manager.name} is the HA manager")
        in_parallel(lambda node: node.sh(f"systemctl start {HA_SERVICES}"),
                    [node for node in self.nodes if node is not manager])
        self.wait(lambda: all(self.hosts_of(vmid) for vmid in self.guests), 240, "all guests run")

    def hosts_of(self, vmid):
        return [node.name for node in self.online() if vmid in node.running_guests()]

    def doubled_guests(self):
        return {vmid for vmid in self.guests if len(self.hosts_of(vmid)) > 1}

    def wait(self, condition, seconds, what):
        """Also records each guest that runs twice meanwhile, so do not use it in a migration."""
        def check():
            self.problems.update(f"guest {vmid} ran twice"
                                 for vmid in self.doubled_guests() - self.may_run_twice)
            return condition()
        return cluster.wait_for(check, seconds, f"{what} on {self.daemon}", every=0.5)


def await_lrm_rounds(pve, count):
    """Waits until each LRM has written its status `count` more times, or its node is fenced."""
    seen = {node.name: set() for node in pve.online()}

    def done():
        for node in pve.online():
            try:
                status = json.loads(node.read(f"nodes/{node.name}/lrm_status"))
            except OSError:
                continue  # the final checks report a node that stays unreadable
            seen[node.name].add(status["timestamp"])
        return all(len(seen[node.name]) > count for node in pve.online())
    pve.wait(done, 120 + 15 * count, f"each LRM has run {count} rounds")


def boot_with_ha(nodes):
    def boot(node):
        node.kill()
        node.boot()
        node.sh(f"systemctl start {HA_SERVICES}")
    in_parallel(boot, nodes)
