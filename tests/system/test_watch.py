# SPDX-License-Identifier: Apache-2.0
"""cfsgate watch: every change once and in order, over restarts, kills and state syncs, and its uses in
docs/monitoring.md."""
import http.server
import json
import os
import re
import signal
import socketserver
import subprocess
import threading

import pytest

import cfs
import cluster
from harness import logins

pytestmark = pytest.mark.ci

# Asks a node's daemon for the cursor behind all that has happened.
PRESENT = r"""
import json, socket
with socket.socket(socket.AF_UNIX) as control:
    control.connect("/run/cfsgate/control")
    control.sendall(b'{"command": "watch"}\n')
    print(json.loads(control.makefile().readline())["cursor"])
"""
SECRET = b"Tr0ub4dor&3-is-the-secret"
REPOSITORY = os.path.dirname(os.path.dirname(cfs.HERE))


@pytest.fixture(name="daemon")
def _daemon():
    with cfs.Daemon() as instance:
        yield instance


class Watcher:
    """`cfsgate watch --json` in the background; `events` has what it has told."""

    def __init__(self, command):
        self.events = []
        self.popen = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        self.thread = threading.Thread(target=self._read)
        self.thread.start()

    def _read(self):
        for line in self.popen.stdout:
            self.events.append(json.loads(line))

    def paths(self, what):
        return [event["path"] for event in list(self.events) if event["what"] == what]

    def stop(self):
        self.popen.terminate()
        self.popen.wait(10)
        self.thread.join()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()


def command(daemon, *words):
    return [cfs.program("cfsgate"), "watch", "--control", daemon.control, "--mount", daemon.mount, *words]


def present(daemon):
    """The cursor behind all that has happened."""
    return daemon.request("watch")["cursor"]


def check_series(paths, count):
    """f0, f1, ... each once and in order. A gap or a double is found."""
    wanted = [f"f{number}" for number in range(count)]
    assert paths == wanted, next((i, a, b) for i, (a, b) in enumerate(zip(paths + [None], wanted + [None]))
                                 if a != b)


def test_changes_as_people_and_programs_read_them(daemon):
    cursor = present(daemon)
    subprocess.run(logins.logged_in(0, "cp", "/etc/hostname", daemon.path("seen")), check=True)
    os.mkdir(daemon.path("folder"))
    cfs.write(daemon.path("folder/x"), b"x")
    done = subprocess.run(command(daemon, "--since", cursor, "-n", "3"), capture_output=True, text=True,
                          timeout=30, check=True)
    lines = done.stdout.splitlines()
    assert re.fullmatch(r"\S+ \S+  local \(root, cp\)  create seen", lines[0]), lines
    assert re.fullmatch(r".* write seen \(\d+ bytes at 0.*\)", lines[1]), lines
    done = subprocess.run(command(daemon, "--since", cursor, "-n", "2", "--json", "folder"),
                          capture_output=True, text=True, timeout=30, check=True)
    events = [json.loads(line) for line in done.stdout.splitlines()]
    assert [(event["what"], event["path"]) for event in events] == [
        ("mkdir", "folder"), ("create", "folder/x")]
    assert {"version", "node", "time", "cursor", "by"} <= set(events[0])


def test_the_checker_finds_a_gap_and_a_double():
    check_series(["f0", "f1", "f2"], 3)
    for broken in (["f0", "f2"], ["f0", "f1", "f1", "f2"], ["f0", "f1"], ["f1", "f0", "f2"]):
        with pytest.raises(AssertionError):
            check_series(broken, 3)


def test_nothing_is_lost_or_told_twice_over_kills_of_the_daemon(daemon):
    kills, each = 20, 40
    with Watcher(command(daemon, "--json", "--since", present(daemon))) as watcher:
        number = 0
        for _ in range(kills):
            for _ in range(each):
                cfs.write(daemon.path(f"f{number}"), b"")
                number += 1
            daemon.kill()
            daemon.start()
        cfs.wait_for(lambda: len(watcher.paths("create")) >= number, "all changes are told", 60)
    check_series(watcher.paths("create"), number)


def test_a_stopped_watch_goes_on_from_its_file(daemon):
    kept = f"{daemon.base}/cursor"
    told = []
    for turn in range(3):
        with Watcher(command(daemon, "--json", "--cursor-file", kept)) as watcher:
            cfs.wait_for(lambda: os.path.exists(kept), "it knows where it is")
            first = turn * 20
            for number in range(first, first + 10):
                cfs.write(daemon.path(f"f{number}"), b"")
            cfs.wait_for(lambda: f"f{first + 9}" in watcher.paths("create"), "it has told them")
            at = watcher.events[-1]["cursor"]
            cfs.wait_for(lambda: cfs.read(kept).decode().strip() == at, "it has noted that")
        told += watcher.paths("create")
        for number in range(first + 10, first + 20):
            cfs.write(daemon.path(f"f{number}"), b"")
    check_series(told, 50)


def test_a_cursor_of_another_history_is_refused(daemon):
    cfs.write(daemon.path("a"), b"x")
    version, record, mark = present(daemon).split(".")
    done = subprocess.run(command(daemon, "--since", f"{version}.{record}.{int(mark) - 100}"),
                          capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode == 1 and "does not contain cursor" in done.stderr


def test_a_watcher_that_does_not_read_holds_up_nobody(daemon):
    """It is stopped, and the daemon ends in time nevertheless."""
    popen = subprocess.Popen(command(daemon, "--json", "--since", present(daemon)), stdout=subprocess.PIPE)
    try:
        cfs.write(daemon.path("first"), b"")
        assert popen.stdout.readline()  # it watches
        popen.send_signal(signal.SIGSTOP)
        # More than fits into the socket.
        for number in range(3000):
            daemon.request("put", path=f"f{number:0200}", data=b"")
        daemon.stop()
    finally:
        popen.kill()
        popen.wait()
        popen.stdout.close()
    daemon.start()


def uses():
    """The commands of docs/monitoring.md, by their headings."""
    text = cfs.read(f"{REPOSITORY}/docs/monitoring.md").decode()
    text = text.partition("\n## Watch for changes\n")[2]
    return dict(re.findall(r"^### (.+?)\n.*?```sh\n(.*?)```", text, re.M | re.S))


def run_use(daemon, title, replace, **variables):
    """A use as documented, for this daemon and with paths and programs of this test."""
    script = uses()[title]
    for old, new in replace.items():
        assert old in script, (title, old)
        script = script.replace(old, new)
    script = script.replace("cfsgate ", f"{cfs.program('cfsgate')} ")
    environment = dict(os.environ, CFSGATE_INSTANCE=daemon.state, **variables)
    return subprocess.Popen(["sh", "-c", f"exec {script}"], env=environment)


def ended(popen):
    popen.terminate()
    popen.wait(10)


def test_use_reload_a_program(daemon):
    reloads = f"{daemon.base}/reloads"
    popen = run_use(daemon, "Reload a service when its file changes",
                    {"systemctl reload pvescheduler": f"cat >>{reloads}",
                     "/var/lib/cfsgate-jobs": f"{daemon.base}/at"})
    try:
        cfs.wait_for(lambda: os.path.exists(f"{daemon.base}/at"), "it watches")
        cfs.write(daemon.path("other"), b"x")
        cfs.write(daemon.path("jobs.cfg"), b"x")
        cfs.wait_for(lambda: os.path.exists(reloads) and cfs.read(reloads).endswith(b"\n"), "the program is told")
        assert {json.loads(line)["path"] for line in cfs.read(reloads).splitlines()} == {"jobs.cfg"}
    finally:
        ended(popen)


def edit_with_secrets(daemon):
    """Ends with an edit of user.cfg."""
    cfs.wait_for(lambda: os.path.exists(f"{daemon.base}/at"), "it watches")
    os.mkdir(daemon.path("priv"))
    for name in ("priv/one", "priv/two", "pve-www.key"):
        daemon.put(name, SECRET)
    daemon.put("existing", b"harmless\n")
    daemon.client("mv", "priv/one", "out")
    daemon.client("mv", "priv/two", "existing")
    daemon.client("rm", "pve-www.key")
    os.mkdir(daemon.path("~!command"))
    os.mkdir(daemon.path("clear\x1b[2J"))
    daemon.put("user.cfg", b"user:kim@pve:1:0:::::\nuser:eve@pve\x1b[2J:1:0:::::\n")


def test_use_report_by_mail(daemon, tmp_path):
    mail = tmp_path / "sent"
    (tmp_path / "mail").write_text(f'#!/bin/sh\n{{ echo "$@"; cat; }} >>{mail}\n')
    (tmp_path / "mail").chmod(0o755)
    popen = run_use(daemon, "Send each edit by mail", {"/var/lib/cfsgate-mail": f"{daemon.base}/at"},
                    PATH=f"{tmp_path}:{os.environ['PATH']}")
    try:
        edit_with_secrets(daemon)
        cfs.wait_for(lambda: mail.exists() and b"\n+user:kim@pve:" in mail.read_bytes(), "the mail")
    finally:
        ended(popen)
    assert b"pve-www.key: a credential" in mail.read_bytes()
    assert b"clear\\x1b[2J" in mail.read_bytes() and b"\x1b" not in mail.read_bytes()
    assert SECRET not in mail.read_bytes() and b"\n~" not in mail.read_bytes()


def test_use_call_a_webhook(daemon):
    """The first request fails, and is repeated."""
    bodies = []

    class Hook(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response(503 if len(bodies) == 1 else 204)
            self.end_headers()

    with http.server.HTTPServer(("127.0.0.1", 0), Hook) as server:
        threading.Thread(target=server.serve_forever).start()
        popen = run_use(daemon, "Call a webhook",
                        {"/var/lib/cfsgate-hook": f"{daemon.base}/at",
                         "https://hooks.example.org": f"http://127.0.0.1:{server.server_port}"}, no_proxy="*")
        try:
            edit_with_secrets(daemon)
            cfs.wait_for(lambda: any(b"user.cfg" in body for body in bodies[1:]), "the request", 20)
        finally:
            ended(popen)
            server.shutdown()
    assert bodies[0] == bodies[1]
    edits = {edit["path"]: edit for edit in map(json.loads, b"".join(bodies).splitlines())}
    assert "\n+user:kim@pve" in edits["user.cfg"]["diff"] and edits["existing"]["hidden"]
    assert not any(SECRET in body or b'"data"' in body for body in bodies)


@pytest.mark.needs(cluster.why_not)
def test_a_state_sync_is_one_replacement_and_its_differences():
    """A node without the others changes nothing, so it is away, and comes back to a tree that has gone on."""
    with cluster.Cluster(3, agents=False) as ring:
        ring.start_daemons()
        ring.wait_quorate()
        # The lowest node makes it soon. Then nobody changes anything by himself.
        cfs.wait_for(lambda: all(os.path.exists(f"{node.tree}/cluster-id") for node in ring.nodes), "cluster-id", 60)
        watched = ring[3]

        def watch(*words):
            done = watched.exec(cfs.program("cfsgate"), "watch", "--json", *words)
            # Also what it says on stderr: that it tries again, where the daemon has only just begun.
            return [json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")]
        for name in ("gone", "same", "changed"):
            cfs.write(os.path.join(ring[1].tree, name), name.encode())
        watched.exec(cfs.program("cfsgate"), "sync", "changed", check=True)
        cursor = watched.exec("python3", "-c", PRESENT, check=True).stdout.strip()
        watched.stop_daemon()
        os.unlink(os.path.join(ring[1].tree, "gone"))
        cfs.write(os.path.join(ring[1].tree, "changed"), b"other")
        cfs.write(os.path.join(ring[1].tree, "new"), b"new")
        watched.start_daemon()
        events = watch("--since", cursor, "-n", "4")
        assert events[0]["what"] == "replaced"
        assert {(event["what"], event["path"]) for event in events[1:]} == {
            ("delete", "gone"), ("write", "changed"), ("create", "new")}
        assert ["cursor" in event for event in events] == [False, False, False, True]


def test_a_count_does_not_cut_a_state_transfer(daemon):
    """A real transfer needs a cluster, so a stand-in for the daemon serves one."""
    since, cursor, control = present(daemon), f"{daemon.base}/cursor", f"{daemon.base}/stand-in"
    daemon.put("one", b"x")
    (edit,) = daemon.request("history", path="one")["edits"]
    edits = [edit | {"path": path, "transferred": True} for path in ("one", "two")]

    class Transfer(socketserver.StreamRequestHandler):
        def handle(self):
            if self.rfile.readline():
                answer = {"ok": True, "edits": edits, "more": False, "gaps": [], "cursor": "after"}
                self.wfile.write(json.dumps(answer).encode() + b"\n")

    cfs.write(cursor, since.encode())
    with socketserver.UnixStreamServer(control, Transfer) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            done = cfs.run(cfs.program("cfsgate"), "watch", "--control", control, "--saves", "--json",
                           "-n", "1", "--cursor-file", cursor, check=True)
        finally:
            server.shutdown()
    assert [json.loads(line)["path"] for line in done.stdout.splitlines()] == ["one", "two"]
    assert cfs.read(cursor) == b"after\n"


def test_no_edit_is_repeated_while_another_is_unfinished(daemon, tmp_path):
    def next_edit():
        done = cfs.run(*command(daemon, "--saves", "--json", "-n", "1", "--cursor-file", cursor),
                       check=True)
        (edit,) = map(json.loads, done.stdout.splitlines())
        return edit["path"], edit["what"]

    guest, cursor = "nodes/pve1/qemu-server/100.conf", tmp_path / "cursor"
    os.makedirs(os.path.dirname(daemon.path(guest)))
    cursor.write_text(present(daemon))
    cfs.replace(daemon.path(guest), b"lock: create\n")
    for name in ("one", "two"):
        daemon.put(name, b"x")
    assert next_edit() == ("one", "create")
    daemon.restart()
    assert next_edit() == ("two", "create")
    cfs.replace(daemon.path(guest), b"cores: 1\n")
    assert next_edit() == (guest, "create")

    anchor = cursor.read_text().strip().partition("+")[0]
    for wrong, why in ((f"{anchor}+x", "not a valid cursor"), (f"{anchor}+1+2", "not a valid cursor"),
                       (f"9{anchor}+1", "does not contain")):
        cursor.write_text(wrong)
        done = cfs.run(*command(daemon, "--saves", "--cursor-file", cursor))
        assert done.returncode != 0 and why in done.stderr
