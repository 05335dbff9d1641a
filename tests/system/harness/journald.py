# SPDX-License-Identifier: Apache-2.0
"""A real systemd-journald on a node of cluster_lab, which has its own /run, /etc and /var."""
import json
import os
import pathlib
import uuid

import cfs

PROGRAM = "/lib/systemd/systemd-journald"
# An empty Audit= leaves the kernel's auditing as it is.
CONFIGURATION = "[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=\nForwardToWall=no\n"


def why_not():
    return None if os.path.exists(PROGRAM) else "systemd-journald (package systemd)"


class Journald:
    """It ends with its node."""

    def __init__(self, node, setting=""):
        self.node = node
        node.exec("sh", "-c", f"rm -f /etc/machine-id; echo {uuid.uuid4().hex} >/etc/machine-id",
                  check=True)
        pathlib.Path(node.root, "etc/systemd/journald.conf").write_text(
            f"{CONFIGURATION}{setting}\n")
        # It replaces the receiver that the node has had since its boot.
        pathlib.Path(node.root, "run/systemd/journal/socket").unlink(missing_ok=True)
        self.process = node.spawn(PROGRAM, log="journald")
        cfs.wait_for(lambda: os.path.exists(f"{node.root}/run/systemd/journal/socket"),
                     "journald listens", 30)

    def entries(self, *matches):
        """Of the audit log so far. Each field is a list of its values."""
        token = uuid.uuid4().hex
        self.node.exec("logger", "--socket", "/run/systemd/journal/dev-log", token, check=True)
        cfs.wait_for(lambda: self._query(f"MESSAGE={token}"), "journald has caught up", 30, 0.05)
        return self._query("SYSLOG_IDENTIFIER=cfsgate-audit", *matches)

    def _query(self, *matches):
        done = self.node.exec("journalctl", "--directory=/run/log/journal", "--quiet", "--all",
                              "--output=json", *matches)
        return [{name: value if isinstance(value, list) else [value]
                 for name, value in json.loads(line).items()}
                for line in done.stdout.splitlines() if line.startswith("{")]
