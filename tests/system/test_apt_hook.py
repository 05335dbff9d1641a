# SPDX-License-Identifier: Apache-2.0
"""apt reports a pve-cluster that is newer than the one that cfsgate implements, and installs it."""
import hashlib
import pathlib
import re

import pytest

import cfs
from harness import checkout, packages
from harness.private_apt import PrivateApt, build_package

SOURCE = pathlib.Path(checkout.REPOSITORY)
HOOK, SETTINGS = "usr/lib/cfsgate/apt-hook", "etc/apt/apt.conf.d/50cfsgate-pmxcfs"
FILES = {HOOK: (SOURCE / "etc/apt/apt-hook").read_text(),
         SETTINGS: (SOURCE / "etc/apt/50cfsgate-pmxcfs").read_text()}
IMPLEMENTED = re.search(r"^implemented=(.*)", FILES[HOOK], re.MULTILINE)[1]
NEWER = "10.0.0"  # as text, it would sort lower


@pytest.fixture(name="apt")
def make_apt(tmp_path):
    apt = PrivateApt(tmp_path / "root", f"deb [trusted=yes] file:{tmp_path} ./")
    # apt does not look for hooks below its root.
    files = {**FILES, SETTINGS: FILES[SETTINGS].replace(f"/{HOOK}", f"{apt.root}/{HOOK}")}
    apt.run("install", build_package(tmp_path, "cfsgate-pmxcfs", "1", files=files))
    return apt


def install(apt, name, version):
    """Offers and installs a package. Returns the output of apt's update and of the installation."""
    package = build_package(apt.root.parent, name, version)
    data = package.read_bytes()
    with open(package.parent / "Packages", "a", encoding="ascii") as index:
        index.write(cfs.run("dpkg-deb", "--field", package, check=True).stdout)
        index.write(f"Filename: ./{package.name}\nSize: {len(data)}\n"
                    f"SHA256: {hashlib.sha256(data).hexdigest()}\n\n")
    runs = [apt.run("update"), apt.run("install", name)]
    assert apt.version(name) == version
    return [done.stdout + done.stderr for done in runs]


@pytest.mark.ci
def test_only_a_newer_pve_cluster_is_reported(apt):
    assert "cfsgate:" not in "".join(install(apt, "libpve-cluster-perl", NEWER))
    assert "cfsgate:" not in "".join(install(apt, "pve-cluster", IMPLEMENTED))
    update, installation = install(apt, "pve-cluster", NEWER)
    assert f"pve-cluster {NEWER} is available" in update
    before, unpacking, _ = installation.partition("Preparing to unpack")
    assert unpacking and before.count(f"pve-cluster {NEWER} is about to be installed") == 1
    for output in (update, before):
        assert f"pmxcfs {IMPLEMENTED}" in output and "apt remove cfsgate-pmxcfs" in output
    assert "cfsgate:" not in apt.run("remove", "pve-cluster").stdout


@pytest.mark.ci
def test_a_minor_version_is_no_reason_to_revert(apt):
    minor = IMPLEMENTED.partition(".")[0] + ".99.0"
    for output in install(apt, "pve-cluster", minor):
        assert f"cfsgate: pve-cluster {minor}" in output and "apt remove" not in output


@pytest.mark.ci
def test_a_failing_hook_does_not_block_the_update(apt):
    (apt.root / HOOK).write_text("#!/bin/sh\nkill -KILL $$\n")
    for output in install(apt, "pve-cluster", NEWER):
        assert "cfsgate: cannot check the version of pve-cluster" in output


@pytest.mark.ci
def test_a_removed_package_is_silent(apt):
    apt.run("remove", "cfsgate-pmxcfs")
    assert (apt.root / SETTINGS).exists() and not (apt.root / HOOK).exists()
    assert not re.search("cfsgate:|apt-hook", "".join(install(apt, "pve-cluster", NEWER)))


@pytest.mark.ci
@pytest.mark.needs(packages.missing)
def test_the_package_has_the_hook(tmp_path):
    root = tmp_path / "root"
    cfs.run("dpkg-deb", "--raw-extract", packages.find("cfsgate-pmxcfs"), root, check=True)
    assert {path: (root / path).read_text() for path in FILES} == FILES
    assert (root / HOOK).stat().st_mode & 0o111
    assert (root / "DEBIAN/conffiles").read_text() == f"/{SETTINGS}\n"


def test_the_manual_names_the_implemented_version():
    assert f"| Supported up to {IMPLEMENTED};" in (SOURCE / "docs/install.md").read_text()
