# SPDX-License-Identifier: Apache-2.0
"""Who changed it: the history names the program, the user behind sudo or a management task, and the
client, on the node that has taken the change in; other nodes ask that one."""
import dataclasses
import json
import os
import subprocess

import pytest

import cfs
import machines
from harness import logins, prerequisites, recordings, replay

GUEST = "nodes/n1/qemu-server/100.conf"
WITHOUT_LOGIN = pytest.mark.usefixtures("without_login")
# As another user, who may do everything by sudo. The file is only there for this command.
BY_SUDO = ("echo 'nobody ALL=(ALL) NOPASSWD: ALL' >$1 && mount --bind $1 /etc/sudoers && "
           "exec setpriv --reuid nobody --regid nogroup --clear-groups sudo -n vi -es +'normal ix' +x $2")


@pytest.fixture
def without_login():
    """A login UID, as under SSH, would take precedence over the identities that the tests set up."""
    logins.log_out()


@pytest.fixture(scope="module", name="daemon")
def _daemon():
    with cfs.Daemon(nfs=True) as instance:
        yield instance


def last_change(daemon, path):
    return json.loads(daemon.client("log", path, "--json", "-n", "1").stdout)["records"][0]["by"]


def columns(daemon, path):
    """The line of `cfsgate log` for people."""
    return daemon.client("log", path, "-n", "1").stdout


def test_a_program(daemon):
    subprocess.run(["cp", "/etc/hostname", daemon.path("copy")], check=True)
    by = last_change(daemon, "copy")
    by.pop("login", None)  # of whoever runs this test
    assert by == {"door": "mount", "uid": 0, "program": "cp"}
    assert ", cp " in columns(daemon, "copy")


@pytest.mark.needs(prerequisites.program("sudo"))
@WITHOUT_LOGIN
def test_an_editor_by_sudo(daemon):
    path = daemon.path("edited")
    subprocess.run(["unshare", "--mount", "sh", "-c", BY_SUDO, "sh", f"{daemon.base}/sudoers", path],
                   check=True, timeout=60)
    by = last_change(daemon, "edited")
    assert (by["uid"], by["login"]) == (0, "nobody")
    assert by["program"].startswith("vi")
    assert " nobody, vi" in columns(daemon, "edited")


@WITHOUT_LOGIN
@pytest.mark.parametrize("name, user", [("web-guest-add-disk", "kim@pve"),
                                        ("qm-snapshot", "root@pam")])
def test_a_task_of_proxmox_ve(name, user):
    recording = recordings.load(name)
    with replay.daemon_before(recording) as daemon:
        replay.play(recording, daemon.mount)
        assert last_change(daemon, GUEST)["user"] == user
        assert f" {user}, " in columns(daemon, GUEST)


@WITHOUT_LOGIN
def test_a_program_that_a_task_calls():
    """No recorded task lets another program write, so a recorded cp runs below a recorded task."""
    task, copy = map(recordings.load, ("web-guest-add-disk", "cp"))
    worker = next(call for call in task.calls if call["call"] == "set_title")
    shell, = copy.processes
    below_task = {shell: {"parent": None, "name": worker["name"], "title": worker["title"]}}
    with replay.daemon_before(copy) as daemon:
        replay.play(dataclasses.replace(copy, processes=below_task), daemon.mount)
        by = last_change(daemon, "datacenter.cfg")
        assert (by["user"], by["program"]) == ("kim@pve", "cp")
        assert " kim@pve, cp " in columns(daemon, "datacenter.cfg")


@WITHOUT_LOGIN
def test_nfs_and_the_command(daemon):
    address = daemon.status()["nfs"]["addresses"][0]
    host, port = address.rsplit(":", 1)
    cfs.cfsgate("nfs", "put", "--port", port, "by-nfs", data=b"x", check=True)
    by = last_change(daemon, "by-nfs")
    assert (by["door"], by["uid"], by["host"]) == ("nfs", 0, host)
    daemon.put("by-command", b"x")
    assert last_change(daemon, "by-command") == {"door": "command", "uid": 0}
    assert f" unknown user, nfs from {host} " in columns(daemon, "by-nfs")


@WITHOUT_LOGIN
def test_a_service_is_not_root():
    """An API worker creates a user without a task, and logs nothing."""
    recording = recordings.load("web-user-add")
    with replay.daemon_before(recording) as daemon:
        replay.play(recording, daemon.mount)
        assert " unknown user, pvedaemon worker " in daemon.client("history", "-n", "1", "user.cfg").stdout
        cfs.run(*logins.logged_in(0, "cp", "/etc/hostname", daemon.path("copy")), check=True)
        assert " root, cp " in daemon.client("history", "-n", "1").stdout


@WITHOUT_LOGIN
def test_own_commands_are_credited_to_the_person(daemon):
    def author_after(*words, data=None):
        cfs.run(*logins.logged_in(65534, cfs.program("cfsgate"), *words, "--instance", daemon.state),
                data=data, check=True)
        newest = json.loads(daemon.client("history", "--json", "-n", "1", "own").stdout)["edits"][0]
        assert newest["version"] > seen[-1]
        seen.append(newest["version"])
        return newest["by"].get("login")

    daemon.put("own", b"first")
    seen = [daemon.status()["tree"]["version"]]
    assert author_after("put", "own", data=b"second") == "65534"
    assert author_after("undo", "own") == "65534"
    assert author_after("rm", "own") == "65534"
    assert author_after("restore", f"own@{seen[0]}") == "65534"
    daemon.client("try", "--for", "1h", "own")
    daemon.put("own", b"tried")
    assert "login" not in last_change(daemon, "own")
    assert author_after("try", "--rollback") == "65534"


def test_show_tells_who_made_it_so(daemon):
    subprocess.run(["cp", "/etc/hostname", daemon.path("shown")], check=True)
    subprocess.run(["tee", daemon.path("later")], input=b"x", stdout=subprocess.DEVNULL, check=True)
    version = daemon.status()["tree"]["version"]
    change = json.loads(daemon.client("show", f"shown@{version}", "--json").stdout)["change"]
    assert (change["path"], change["by"]["program"]) == ("shown", "cp")


def test_a_restart_keeps_it(daemon):
    subprocess.run(["cp", "/etc/hostname", daemon.path("kept")], check=True)
    daemon.restart()
    assert last_change(daemon, "kept")["program"] == "cp"


def test_a_program_whose_own_memory_waits_for_the_mount(daemon):
    """It writes from a page of a file in the mount that is not there yet, and its memory is locked meanwhile."""
    size = 1 << 19
    cfs.write(daemon.path("source"), os.urandom(size))
    script = ("import mmap, os, sys\n"
              "source = mmap.mmap(os.open(sys.argv[1], os.O_RDONLY), 0,\n"
              "                   flags=mmap.MAP_PRIVATE, prot=mmap.PROT_READ)\n"
              "for number in range(20):\n"
              "    target = os.open(sys.argv[2] + str(number), os.O_WRONLY | os.O_CREAT)\n"
              "    os.write(target, source)\n")
    subprocess.run(["python3", "-c", script, daemon.path("source"), daemon.path("target")],
                   check=True, timeout=60)
    assert last_change(daemon, "target19")["program"] == "python3"


@pytest.mark.ci
@pytest.mark.needs(machines.why_not)
def test_asked_on_another_node():
    with machines.Machines(2) as hosts:
        hosts[1].cfsgate("cluster", "create", "lab")
        hosts[2].cfsgate("cluster", "join", hosts[1].address)
        status = "nodes/n1/lrm_status"  # runtime state is sent without its author
        for path in ("copied", status):
            hosts[1].exec("cp", "/etc/hostname", f"/etc/pve/{path}", check=True)
        hosts[2].cfsgate("sync", status)

        def log(*words):
            done = hosts[2].cfsgate("log", "--json", *words)
            return [record for record in json.loads(done.stdout)["records"] if record["what"] != "takeover"]
        assert {record["by"]["program"] for record in log("copied")} == {"cp"}
        assert [record for record in log(status) if "by" in record] == []
        assert {record["by"]["program"] for record in log(status, "--who")} == {"cp"}
        # A node that cannot be asked is named, and the rest is shown.
        hosts[1].kill()
        done = hosts[2].cfsgate("log", status, "--who")
        assert status in done.stdout and f"cannot query {hosts[1].name}" in done.stdout
