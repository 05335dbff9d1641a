# SPDX-License-Identifier: Apache-2.0
"""Upgrades to a program that cannot serve, on a clean Debian with systemd: nobody who uses the tree notices. As for
test_package.py, CFSGATE_PACKAGES names the directory with the packages."""
import shutil

import cfs
from test_package import APT, folder, host, pytestmark  # noqa: F401: fixtures

UNIT = "cfsgated.service"
CONF = "/etc/cfsgate/cfsgate.conf"


def hold_files(host):
    host("echo there >/etc/pve/file; mkdir -p /etc/pve/folder")
    host("""systemd-run --unit holder bash -c 'cd /etc/pve/folder && exec 5<>/etc/pve/file
        while sleep 0.1; do stat -L /dev/fd/5 . && cat /etc/pve/file && touch alive || exit 9; done'""")


def program(host):
    """Of the daemon; "(deleted)" behind it if it is not the installed one."""
    return host(f"readlink /proc/{host.main_pid(UNIT)}/exe")


def test_an_upgrade_asks_the_new_program_first(host):
    host(f"{APT} /host/cfsgate.deb")
    hold_files(host)
    pid, connection = host.main_pid(UNIT), host("stat -c %d /etc/pve")
    host(f"sed -i '1i no-such-key = 1' {CONF}")
    said = host(f"{APT} /host/cfsgate-next.deb 2>&1")
    assert "unknown key 'no-such-key'" in said and "was not replaced" in said, said
    assert host("dpkg-query -W -f '${Status}' cfsgate") == "install ok installed"
    assert host.main_pid(UNIT) == pid and program(host) == "/usr/bin/cfsgated (deleted)"
    status = host.refuses("cfsgate status")
    assert "a different binary is installed" in status and "unknown key 'no-such-key'" in status

    host(f"sed -i 1d {CONF}; systemctl restart {UNIT}")
    assert program(host) == "/usr/bin/cfsgated"
    assert (host("stat -c %d /etc/pve"), host.state("holder")) == (connection, "active")


def test_the_program_before_goes_on_if_the_new_one_cannot_serve(host, folder):  # noqa: F811
    shutil.copy(cfs.program("step_shim.so"), folder)
    host(f"{APT} /host/cfsgate.deb && cp /host/step_shim.so /usr/lib")
    hold_files(host)
    connection = host("stat -c %d /etc/pve")
    drop_in = f"/run/systemd/system/{UNIT}.d"
    for how in ("fail", "crash", "hang"):
        host(f"""mkdir -p {drop_in}; cat >{drop_in}/step.conf <<END
[Service]
Environment=LD_PRELOAD=/usr/lib/step_shim.so STEP_PROGRAM=/usr/bin/cfsgated STEP=mdb_env_open STEP_HOW={how}
END""")
        # The first time by the upgrade.
        said = host(f"{APT} /host/cfsgate-next.deb 2>&1" if how == "fail" else
                    f"systemctl daemon-reload; systemctl restart {UNIT} 2>&1 || true")
        cfs.wait_for(lambda: host.state(UNIT) == "active" and "(deleted)" in program(host),
                     f"the program before serves: {how}: {said}", 60)
        assert how != "fail" or "the new binary failed to start" in said, said
        assert host("cat /etc/pve/file") == "there"
        assert "falling back to the previous binary" in host(f"journalctl -b -u {UNIT} -p err")
    host(f"rm -r {drop_in}; systemctl daemon-reload; systemctl restart {UNIT}")
    assert program(host) == "/usr/bin/cfsgated"
    assert (host("stat -c %d /etc/pve"), host.state("holder")) == (connection, "active")
