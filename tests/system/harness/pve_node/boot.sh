#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# The first process of a node of pve_cluster.py. Mounts the node's file systems, installs Proxmox VE
# at the first boot, and becomes init.py. Changes to /usr, /etc, /var and /root survive a power cut.
set -eu
name=$1 address=$2 directory=$3 proxmox=$4 lifeline=$5
here=$(dirname "$0")
[ $$ = 1 ]
umask 022
hostname "$name"

# The services must not change the machine's kernel settings or reach its devices.
mount --bind /proc/sys /proc/sys
awk '$2 ~ "^(/sys|/proc/sys$)" {print $2}' /proc/mounts | xargs -n 1 mount -o remount,bind,ro
cat /proc/sys/kernel/random/uuid >"$directory/boot_id"
mount --bind "$directory/boot_id" /proc/sys/kernel/random/boot_id
dev=$directory/dev
mkdir -p "$dev" "$directory"/{root,disk/state}
mount -t tmpfs -o mode=755 tmpfs "$dev"
mkdir "$dev"/{pts,shm}
for device in null zero full random urandom tty fuse; do
    touch "$dev/$device"
    mount --bind "/dev/$device" "$dev/$device"
done
mount -t devpts -o newinstance,ptmxmode=666 devpts "$dev/pts"
ln -s pts/ptmx /proc/self/fd "$dev"
ln -s fd/0 "$dev/stdin"
ln -s fd/1 "$dev/stdout"
ln -s fd/2 "$dev/stderr"
mount --rbind "$dev" /dev
mount -t tmpfs tmpfs /dev/shm

# The checkout may be below a directory that is hidden next.
mount -t tmpfs -o mode=755 tmpfs /run
cp -r "$here" /run/lab
for top in usr etc var; do
    lower=/$top
    if [ "$top" = usr ] && [ "$proxmox" != / ]; then lower=$proxmox/usr:/usr; fi
    mkdir -p "$directory/$top".{upper,work}
    mount -t overlay overlay \
        -o "lowerdir=$lower,upperdir=$directory/$top.upper,workdir=$directory/$top.work" "/$top"
done
mkdir -p /var/lib/{shared,pve-cluster} /run/{lock/{lxc,qemu-server},sshd,pve,qemu-server} \
    /run/corosync-{qdevice,qnetd}
chmod 1777 /run/lock
chgrp www-data /run/pve /run/qemu-server
mount --bind "$directory/root" /root
mount --bind "$directory/../shared" /var/lib/shared
mount --bind "$directory/disk/state" /var/lib/pve-cluster
ip link add vmbr0 type bridge

install_host() {
    rm -rf /etc/{corosync,cfsgate,resolv.conf,hosts} /etc/ssh/ssh_host* /var/lib/{rrdcached,corosync}
    mkdir -p /etc/{pve,corosync/{qnetd,qdevice},network,cron.d} /root/.ssh \
        /var/lib/{corosync,rrdcached/{db,journal},vz,pve-manager,pve-firewall,lxc} \
        /var/log/{pve/tasks,pveproxy,corosync,vzdump}
    chown www-data: /var/log/pveproxy
    echo "$name" >/etc/hostname
    cp "$directory/hosts" /etc/hosts
    printf 'search lab\nnameserver 127.0.0.1\n' >/etc/resolv.conf
    printf 'auto eth0\niface eth0 inet static\n\taddress %s/24\n' "$address" >/etc/network/interfaces
    printf 'PermitRootLogin yes\nSubsystem sftp internal-sftp\nUsePAM yes\n' >/etc/ssh/sshd_config
    printf '%s required pam_permit.so\n' account session >/etc/pam.d/sshd
    ssh-keygen -q -t rsa -b 2048 -N '' -f /etc/ssh/ssh_host_rsa_key
    ssh-keygen -q -t rsa -b 2048 -N '' -f /root/.ssh/id_rsa
}

install_stand_ins() {
    cp --remove-destination /run/lab/bin/* /usr/bin
    for program in cstream sendmail udevadm lxc-{attach,freeze,info,start,stop,unfreeze}; do
        ln -sf stand-in "/usr/bin/$program"
    done
    cd /usr/share/perl5
    cp /run/lab/CompiledModules.pm .
    if [ -e Proxmox/Lib/PVE.pm ]; then # the loader of the real Rust library
        sed -i '/^package Proxmox::RS::Notify {$/,/^}$/d' CompiledModules.pm
    fi
    awk '$1 == "package" {gsub("::", "/"); print $2}' CompiledModules.pm | while read -r module; do
        mkdir -p "${module%/*}"
        echo 'require CompiledModules;' >"$module.pm"
    done
    find /run/lab/append -type f -printf '%P\n' | while read -r module; do
        cat "/run/lab/append/$module" >>"$module"
    done
}

if [ ! -e "$directory/installed" ]; then
    install_host
    install_stand_ins
    cp -P --remove-destination "$directory"/../programs/* /usr/bin
    touch "$directory/installed"
fi
cd /
exec env -i /usr/bin/python3 -IS /run/lab/init.py "$lifeline"
