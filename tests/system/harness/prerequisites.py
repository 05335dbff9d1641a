# SPDX-License-Identifier: Apache-2.0
"""Checks for pytest.mark.needs. Each returns what is missing, or None."""
import os
import shutil
import subprocess

# Why this machine cannot mount. scripts/test sets it if it accepts that.
CANNOT_MOUNT = os.environ.get("CFSGATE_CANNOT_MOUNT")
# scripts/lib/tier_summary.py looks for the beginning.
NOT_RUN = f"not run: this machine cannot mount ({CANNOT_MOUNT})"


def before_mounting():
    """Call it before a mount or a new namespace. Under CANNOT_MOUNT, the test is not run."""
    if CANNOT_MOUNT:
        import pytest  # Benchmarks use the harness without it.
        pytest.skip(NOT_RUN)


def mounts():
    before_mounting()
    if os.geteuid() != 0:
        return "root privileges, to mount file systems"
    return None if os.path.exists("/dev/fuse") else "/dev/fuse"


def fuse_resend():
    version = tuple(map(int, os.uname().release.split(".")[:2]))
    return None if version >= (6, 9) else "Linux 6.9 or later, which resends FUSE requests"


def real_time():
    trial = subprocess.run(["chrt", "--rr", "1", "true"], capture_output=True, check=False)
    return None if trial.returncode == 0 else "the permission to use real-time scheduling"


def program(name, package=None):
    """A check for an installed program."""
    def check():
        path = f"{os.environ.get('PATH', '')}:/usr/sbin:/sbin"
        return None if shutil.which(name, path=path) else f"{name} (package {package or name})"
    return check


def path_in(variable, meaning):
    """A check for an environment variable that holds an absolute path."""
    def check():
        path = os.environ.get(variable, "")
        if os.path.isabs(path) and os.path.exists(path):
            return None
        return f"{variable} must be the absolute path of {meaning}; see docs/internals/testing.md"
    return check


def proxmox_notifications():
    root = os.environ.get("CFSGATE_PEER_ROOT", "/")
    if os.path.exists(os.path.join(root, "usr/share/perl5/Proxmox/Lib/PVE.pm")):
        return None
    return "libpve-rs-perl and libproxmox-rs-perl in CFSGATE_PEER_ROOT"


pmxcfs = path_in("CFSGATE_PEER", "the pmxcfs binary")
proxmox_tools = path_in("CFSGATE_PEER_ROOT", "a tree with Proxmox VE's tools and Perl modules")
suites = path_in("CFSGATE_SUITES", "a directory with the third-party suites")
