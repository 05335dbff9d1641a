# SPDX-License-Identifier: Apache-2.0
"""scripts/run: starts a daemon on directories of the caller's choice, and ends it."""
import json
import os
import re
import socket
import tempfile

import pytest

import cfs
from harness import prerequisites
from harness.containers import RESTRICTED

pytestmark = pytest.mark.ci

SCRIPT = os.path.join(os.path.dirname(os.path.dirname(cfs.HERE)), "scripts", "run")


class Place:
    """A state directory and a mount point, and the script on them."""

    def __init__(self, base, name, restricted):
        self.prefix = RESTRICTED if restricted else []
        self.state = os.path.join(base, f"{name}-state")
        self.mount = os.path.join(base, f"{name}-mount")

    def run(self, *arguments, code=0):
        done = cfs.run(*self.prefix, SCRIPT, "--build", cfs.build_directory(), "--state", self.state,
                       *arguments, timeout=60)
        assert done.returncode == code, f"exit {done.returncode}: {done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def start(self, *arguments, **options):
        if not self.prefix:
            prerequisites.before_mounting()
        return self.run("--mount", self.mount, *arguments, **options)

    def stop(self):
        return self.run("--stop")

    def pid(self):
        with open(os.path.join(f"{self.state}.run", "pid")) as file:
            return int(file.read())


@pytest.fixture
def places():
    """Makes places; at the end no daemon of theirs is left."""
    with tempfile.TemporaryDirectory(prefix="cfs.", dir="/tmp") as base:
        made = []

        def make(name="one", restricted=False):
            made.append(Place(base, name, restricted))
            return made[-1]

        yield make
        for place in made:
            place.stop()
            cfs.remove_mounts(place.mount)


def test_help_needs_nothing():
    done = cfs.run(SCRIPT, "--help")
    assert done.returncode == 0 and "--import" in done.stdout


def test_a_wrong_option_is_refused():
    assert cfs.run(SCRIPT, "--nonsense").returncode == 2
    assert cfs.run(SCRIPT, "--state").returncode == 2


def test_it_returns_when_the_mount_answers_and_stops_cleanly(places):
    place = places()
    said = place.start()
    assert "Try next" in said
    with open(f"{place.mount}/file", "w") as file:
        file.write("content")
    pid = place.pid()
    said = place.stop()
    assert "stopped" in said
    assert not cfs.mounts_at(place.mount)
    assert cfs.process_state(pid) in (None, "Z")  # it has exited; reaping it is up to init
    assert not os.path.exists(f"{place.state}.run")
    place.start()
    with open(f"{place.mount}/file") as file:
        assert file.read() == "content"


def test_a_second_call_says_so_and_changes_nothing(places):
    place = places()
    place.start()
    pid = place.pid()
    assert "already running" in place.start()
    assert "already running" in place.run()  # whatever the mount point is
    assert "already mounted" in place.run("--mount-type", "none", code=1)
    assert place.pid() == pid
    assert len(cfs.mounts_at(place.mount)) == 1


def test_a_stop_without_a_daemon_is_no_error(places):
    assert "no daemon" in places().stop()


def test_a_mount_point_in_use_is_refused(places):
    one, other = places("one"), places("other")
    one.start()
    said = other.run("--mount", one.mount, code=1)
    assert one.mount in said and "in use" in said
    os.mkdir(other.mount)
    cfs.run("mount", "-t", "tmpfs", "none", other.mount, check=True)
    assert "in use" in other.start(code=1)
    cfs.run("umount", other.mount, check=True)
    with open(f"{other.mount}/file", "w"):
        pass
    assert "not empty" in other.start(code=1)
    os.unlink(f"{other.mount}/file")


def test_the_mount_of_a_daemon_that_died_is_taken_away(places):
    place = places()
    place.start()
    os.kill(place.pid(), 9)
    cfs.wait_for(lambda: cfs.run("stat", f"{place.mount}/.version").returncode != 0, "it is dead")
    suggested_stop = place.start().splitlines()[-1]
    os.listdir(place.mount)
    os.kill(place.pid(), 9)
    cfs.wait_for(lambda: cfs.run("stat", f"{place.mount}/.version").returncode != 0, "it is dead")
    assert "unmounted stale mount" in cfs.run("sh", "-c", suggested_stop, check=True).stdout
    assert not cfs.mounts_at(place.mount)


def test_several_daemons_run_side_by_side(places):
    one, other = places("one"), places("other")
    one.start()
    other.start()
    one.stop()
    assert os.path.exists(f"{other.mount}/.version")


def test_import_makes_a_new_state(places):
    place = places()
    place.start("--import", os.path.join(cfs.ORIGINAL, "config.db"))
    assert os.path.isdir(f"{place.mount}/nodes")
    assert "in use" in place.start("--import", os.path.join(cfs.ORIGINAL, "config.db"), code=1)
    place.stop()
    said = place.start("--import", os.path.join(cfs.ORIGINAL, "config.db"), code=1)
    assert "already contains a store" in said
    assert "no such file" in place.start("--import", "/tmp/cfs.no-such-file", code=1)


def test_the_tree_is_exported_by_nfs(places):
    place = places()
    output = place.start()
    found = re.search(r"exported over NFS as 127\.0\.0\.1:/etc/pve, port (\d+)", output)
    assert found, output
    assert f"nfs ls -l --instance {place.state}\n" in output
    for options in (["--port", found.group(1)], ["--instance", place.state]):
        listed = cfs.cfsgate("nfs", "ls", *options, check=True).stdout.split()
        assert sorted(listed) == sorted(os.listdir(place.mount))


def test_a_taken_port_leaves_the_mount(places):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        output = places().start("--nfs-port", str(taken.getsockname()[1]))
    assert "mounted at" in output and "not exported over NFS" in output
    assert "Address already in use" in output


def test_a_new_daemon_takes_the_place_of_the_one_that_runs(places):
    place = places()
    assert "no daemon" in place.run("--replace", code=1)
    place.start()
    old, mount = place.pid(), cfs.mounts_at(place.mount)
    assert f"has replaced process {old}" in place.run("--replace")
    assert place.pid() != old and cfs.mounts_at(place.mount) == mount


def follow_suggestions(output):
    """Runs the printed commands, of which the last stops the daemon, and checks what they print."""
    commands = output.partition("\nTry next:\n")[2].splitlines()
    status, listing, write, read, history, undo, stop = (
        cfs.run("bash", "-c", command, data=b"", check=True).stdout for command in commands)
    assert ": healthy" in status and "datacenter.cfg" in listing
    assert (write, read) == ("", "hello\n")
    assert "create  hello.txt" in history and "undid edit" in undo and "stopped" in stop


def test_the_suggestions_work_on_an_imported_tree(places):
    follow_suggestions(places("it's a").start("--import", os.path.join(cfs.ORIGINAL, "config.db")))


@pytest.mark.parametrize("restricted", [False, True])
def test_the_demonstration_is_healthy_and_can_be_repeated(places, restricted):
    place = places(restricted=restricted)

    def client(*words, **options):
        return cfs.cfsgate(*words, "--instance", place.state, check=True, **options).stdout

    first = place.start("--demo")
    assert ("falling back to --mount-type none" in first) == restricted
    assert bool(cfs.mounts_at(place.mount)) != restricted
    assert "has replaced" in place.run("--replace")
    for link in cfs.VIRTUAL_LINKS:
        client("ls", json.loads(client("nfs", "stat", "--json", link))["target"])
    findings = json.loads(client("doctor", "--json"))["findings"]
    assert [one for one in findings if one["level"] != "ok" and one["check"] != "disk"] == []
    client("put", "datacenter.cfg", data=b"keyboard: de\n")
    follow_suggestions(first)

    place.start("--demo")
    again = place.start("--demo")
    assert "already running" in again and client("cat", "datacenter.cfg") == "keyboard: de\n"
    follow_suggestions(again)


@pytest.mark.parametrize("options", [[], ["--demo", "--mount-type", "fuse"]])
def test_a_requested_mount_has_no_fallback(places, options):
    place = places(restricted=True)
    assert "falling back" not in place.start(*options, code=1)
    assert "no daemon" in place.stop()


def test_the_demonstration_refuses_an_import(places):
    place = places(restricted=True)
    assert "--demo cannot be used" in place.start("--demo", "--import", "config.db", code=2)
