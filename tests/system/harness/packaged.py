# SPDX-License-Identifier: Apache-2.0
"""The settings of a daemon that the packages run, where they differ from those of bare cfsgated.

Under the name pmxcfs it keeps config.db, and under systemd it writes the audit log.
"""
import pathlib
import socket
import subprocess

import cfs

SETTINGS = {"config-db": "keep", "audit-log": "on"}


def known_to(daemon):
    """For an earlier release, which refuses a key that it does not know."""
    options = cfs.run(daemon, "--help", check=True).stdout.split()
    return {key: value for key, value in SETTINGS.items() if f"--{key}" in options}


def configure(node, settings):
    """The command line and cfsgate.conf take precedence over these."""
    path = pathlib.Path(node.root, "etc/cfsgate/cfsgate.conf.defaults")
    path.parent.mkdir(exist_ok=True)
    path.write_text("".join(f"{key} = {value}\n" for key, value in settings.items()))


def receive_audit_log(node):
    """Discards what is sent to journald. A test that reads the log starts a journald.Journald."""
    path = pathlib.Path(node.root, "run/systemd/journal/socket")
    path.parent.mkdir(parents=True, exist_ok=True)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as receiver:
        receiver.bind(str(path))
        node.spawn("cat", stdin=receiver, stdout=subprocess.DEVNULL)
