# SPDX-License-Identifier: Apache-2.0
"""Under systemd, the wait for other daemons loses no save, fails no call and causes no fallback."""
import contextlib
import shutil
import time

import pytest

from harness import outcomes, packages, released_build, scenarios
from harness.host import SHARE
from harness.lab import PREREQUISITES, on_each

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"),
              pytest.mark.needs(*PREREQUISITES, released_build.why_not),
              pytest.mark.seconds(released_build.BUILD_SECONDS + 1200)]

UNIT = "pve-cluster"
UPGRADE = "apt upgrade ./cfsgate_*.deb ./cfsgate-pmxcfs_*.deb"
GAVE_UP = "serving without other daemons"
WATCHDOG_MICROSECONDS = 60_000_000
# Each round increments the counter under a cluster lock, saves a file that is named after the new
# value, and prints that value. The first failed call ends it. The hosts have Perl, but no Python.
CLIENT = r"""
use Errno;
$| = 1;
chdir "/etc/pve" or die "chdir: $!";
sub pause { select(undef, undef, undef, 0.02) }
sub save {
    my ($path, $text) = @_;
    open(my $file, ">", "$path.tmp.$$") or die "open $path: $!";
    syswrite($file, $text) or die "write $path: $!";
    close($file) or die "close $path: $!";
    rename("$path.tmp.$$", $path) or die "rename $path: $!";
}
until (-e "/run/client.stop") {
    until (mkdir "priv/lock/counter") { $!{EEXIST} or die "lock: $!"; pause() }
    open(my $file, "<", "counter") or die "open counter: $!";
    sysread($file, my $value, 100) or die "read counter: $!";
    close($file) or die "close counter: $!";
    save("counter", ++$value);
    rmdir "priv/lock/counter" or die "unlock: $!";
    save("saves/$value", "$value\n");
    print "$value\n";
    pause();
}
"""


def released_cluster(lab):
    shutil.copytree(released_build.latest_packages(), lab.share / "latest")
    n1, n2, n3 = nodes = lab.add(*scenarios.NODES)
    on_each(nodes, f"rm cfsgate*.deb; ln -s {SHARE}/latest/*.deb .")
    scenarios.install_cfsgate(lab, nodes)
    on_each(nodes, f"rm cfsgate*.deb; ln -s {SHARE}/packages/*.deb .")
    scenarios.create(lab)
    scenarios.join(lab, n2, [n1])
    scenarios.join(lab, n3, [n1, n2])
    n1("cd /etc/pve; mkdir -p saves priv/lock; printf 0 >counter")
    return nodes


def increments(host):
    """The values that the host's clients have saved."""
    assert host("cat /run/client.errors") == "", f"a call has failed on {host}"
    return [int(value) for value in host("cat /run/client.values").split()]


def await_increments(hosts):
    before = {host: len(increments(host)) for host in hosts}
    outcomes.wait_for(lambda: all(len(increments(host)) >= before[host] + 5 for host in hosts),
                      f"the clients on {hosts} make progress")


@contextlib.contextmanager
def clients(hosts):
    for host in hosts:
        host("""cat >/run/client.pl; rm -f /run/client.stop; touch /run/client.{values,errors}
            systemd-run --unit client --property StandardOutput=append:/run/client.values \\
                --property StandardError=append:/run/client.errors perl /run/client.pl""", CLIENT)
    await_increments(hosts)
    yield
    await_increments(hosts)
    on_each(hosts, "touch /run/client.stop")
    outcomes.wait_for(lambda: all(host.unit("client") != "active" for host in hosts),
                      "the clients have exited")


def assert_nothing_is_lost(hosts):
    outcomes.await_cluster(hosts)
    values = sorted(value for host in hosts for value in increments(host))
    assert values == list(range(1, len(values) + 1))
    for host in hosts:
        assert int(host.read("counter")) == len(values)
        assert sorted(map(int, host("cat /etc/pve/saves/*").split())) == values
        assert not host.status()["cluster"]["forks"]
        outcomes.wait_for(
            lambda: host("cfsgate status", check=False).partition("\n")[0] == f"{host}: healthy",
            f"{host} is healthy")


def journal(host, since, priority="info"):
    return host(f"journalctl --sync; journalctl -q -u {UNIT} -p {priority} --since @{since:.6f}")


def assert_runs_installed_binary(host, since):
    """The previous binary would be shown as deleted."""
    assert host(f"readlink /proc/{host.unit(UNIT, 'MainPID')}/exe") == "/usr/bin/cfsgated"
    assert "falling back" not in journal(host, since)
    assert host.unit(UNIT, "NRestarts") == "0"


def restart_alone(host, command):
    """The client is running, so one of its calls waits for as long as the new daemon does."""
    previous, since = host.unit(UNIT, "MainPID"), time.time()
    host(command)
    assert host.unit(UNIT, "MainPID") != previous
    outcomes.wait_for(lambda: GAVE_UP in journal(host, since), f"{host} has waited for its peers")
    await_increments([host])
    assert_runs_installed_binary(host, since)


def assert_outlives_watchdog(host):
    pid = host.unit(UNIT, "MainPID")
    limit = int(host.unit(UNIT, "ActiveEnterTimestampMonotonic")) + WATCHDOG_MICROSECONDS
    outcomes.wait_for(lambda: int(host.unit(UNIT, "WatchdogTimestampMonotonic")) > limit,
                      "the daemon still notifies systemd's watchdog")
    assert host.unit(UNIT, "MainPID") == pid


def test_a_parallel_upgrade_and_restarts_of_the_only_daemon_disturb_no_client(proxmox):
    n1, *peers = nodes = released_cluster(proxmox)
    version = "dpkg-query -W -f '${Version}' cfsgate"
    new = packages.find("cfsgate").rpartition("/")[2].split("_")[1]
    assert new not in on_each(nodes, version)

    since = time.time()
    with clients(nodes):
        on_each(nodes, UPGRADE)
    assert on_each(nodes, version) == [new] * len(nodes)
    on_each(nodes, lambda host: assert_runs_installed_binary(host, since))
    assert_nothing_is_lost(nodes)

    proxmox.offer_upgrade([n1])
    on_each(peers, f"systemctl stop {UNIT}")
    since = time.time()
    with clients([n1]):
        restart_alone(n1, UPGRADE)  # only a replaced binary has a fallback
        restart_alone(n1, f"systemctl restart {UNIT}")
    assert_outlives_watchdog(n1)
    assert journal(n1, since, "err") == ""
    on_each(peers, f"systemctl start {UNIT}")
    assert_nothing_is_lost(nodes)
