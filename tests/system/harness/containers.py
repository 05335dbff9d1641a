# SPDX-License-Identifier: Apache-2.0
"""The restrictions of an ordinary container."""
import os

import cfs

# Put before a command, it takes away the right to mount.
RESTRICTED = ["setpriv", "--bounding-set", "-sys_admin", "--inh-caps", "-sys_admin"]


class UnmountedDaemon(cfs.Daemon):
    """A daemon with `mount-type = none` and an NFS export, which has no right to mount."""

    mounts = False

    def __init__(self, **options):
        super().__init__(nfs=True, **options)

    def command(self, name=None):
        return [*RESTRICTED, *super().command(name), "--mount-type", "none"]

    def answers(self):
        assert self.alive(), "the daemon ended at start"
        return os.path.exists(self.pid_file) and int(cfs.read(self.pid_file)) == self.pid

    def cfsgate(self, *words, check=True, **options):
        return cfs.cfsgate(*words, "--instance", self.state, check=check, **options)
