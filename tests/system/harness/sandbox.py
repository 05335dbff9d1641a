# SPDX-License-Identifier: Apache-2.0
"""A directory and a control group that disappear with the test process, even after SIGKILL.

This module also runs as the keeper: a detached process that waits for the end of its standard
input, then kills everything in the control group and deletes the directory. Mounts and network
interfaces need no cleanup, because they exist only in namespaces of those processes.
"""
import pathlib
import shutil
import subprocess
import sys
import tempfile

import cfs
from harness import cgroups


class Sandbox:
    def __init__(self, parent):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="cfsgate-lab-", dir=parent))
        self.group = cgroups.Group(self.directory.name)
        # Detached, because CTest kills all descendants of a test that has timed out.
        self._keeper = subprocess.Popen(
            ["setsid", "--fork", sys.executable, "-B", "-m", __name__, self.directory],
            cwd=cfs.HERE, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self._keeper.wait()

    def close(self):
        errors, _ = self._keeper.communicate(timeout=300)
        assert not errors, f"cannot remove {self.directory}:\n{errors.decode()}"


def _keep(directory):
    sys.stdin.read()
    cgroups.Group(directory.name).remove()
    shutil.rmtree(directory)


if __name__ == "__main__":
    _keep(pathlib.Path(sys.argv[1]))
