# SPDX-License-Identifier: Apache-2.0
"""NFS from other addresses: those of this host, by which nobody passes for somebody else, and those of other hosts, which
get what the export's rules give them. In network namespaces.
"""
import contextlib
import itertools
import os
import socket
import struct

import pytest

import cfs
import nfs_rpc
from harness import prerequisites
from nfs_rpc import (ACCES, AUTH_NONE, NOENT, OK, READ, ROFS, TOOWEAK, Connection, RpcError, as_root, attributes_to_set,
                     auth_sys)
from nfs_tree import BY_HANDLE, PATHS, USERS, WWW_DATA, become, fill, nfs_port, read_as, told


class Namespace:
    """A network namespace with only its loopback device."""
    numbers = itertools.count()

    def __init__(self):
        prerequisites.before_mounting()
        self.name = f"cfs{os.getpid()}-{next(self.numbers)}"
        cfs.run("ip", "netns", "add", self.name, check=True)
        self.run("ip", "link", "set", "lo", "up")

    def prefix(self):
        return ["nsenter", f"--net=/run/netns/{self.name}"]

    def run(self, *command):
        return cfs.run(*self.prefix(), *command, check=True)

    def enter(self):
        """The calling process; meant for children."""
        clone_newnet = 0x40000000
        fd = os.open(f"/run/netns/{self.name}", os.O_RDONLY)
        assert cfs.libc.setns(fd, clone_newnet) == 0, "setns"
        os.close(fd)

    def child(self, function, *arguments, user=(0, 0, [])):
        """The function's value, in a process in here."""
        def inside():
            self.enter()
            become(user)
            return function(*arguments)
        return cfs.in_child(inside)

    def remove(self):
        cfs.run("ip", "netns", "delete", self.name)


class InNamespace(cfs.Daemon):
    def __init__(self, namespace, **options):
        super().__init__(nfs=True, **options)
        self.namespace = namespace

    def command(self, name=None):
        return [*self.namespace.prefix(), *super().command(name)]


@pytest.fixture(scope="module")
def namespaces():
    """Makes them."""
    made = []

    def make():
        made.append(Namespace())
        return made[-1]
    yield make
    for namespace in made:
        namespace.remove()


OWN_ADDRESSES = ["192.0.2.1", "192.0.2.2"]


@pytest.fixture(scope="module")
def credulous(namespaces):
    """A service that would believe a forger, if the kernel said "root": root's high ports count, users
    may bind reserved ports, and a rule believes all of a network in which are also our own addresses."""
    namespace = namespaces()
    namespace.run("sysctl", "-q", "-w", "net.ipv4.ip_unprivileged_port_start=0")
    for address in OWN_ADDRESSES:
        namespace.run("ip", "address", "add", f"{address}/32", "dev", "lo")
    arguments = ["--export.root-from-high-ports", "on", "--nfs-listen", "0.0.0.0",
                 "--export.allow", "192.0.2.0/24 rw squash=none insecure private=priv"]
    daemon = InNamespace(namespace, arguments=arguments)
    with daemon:
        fill(daemon.mount)
        daemon.port = nfs_port(daemon, "0.0.0.0")
        yield daemon


WAYS_TO_END = ["close", "shutdown", "reset", "exit"]
ROUTES = [(None, "127.0.0.1"), (OWN_ADDRESSES[0], OWN_ADDRESSES[0]), (OWN_ADDRESSES[0], OWN_ADDRESSES[1]),
          (OWN_ADDRESSES[1], "127.0.0.1")]


def send_and_end(port, route, source_port, how, messages):
    """Connects and sends; gives back the socket if it is to be kept."""
    if how == "exit":
        pid = os.fork()
        if pid == 0:
            with contextlib.suppress(BaseException):
                send_and_end(port, route, source_port, "keep", messages)
            os._exit(0)
        os.waitpid(pid, 0)
        return None
    connection = Connection(port, route[1], source=route[0], source_port=source_port).socket
    for message in messages:
        connection.sendall(message)
    if how == "shutdown":
        connection.shutdown(socket.SHUT_WR)
    elif how == "reset":
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        connection.close()
    elif how == "close":
        connection.close()
    return connection


def bytes_received(connection):
    try:
        return len(connection.recv(4096))
    except ConnectionResetError:
        return 0


def test_who_is_gone_before_anybody_asks_is_nobody(credulous):
    """Closed sockets read as root's. Connections made while the daemon stands still, with requests in
    root's name, are over before it can ask who made them."""
    namespace, port = credulous.namespace, credulous.port
    root = namespace.child(lambda: as_root(port).mnt().hex())
    before, refused = credulous.checksum(), credulous.status()["nfs"]["refused"]
    cases = list(itertools.product(ROUTES, (0, "reserved"), WAYS_TO_END)) * 3

    def forge(waiting):
        namespace.enter()
        become(USERS["nobody"])
        kept = []
        for number, (route, source_port, how) in enumerate(cases):
            messages = [nfs_rpc.request(xid, "mkdir", bytes.fromhex(root), f"forged-{number}-{xid}",
                                        credential=credential)
                        for xid, credential in enumerate([auth_sys(0), auth_sys(0, 0, [0, WWW_DATA])])]
            kept.append(send_and_end(port, route, source_port, how, messages))
        waiting.pause()
        return [bytes_received(one) for one in kept if one is not None and one.fileno() >= 0]

    with cfs.Waiting() as waiting:
        with cfs.stopped(credulous):
            waiting.start(forge, waiting)
            waiting.paused()
        # Whoever comes later is accepted later.
        namespace.child(lambda: as_root(port).ask("null"))
        waiting.go_on()
        answers = waiting.results()[0]
    assert answers == [0] * len(answers), "a request was answered"
    assert credulous.checksum() == before, [name for name in cfs.names(credulous.mount) if "forged" in name]
    # What was reset may not come up at all.
    at_least = sum(how != "reset" for _, _, how in cases)
    assert credulous.status()["nfs"]["refused"] - refused >= at_least


def test_a_local_process_is_its_owner_by_whatever_address_it_comes(credulous):
    namespace, port = credulous.namespace, credulous.port
    file, secret = namespace.child(
        lambda: [handle.hex() for handle in map(as_root(port).walk, ("file", "priv/x"))])

    def answers(credential):
        return [[read_as(port, bytes.fromhex(handle), credential, host=target, source=source,
                         source_port=source_port) for handle in (file, secret)]
                for (source, target), source_port in itertools.product(ROUTES, (0, "reserved"))]
    uid, gid, _ = nobody = USERS["nobody"]
    assert namespace.child(answers, auth_sys(0), user=nobody) == [[list(TOOWEAK)] * 2] * 8
    assert namespace.child(answers, auth_sys(uid, WWW_DATA), user=nobody) == [[list(TOOWEAK)] * 2] * 8
    assert namespace.child(answers, auth_sys(uid, gid), user=nobody) == [[ACCES, ACCES]] * 8
    assert namespace.child(answers, auth_sys(*USERS["www-data"][:2]), user=USERS["www-data"]) == [
        ["for the group\n", ACCES]] * 8
    assert namespace.child(answers, auth_sys(0)) == [["for the group\n", "secret"]] * 8


# --- Other hosts ---

SERVER, SERVER_V6 = "192.0.2.1", "2001:db8::1"
RULES = {
    "192.0.2.11": "ro squash=none",
    "192.0.2.12": "rw",
    "192.0.2.13": "rw squash=all",
    "192.0.2.14": "rw squash=none",
    "192.0.2.15": "rw squash=none private=priv/deep,nodes/n/priv",
    "192.0.2.16": "squash=none insecure private=priv",
    "2001:db8::11": "rw squash=none",
}
UNKNOWN = ["192.0.2.20", "2001:db8::20"]


def host_bits(address):
    return "64" if ":" in address else "24"


@pytest.fixture(scope="module")
def remote(namespaces):
    """A daemon on one host, and another host with many addresses."""
    here, there = namespaces(), namespaces()
    here.run("ip", "link", "add", "v0", "type", "veth", "peer", "v1", "netns", there.name)
    for namespace, device, addresses in ((here, "v0", [SERVER, SERVER_V6]),
                                         (there, "v1", [*RULES, *UNKNOWN])):
        for address in addresses:
            namespace.run("ip", "address", "add", f"{address}/{host_bits(address)}", "dev", device,
                          *(["nodad"] if ":" in address else []))
        namespace.run("ip", "link", "set", device, "up")
    arguments = ["--nfs-listen", "0.0.0.0", "--nfs-listen", "::"]
    for address, rule in RULES.items():
        arguments += ["--export.allow", f"{address} {rule}"]
    with InNamespace(here, arguments=arguments) as daemon:
        fill(daemon.mount)
        ports = {SERVER: nfs_port(daemon, "0.0.0.0"), SERVER_V6: nfs_port(daemon, "::")}
        handles = here.child(lambda: {path: as_root(ports[SERVER]).walk(path).hex() for path in PATHS})
        daemon.there, daemon.ports = there, ports
        daemon.handles = {path: bytes.fromhex(handle) for path, handle in handles.items()}
        yield daemon


class Remote:
    """A connection from one of the other host's addresses; give it root's claims unless told."""

    def __init__(self, daemon, address, source_port="reserved", credential=auth_sys(0)):
        server = SERVER_V6 if ":" in address else SERVER
        self.handles = daemon.handles
        self.connection = Connection(daemon.ports[server], server, credential, source=address,
                                     source_port=source_port)

    def status(self, name, path, *arguments, **options):
        try:
            return self.connection.ask(name, self.handles[path], *arguments, **options)["status"]
        except RpcError as error:
            return list(error.why)

    def names(self, path, plus=False):
        found = self.connection.list(self.handles[path], plus)
        return found if isinstance(found, int) else sorted(entry["name"] for entry in found)


def from_there(daemon, address, function, **options):
    """function(Remote) on the other host."""
    return daemon.there.child(lambda: function(Remote(daemon, address, **options)))


@pytest.mark.parametrize("address", UNKNOWN)
def test_another_host_is_refused_without_a_rule(remote, address):
    refused = remote.status()["nfs"]["refused"]

    def ask(there):
        try:
            return there.status("getattr", "")
        except ConnectionError:
            return "closed"
    for source_port in ("reserved", 0):
        assert from_there(remote, address, ask, source_port=source_port) == "closed"
    assert remote.status()["nfs"]["refused"] == refused + 2


def test_a_read_only_rule(remote):
    before = remote.checksum()

    def ask(there):
        return [there.status("read", "file"), there.status("access", ""),
                there.connection.ask("access", there.handles["file"])["access"],
                there.status("write", "file", 0, b"spoilt"),
                there.status("setattr", "file", attributes_to_set(size=0)),
                there.status("setattr", "file", attributes_to_set(mtime=1)),
                there.status("create", "dir", "new"), there.status("mkdir", "dir", "new"),
                there.status("remove", "dir", "inside"), there.status("rmdir", "nodes", "n"),
                there.status("rename", "dir", "inside", there.handles["dir"], "new")]
    assert from_there(remote, "192.0.2.11", ask) == [OK, OK, READ] + [ROFS] * 8
    assert remote.checksum() == before


def test_root_is_squashed_by_default(remote):
    def ask(there):
        return [there.status("getattr", "file"), there.status("read", "file"),
                there.status("create", "dir", "new"), there.status("write", "file", 0, b"x")]
    assert from_there(remote, "192.0.2.12", ask) == [OK, ACCES, ACCES, ACCES]
    # Others are believed: the rule says so.
    assert from_there(remote, "192.0.2.12", ask, credential=auth_sys(33, WWW_DATA)) == [
        OK, OK, ACCES, ACCES]
    assert from_there(remote, "192.0.2.12", ask, credential=auth_sys(0, WWW_DATA)) == [
        OK, OK, ACCES, ACCES]


def test_squash_all_believes_nobody(remote):
    def ask(there):
        return [there.status("getattr", "file"), there.status("read", "file"),
                there.status("create", "dir", "new")]
    for claim in (auth_sys(0), auth_sys(33, WWW_DATA, [0, WWW_DATA]), AUTH_NONE):
        assert from_there(remote, "192.0.2.13", ask, credential=claim) == [OK, ACCES, ACCES]


@pytest.mark.parametrize("address", ["192.0.2.14", "2001:db8::11"])
def test_squash_none_believes_root(remote, address):
    def ask(there):
        return [there.status("create", "dir", "remote"), there.status("remove", "dir", "remote"),
                there.status("read", "file"), there.status("setattr", "file", attributes_to_set(mtime=1))]
    assert from_there(remote, address, ask) == [OK] * 4
    assert from_there(remote, address, ask, credential=auth_sys(4711)) == [ACCES, NOENT, ACCES, ACCES]
    assert from_there(remote, address, ask, credential=AUTH_NONE) == [ACCES, NOENT, ACCES, ACCES]


def test_a_high_port_needs_a_rule_that_says_so(remote):
    def ask(there):
        there.connection.ask("null")
        return there.status("getattr", "")
    for address in RULES:
        for credential in (auth_sys(0), auth_sys(4711), AUTH_NONE):
            expected = OK if "insecure" in RULES[address] else list(TOOWEAK)
            found = from_there(remote, address, ask, source_port=0, credential=credential)
            assert found == expected, address


PRIVATE = [path for path in PATHS if path == "priv" or path.startswith(("priv/", "nodes/n/priv"))]


def test_private_subtrees_are_hidden_from_other_hosts(remote):
    before = remote.checksum()

    def ask(there):
        leaks = []
        for path, (name, arguments) in itertools.product(PRIVATE, BY_HANDLE.items()):
            result = there.connection.ask(name, there.handles[path], *arguments)
            if result["status"] not in (ACCES, NOENT) or told(result):
                leaks.append([name, path, result["status"], len(told(result))])
        listed = [there.names(path, plus) for path in ("", "nodes/n") for plus in (False, True)]
        ways_in = [there.status("lookup", "", "priv"), there.status("lookup", "nodes/n", "priv"),
                   there.status("remove", "nodes/n", "priv"), there.status("mkdir", "", "priv"),
                   there.status("create", "", "priv"), there.status("create", "nodes/n", "priv"),
                   there.status("rename", "", "priv", there.handles[""], "open"),
                   there.status("rename", "nodes/n", "priv", there.handles[""], "open"),
                   there.status("rename", "", "dir", there.handles[""], "priv"),
                   # What is private is so by its path.
                   there.status("rename", "", "nodes", there.handles[""], "open"),
                   there.status("rename", "nodes", "n", there.handles[""], "open"),
                   there.status("rename", "nodes", "n", there.handles["dir"], "open"),
                   there.status("rename", "", "dir", there.handles["nodes"], "dir")]
        mounts = [there.connection.mnt(f"/etc/pve/{path}") for path in ("priv", "priv/deep", "nodes/n/priv")]
        return leaks, listed, ways_in, mounts
    leaks, listed, ways_in, mounts = from_there(remote, "192.0.2.14", ask)
    assert leaks == []
    assert [name for names in listed for name in names if name == "priv"] == []
    assert "dir" in listed[0] and "config" in listed[2]
    assert ways_in[:2] == [NOENT, NOENT]
    assert OK not in ways_in, ways_in
    assert not [mount for mount in mounts if not isinstance(mount, int)]
    assert remote.checksum() == before


def test_private_subtrees_are_exported_by_name(remote):
    def ask(there):
        return [there.status("read", path) for path in ("priv/deep/y", "nodes/n/priv/y", "priv/x")], \
            [there.names("priv"), "priv" in there.names(""), there.status("lookup", "priv", "x"),
             there.status("lookup", "priv", "deep"), there.status("getattr", "priv/x")]
    reads, names = from_there(remote, "192.0.2.15", ask)
    assert reads == [OK, OK, ACCES]
    assert names == [["deep"], True, NOENT, OK, ACCES]
    # The rule opens them to root, and to root alone.
    reads, _ = from_there(remote, "192.0.2.15", lambda there: (
        [there.status("read", path) for path in ("priv/deep/y", "nodes/n/priv/y", "priv/x")], None),
        credential=auth_sys(4711, WWW_DATA))
    assert reads == [ACCES] * 3
    assert from_there(remote, "192.0.2.16", lambda there: there.status("read", "priv/x")) == OK
