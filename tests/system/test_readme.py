# SPDX-License-Identifier: Apache-2.0
"""The README's demonstration and tour, as written, in namespaces that keep the host unchanged."""
import pathlib
import re

import pytest

import cfs
from harness import checkout, logins, prerequisites

pytestmark = [pytest.mark.lane("cluster"),
              pytest.mark.needs(prerequisites.mounts, prerequisites.program("bwrap", "bubblewrap"))]

SEPARATOR = "--- exit code "
SETUP = """set -e
# A demonstration that runs on the host would stay in this namespace's mount table.
if grep -q ' /run/cfsgate-demo ' /proc/self/mountinfo; then umount -cil /run/cfsgate-demo; fi
mount -t tmpfs -o mode=755 run /run
mount -t tmpfs -o mode=755 lib /var/lib
ip link set lo up
export LC_ALL=C PATH="$PWD/tools:$PATH:/usr/sbin"
set +e
exec 2>&1
"""


def read_steps():
    """The run command and each command of the tour, with the lines that are shown after it."""
    text = pathlib.Path(checkout.REPOSITORY, "README.md").read_text(encoding="utf-8")
    steps = [(re.search(r"^scripts/run.*", text, re.M)[0], ["..."])]
    for block in re.findall(r"^```console\n(.*?)^```", text, re.M | re.S):
        for step in re.split(r"^\$ ", block, flags=re.M)[1:]:
            command, shown = re.split(r"(?<!\\)\n", step, maxsplit=1)
            steps.append((command, shown.splitlines()))
    return steps


def matches(output, shown):
    """Only times may differ, and `...` stands for any lines."""
    def without_times(text):
        return re.sub(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", "TIME", text)

    pattern = "".join(r"(.*\n)*" if line == "..." else re.escape(without_times(line)) + "\n"
                      for line in shown)
    return re.fullmatch(pattern, without_times(output))


@pytest.fixture
def source(tmp_path):
    """A checkout with the build under test, in which installing and building are only logged."""
    checkout.copy(tmp_path, "scripts")
    for name in ("build", "tools"):
        (tmp_path / name).mkdir()
    (tmp_path / "build/release").symlink_to(cfs.build_directory())
    for name in ("apt-get", "cmake", "dpkg-query"):
        tool = tmp_path / "tools" / name
        tool.write_text(f'#!/bin/sh\necho {name} "$@" >>{tmp_path}/calls\n')
        tool.chmod(0o755)
    return tmp_path


@pytest.mark.seconds(300)
def test_the_tour_prints_what_it_shows(source):
    steps = read_steps()
    logins.log_out()  # as in a container
    script = SETUP + "".join(f"{command}\necho {SEPARATOR}$?\n" for command, _ in steps)
    done = cfs.run("unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc",
                   "bash", "-c", script, cwd=source, data=b"", timeout=280, check=True)
    results = re.findall(rf"(.*?){SEPARATOR}(\d+)\n", done.stdout, re.S)
    for (command, shown), (output, code) in zip(steps, results, strict=True):
        assert matches(output, shown), f"$ {command}\n{output}"
        is_denied = any(line.endswith("Permission denied") for line in shown)
        assert (code != "0") == is_denied, f"$ {command}\n{output}exit code {code}"
    # scripts/run and scripts/cluster each work in a fresh clone.
    calls = (source / "calls").read_text()
    assert len(re.findall(r"^apt-get install .* liblmdb-dev ", calls, re.M)) == 2
    assert calls.count("cmake --build build/release --target programs") == 2
