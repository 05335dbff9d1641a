# SPDX-License-Identifier: Apache-2.0
"""An unprivileged container on a real host reads its certificate from a mirror."""
import pytest

from harness import outcomes, scenarios
from harness.lab import PREREQUISITES
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]

SOURCE = "/etc/pve/nodes/n1/pveproxy-ssl"
SEEN = "/srv/seen"

# The container shares the host's /usr. Its only program logs what it can read, at the start and
# after each inotify event.
CREATE_CONTAINER = f"""
apt install systemd-container inotify-tools
root=/var/lib/machines/web
mkdir -p $root/{{etc,usr,proc,sys,dev,run,tmp,var/log}} {SEEN} /etc/systemd/nspawn
for name in bin lib lib64 sbin; do ln -s usr/$name $root/$name; done
cp /etc/os-release $root/etc/
cat >$root/app <<'END'
show() {{ echo "$1: $(cd /run/tls && grep -r . | sort | xargs)" >>/seen/log; }}
grep -v '^ *0 *0 ' /proc/self/uid_map >/seen/map
ls -A /etc/pve >/seen/pve 2>/dev/null
inotifywait --monitor --event moved_to --format %f /run/tls 2>&1 | while read -r event; do
    [ "$event" = "Setting up watches." ] || show "$event"
done
END
chown -hR 100000:100000 $root {SEEN}
mkdir -p /etc/systemd/system/systemd-nspawn@web.service.d
cat >/etc/systemd/system/systemd-nspawn@web.service.d/app.conf <<'END'
[Service]
ExecStart=
ExecStart=systemd-nspawn --quiet --keep-unit --register=no --settings=override --machine=web \\
    --private-users-ownership=off --resolv-conf=off --timezone=off --link-journal=no \\
    --as-pid2 /bin/sh /app
END
"""


def renew(host, generation):
    for kind in ("key", "pem"):
        host(f"cat >{SOURCE}.{kind}.tmp.1; mv {SOURCE}.{kind}.tmp.1 {SOURCE}.{kind}",
             f"{kind}{generation}\n")


def await_container(host, event, generation):
    line = f"{event}: pveproxy-ssl.key:key{generation} pveproxy-ssl.pem:pem{generation}"
    outcomes.wait_for(lambda: line in host(f"cat {SEEN}/log || true").splitlines(), line)


def test_a_container_follows_its_certificate_across_an_upgrade_and_a_reboot(proxmox):
    n1, n2 = scenarios.start(proxmox, scenarios.two_nodes, "n1", "n2")
    renew(n1, 1)
    n1(CREATE_CONTAINER)
    follow(proxmox, "exports.md#mirror-files-for-a-container")
    follow(proxmox, "exports.md#systemd-nspawn")
    n1(f"""printf '%s\\n' BindReadOnly=/usr Bind={SEEN}:/seen >>/etc/systemd/nspawn/web.nspawn
           systemctl daemon-reload; systemctl enable --now systemd-nspawn@web machines.target""")
    await_container(n1, "Watches established.", 1)
    assert n1(f"cat {SEEN}/map").split() == ["0", "100000", "65536"]
    assert n1(f"cat {SEEN}/pve") == ""
    renew(n2, 2)
    await_container(n1, "pveproxy-ssl.pem", 2)

    mirror = n1.unit("cfsgate-mirror@web", "MainPID")
    container = n1.unit("systemd-nspawn@web", "MainPID")
    proxmox.offer_upgrade([n1])
    scenarios.upgrade(proxmox, n1)
    outcomes.wait_for(lambda: n1.unit("cfsgate-mirror@web", "MainPID") not in (mirror, "0"),
                      "the mirror runs the new binary")
    outcomes.await_cluster([n1, n2])
    renew(n2, 3)
    await_container(n1, "pveproxy-ssl.pem", 3)
    assert n1.unit("systemd-nspawn@web", "MainPID") == container

    n1.reboot()
    await_container(n1, "Watches established.", 3)
    outcomes.await_cluster([n1, n2])
    renew(n2, 4)
    await_container(n1, "pveproxy-ssl.pem", 4)
    assert n1("systemctl --failed --no-legend") == ""

    n1("systemctl stop systemd-nspawn@web")
    follow(proxmox, "exports.md#remove-a-mirror")
    assert n1("ls -A /run/cfsgate-mirrors") == ""
    assert "mirror" not in n1("cfsgate status || true")
