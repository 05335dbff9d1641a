# SPDX-License-Identifier: Apache-2.0
"""getting-started.md as written, on a host with a real pmxcfs and a signed apt repository."""
import functools
import pathlib
import shutil

import pytest

import cfs
from harness import (base_image, checkout, manual, outcomes, packages, prerequisites, profiles,
                     released_build, scenarios, signing)
from harness.host import SHARE
from harness.lab import PREREQUISITES, Lab

pytestmark = [pytest.mark.pmxcfs, pytest.mark.lane("cluster"), pytest.mark.seconds(900),
              pytest.mark.needs(*PREREQUISITES, *signing.PREREQUISITES, prerequisites.pmxcfs)]

KEY = "release@example.org"
SERVER = "127.0.0.1:8080"
# Without the files that the HA services keep rewriting, and the one that cfsgate adds.
FILES = ("cd /etc/pve; find . -type f ! -name '.*' ! -name '*_status*' ! -name cluster-id "
         "-exec sha256sum {} + | sort")

follow = functools.partial(manual.follow, as_written=True)


@pytest.fixture
def lab():
    with signing.keys(KEY), Lab(profiles.WITH_REAL_PMXCFS) as opened:
        yield opened


@pytest.fixture
def n1(lab):
    host, = lab.add("n1")
    # The Proxmox VE installer includes wget and gpg.
    host(f"""rm cfsgate*.deb; apt-get install busybox gpg wget
        systemd-run --unit httpd --service-type forking busybox httpd -p {SERVER} -h {SHARE}""")
    scenarios.add_guest(host, 100)
    assert daemon(host) == "pmxcfs"
    return host


def daemon(host):
    """The name of the binary that serves /etc/pve."""
    return host(f"basename \"$(readlink /proc/{host.unit('pve-cluster', 'MainPID')}/exe)\"")


def installed(host):
    return set(host("dpkg-query -W -f '${Version} ' cfsgate cfsgate-pmxcfs").split())


def version_in(directory):
    return cfs.run("dpkg-deb", "--field", packages.find("cfsgate", directory), "Version",
                   check=True).stdout.strip()


def publish(lab, directory):
    """Serves these packages in place of any earlier ones. Returns the key's fingerprint."""
    output = lab.share / "repository"
    if output.exists():
        shutil.rmtree(output)
    files = [packages.find(name, directory) for name in packages.NAMES]
    return cfs.run(pathlib.Path(checkout.REPOSITORY, "scripts/repository"), KEY, output, *files,
                   check=True, timeout=300).stdout.split()[-1]


def add_repository(host, fingerprint):
    script = "\n".join(line for name, lines in manual.blocks("getting-started.md", "sh")
                       if name.endswith("#add-the-repository") for line in lines)
    script = script.replace("URL", f"http://{SERVER}/repository")
    done = host.run(script.replace("trixie", base_image.codename()))
    assert done.returncode == 0 and fingerprint in done.stdout, done
    # apt update also succeeds if it cannot reach a source.
    assert SERVER in host("apt-cache policy cfsgate"), done


def go_back(lab, host):
    before = host(FILES)
    follow(lab, "getting-started.md#go-back-to-pmxcfs")
    assert daemon(host) == "pmxcfs"
    assert host(FILES) == before
    assert outcomes.is_writable(host)
    assert host("dpkg --verify pve-cluster; systemctl --failed --no-legend") == ""


def test_the_page_runs_as_written(lab, n1):
    pmxcfs, files = n1.unit("pve-cluster", "MainPID"), n1(FILES)
    add_repository(n1, publish(lab, packages.DIRECTORY))
    follow(lab, "getting-started.md#record-history-beside-pmxcfs")
    follow(lab, "getting-started.md#undo-a-mistake")
    status, = follow(lab, "getting-started.md#check-that-the-host-can-migrate")
    assert " 0 differences, 0 gaps" in status
    assert n1.unit("pve-cluster", "MainPID") == pmxcfs

    *_, history = follow(lab, "getting-started.md#replace-pmxcfs")
    assert daemon(n1) == "cfsgated" and installed(n1) == {version_in(packages.DIRECTORY)}
    assert n1(FILES) == files
    assert "create" in history and "delete" in history, "the shadow's history was not kept"

    scenarios.add_guest(n1, 101)
    go_back(lab, n1)
    assert outcomes.guests(n1) == {100: "n1", 101: "n1"}


def save_keyboard(host, layout):
    host(f"sed -i 's/^keyboard: .*/keyboard: {layout}/' /etc/pve/datacenter.cfg")


def keyboard_history(host):
    diffs = host("cfsgate history -p datacenter.cfg")
    return [line.split()[1] for line in diffs.splitlines() if line.startswith("+keyboard: ")]


@pytest.mark.needs(released_build.why_not)
@pytest.mark.seconds(released_build.BUILD_SECONDS + 900)
def test_apt_upgrades_the_release_but_not_to_an_altered_package(lab, n1):
    released = released_build.latest_packages()
    add_repository(n1, publish(lab, released))
    n1("apt install -y cfsgate; cfsgate shadow enable")
    save_keyboard(n1, "de")
    n1("apt install -y cfsgate-pmxcfs")
    save_keyboard(n1, "fr")
    history = keyboard_history(n1)
    assert history[:2] == ["fr", "de"]
    assert installed(n1) == {version_in(released)} != {version_in(packages.DIRECTORY)}

    publish(lab, packages.DIRECTORY)
    pool = lab.share / "repository/pool" / base_image.codename()
    package = pathlib.Path(packages.find("cfsgate", pool))
    signed = package.read_bytes()
    with outcomes.mount_is_kept(n1):
        previous, files = n1.unit("pve-cluster", "MainPID"), n1(FILES)
        # The archive's format version. dpkg would still install this file.
        package.write_bytes(signed.replace(b"2.0\n", b"2.1\n", 1))
        done = n1.run("apt update; apt upgrade -y")
        assert done.returncode != 0 and "Hash Sum mismatch" in done.stderr, done
        assert installed(n1) == {version_in(released)}
        assert n1.unit("pve-cluster", "MainPID") == previous

        package.write_bytes(signed)
        n1("apt upgrade -y")
        assert installed(n1) == {version_in(packages.DIRECTORY)}
        assert n1.unit("pve-cluster", "MainPID") != previous and daemon(n1) == "cfsgated"
        assert n1(FILES) == files

    outcomes.wait_for(lambda: n1.succeeds("cfsgate status"), "n1 is healthy", manual.POLLED_SECONDS)
    assert keyboard_history(n1) == history
    n1("cfsgate undo datacenter.cfg")
    assert n1("cat /etc/pve/datacenter.cfg") == "keyboard: de"
    go_back(lab, n1)
