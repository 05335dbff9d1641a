# SPDX-License-Identifier: Apache-2.0
"""`cfsgate cluster invite`: a host joins with one line, without ssh, and any member answers it."""
import base64
import json
import signal

import pytest

import cluster
import machines

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

PORT = 8010
NOT_CONNECTED = 7  # of curl
HALF_WAY = "move the local store aside"


def listens(node):
    """Whether the node answers invited hosts."""
    url = f"https://{node.address}:{PORT}/certificates"
    return node.exec("curl", "-sk", "-d", "", url).returncode != NOT_CONNECTED


def wait_listening(nodes, wanted):
    cluster.wait_for(lambda: all(listens(node) == wanted for node in nodes), 60,
                     f"port {PORT} of {[node.name for node in nodes]} is {'open' if wanted else 'closed'}", every=0.2)


def invite(member, name, *options):
    return json.loads(member.cfsgate("cluster", "invite", name, "--json", *options).stdout)["invitation"]


def join(node, line, **options):
    return node.cfsgate("cluster", "join", "-", input=line + "\n", **options)


def changed(line, **fields):
    """The same line with other fields."""
    begin, _, text = line.partition(":")
    invitation = {**json.loads(base64.b64decode(text)), **fields}
    return begin + ":" + base64.b64encode(json.dumps(invitation).encode()).decode()


def invited(member):
    return [one["node"] for one in json.loads(member.cfsgate("cluster", "invitations", "--json").stdout)["invitations"]]


def cut_off_from_ssh(node):
    node.exec("rm", "/etc/home/.ssh/id", check=True)
    assert node.cfsgate("cluster", "join", "n1", check=False).returncode == 1


@pytest.mark.seconds(300)
def test_an_invitation_is_good_for_one_host_and_one_join():
    with machines.Machines(2) as hosts:
        first, second = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        cut_off_from_ssh(second)
        assert not listens(first)

        # Without the secret a member shows its certificates, and nothing else.
        line = invite(first, "n2")
        assert len(line) < 1000
        for secret in ("", "wrong"):
            done = second.exec("curl", "-sk", "-H", f"Authorization: Bearer {secret}", "-d", '["true"]',
                               f"https://{first.address}:{PORT}/run")
            assert "join token rejected" in done.stdout
        refusals = {changed(line, node="n3"): "is for n3",
                    changed(line, secret="wrong"): "join token rejected",
                    changed(line, until=1): "join token has expired",
                    changed(line, pin="sha256//wrong"): "not a member of lab",
                    changed(line, version=1): "incompatible version",
                    line[:200]: "incomplete"}
        for bad, why in refusals.items():
            assert why in join(second, bad, check=False).stdout

        # Taken back, it holds nowhere; where no other one holds, nobody listens.
        invite(first, "n3")
        first.cfsgate("cluster", "invite", "n2", "--revoke")
        assert "join token rejected" in join(second, line, check=False).stdout
        assert invited(first) == ["n3"]
        old = json.loads(first.cfsgate("cat", "priv/invitations/n3").stdout)
        first.cfsgate("put", "priv/invitations/n3", input=json.dumps({**old, "until": 1}))
        wait_listening([first], False)
        assert "no member of lab is available" in join(second, line, check=False).stdout
        assert machines.nodes(first) == {"n1": (1, True)}

        # A join that fails leaves it as it is, and one that succeeds uses it up.
        line = invite(first, "n2", "--minutes", "9")
        record = first.cfsgate("cat", "priv/invitations/n2").stdout
        process = machines.run_until(second, signal.SIGINT, HALF_WAY, "cluster", "join", line)
        assert "All changes were rolled back" in process
        assert invited(first) == ["n2"]
        assert first.cfsgate("cat", "priv/invitations/n2").stdout == record, "whoever begins a join gets no more time"
        join(second, line)
        machines.agree(hosts.nodes, {"n1": 1, "n2": 1})
        assert invited(second) == []
        wait_listening(hosts.nodes, False)


@pytest.mark.long
@pytest.mark.seconds(600)
def test_any_member_answers_an_invitation():
    with machines.Machines(4) as hosts:
        first, second, third, fourth = hosts.nodes
        first.cfsgate("cluster", "create", "lab")
        for node in (second, third):
            node.cfsgate("cluster", "join", "n1")
        cut_off_from_ssh(fourth)

        # The member that has made it is off.
        line = invite(first, "n4")
        wait_listening([first, second, third], True)
        first.kill()
        join(fourth, line)
        there = {"n2": (1, True), "n3": (1, True), "n4": (1, True)}
        cluster.wait_for(lambda: machines.nodes(fourth) == {"n1": (1, False), **there}, 60, "n4 is a member")
        wait_listening([second, third, fourth], False)

        # The member that answers loses its power in the middle.
        hosts.restart(first)
        first.cfsgate("cluster", "join", "n2")
        second.cfsgate("cluster", "delnode", "n4")
        line = invite(second, "n4")
        wait_listening([first, second, third], True)
        process = fourth.spawn("cfsgate", "cluster", "join", line, log="join")
        cluster.wait_for(lambda: HALF_WAY in fourth.log("join"), 120, "the join is half way")
        second.kill()
        process.wait(200)
        assert "Done: this node is a member of the cluster lab." in fourth.log("join")
        there = {"n1": (1, True), "n3": (1, True), "n4": (1, True)}
        cluster.wait_for(lambda: machines.nodes(first) == {"n2": (1, False), **there}, 60, "n4 is a member again")


def test_other_users_cannot_hold_up_commands_by_their_lock_files():
    as_nobody = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")
    shared = "/var/lock/pvecm.lock"  # where everybody may make files
    with machines.Machines(1) as hosts:
        node = hosts.nodes[0]
        node.exec("chmod", "1777", "/var/lock/", check=True)
        node.spawn(*as_nobody, "flock", shared, "sh", "-c", "echo held; exec sleep infinity", log="nobody")
        cluster.wait_for(lambda: "held" in node.log("nobody"), 60, "somebody else has the lock")
        node.cfsgate("cluster", "create", "lab")
        # As after a boot: a directory that is not empty, and one with a file system on it.
        for mount in (False, True):
            node.exec("rm", "-f", shared, check=True)
            node.exec(*as_nobody, "sh", "-c", f"mkdir {shared} && touch {shared}/x", check=True)
            if mount:
                node.exec("mount", "-t", "tmpfs", "-o", "uid=65534", "tmpfs", shared, check=True)
            node.cfsgate("cluster", "votes", "n1", "1")
            for lock in (shared, "/run/cfsgate/membership.lock"):
                assert node.exec("stat", "-c", "%u %a", lock).stdout.split() == ["0", "600"], lock
                assert node.exec(*as_nobody, "flock", "--nonblock", lock, "true").returncode != 0, lock
