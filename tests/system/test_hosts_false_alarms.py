# SPDX-License-Identifier: Apache-2.0
"""No node raises a false alarm or sends mail through joins, reboots, backups and full CPU load.

CFSGATE_LOAD_SECONDS sets how long the load lasts; 0 omits it.
"""
import collections
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import threading
import time

import pytest

from harness import outcomes, postfix, scenarios
from harness.lab import PREREQUISITES, on_each

LOAD_SECONDS = int(os.environ.get("CFSGATE_LOAD_SECONDS", "180"))
POLL_PAUSE_SECONDS = 2
REBOOT_MINUTES = 6

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.long, pytest.mark.lane("alone"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(LOAD_SECONDS + 1500)]

# The metric comes first, because `status` replaces the findings that the timer has left in it.
POLL = "cfsgate metrics | sed -n /^cfsgate_finding/p; cfsgate status --json"
NO_RESPONSE = "no response"
SET_UP_BACKUPS = """mkdir /srv/backups
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=backups -keyout backup.key -out backup.pem
    printf '%s\\n' 'certificate = /root/backup.pem' 'directory = /srv/backups' \\
        >>/etc/cfsgate/cfsgate.conf"""
# The last one is slow, so that polls see a running job.
BACK_UP = """cfsgate backup --force pve.backup; systemctl start cfsgate-backup
    cfsgate backup-job --command 'sleep 5; cat >/dev/null'"""
START_LOAD = """for cpu in $(seq $(nproc)); do
    systemd-run --unit load-$cpu --nice 0 --property CPUSchedulingPolicy=other \\
        sh -c 'while :; do :; done'
done"""

Alarm = collections.namedtuple("Alarm", "id reporter about text")


def alarms_of(host):
    """The findings in the host's metric and status, including those of the other nodes."""
    done = host.run(POLL)
    if done.returncode != 0:
        return [Alarm(NO_RESPONSE, host.name, host.name, done.stderr)]
    samples = re.match(r"(cfsgate_finding.*\n)*", done.stdout)[0]
    alarms = [Alarm(re.search(r'id="(.*?)"', line)[1], host.name,
                    re.search(r'node="(.*?)"', line)[1], line) for line in samples.splitlines()]
    return alarms + [Alarm(one["id"], one["reporter"], one["node"], one["summary"])
                     for one in json.loads(done.stdout[len(samples):])["findings"]]


class Monitor:
    """Polls each host in a thread. Any alarm is false, unless the current step makes it true."""

    def __init__(self, hosts):
        self.hosts = hosts
        self.false_alarms = []
        self.polls = collections.Counter()  # by step and host
        # A host cannot be entered while it reboots.
        self.locks = {host: threading.Lock() for host in hosts}
        self._step = ("idle", None)
        self._stop = threading.Event()

    def _poll(self, host):
        while not self._stop.wait(POLL_PAUSE_SECONDS):
            with self.locks[host]:
                first = self._step
                alarms = alarms_of(host)
                steps = (first, self._step)
            self.polls[first[0], host] += 1
            self.false_alarms += [
                f"{time.strftime('%T')}, {first[0]}, seen on {host}: {alarm}" for alarm in alarms
                if not any(is_true and is_true(alarm) for _, is_true in steps)]

    @contextlib.contextmanager
    def running(self):
        with concurrent.futures.ThreadPoolExecutor(len(self.hosts)) as pool:
            pollers = [pool.submit(self._poll, host) for host in self.hosts]
            try:
                yield
            finally:
                self._stop.set()
                print(*self.false_alarms, sep="\n")
                for poller in pollers:
                    poller.result()

    @contextlib.contextmanager
    def step(self, name, is_true=None):
        """Afterwards, each host has been polled, and all alarms have ended."""
        self._step = (name, is_true)
        yield
        outcomes.wait_for(lambda: all(self.polls[name, host] for host in self.hosts),
                          f"each host is polled during: {name}")
        outcomes.wait_for(lambda: not any(on_each(self.hosts, alarms_of)),
                          f"all alarms end after: {name}", 60)
        self._step = ("idle", None)


def during_reboot(host):
    """The host is offline, and has no quorum until it rejoins. That causes a state sync."""
    def is_true(alarm):
        if alarm.reporter == host.name:
            return alarm.id in ("no-quorum", "node-offline", "not-in-sync")
        return alarm.id == "not-in-sync" or (alarm.id, alarm.about) == ("node-offline", host.name)
    return is_true


def during_join(host, members):
    """A join also stops the host's daemon. A single member lacks quorum meanwhile."""
    def is_true(alarm):
        is_stopped = alarm.id in (NO_RESPONSE, "mount-failed", "ipc-failed")
        return (during_reboot(host)(alarm) or (is_stopped and alarm.reporter == host.name)
                or (alarm.id == "no-quorum" and len(members) == 1))
    return is_true


def cpu_ticks():
    """The idle and the total time of the CPUs that this test can use."""
    names = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    rows = [list(map(int, line.split()[1:9]))
            for line in pathlib.Path("/proc/stat").read_text().splitlines()
            if line.split()[0] in names]
    return sum(row[3] + row[4] for row in rows), sum(map(sum, rows))


def work_under_load(hosts):
    on_each(hosts, START_LOAD)
    end = time.monotonic() + LOAD_SECONDS
    idle_before, total_before = cpu_ticks()
    on_each(hosts, BACK_UP)
    while time.monotonic() < end:
        for host in hosts:
            host(f"date >/etc/pve/{host}.tmp.$$; mv /etc/pve/{host}.tmp.$$ /etc/pve/{host}.cfg")
        time.sleep(POLL_PAUSE_SECONDS)
    idle, total = cpu_ticks()
    on_each(hosts, "systemctl is-active 'load-*'; systemctl stop 'load-*'")
    assert idle - idle_before < 0.01 * (total - total_before), "the CPUs were not saturated"


def test_no_false_alarm(proxmox):
    hosts = proxmox.add(*scenarios.NODES)
    scenarios.install_cfsgate(proxmox, hosts)
    scenarios.create(proxmox)
    on_each(hosts, SET_UP_BACKUPS)
    on_each(hosts, postfix.INSTALL)
    outcomes.wait_for(lambda: not any(on_each(hosts, alarms_of)), "no host has a finding", 60)
    monitor = Monitor(hosts)
    with monitor.running():
        for count, host in enumerate(hosts[1:], 1):
            with monitor.step(f"{host} joins", during_join(host, hosts[:count])):
                scenarios.join(proxmox, host, hosts[:count])
        for host in hosts:
            with monitor.step(f"{host} reboots", during_reboot(host)):
                with monitor.locks[host]:
                    host.power_off()
                    postfix.pass_minutes([one for one in hosts if one is not host], REBOOT_MINUTES)
                    host.boot()
                outcomes.await_cluster(hosts)
        with monitor.step("backups"):
            on_each(hosts, BACK_UP)
        if LOAD_SECONDS > 0:
            with monitor.step("load"):
                work_under_load(hosts)
    assert monitor.false_alarms == []
    assert min(monitor.polls["load", host] for host in hosts) >= LOAD_SECONDS // 20, monitor.polls
    hosts[0]("touch /etc/pve/nodes/n3/may-be-off")
    hosts[2].power_off()
    postfix.pass_minutes(hosts[:2], 15)
    hosts[2].boot()
    on_each(hosts, "cfsgate notify --test")
    for host in hosts:
        assert [one["Subject"] for one in postfix.take(host)] == [f"cfsgate on {host}: test"]
