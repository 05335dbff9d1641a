# SPDX-License-Identifier: Apache-2.0
"""An unexpected mass deletion is a warning until someone deals with it."""
import json
import os
import pathlib
import shutil

import pytest

import cfs
import cluster
from harness import findings, forks, prerequisites, shadows

FILES = 60


def fill(directory):
    os.makedirs(directory)
    for number in range(FILES):
        cfs.write(f"{directory}/{number}", b"content")


def empty(directory):
    for number in range(FILES):
        os.unlink(f"{directory}/{number}")


@pytest.mark.parametrize("end", ["restore", "acknowledge", "snapshot"])
def test_the_warning_survives_a_restart_until_it_is_settled(make_daemon, end):
    daemon = make_daemon().start()
    directories = [daemon.path(f"it's `ä`/{name}") for name in "ab"]
    for action in (fill, empty):
        for directory in directories:
            action(directory)
    cfs.wait_for(lambda: [one["path"] for one in daemon.status()["notices"]] == ["it's `ä`"],
                 "the notice covers both directories")
    daemon.restart()
    cfs.write(f"{directories[0]}/0", b"only one is back")
    daemon.client("status")
    if end == "acknowledge":
        findings.cure(daemon, "mass-deletion", "cfsgate acknowledge")
        return
    with findings.shown(daemon, "mass-deletion") as finding:
        restore, acknowledge = finding["commands"]
        findings.run(daemon, restore if end == "restore"
                     else acknowledge.replace("acknowledge", "snapshot delete"))
    assert len(os.listdir(directories[1])) == (FILES if end == "restore" else 0)
    assert not list(pathlib.Path(daemon.state).glob("notice.*"))


def test_a_notice_of_format_1(make_daemon):
    daemon = make_daemon().start()
    sample, = pathlib.Path(cfs.HERE, "../data/formats/notice-1-path").iterdir()
    copy = shutil.copy(sample, daemon.state)
    assert daemon.status()["notices"][0]["path"] == "nodes"
    os.truncate(copy, sample.stat().st_size - 5)
    assert daemon.status()["notices"][0]["kind"] == "unreadable"


def check_only_accidents_warn(tree, clients):
    def statuses():
        return [json.loads(client("status", "--json")) for client in clients]
    fill(f"{tree}/kept")
    clients[0]("snapshot", "create", "before")
    fill(f"{tree}/added")
    clients[0]("restore", "--all", "--yes", "--version", "before")
    cfs.wait_for(lambda: all((one["guard"] or {}).get("snapshot") for one in statuses()),
                 "the restore is a mass deletion")
    assert not any(one["notices"] for one in statuses())
    empty(f"{tree}/kept")
    cfs.wait_for(lambda: all(one["notices"] for one in statuses()), "each node warns")


@pytest.mark.ci
@pytest.mark.needs(cluster.why_not)
def test_a_restore_raises_no_warning_on_any_member():
    with cluster.Cluster(2, agents=False) as ring:
        ring.start_daemons()
        forks.await_group(*ring.nodes)
        check_only_accidents_warn(ring[1].tree, [
            lambda *words, node=node: forks.cfsgate(node, *words) for node in ring.nodes])


@pytest.mark.pmxcfs
@pytest.mark.needs(cluster.why_not, prerequisites.pmxcfs)
def test_a_restore_through_the_shadow_raises_no_warning():
    with shadows.beside_pmxcfs() as shadow:
        check_only_accidents_warn(shadow.node.tree, [lambda *words: shadow.client(*words).stdout])
