# SPDX-License-Identifier: Apache-2.0
"""Drop-ins that were written for pmxcfs's unit cannot cost a host its /etc/pve."""
import json
import shutil

import pytest

from harness import findings, outcomes, released_build, scenarios
from harness.host import SHARE
from harness.lab import PREREQUISITES
from harness.manual import follow

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.package, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES),
              pytest.mark.seconds(900)]

UNIT = "pve-cluster"
DROP_IN = f"/etc/systemd/system/{UNIT}.service.d/hook.conf"
INSTALL = "apt install ./cfsgate_*.deb ./cfsgate-pmxcfs_*.deb"
HOOKS = ("ExecCondition", "ExecStartPre", "ExecStartPost", "ExecStop", "ExecStopPost")
TOUCH_MOUNT = "/bin/mkdir -p /etc/pve"
PRIVILEGES = "grep -E '^(Umask|CapBnd|NoNewPrivs|Seccomp_filters):'"
# Three times the handover timeout, and far less than TimeoutStartSec=.
SECONDS = 60


def pmxcfs_host(lab):
    n1, = lab.add("n1")
    scenarios.add_guest(n1, 100)


def migrated_host(lab):
    lab.restore(pmxcfs_host)
    scenarios.install_cfsgate(lab, lab.boot("n1"))


def start(lab, setup=migrated_host):
    lab.restore(setup)
    return lab.boot("n1")[0]


def drop_in(host, *lines):
    host(f"mkdir -p $(dirname {DROP_IN}); cat >{DROP_IN}; systemctl daemon-reload",
         "\n".join(["[Service]", *lines, ""]))


def is_mounted(host):
    return " /etc/pve " in host("cat /proc/1/mountinfo")


def await_next_daemon(host, previous):
    outcomes.wait_for(
        lambda: host.unit(UNIT, "MainPID") not in ("0", previous) and host.unit(UNIT) == "active",
        "the next daemon has started", SECONDS)
    assert outcomes.guests(host) == {100: "n1"}


def await_exit(host):
    outcomes.wait_for(lambda: host.unit(UNIT, "MainPID") == "0", "the daemon has exited")


def await_protected_directory(host):
    outcomes.wait_for(lambda: not is_mounted(host), "the dead mount is detached", SECONDS)
    assert "not permitted" in host("! touch /etc/pve/lost 2>&1")


def has_ipc_socket(host):
    return "@pve2" in host("ss --listening --unix --no-header")


# --- The sandbox ---

def test_hooks_run_as_on_pmxcfs_and_the_daemon_stays_confined(proxmox):
    def privileges_of_hooks():
        n1(f"rm -f /run/Exec*; systemctl restart {UNIT}")
        return {hook: n1(f"cat /run/{hook}") for hook in HOOKS}

    n1 = start(proxmox, pmxcfs_host)
    drop_in(n1, *(f'{hook}=/bin/sh -c "{PRIVILEGES} /proc/self/status >/run/{hook}"'
                  for hook in HOOKS))
    on_pmxcfs = privileges_of_hooks()
    n1(INSTALL)
    assert privileges_of_hooks() == on_pmxcfs

    def fields(text):
        return dict(line.split() for line in text.splitlines())
    hook = fields(on_pmxcfs["ExecStartPre"])
    daemon = fields(n1(f"{PRIVILEGES} /proc/{n1.unit(UNIT, 'MainPID')}/status"))
    assert (daemon["Umask:"], daemon["NoNewPrivs:"]) == ("0027", "1")
    assert int(daemon["CapBnd:"], 16).bit_count() <= 8 < int(hook["CapBnd:"], 16).bit_count()
    assert int(daemon["Seccomp_filters:"]) > int(hook["Seccomp_filters:"])
    assert n1.unit(UNIT, "DevicePolicy") == "closed"


# --- The wait for the next daemon ---

@pytest.mark.parametrize("lines", [
    [f"ExecStartPre={TOUCH_MOUNT}"],
    ["ExecCondition=/bin/ls /etc/pve"],
    [f"ExecStopPost={TOUCH_MOUNT}", "TimeoutStopSec=infinity"],
    [*(f"{hook}=" for hook in HOOKS), f"ExecStartPre={TOUCH_MOUNT}"],
    ["ExecStart=", f"ExecStart=/bin/sh -ec '{TOUCH_MOUNT}; exec pmxcfs -f'"],
], ids=["start", "condition", "stop", "reset", "wrapper"])
def test_a_restart_ends_although_a_hook_waits_for_the_mount(proxmox, lines):
    n1 = start(proxmox)
    previous = n1.unit(UNIT, "MainPID")
    drop_in(n1, *lines)
    n1(f"systemctl --no-block restart {UNIT}")
    await_next_daemon(n1, previous)
    assert "mount handover timed out" in n1("journalctl --sync; journalctl -u cfsgate-limit-wait")


def test_a_crash_just_after_a_timeout_is_limited_too(proxmox):
    """The start hook outlasts its failed call, and the next hook kills the daemon that follows."""
    n1 = start(proxmox)
    previous = n1.unit(UNIT, "MainPID")
    drop_in(n1, "ExecStartPre=-/bin/sh -c 'ls /etc/pve; sleep 2'",
            "ExecStartPost=-/bin/sh -c 'mkdir /run/once && kill -KILL $MAINPID && sleep 2'")
    n1(f"systemctl --no-block restart {UNIT}")
    outcomes.wait_for(lambda: n1.succeeds("test -e /run/once"), "the daemon is killed", SECONDS)
    await_next_daemon(n1, previous)


def test_a_crash_during_a_hook_that_then_waits_for_the_mount(proxmox):
    n1 = start(proxmox)
    previous = n1.unit(UNIT, "MainPID")
    drop_in(n1, "ExecStartPost=/bin/sh -c 'sleep 3; mkdir /run/once && kill -KILL $MAINPID;"
                " sleep 1; date >/etc/pve/started'")
    n1(f"systemctl --no-block restart {UNIT}")
    await_next_daemon(n1, previous)
    assert "Watchdog timeout" not in n1(f"journalctl --sync; journalctl -u {UNIT}")


def test_hooks_that_run_beside_the_daemon_use_the_mount_and_keep_it(proxmox):
    n1 = start(proxmox)
    drop_in(n1, "ExecStartPre=/bin/sleep 3", "ExecStartPost=/bin/touch /etc/pve/started",
            "ExecStop=/bin/touch /etc/pve/stopped")
    with outcomes.mount_is_kept(n1):
        n1(f"systemctl restart {UNIT}; rm /etc/pve/started /etc/pve/stopped")
    outcomes.wait_for(lambda: n1.unit("cfsgate-limit-wait") == "inactive", "nothing keeps running")


@pytest.mark.parametrize("line", ["ExecStartPre=/bin/sleep infinity", "ExecStartPre=/bin/false",
                                  "RestartSec=1h"], ids=["hanging", "failing", "pause"])
def test_calls_fail_in_time_if_no_daemon_follows_a_crash(proxmox, line):
    n1 = start(proxmox)
    drop_in(n1, line)
    previous = n1.unit(UNIT, "MainPID")
    n1(f"kill -KILL {previous}")
    await_exit(n1)
    assert n1.run(f"timeout -s KILL {SECONDS} cat /etc/pve/.vmlist").returncode == 1
    await_protected_directory(n1)
    if line.startswith("Exec"):
        outcomes.wait_for(lambda: not has_ipc_socket(n1), "IPC clients are refused", SECONDS)
    drop_in(n1, f"ExecStartPre={TOUCH_MOUNT}")
    n1(f"systemctl restart {UNIT}")
    await_next_daemon(n1, previous)


def test_a_restart_that_systemd_gives_up_leaves_no_dead_mount(proxmox):
    n1 = start(proxmox)
    drop_in(n1, "ExecCondition=/bin/false")
    n1(f"systemctl restart {UNIT}")
    await_protected_directory(n1)
    drop_in(n1, f"ExecStartPre={TOUCH_MOUNT}")
    n1(f"systemctl start {UNIT}")
    assert outcomes.guests(n1) == {100: "n1"}


@pytest.mark.needs(released_build.why_not)
@pytest.mark.seconds(released_build.BUILD_SECONDS + 900)
def test_an_upgrade_ends_although_a_hook_waits_for_the_mount(proxmox):
    shutil.copytree(released_build.latest_packages(), proxmox.share / "latest")
    n1 = start(proxmox, pmxcfs_host)
    drop_in(n1, f"ExecStartPre={TOUCH_MOUNT}")
    n1(f"cd {SHARE}/latest; {INSTALL}")
    previous = n1.unit(UNIT, "MainPID")
    n1(INSTALL)
    await_next_daemon(n1, previous)


# --- A migration whose daemon does not start ---

def fail_migration(host, hook="ExecStartPre"):
    """The hook fails only under cfsgate's unit. Returns what apt has printed."""
    drop_in(host, f"{hook}=/usr/bin/test ! -L /usr/bin/pmxcfs")
    done = host.run(f"{INSTALL} 2>&1")
    assert done.returncode != 0 and "migration failed" in done.stdout, done.stdout
    return done.stdout


def remedy(said, purpose):
    line, = (line for line in said.splitlines() if f"cfsgate-pmxcfs: to {purpose}" in line)
    return line.partition("run: ")[2]


@pytest.mark.parametrize("hook", ["ExecCondition", "ExecStartPre", "ExecStartPost"])
def test_a_failed_migration_can_be_finished(proxmox, hook):
    n1 = start(proxmox, pmxcfs_host)
    said = fail_migration(n1, hook)
    assert not n1.succeeds("dpkg --configure cfsgate-pmxcfs")
    drop_in(n1, f"ExecStartPre={TOUCH_MOUNT}")
    # The remedy's start would join an automatic restart that still runs the old hook.
    outcomes.wait_for(lambda: n1.unit(UNIT) in ("active", "inactive", "failed"),
                      "no start is under way", SECONDS)
    n1(remedy(said, "finish"))
    assert n1("dpkg --audit") == "" and n1.unit("cfsgated", "Id") == f"{UNIT}.service"
    assert outcomes.guests(n1) == {100: "n1"}


@pytest.mark.parametrize("before", ["nothing", "shadow", "revert"])
def test_a_failed_migration_can_be_reverted(proxmox, before):
    n1 = start(proxmox, migrated_host if before == "revert" else pmxcfs_host)
    if before == "shadow":
        follow(proxmox, "shadow.md#enable-shadow-mode", output_varies=True)
    elif before == "revert":
        follow(proxmox, "migrate.md#revert-to-pmxcfs")
    scenarios.add_guest(n1, 101)
    n1(remedy(fail_migration(n1), "revert"))
    assert n1(f"readlink /proc/{n1.unit(UNIT, 'MainPID')}/exe") == "/usr/bin/bash"
    assert outcomes.guests(n1) == {100: "n1", 101: "n1"}
    assert n1("dpkg --audit; find /var/lib -maxdepth 1 -name cfsgate-migrating") == ""


def test_a_revert_is_refused_while_pmxcfs_could_not_start(proxmox):
    n1 = start(proxmox)
    n1("mkdir /etc/pve/nodes/n2; touch /etc/pve/nodes/n2/lxc")
    assert "nodes/n2/lxc" in n1("! apt remove cfsgate-pmxcfs 2>&1")
    n1("rm /etc/pve/nodes/n2/lxc")
    follow(proxmox, "migrate.md#revert-to-pmxcfs")
    assert outcomes.guests(n1) == {100: "n1"}


def test_a_migration_succeeds_if_no_daemon_is_meant_to_run(proxmox):
    n1 = start(proxmox, pmxcfs_host)
    n1(f"systemctl stop {UNIT}; systemctl mask {UNIT}; {INSTALL}")
    assert n1.unit(UNIT) == "inactive"


# --- Diagnosis ---

def test_the_start_check_names_only_foreign_hooks_as_not_checked(proxmox):
    def named():
        report = json.loads(n1("cfsgate doctor --json", check=False))["findings"]
        return [(one["level"], one["text"]) for one in report if "Exec" in one["text"]]

    n1 = start(proxmox)
    scenarios.create(proxmox)
    assert named() == []
    lines = [f"{hook}=/bin/touch /run/ran" for hook in HOOKS]
    drop_in(n1, *lines)
    assert named() == [("not checked", f"{line} in {DROP_IN}") for line in lines]
    n1("test ! -e /run/ran")


def test_the_start_check_fails_without_a_mandatory_environment_file(proxmox):
    n1 = start(proxmox)
    drop_in(n1, "EnvironmentFile=/etc/default/missing")
    with findings.shown(n1, "start-fails") as finding:
        assert "/etc/default/missing" in finding["summary"]
        n1("touch /etc/default/missing")


@pytest.mark.parametrize("option", ["", "--runtime"])
def test_the_remedy_for_a_masked_service_starts_it(proxmox, option):
    n1 = start(proxmox)
    said = n1(f"systemctl stop {UNIT}; systemctl mask {option} {UNIT}; ! cfsgate status 2>&1")
    assert f"{UNIT}.service is masked" in said
    n1(said.partition("To start it: ")[2])
    assert outcomes.guests(n1) == {100: "n1"}
