# SPDX-License-Identifier: Apache-2.0
"""The test tiers, and which of them this run has selected."""
import os

DEFAULT = "default"

# Each is a pytest marker. A test with several of them belongs to the first.
OPTIONAL = {
    "pmxcfs": "runs against pmxcfs and Proxmox VE's tools, built outside the repository",
    "proxmox": "compares cfsgate with pmxcfs under the Proxmox VE services",
    "suites": "runs a third-party file system test suite",
    "package": "runs a packaging test or a documented procedure on real hosts",
    "long": "takes too long for CI",
    "ci": "takes too long for the default tier, or needs packages that it does not install",
}


def selected():
    """The tiers named in CFSGATE_TIERS, a comma-separated list."""
    names = (os.environ.get("CFSGATE_TIERS") or DEFAULT).split(",")
    known = [DEFAULT, *OPTIONAL]
    for name in names:
        if name not in known:
            raise ValueError(f"invalid tier '{name}' in CFSGATE_TIERS: expected {', '.join(known)}")
    return set(names)


def tier_of(item):
    """The tier of a collected pytest item. The default tier boots no guest kernel."""
    unmarked = "ci" if item.get_closest_marker("guest") else DEFAULT
    return next((name for name in OPTIONAL if item.get_closest_marker(name)), unmarked)
