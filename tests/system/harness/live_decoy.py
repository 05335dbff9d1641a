# SPDX-License-Identifier: Apache-2.0
"""Runs every command of `cfsgate` with options that select another instance, beside a decoy on the
default paths, and prints as JSON how each call touched the decoy. Run it on a disposable node.

Usage: live_decoy.py CFSGATE STORE
"""
import json
import os
import pathlib
import shutil
import socket
import socketserver
import subprocess
import sys
import threading

STATE = pathlib.Path("/var/lib/pve-cluster")
CONTROL = "/run/cfsgate/control"
WORK = pathlib.Path("/run/decoy")
HOST_TOOLS = ["systemctl", "corosync", "corosync-cfgtool", "corosync-quorumtool", "mount", "ssh"]
# The operands of each command must pass its own checks, or the call would prove nothing.
OPERANDS = {"CHOICE": "store", "POSITION": "now", "DIR": "empty", "VOTES": "1", "LINK": "1"}
touches = []


class Control(socketserver.StreamRequestHandler):
    """Says which store it serves, which any command may ask."""

    def handle(self):
        line = self.rfile.readline()
        if not line:
            touches.append("asked for the daemon's process")
            return
        request = json.loads(line)
        response = {"ok": True, "store": {"state": str(STATE)}, "mount": {"point": "/etc/pve"}}
        if request["command"] != "status":
            touches.append(f"request {request['command']}")
            response = {"ok": False, "code": "NotSupported", "error": "decoy"}
        self.wfile.write(json.dumps(response | {"node": "decoy-node"}).encode() + b"\n")


class Export(socketserver.BaseRequestHandler):
    def handle(self):
        touches.append("NFS connection")
        self.request.shutdown(socket.SHUT_RDWR)


def prepare(store):
    """The selected store is a copy of the live one, so it records the live socket and port."""
    for directory in (WORK / "bin", WORK / "empty", pathlib.Path(CONTROL).parent):
        directory.mkdir(parents=True, exist_ok=True)
    shutil.copytree(store, WORK / "copy")
    (WORK / "copy/instance").write_text(f"control = {CONTROL}\nmount = /etc/pve\nnfs-port = 2049\n")
    (WORK / "copy.conf").write_text(f"state = {WORK}/copy\nmount = {WORK}/empty\nnfs-port = 1\n")
    for tool in HOST_TOOLS:
        (WORK / "bin" / tool).write_text(f"#!/bin/sh\necho {tool} >>{WORK}/tools\nexit 1\n")
        (WORK / "bin" / tool).chmod(0o755)
    for server in (socketserver.UnixStreamServer(CONTROL, Control),
                   socketserver.TCPServer(("127.0.0.1", 2049), Export)):
        threading.Thread(target=server.serve_forever, daemon=True).start()


def touches_of(words, variables):
    environment = os.environ | {"PATH": f"{WORK}/bin:{os.environ['PATH']}"} | variables
    try:
        done = subprocess.run(words, env=environment, cwd=WORK, input="", capture_output=True,
                              text=True, timeout=20, check=False)
        if "decoy-node" in done.stdout or "cannot abort /etc/pve" in done.stderr:
            touches.append("used the live status or mount")
    except subprocess.TimeoutExpired:
        touches.append("kept running")
    if (WORK / "tools").exists():
        touches.append("ran " + (WORK / "tools").read_text())
        (WORK / "tools").unlink()
    for path in STATE.iterdir():
        touches.append(f"created {path}")
        subprocess.run(["rm", "-r", path], check=True)
    found = touches.copy()
    touches.clear()
    return found


def main(program, store):
    prepare(store)
    copy = str(WORK / "copy")
    selections = {"--state": copy, "--instance": copy, "--config": f"{copy}.conf",
                  "--control": f"{WORK}/no-socket", "--mount": f"{WORK}/empty"}
    result = {}
    for command in json.loads(subprocess.check_output([program, "--help-json"])):
        operands = [OPERANDS.get(word, "x") for word in command["operands"].split("[")[0].split()]
        words = [program, *command["name"].split(), *operands]
        calls = {option: touches_of([*words, option, value], {})
                 for option, value in selections.items()}
        calls["CFSGATE_INSTANCE"] = touches_of(words, {"CFSGATE_INSTANCE": copy})
        if command["name"] in ("rm", "status", "abort", "repair", "nfs ls", "shadow disable"):
            calls["default"] = touches_of(words, {})
        result[command["name"]] = calls
    print(json.dumps(result))


if __name__ == "__main__":
    main(*sys.argv[1:])
