# SPDX-License-Identifier: Apache-2.0
"""What a host looks like before cfsgate is installed: plain Debian, or the Proxmox VE layout."""
import os
import pathlib
import shutil
import uuid

import cfs
from harness import network, packages
from harness.host import SHARE, lend

STAND_INS = pathlib.Path(__file__).with_name("proxmox_host")
ROOT_PASSWORD = "lab-password"


class Debian:
    """As Debian's installer leaves a host. Its own name resolves to 127.0.1.1."""

    unit = "cfsgated"  # serves /etc/pve once cfsgate is installed

    def of(self, host_name):
        """The profile of this host. A QNetd server is plain Debian in every lab."""
        return DEBIAN if host_name == "qnetd" else self

    def fill_share(self, share):
        """Adds the files that install() needs to the directory that all hosts see."""

    def own_address(self, host):
        return "127.0.1.1"

    def install(self, host, numbers):
        # The entries of the other hosts take the place of DNS.
        addresses = {name: f"{network.PREFIXES[0]}.{number}" for name, number in numbers.items()}
        addresses[host.name] = self.own_address(host)
        for path, text in {
            "hostname": f"{host.name}\n",
            "machine-id": f"{uuid.uuid4().hex}\n",
            "network/interfaces": network.interfaces_file(host.number),
            "hosts": "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost\n" + "".join(
                f"{address}\t{name}.lab.test\t{name}\n" for name, address in addresses.items()),
        }.items():
            (host.disk / "etc" / path).parent.mkdir(parents=True, exist_ok=True)
            (host.disk / "etc" / path).write_text(text)
        (host.disk / "etc/ssh").mkdir()
        for kind, bits in (("rsa", 2048), ("ecdsa", 256), ("ed25519", 256)):
            cfs.run("ssh-keygen", "-q", "-t", kind, "-b", bits, "-N", "", "-C", f"root@{host.name}",
                    "-f", host.disk / f"etc/ssh/ssh_host_{kind}_key", check=True, timeout=120)
        host.boot()
        host("chpasswd", f"root:{ROOT_PASSWORD}\n")


class ProxmoxVE(Debian):
    """The files and units of Proxmox VE 8.2 and later that cfsgate deals with.

    None of the software is Proxmox VE's; see the stand-ins in proxmox_host/.
    """

    unit = "pve-cluster"

    def fill_share(self, share):
        stand_ins = shutil.copytree(STAND_INS, share / "proxmox")
        packages.build_pve_cluster(stand_ins / "pve-cluster.deb", "9.1",
                                   daemon=f"exec {self.provide_pmxcfs(share)}\n",
                                   programs=[STAND_INS / "pvecm"])

    def provide_pmxcfs(self, share):
        """Adds the daemon's files to the shared directory. Returns its command."""
        cfs.run("dpkg-deb", "--extract", packages.find("cfsgate"), share / "proxmox/cfsgate",
                check=True, timeout=300)
        return f"{SHARE}/proxmox/pmxcfs"

    def own_address(self, host):
        return host.address

    def install(self, host, numbers):
        super().install(host, numbers)
        host(f"{SHARE}/proxmox/install")


class WithRealPmxcfs(ProxmoxVE):
    """The same layout with the pmxcfs that CFSGATE_PEER names."""

    def provide_pmxcfs(self, share):
        return lend(share, os.environ["CFSGATE_PEER"])


DEBIAN = Debian()
PROXMOX_VE = ProxmoxVE()
WITH_REAL_PMXCFS = WithRealPmxcfs()
