# SPDX-License-Identifier: Apache-2.0
"""The root file system that all hosts share: a minimal Debian of this machine's release.

It is built once per build directory, from the mirror that apt uses here. Hosts have no route to
that mirror, so the image includes an apt archive of the packages that tests install.
"""
import fcntl
import hashlib
import pathlib
import platform
import shutil

import cfs
from harness import packages

INSTALLED = ["systemd", "systemd-sysv", "dbus", "libpam-systemd", "openssh-server", "iproute2",
             "ifupdown", "procps", "netbase", "hostname"]
# Not installed, so that a test fails if the product needs one that the manual does not name.
OFFERED = ["corosync", "corosync-qdevice", "corosync-qnetd", "curl", "openssl", "rsync",
           "systemd-container", "inotify-tools", "sqlite3", "busybox", "gpg", "wget", "postfix",
           "bubblewrap"]
# The hosts share this machine's kernel and disk.
MASKED = ["fstrim.timer", "e2scrub_all.timer", "e2scrub_reap.service", "apt-daily.timer",
          "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "console-getty.service"]
# Nearly every host installs these. Their libraries are in the image, to be unpacked only once.
PRELOADED = ["corosync", "curl"]

DOWNLOAD = f"""chroot "$1" dpkg --purge {" ".join(PRELOADED)} &&
mkdir -p "$1/srv/archive/partial" &&
APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get --yes --download-only \\
    -o Dir::Cache::Archives="$1/srv/archive" install {" ".join(OFFERED)}"""

FINISH = f"""set -e
(cd srv/archive && dpkg-scanpackages . >Packages)
rm -f etc/apt/sources.list.d/* etc/ssh/ssh_host_* var/lib/dbus/machine-id
echo 'deb [trusted=yes] file:/srv/archive ./' >etc/apt/sources.list
echo 'APT::Get::Assume-Yes "true";' >etc/apt/apt.conf.d/90assume-yes
echo 'search lab.test' >etc/resolv.conf
for unit in {" ".join(MASKED)}; do ln -sf /dev/null "etc/systemd/system/$unit"; done
chroot . apt-get update"""


def codename():
    return platform.freedesktop_os_release()["VERSION_CODENAME"]


def apt_source():
    """The line of sources.list for the main archive of this machine's release."""
    targets = cfs.run("apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME) $(COMPONENT)",
                      "Created-By: Packages", check=True, timeout=60).stdout
    for line in targets.splitlines():
        if line.split()[1:] == [codename(), "main"]:
            return f"deb {line}"
    raise AssertionError(f"apt knows no archive for {codename()}; run apt-get update")


def ensure(cache, scratch, run):
    """The path of the image in the directory `cache`. Builds it if it is missing.

    It is built in `scratch`, on the same file system, by `run(*command, **options)`.
    """
    installed = INSTALLED + PRELOADED + packages.dependencies(packages.find("cfsgate"))
    recipe = repr((codename(), installed, DOWNLOAD, FINISH))
    image = cache / f"base-{hashlib.sha256(recipe.encode()).hexdigest()[:12]}"
    with open(cache / "base.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not image.exists():
            for outdated in cache.glob("base-*"):
                shutil.rmtree(outdated)
            _build(scratch / "base", installed, run).rename(image)
    return image


def bootstrap(root, installed, hooks, run, *options):
    """Installs Debian in the directory `root`. Each hook is a script that gets it as $1."""
    # With a mount namespace of its own, an interrupted build leaves no mounts.
    run("env", f"TMPDIR={pathlib.Path(root).parent}", "unshare", "--mount", "mmdebstrap",
        "--mode=root", "--format=directory", f"--include={','.join(installed)}", *options,
        *(f"--customize-hook={hook}" for hook in hooks), codename(), root, apt_source(),
        timeout=1200)


def _build(root, installed, run):
    bootstrap(root, installed, [DOWNLOAD], run, "--variant=minbase", "--dpkgopt=force-unsafe-io")
    run("sh", "-c", FINISH, cwd=root, timeout=300)
    return root
