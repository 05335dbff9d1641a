# SPDX-License-Identifier: Apache-2.0
"""A cluster command waits for its lock while corosync accepts no messages."""

import pytest

import machines

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

LOCKS = "/etc/pve/priv/lock"


def set_votes(node, fault):
    """Injects the fault, because a test cannot choose how long a membership change takes."""
    paths = ("-P", LOCKS, "-P", f"{LOCKS}/file-corosync_conf")
    strace = ("strace", "-o", "/dev/null", *paths, "-e", f"inject=/^mkdir:{fault}")
    return node.exec(*strace, "cfsgate", "cluster", "votes", "n1", "2", timeout=200)


@pytest.mark.seconds(300)
def test_a_lock_request_is_repeated_only_if_it_was_not_sent():
    with machines.Machines(1) as hosts:
        [node] = hosts.nodes
        node.cfsgate("cluster", "create", "lab")
        node.exec("rm", "-rf", LOCKS, check=True)

        uncertain = set_votes(node, "error=EIO:when=1..2")
        assert uncertain.returncode == 1, uncertain.stdout
        assert "Input/output error" in uncertain.stdout

        unsent = set_votes(node, "error=EBUSY:when=1..61")
        assert unsent.returncode == 0, unsent.stdout
        assert "waiting for the cluster to accept changes" in unsent.stdout
        machines.agree([node], {"n1": 2})
