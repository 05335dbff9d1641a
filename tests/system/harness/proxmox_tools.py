# SPDX-License-Identifier: Apache-2.0
"""Installs Proxmox VE's own tools and Perl modules on a host of machines.py.

CFSGATE_PEER_ROOT names the directory into which its packages are unpacked, or is "/".
"""
import os

import cfs

# Read-only overlays, as in machines.py. The tools expect root's home at /root.
INSTALL = r"""
set -e
systemctl stop cfsgated
mkdir /run/pmxcfs
ln -s "$2" /run/pmxcfs/pmxcfs
if [ "$1" = / ]; then
    mount -t overlay overlay -o lowerdir=/run/pmxcfs:/usr/bin /usr/bin
else
    mount -t overlay overlay -o "lowerdir=/run/pmxcfs:$1/usr/bin:/usr/bin" /usr/bin
    [ ! -d "$1/usr/sbin" ] || mount -t overlay overlay -o "lowerdir=$1/usr/sbin:/usr/sbin" /usr/sbin
    for part in /usr/share/perl5 "$(perl -MConfig -e 'print $Config{vendorarch}')"; do
        mount -t overlay overlay -o "lowerdir=$1$part:$part" "$part"
    done
fi
mount --bind /etc/home /root
cp /etc/home/.ssh/id /etc/home/.ssh/id_rsa
cp /etc/home/.ssh/id.pub /etc/home/.ssh/id_rsa.pub
[ -e /etc/ssh/ssh_host_rsa_key.pub ] || ssh-keygen -q -t rsa -N '' -f /etc/ssh/ssh_host_rsa_key
echo 'PermitRootLogin yes' >/etc/ssh/sshd_config
mkdir -p /var/log/pve/tasks
systemctl start pve-cluster
"""


def install(node, daemon=None):
    """Also restarts cfsgated, or `daemon`, as pve-cluster.service, with the IPC service."""
    node.exec("sh", "-c", INSTALL, "sh", os.environ["CFSGATE_PEER_ROOT"],
              daemon or cfs.program("cfsgated"), check=True, timeout=200)
