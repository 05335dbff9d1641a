# SPDX-License-Identifier: Apache-2.0
"""An option that selects an instance is honored or refused, but never ignored."""
import json
import os
import shutil
import sys

import pytest

import cfs
import cluster

pytestmark = pytest.mark.lane("cluster")


@pytest.mark.ci
@pytest.mark.needs(cluster.why_not)
@pytest.mark.seconds(400)
def test_no_command_reaches_the_live_instance_if_another_is_selected(make_daemon):
    daemon = make_daemon().start()
    daemon.put("x", b"content")
    daemon.stop()
    with cluster.Cluster(1, agents=False) as hosts:
        done = hosts[1].exec(sys.executable, "-B", os.path.join(cfs.HERE, "harness/live_decoy.py"),
                             cfs.program("cfsgate"), daemon.state, check=True, timeout=380)
    commands = json.loads(done.stdout)
    unselected = [calls.pop("default") for calls in commands.values() if "default" in calls]
    assert len(unselected) == 6 and all(unselected), "the decoy notices each kind of access"
    assert {f"{name} {option}": touches for name, calls in commands.items()
            for option, touches in calls.items() if touches} == {}


def test_one_option_selects_the_whole_instance(make_daemon, tmp_path):
    daemon = make_daemon().start()
    cfs.cfsgate("put", "--state", daemon.state, daemon.path("file"), data=b"content", check=True)
    assert cfs.read(daemon.path("file")) == b"content"
    cfs.cfsgate("backup", "--control", daemon.control, tmp_path / "backup", check=True)
    cfs.cfsgate("recover", "--state", tmp_path / "inspect", tmp_path / "backup", check=True)
    assert cfs.cfsgate("cat", "--state", tmp_path / "inspect", "file").stdout == "content"
    assert cfs.cfsgate("repair", "--control", daemon.control).returncode == 4


def test_links_are_followed_without_a_daemon(make_daemon):
    daemon = make_daemon().start()
    files = ["qemu-server/100.conf", "lxc/101.conf", "./openvz/102.conf", "local/lxc/103.conf"]
    for directory in ("qemu-server", "lxc", "openvz"):
        os.makedirs(daemon.path(f"nodes/{daemon.node_name}/{directory}"))
    for file in files:
        cfs.write(daemon.path(file), file.encode())

    def read():
        return [daemon.client(*words).stdout
                for words in (*(("cat", file) for file in files), ("ls", "local"), ("ls", "lxc"))]
    online = read()
    daemon.stop()
    assert online[:4] == files and read() == online


def test_options_of_two_instances_are_refused(make_daemon):
    one, other = make_daemon().start(), make_daemon().start()
    one.put("file", b"content")
    done = cfs.cfsgate("rm", "--control", one.control, "--state", other.state, "file")
    assert done.returncode == 3 and f"serves {one.state}" in done.stderr
    assert one.get("file") == b"content"


def test_a_copy_of_a_state_directory_is_not_the_original(make_daemon, tmp_path):
    daemon = make_daemon().start()
    daemon.put("file", b"copied")
    daemon.stop()
    shutil.copytree(daemon.state, tmp_path / "copy")
    daemon.start().put("file", b"live")
    with cfs.stopped(daemon):
        assert cfs.cfsgate("cat", "--instance", tmp_path / "copy", "file").stdout == "copied"
    assert cfs.cfsgate("rm", "--instance", tmp_path / "copy", "file").returncode == 3
    assert daemon.get("file") == b"live"
