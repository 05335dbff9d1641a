# SPDX-License-Identifier: Apache-2.0
"""The findings of a standalone daemon: each is shown everywhere, and ends as its remedy says."""
import copy
import json
import os
import resource
import socket
import socketserver
import threading

import pytest

import cfs
import disks
from harness import findings
from harness.clock import DAY, PastClock

pytestmark = pytest.mark.ci


def test_a_nearly_full_tree(make_daemon):
    daemon = make_daemon(arguments=["--entries-max", "10"]).start()
    while (used := daemon.status()["tree"]["entries"]) < 9:
        daemon.put(f"file{used}", b"x")
    with findings.shown(daemon, "nearly-full"):
        os.unlink(daemon.path("file8"))


def test_a_nearly_full_disk(make_daemon):
    with disks.tmpfs(400) as disk:
        daemon = make_daemon(state=f"{disk}/s").start()
        with open(f"{disk}/filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, 320 * cfs.MIB)
        with findings.shown(daemon, "disk-low"):
            os.unlink(f"{disk}/filler")
        daemon.stop()


def test_an_nfs_port_that_is_taken(make_daemon):
    daemon = make_daemon()
    with socket.create_server(("127.0.0.1", 0)) as squatter:
        command = daemon.command()
        at = command.index("--nfs")
        command[at:at + 2] = ["--nfs-port", str(squatter.getsockname()[1])]
        daemon.command = lambda name: command
        daemon.start()
        with findings.shown(daemon, "nfs-unavailable"):
            squatter.close()


def test_a_9p_socket_that_cannot_be_created(make_daemon):
    daemon = make_daemon()
    os.mkdir(f"{daemon.base}/9p")
    daemon.start()
    with findings.shown(daemon, "9p-unavailable") as finding:
        assert finding["remedy"].endswith("restart the daemon")
        os.rmdir(f"{daemon.base}/9p")
        daemon.restart()


@pytest.mark.parametrize("export", ["nfs", "9p"])
def test_an_address_that_is_taken_does_not_affect_the_others(make_daemon, export):
    daemon = make_daemon()
    with socket.create_server(("127.0.0.2", 0)) as squatter:
        port = squatter.getsockname()[1]
        command = daemon.command()
        if export == "nfs":
            at = command.index("--nfs")
            command[at:at + 2] = ["--nfs-port", str(port)]
        for host in ("127.0.0.2", "127.0.0.3"):
            command += [f"--{export}-listen", host if export == "nfs" else f"{host}:{port}"]
        daemon.command = lambda name: command
        daemon.start()
        socket.create_connection(("127.0.0.3", port)).close()
        with findings.shown(daemon, f"{export}-unavailable") as finding:
            assert f"127.0.0.2:{port}: bind: Address already in use" in finding["summary"]
            squatter.close()
    socket.create_connection(("127.0.0.2", port)).close()
    cfs.wait_for(lambda: daemon.status()[export]["accepted"] == 2, "both addresses are served")


def test_a_failed_probe_of_the_mount(make_daemon):
    daemon = make_daemon(environment={"WATCHDOG_USEC": "2000000"}).start()
    # The probe is a program, which cannot run with so small a stack.
    before = resource.prlimit(daemon.pid, resource.RLIMIT_STACK)
    resource.prlimit(daemon.pid, resource.RLIMIT_STACK, (4096, before[1]))
    with findings.shown(daemon, "mount-unresponsive") as finding:
        findings.run(daemon, findings.command(finding, "cfsgate abort"))
        daemon.process.wait(30)
        daemon.start()


def test_a_stalled_flush_is_reported_and_does_not_alarm_the_watchdog(make_daemon, tmp_path):
    stall = tmp_path / "stall"
    daemon = make_daemon(environment={"WATCHDOG_USEC": "8000000", "STALL_FILE": str(stall),
                                      "LD_PRELOAD": cfs.program("stall_shim.so")}).start()
    stall.touch()
    saver = cfs.Children()
    saver.start(cfs.errno_of, os.mkdir, daemon.path("holds-the-lock-of-the-root"))
    with findings.shown(daemon, "writes-stalled"):
        stall.unlink()
    saver.results()
    assert "mount is not responding" not in daemon.log()


def test_history_that_cannot_be_condensed(make_daemon, tmp_path):
    faults = disks.Faults(str(tmp_path))
    daemon = make_daemon(environment=faults.environment).start()
    faults.begin("create 5 /s/saves.")
    daemon.put("file", b"1")
    daemon.client("snapshot")
    with findings.shown(daemon, "history-not-condensed") as finding:
        faults.end()
        findings.run(daemon, findings.command(finding, "cfsgate snapshot"))


def test_history_that_its_size_limit_has_shortened(make_daemon, tmp_path):
    clock = PastClock(tmp_path, 2 * DAY)
    daemon = make_daemon(arguments=["--history-days", "1", "--history-mib", "1"],
                         environment=clock.environment).start()
    for _ in range(3):
        for _ in range(17):  # more than a journal segment
            cfs.write(daemon.path("large"), bytes(cfs.MIB))
        cfs.write(daemon.path("random"), os.urandom(cfs.MIB))
        daemon.client("snapshot")
    with findings.shown(daemon, "history-short"):
        daemon.arguments[-1] = "256"
        daemon.restart()
        clock.catch_up()


def test_the_note_of_a_rollback_ends_after_a_day(make_daemon, tmp_path):
    clock = PastClock(tmp_path, DAY + 60)
    daemon = make_daemon(environment=clock.environment).start()
    daemon.client("try", "--for", "1h", "storage.cfg")
    daemon.client("try", "--rollback")
    with findings.shown(daemon, "trial-rolled-back") as finding:
        findings.run(daemon, "cfsgate history")
        assert "cfsgate history" in finding["remedy"]
        clock.catch_up()


def test_a_daemon_whose_status_the_client_cannot_read(make_daemon, tmp_path):
    """A proxy stands in for a release that has changed the type of a field."""
    daemon = make_daemon().start()
    changed = {"started": "yesterday"}

    class Proxy(socketserver.StreamRequestHandler):
        def handle(self):
            for line in self.rfile:
                with socket.socket(socket.AF_UNIX) as real:
                    real.connect(daemon.control)
                    real.sendall(line)
                    with real.makefile("rb") as responses:
                        response = json.loads(responses.readline())
                if json.loads(line)["command"] == "status":
                    response.update(changed)
                self.wfile.write(json.dumps(response).encode() + b"\n")

    other = copy.copy(daemon)
    other.base, other.control = tmp_path, f"{daemon.base}/proxy"
    with socketserver.ThreadingUnixStreamServer(other.control, Proxy) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            with findings.shown(other, "status-unreadable"):
                changed.clear()
        finally:
            server.shutdown()
