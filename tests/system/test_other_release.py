# SPDX-License-Identifier: Apache-2.0
"""scripts/debian: a command under another release of Debian on this machine."""
import os
import tempfile

import pytest

import cfs

REPOSITORY = os.path.dirname(os.path.dirname(cfs.HERE))
SCRIPT = os.path.join(REPOSITORY, "scripts", "debian")


def test_help_needs_nothing():
    done = cfs.run(SCRIPT, "--help")
    assert done.returncode == 0 and "--tree" in done.stdout


@pytest.mark.parametrize("arguments", [(), ("11",), ("--none", "13"), ("--tree",)])
def test_what_is_not_understood_changes_nothing(arguments):
    done = cfs.run(SCRIPT, *arguments)
    assert done.returncode == 2 and "see --help" in done.stderr


@pytest.mark.long
@pytest.mark.seconds(600)
def test_a_command_leaves_nothing_but_its_files():
    with tempfile.TemporaryDirectory(prefix="cfs.", dir="/var/tmp") as base:
        tree = f"{base}/tree"
        done = cfs.run(SCRIPT, "--tree", tree, "13", "sh", "-ec", """
            cut -d. -f1 /etc/debian_version; test -e scripts/debian; touch /root/file
            mount -t tmpfs none /mnt; sleep 1234567 & exit 7""", timeout=500)
        assert (done.returncode, done.stdout) == (7, "13\n"), done.stderr
        assert os.path.exists(f"{tree}/root/file")
        with open("/proc/self/mountinfo") as file:
            assert base not in file.read()
        assert cfs.run("pgrep", "-f", "sleep 1234567").returncode == 1


@pytest.mark.long
@pytest.mark.seconds(600)
@pytest.mark.parametrize("release", ["12", "13"])
def test_a_new_chroot_can_install_the_packages_of_every_tier(release):
    with tempfile.TemporaryDirectory(prefix="cfs.", dir="/var/tmp") as base:
        done = cfs.run(SCRIPT, "--tree", f"{base}/tree", release, "sh", "-ec", """
            . scripts/lib/packages.sh
            apt-get update
            apt-get install --simulate --no-install-recommends $packages_to_build $packages_to_run \
                $packages_to_package $packages_to_test $packages_for_further_tiers \
                $packages_to_sanitize $packages_to_lint $packages_for_package_tier \
                $packages_for_suites_tier $packages_for_proxmox_tier $packages_to_bench
            """, timeout=500)
        assert done.returncode == 0, done.stderr
