# SPDX-License-Identifier: Apache-2.0
"""The nfs-ls and showmount commands of docs/exports.md, with the default port, in a guest."""
import os
import pathlib
import re
import subprocess

import pytest

import cfs
from harness import prerequisites

pytestmark = [pytest.mark.package, pytest.mark.guest(memory=1024),
              pytest.mark.needs(*map(prerequisites.program, ["nfs-ls", "showmount", "rpcbind"]))]

GUIDE = pathlib.Path(cfs.HERE).parents[1] / "docs/exports.md"


class DefaultExport(cfs.Daemon):
    def command(self, name=None):
        command = super().command(name)
        at = command.index("--nfs")
        return command[:at] + command[at + 2:]


def run_from_guide(program, **options):
    command, = re.findall(f"^{program} .*$", GUIDE.read_text(), re.M)
    # The guide has the port that cfsgate-pmxcfs selects, not the daemon's default.
    return cfs.run("sh", "-c", command.replace("12049", "2049"), **options)


def test_nfs_ls_works_without_a_portmapper_and_showmount_does_not():
    with DefaultExport() as daemon:
        cfs.write(daemon.path("storage.cfg"), b"")
        assert "storage.cfg" in run_from_guide("nfs-ls", check=True).stdout.split()
        assert run_from_guide("showmount").returncode != 0


def test_showmount_works_with_rpcbind():
    os.mkdir("/run/rpcbind")
    with subprocess.Popen(["rpcbind", "-f"]) as portmapper:
        try:
            cfs.wait_for(lambda: cfs.run("rpcinfo", "-p").returncode == 0, "rpcbind listens")
            with DefaultExport(arguments=["--nfs-rpcbind", "on"]):
                cfs.wait_for(lambda: "/etc/pve" in run_from_guide("showmount").stdout.split(),
                             "showmount lists the export", every=0.2)
        finally:
            portmapper.terminate()
