# SPDX-License-Identifier: Apache-2.0
"""The scripts share build/release, and each must find its targets whichever ran before it."""
import json
import os
import shutil

import pytest

import cfs
from harness import checkout

pytestmark = pytest.mark.long

# Configures for real. A build only lists its steps, and then stops the script.
CMAKE = """#!/bin/sh
[ "$1" = --build ] || exec {cmake} "$@"
{cmake} "$@" -- -n && echo "dry run succeeded"
exit 1
"""
PROGRAMS = ["gateway/cfsgated", "gateway/cfsgate-invite", "clients/cfsgate",
            "clients/cfsgate-console"]


def product_commands(source):
    entries = json.loads((source / "build/release/compile_commands.json").read_text())
    return {entry["command"] for entry in entries if f"{source}/tests/" not in entry["file"]
            and "/release/tests/" not in entry["file"]}


@pytest.mark.seconds(300)
def test_each_script_finds_its_targets(tmp_path):
    source, tools = tmp_path / "source", tmp_path / "tools"
    checkout.copy(source, *(set(os.listdir(checkout.REPOSITORY)) - {"build", ".git"}))
    tools.mkdir()
    for name, text in (("cmake", CMAKE.format(cmake=shutil.which("cmake"))),
                       ("dpkg-query", "#!/bin/sh\necho installed\n")):
        (tools / name).write_text(text)
        (tools / name).chmod(0o755)
    run = ["run", "--mount", tmp_path / "tree", "--state", tmp_path / "state"]
    first_commands = None
    for (script, *options), expected in (
            (run, PROGRAMS),
            (["test"], [*PROGRAMS, "tests/system/power_disk"]),
            (["bench"], [*PROGRAMS, "tests/bench/fs_load"]),
            (["package"], PROGRAMS),
            (["simulate"], ["tests/simulation/simulate"]),
            (["random"], ["tests/random/random_acts"])):
        done = cfs.run(source / "scripts" / script, *options, timeout=100,
                       env={**os.environ, "PATH": f"{tools}:{os.environ['PATH']}"})
        output = done.stdout + done.stderr
        assert "dry run succeeded" in output, f"scripts/{script}: {output}"
        for program in expected:
            assert f"Linking CXX executable {program}\n" in output, f"scripts/{script}: {output}"
        first_commands = first_commands or product_commands(source)
        assert product_commands(source) == first_commands, f"scripts/{script} rebuilds the product"
