# SPDX-License-Identifier: Apache-2.0
"""The Debian packages under test, repacks of them, and a stand-in for Proxmox VE's pve-cluster."""
import glob
import os
import pathlib
import re
import shutil

import cfs

NAMES = ("cfsgate", "cfsgate-pmxcfs", "cfsgate-pvecm")
DIRECTORY = os.environ.get("CFSGATE_PACKAGES") or os.path.join(cfs.build_directory(), "packages")

IDLE_DAEMON = "sleep infinity &\necho $! >/run/pve-cluster.pid\n"


def find(name, directory=DIRECTORY):
    """The path of the package, or None unless the directory has exactly one version of it."""
    found = glob.glob(f"{glob.escape(str(directory))}/{name}_*.deb")
    return found[0] if len(found) == 1 else None


def missing():
    """A check for pytest.mark.needs."""
    if all(find(name) for name in NAMES):
        return None
    return f"the packages in {DIRECTORY}; build them with scripts/package"


def dependencies(package):
    """The names of the packages that it depends on, the first of each list of alternatives."""
    field = cfs.run("dpkg-deb", "--field", package, "Depends", check=True).stdout
    return sorted({entry.split()[0] for entry in field.split(",")})


def _build(root, target):
    cfs.run("dpkg-deb", "-Znone", "--root-owner-group", "--build", root, target, check=True,
            timeout=300)
    shutil.rmtree(root)


def repack(package, target, suffix):
    """Copies the package with a suffix on its version.

    The copyright file gets a line with the suffix, which shows that the files were replaced.
    """
    root = pathlib.Path(f"{target}.d")
    cfs.run("dpkg-deb", "--raw-extract", package, root, check=True, timeout=300)
    control = root / "DEBIAN/control"
    control.write_text(re.sub(r"^Version: .*$", lambda line: line[0] + suffix, control.read_text(),
                              flags=re.MULTILINE))
    for path in root.glob("usr/share/doc/*/copyright"):
        path.write_text(f"{path.read_text()}The version {suffix}.\n")
    _build(root, target)


def build_pve_cluster(target, version, daemon=IDLE_DAEMON, programs=()):
    """Builds a package with the file names and the unit handling of pve-cluster.

    `daemon` is the shell code of /usr/bin/pmxcfs, which must fork and write the PID file.
    `programs` are further files for /usr/bin.
    """
    unit = "pve-cluster.service"
    # Proxmox VE's packages for Debian 12 name the directory /lib, later ones /usr/lib.
    units = "lib/systemd/system" if version == "9.0" else "usr/lib/systemd/system"
    files = {
        "DEBIAN/control": f"Package: pve-cluster\nVersion: {version}\nArchitecture: all\n"
                          "Maintainer: nobody <n@localhost>\nDescription: stand-in for tests\n",
        "DEBIAN/postinst": f"#!/bin/sh\nset -e\ndeb-systemd-helper unmask {unit}\n"
                           f"deb-systemd-helper enable {unit}\n"
                           f"systemctl daemon-reload\ndeb-systemd-invoke restart {unit}\n",
        "DEBIAN/prerm": f'#!/bin/sh\n[ "$1" != remove ] || deb-systemd-invoke stop {unit}\n',
        "DEBIAN/postrm": f'#!/bin/sh\n[ "$1" != remove ] || deb-systemd-helper mask {unit}\n',
        "usr/bin/pmxcfs": f"#!/bin/sh\n# the original {version}\n{daemon}",
        "usr/share/man/man8/pmxcfs.8.gz": f"page of the original {version}\n",
        "usr/share/perl5/PVE/Cluster.pm": "1;\n",
        f"{units}/{unit}": f"[Unit]\nDescription=the original {version}\n"
                           "After=network.target\nBefore=corosync.service\n"
                           "[Service]\nType=forking\nKillMode=mixed\n"
                           "PIDFile=/run/pve-cluster.pid\nExecStart=/usr/bin/pmxcfs\n"
                           "[Install]\nWantedBy=multi-user.target\n",
        **{f"usr/bin/{path.name}": path.read_text() for path in programs},
    }
    root = pathlib.Path(f"{target}.d")
    for name, text in files.items():
        path = root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755 if text.startswith("#!") else 0o644)
    _build(root, target)
