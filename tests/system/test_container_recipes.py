# SPDX-License-Identifier: Apache-2.0
"""Podman runs the recipes of docs/exports.md in a guest. Each exposes only what it says."""
import os
import pathlib
import re
import shlex

import pytest

import cfs
from harness import prerequisites
from harness.mirrors import Mirror

pytestmark = [pytest.mark.package, pytest.mark.guest(memory=1024), pytest.mark.seconds(300),
              pytest.mark.needs(prerequisites.program("podman")),
              pytest.mark.needs(prerequisites.program("crun"))]

GUIDE = pathlib.Path(cfs.HERE).parents[1] / "docs/exports.md"
RECIPES = re.findall(r"^podman run (.*) IMAGE$", GUIDE.read_text().replace("\\\n", ""), re.M)

GUEST = "nodes/n1/qemu-server/100.conf"
CERTIFICATE = "nodes/n1/pveproxy-ssl.pem"
PUBLIC = [GUEST, CERTIFICATE, "storage.cfg"]
PRIVATE = ["priv/authkey.key", "nodes/n1/priv/secret"]
# By the directory in the container: the files that it can read.
EXPOSED = {"/run/tls": [CERTIFICATE], "/guests": [GUEST], "/etc/pve": PUBLIC}

# Each file contains its path. Prints what it can read, and whatever it manages to change.
PROBE = """cd "$0"
grep -rhs '^path ' .
for entry in $(find . 2>/dev/null); do
    if [ -d "$entry" ]; then touch "$entry/new"; else echo >>"$entry"; fi 2>/dev/null &&
        echo "wrote $entry"
done
mount -o remount,rw,bind "$0" 2>/dev/null && echo remounted
exit 0"""


@pytest.fixture(scope="module", params=["fuse", "nfs"])
def daemon(request):
    cfs.run("mount", "-t", "cgroup2", "none", "/sys/fs/cgroup")
    with cfs.Daemon(node_name="n1", arguments=["--mount-type", request.param]) as instance:
        for path in PUBLIC + PRIVATE:
            os.makedirs(os.path.dirname(instance.path(path)), exist_ok=True)
            cfs.write(instance.path(path), f"path {path}\n".encode())
        yield instance


def run_container(scratch, options, *command):
    """The image is this machine's /usr."""
    root = scratch / "image"
    root.mkdir()
    for name in ("bin", "lib", "lib64"):
        (root / name).symlink_to(f"usr/{name}")
    return cfs.run(
        "podman", "--root", scratch / "root", "--runroot", "/run/podman", "--storage-driver=vfs",
        "--network-config-dir", scratch, "--cgroup-manager=cgroupfs", "--events-backend=none",
        "--runtime=crun", "run", "--rm", "--cgroups=disabled", "--network=none",
        "--log-driver=none", "-v", "/usr:/usr:ro", *options, "--rootfs", root, *command,
        timeout=240, check=True).stdout


def test_the_guide_has_a_recipe_for_each_expectation():
    assert [next(place for place in EXPOSED if re.search(f"[:=]{place}[:,]", recipe))
            for recipe in RECIPES] == list(EXPOSED)


@pytest.mark.parametrize("number", range(len(EXPOSED)))
def test_a_container_reads_what_the_recipe_says_and_writes_nothing(daemon, number, tmp_path):
    place, exposed = list(EXPOSED.items())[number]
    mirror = Mirror(daemon).declare("base = local", "path = pveproxy-ssl.pem").start()
    mirror.kill()
    recipe = RECIPES[number].replace("-v /etc/pve", f"-v {daemon.mount}")
    recipe = recipe.replace("/run/cfsgate-mirrors/web", str(mirror.target))
    said = run_container(tmp_path, shlex.split(recipe), "sh", "-c", PROBE, place)
    assert sorted(said.splitlines()) == sorted(f"path {path}" for path in exposed)
