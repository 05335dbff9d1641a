# SPDX-License-Identifier: Apache-2.0
"""Stand-ins for a running container and for sendmail on a cluster.Node."""
import pathlib
import sys

import cfs

# Its connection is never accepted, and so has no owner.
FAKE_MONITOR = """
import os, signal, socket, sys
os.setuid(int(sys.argv[2]))
name = f"\\0/var/lib/lxc/{sys.argv[1]}/command"
server = socket.create_server(name, family=socket.AF_UNIX)
client = socket.socket(socket.AF_UNIX)
client.connect(name)
signal.pause()
"""
SENDMAIL_DIRECTORY = "/run/stand-ins"


def start_container(node, vmid, uid=0):
    monitor = node.spawn(sys.executable, "-c", FAKE_MONITOR, str(vmid), str(uid))
    cfs.wait_for(lambda: f"/lxc/{vmid}/" in node.exec("cat", "/proc/net/unix").stdout, "it runs",
                 30, 0.05)
    return monitor


def install_sendmail(node):
    """For commands with SENDMAIL_DIRECTORY in their PATH. Returns the file that gets the mail."""
    program = pathlib.Path(node.root + SENDMAIL_DIRECTORY, "sendmail")
    program.parent.mkdir()
    program.write_text(f"#!/bin/sh\ncat >>{SENDMAIL_DIRECTORY}/mail\n", encoding="ascii")
    program.chmod(0o755)
    program.with_name("mail").touch()
    return program.with_name("mail")


def notify(node):
    """Runs `cfsgate notify` as often as it takes to confirm that a problem has begun or ended."""
    for _ in range(3):
        node.exec("sh", "-c", f'PATH={SENDMAIL_DIRECTORY}:$PATH exec "$0" notify',
                  cfs.program("cfsgate"), check=True)
