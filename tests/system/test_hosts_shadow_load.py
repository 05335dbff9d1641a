# SPDX-License-Identifier: Apache-2.0
"""The package and the shadow's commands do not disturb a real pmxcfs that forks and is under load.

CFSGATE_SHADOW_ROUNDS sets how often each command runs.
"""
import json
import os
import shutil

import pytest

import cfs
from harness import packages, prerequisites, shadow_commands
from harness.host import SHARE, lend
from harness.lab import PREREQUISITES
from harness.manual import follow

ROUNDS = int(os.environ.get("CFSGATE_SHADOW_ROUNDS", "40"))
ROUNDS_PER_INSTALLATION = 20

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.pmxcfs, pytest.mark.lane("cluster"),
              pytest.mark.needs(*PREREQUISITES, prerequisites.pmxcfs,
                                prerequisites.program("strace"), prerequisites.program("sqlite3")),
              pytest.mark.seconds(600 + 20 * ROUNDS)]

# Ends at the first save that fails or does not read back.
LOAD = r"""
for ((number = 1; ; ++number)); do
    printf '%s\n%4000s\n' $number . >/etc/pve/load.tmp.$$
    mv /etc/pve/load.tmp.$$ /etc/pve/load
    read -r saved </etc/pve/load
    test $saved = $number
    echo $number >/run/saves.new; mv /run/saves.new /run/saves
    sleep 0.02
done"""
OF_PMXCFS = """systemctl show --property MainPID,NRestarts pve-cluster
    systemctl cat pve-cluster corosync
    stat -c '%n %i %a %U:%G' /run/pve-cluster /var/lib/pve-cluster /var/lib/pve-cluster/*"""


def await_saves(host):
    before = host("cat /run/saves", check=False)
    cfs.wait_for(lambda: host("cat /run/saves", check=False) != before, "another save", 30, 0.1)


def pmxcfs_host(lab):
    packages.build_pve_cluster(lab.share / "pve-cluster.deb", "9.1",
                               daemon=f"exec {lend(lab.share, os.environ['CFSGATE_PEER'])}\n")
    host, = lab.add("n1")
    host(f"""sed 's/^127.0.1.1/{host.address}/' -i /etc/hosts
        apt-get install corosync openssl; systemctl stop corosync; rm /etc/corosync/corosync.conf
        apt-get install {SHARE}/pve-cluster.deb
        mkdir -p /etc/pve/priv/lock; echo 'keyboard: de' >/etc/pve/datacenter.cfg
        cat >/run/load; systemd-run --unit load bash -e /run/load""", LOAD)
    await_saves(host)
    return host


def test_pmxcfs_is_not_disturbed(debian):
    n1 = pmxcfs_host(debian)
    commands = shadow_commands.READING + shadow_commands.WRITING
    before = n1(OF_PMXCFS)
    for done in range(0, ROUNDS, ROUNDS_PER_INSTALLATION):
        n1("apt install ./cfsgate_*.deb")
        for _ in range(min(ROUNDS_PER_INSTALLATION, ROUNDS - done)):
            n1(f"set -x; cfsgate shadow enable\n{commands}\ncfsgate shadow disable --purge")
        assert n1(OF_PMXCFS) == before
        assert "rm -r /var/lib/pve-cluster" not in n1("apt purge cfsgate")
        assert n1(OF_PMXCFS) == before

    # The shadow runs outside its unit here, so that it is traced and nothing confines it.
    strace = " ".join([lend(debian.share, shutil.which("strace")), *shadow_commands.STRACE[1:]])
    n1(f"cat >/run/traced; {strace} -o /run/trace env -u LD_LIBRARY_PATH bash -ex /run/traced",
       f"dpkg -i cfsgate_*.deb\n({shadow_commands.with_shadow(commands)})\ndpkg --purge cfsgate")
    reading, others = shadow_commands.calls_in_state(n1(f"grep {shadow_commands.STATE} /run/trace"))
    assert any("config.db-wal" in line for line in reading), "the trace misses the shadow"
    assert others == []
    await_saves(n1)
    assert n1(OF_PMXCFS) == before

    # Inside its unit, the shadow reaches a WAL that was deleted before its start.
    n1(f"""systemctl stop load; rm -r /var/lib/cfsgate-shadow
        {lend(debian.share, shutil.which('sqlite3'))} {shadow_commands.STATE}/config.db .dump
        test ! -e {shadow_commands.STATE}/config.db-wal
        echo 'keyboard: fr' >/etc/pve/datacenter.cfg""")
    follow(debian, "shadow.md#enable-shadow-mode", output_varies=True)
    # A new edit. The shell's own printf writes each line, which a shadow cannot tell from appends.
    n1("sleep 2; env printf 'keyboard: it\\nlanguage: it\\n' >/etc/pve/datacenter.cfg")
    n1("cfsgate undo --yes datacenter.cfg")
    assert n1("cat /etc/pve/datacenter.cfg") == "keyboard: fr"
    assert json.loads(n1("cfsgate shadow status --json"))["gaps"] == 0
