# SPDX-License-Identifier: Apache-2.0
"""Local NFS mounts during systemd's pause between a crash of the daemon and its next start."""
import pytest

import cfs
import test_package
from test_package import APT, keep_in_use, mount_over_nfs, read_error

pytestmark = test_package.pytestmark
folder = test_package.folder
host = test_package.host


def crash(host, unit):
    host(f"kill -KILL {host.main_pid(unit)}")
    cfs.wait_for(lambda: host.property(unit, "SubState") == "auto-restart",
                 "systemd pauses before the next start", 60, every=0.5)


@pytest.mark.parametrize("unit", ["cfsgated", "pve-cluster"])
def test_nfs_calls_wait_for_a_restart_but_fail_after_a_stop(host, unit):
    mount_over_nfs(host, "/etc/pve")
    if unit == "pve-cluster":
        host(f"{APT} /host/cfsgate-pmxcfs.deb")
    host(rf"""echo kept >/etc/pve/state; mkdir /run/systemd/system/{unit}.service.d
        printf '[Service]\nRestartSec=1h\n' >/run/systemd/system/{unit}.service.d/pause.conf
        systemctl daemon-reload""")
    state = keep_in_use(host, "/etc/pve") + "/state"

    crash(host, unit)
    host("for _ in 1 2 3; do systemctl daemon-reload; systemctl daemon-reexec; done")
    assert host(f"timeout 8 cat {state} || echo $?") == "124", "the read waits for the next daemon"
    host(f"systemctl restart {unit}")
    assert host(f"cat {state}") == "kept"
    assert host.state("cfsgate-refuse-nfs") == "inactive"

    crash(host, unit)
    host(f"systemctl stop {unit}")
    assert "Input/output error" in read_error(host, state, 60)
    host(f"systemctl start {unit}")
    assert host(f"cat {state}") == "kept"
