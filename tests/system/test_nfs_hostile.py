# SPDX-License-Identifier: Apache-2.0
"""Clients that stall, flood and send nonsense. They harm themselves only.

After each the daemon is what it was: it answers, no connection and no descriptor is left, and it has
counted what happened. Attackers are processes of an unprivileged user; what others notice of them is
measured from this one.
"""
import contextlib
import itertools
import os
import random
import resource
import select
import socket
import struct
import time

import pytest

import cfs
import nfs_rpc
from nfs_rpc import OK, Connection, RpcError, as_root, auth_sys, opaque, u32

pytestmark = [pytest.mark.ci, pytest.mark.lane("alone")]

NOBODY = (cfs.NOBODY.pw_uid, cfs.NOBODY.pw_gid, [])
NOBODY_CREDENTIAL = auth_sys(*NOBODY)
RECORD_SECONDS = 30   # in which a record must come to its end
RECORD_BYTES_MAX = (1 << 20) + (64 << 10)
FRAGMENTS_MAX = 4096
P99_SECONDS_MAX = 0.02
DESCRIPTORS = 10000   # of an attacker
GROWTH_BYTES_MAX = 64 * cfs.MIB
BIG = cfs.MIB


class Target:
    """The daemon under attack."""

    def __init__(self, daemon):
        self.daemon = daemon
        address = daemon.status()["nfs"]["addresses"][0]
        self.port = int(address.rpartition(":")[2])
        cfs.write(daemon.path("big"), os.urandom(BIG))
        os.makedirs(daemon.path("many"), exist_ok=True)
        for number in range(200):
            cfs.write(daemon.path(f"many/{number}-{'x' * 100}"), b"")
        with as_root(self.port) as root:
            self.root, self.big, self.many = (root.walk(path) for path in ("", "big", "many"))

    def counters(self):
        return self.daemon.request("status")["nfs"]

    def descriptors(self):
        """What they are, but for those of the store, which begins new files as it likes."""
        found = []
        for name in os.listdir(f"/proc/{self.daemon.pid}/fd"):
            with contextlib.suppress(FileNotFoundError):
                file = os.readlink(f"/proc/{self.daemon.pid}/fd/{name}")
                if not file.startswith(self.daemon.state):
                    found.append(file)
        return sorted(found)

    def memory(self):
        with open(f"/proc/{self.daemon.pid}/status") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmRSS")) * 1024

    def client(self, port):
        """What the daemon says of the connection from this port."""
        clients = self.daemon.request("nfs-clients")["clients"]
        return next(client for client in clients if client["port"] == port)


@pytest.fixture(scope="module")
def daemon():
    with cfs.Daemon(nfs=True) as instance:
        instance.target = Target(instance)
        yield instance


@pytest.fixture
def target(daemon):
    """Checks afterwards that nothing is left of the test's clients."""
    target = daemon.target
    before = target.descriptors()
    yield target
    assert daemon.alive()
    cfs.wait_for(lambda: target.counters()["connections"] == 0, "all connections are closed")
    try:
        cfs.wait_for(lambda: len(target.descriptors()) <= len(before), "all descriptors are closed")
    except AssertionError as error:
        raise AssertionError(f"{error}: {before} became {target.descriptors()}") from None
    with as_root(target.port) as root:
        assert root.ask("mkdir", target.root, "afterwards")["status"] == OK
        assert root.ask("rmdir", target.root, "afterwards")["status"] == OK


def connect(target, **options):
    return Connection(target.port, **options)


def getattr_request(target, xid=1):
    return nfs_rpc.request(xid, "getattr", target.root, credential=NOBODY_CREDENTIAL)


def is_closed(connection, seconds=5):
    """Whether the server ends it; takes what comes before."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if not select.select([connection], [], [], max(0, end - time.monotonic()))[0]:
            return False
        try:
            if not connection.recv(1 << 20):
                return True
        except ConnectionResetError:
            return True
    return False


def send_what_goes(connection, data):
    """Sends until the server takes no more; how much it was. The server may end it meanwhile."""
    connection.setblocking(False)
    sent = 0
    with contextlib.suppress(ConnectionError):
        while sent < len(data) and select.select([], [connection], [], 0.3)[1]:
            sent += connection.send(data[sent:sent + (1 << 18)])
    connection.setblocking(True)
    return sent


# --- What others notice ---

def p99(target, count=250):
    """Seconds that a quiet client waits for GETATTR."""
    times = []
    with connect(target, credential=NOBODY_CREDENTIAL) as connection:
        for _ in range(count):
            start = time.monotonic()
            assert connection.ask("getattr", target.root)["status"] == OK
            times.append(time.monotonic() - start)
    return sorted(times)[count * 99 // 100]


def check_p99(target):
    """A busy machine may spoil a round, and shares out the processors; a loop that is held up spoils
    all of them."""
    limit = P99_SECONDS_MAX * max(1, os.getloadavg()[0] / os.cpu_count()) * (4 if cfs.sanitized() else 1)
    found = []
    while len(found) < 5:
        found.append(p99(target))
        if found[-1] < limit:
            return
    raise AssertionError(f"p99 of GETATTR in ms: {[round(1000 * one, 1) for one in found]}")


@contextlib.contextmanager
def attackers(target, function, count=1):
    """The function over and over in processes of nobody's, until the end of the block."""
    def attack():
        while True:
            with contextlib.suppress(ConnectionError):
                function(target)
    children = cfs.Children()
    accepted = target.counters()["accepted"]
    for _ in range(count):
        children.start(as_nobody, attack)
    try:
        cfs.wait_for(lambda: target.counters()["accepted"] > accepted, "the attack begins")
        yield
    finally:
        children.kill()


def as_nobody(function, *arguments):
    resource.setrlimit(resource.RLIMIT_NOFILE, (DESCRIPTORS, DESCRIPTORS))
    uid, gid, groups = NOBODY
    os.setgroups(groups)
    os.setresgid(gid, gid, gid)
    os.setresuid(uid, uid, uid)
    return function(*arguments)


# --- Attacks: each is done again and again ---

def byte_by_byte(target):
    with connect(target) as connection:
        for byte in getattr_request(target):
            connection.socket.send(bytes([byte]))
            time.sleep(0.0005)
        assert connection.receive_record()


def stalling(target):
    """A hundred half records; then it starts over."""
    with contextlib.ExitStack() as stack:
        for number in range(100):
            connection = stack.enter_context(connect(target)).socket
            connection.sendall(getattr_request(target)[:1 + number])
        time.sleep(0.5)


def asking_for_room(target):
    """Records of 1 MiB that never end, on a few connections."""
    with contextlib.ExitStack() as stack:
        for _ in range(8):
            connection = stack.enter_context(connect(target)).socket
            connection.sendall(u32(1 << 31 | 1 << 20) + bytes((1 << 20) - 4))
        time.sleep(0.5)


def too_long_records(target):
    for mark in (16 << 20, 0x7fffffff, 0xffffffff, 1 << 31 | RECORD_BYTES_MAX + 1):
        with connect(target) as connection:
            with contextlib.suppress(ConnectionError):
                connection.socket.sendall(u32(mark) + bytes(4096))
            assert is_closed(connection.socket)


def tiny_fragments(target):
    message = getattr_request(target)[4:]
    with connect(target) as connection:
        for _ in range(50):
            connection.socket.sendall(nfs_rpc.record(message, 1))
        for _ in range(50):
            assert connection.receive_record()
        connection.socket.sendall((u32(1) + b"x") * 5000)
        assert is_closed(connection.socket)


def empty_fragments(target):
    with connect(target) as connection:
        connection.socket.sendall(u32(0) * (FRAGMENTS_MAX - 1) + getattr_request(target))
        assert connection.receive_record()
        connection.socket.sendall(u32(0) * 20000)
        assert is_closed(connection.socket)


def noise(target):
    with connect(target) as connection:
        send_what_goes(connection.socket, os.urandom(1 << 16))
    with connect(target) as connection:
        send_what_goes(connection.socket, nfs_rpc.record(os.urandom(random.randrange(200))) * 100)


def asking_ahead(target):
    """10 000 requests whose replies it does not take, and then another try."""
    with connect(target) as connection:
        send_what_goes(connection.socket, getattr_request(target) * 10000)
        time.sleep(0.2)


def listing_ahead(target):
    request = nfs_rpc.request(1, "readdirplus", target.many, 0, bytes(8), 1 << 20, 1 << 20,
                              credential=NOBODY_CREDENTIAL)
    with connect(target) as connection:
        send_what_goes(connection.socket, request * 10000)
        time.sleep(0.2)


def asking_and_reading(target):
    """As fast as it goes, and it takes the replies."""
    with connect(target) as connection:
        for _ in range(20):
            connection.socket.sendall(getattr_request(target) * 500)
            for _ in range(500):
                assert connection.receive_record()


def open_and_close(target):
    for _ in range(100):
        connect(target).close()


def open_send_and_reset(target):
    for _ in range(100):
        with connect(target) as connection:
            connection.socket.sendall(getattr_request(target) * 10)
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def half_close(target):
    with connect(target) as connection:
        connection.socket.sendall(getattr_request(target) * 10 + b"\x80")
        connection.socket.shutdown(socket.SHUT_WR)
        for _ in range(10):
            assert connection.receive_record()
        assert is_closed(connection.socket)


def many_credentials(target):
    with connect(target) as connection:
        for uid in range(500):
            connection.socket.sendall(nfs_rpc.request(uid, "getattr", target.root,
                                                      credential=auth_sys(uid, uid, range(16))))
        for _ in range(500):
            assert connection.receive_record()


# With the counters that must have moved afterwards.
ATTACKS = [(byte_by_byte, "requests"), (stalling, "accepted"), (asking_for_room, "accepted"),
           (too_long_records, "dropped malformed"), (tiny_fragments, "dropped malformed requests"),
           (empty_fragments, "dropped malformed requests"), (noise, "malformed"),
           (asking_ahead, "requests"), (listing_ahead, "requests"), (asking_and_reading, "requests"),
           (open_and_close, "accepted"), (open_send_and_reset, "accepted"), (half_close, "requests"),
           (many_credentials, "beyond_proof")]


@pytest.mark.parametrize("attack,counted", ATTACKS, ids=lambda value: getattr(value, "__name__", ""))
def test_others_do_not_notice(target, attack, counted):
    before, memory = target.counters(), target.memory()
    with attackers(target, attack, 2):
        check_p99(target)
        grown = target.memory() - memory
    after = target.counters()
    for name in counted.split():
        assert after[name] > before[name], name
    if not cfs.sanitized():
        assert grown <= GROWTH_BYTES_MAX, f"{grown / cfs.MIB:.1f} MiB more"


# --- Time ---

def test_a_record_has_thirty_seconds(target):
    """Also one that goes on byte by byte. Whoever is just silent may stay."""
    request = getattr_request(target)
    dropped = target.counters()["dropped"]
    with contextlib.ExitStack() as stack:
        stalled = [stack.enter_context(connect(target)).socket for _ in range(20)]
        trickling, silent = (stack.enter_context(connect(target)) for _ in range(2))
        start = time.monotonic()
        for number, connection in enumerate(stalled):
            connection.sendall([request[:2], request[:4], request[:40], request + request[:1],
                                u32(5) + b"12345"][number % 5])
        ended = {}
        for at in itertools.count():
            with contextlib.suppress(ConnectionError):
                trickling.socket.send(bytes([0, 0, 4, 0][at:at + 1] or b"\0"))
            open_ones = [one for one in [*stalled, trickling.socket] if one not in ended]
            if not open_ones or time.monotonic() - start > RECORD_SECONDS + 5:
                break
            for one in select.select(open_ones, [], [], 0.5)[0]:
                with contextlib.suppress(ConnectionError):
                    if one.recv(4096):
                        continue
                ended[one] = time.monotonic() - start
            if at % 10 == 5:
                check_p99(target)
        assert len(ended) == 21, f"{21 - len(ended)} are still open"
        assert RECORD_SECONDS - 1 <= min(ended.values()) and max(ended.values()) <= RECORD_SECONDS + 3
        silent.credential = NOBODY_CREDENTIAL
        assert silent.ask("null")["status"] == OK
    assert target.counters()["dropped"] == dropped + 21


def test_byte_by_byte_is_slow_but_answered(target):
    with connect(target) as connection:
        connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in getattr_request(target, 7) * 2:
            connection.socket.send(bytes([byte]))
        for _ in range(2):
            xid, reader = nfs_rpc.parse_reply(connection.receive_record())
            assert xid == 7 and not isinstance(reader, RpcError)


# --- Numbers ---

def test_a_thousand_connections(target):
    """Idle, and after each has asked and left half a record behind."""
    count = 1000
    memory = target.memory()

    def crowd(waiting):
        with contextlib.ExitStack() as stack:
            connections = [stack.enter_context(connect(target, credential=NOBODY_CREDENTIAL))
                           for _ in range(count)]
            waiting.pause()
            for _ in range(5):
                sent = [(one, [one.send("getattr", target.root) for _ in range(4)]) for one in connections]
                assert all(one.take(request)["status"] == OK for one, requests in sent
                           for request in requests)
            for one in connections:
                one.socket.sendall(u32(1 << 31 | 4096) + bytes(2048))
            waiting.pause()
            return count

    with cfs.Waiting() as waiting:
        waiting.start(as_nobody, crowd, waiting)
        for when in ("idle", "after requests"):
            waiting.paused()
            cfs.wait_for(lambda: target.counters()["connections"] == count, "all are accepted")
            check_p99(target)
            grown = target.memory() - memory
            assert grown <= GROWTH_BYTES_MAX or cfs.sanitized(), f"{when}: {grown / cfs.MIB:.1f} MiB more"
            waiting.go_on()
            if when == "idle":
                check_p99(target)
        assert waiting.results() == [count]


def test_root_finds_room_when_users_take_all_connections(target):
    """One user may have half of them."""
    def take_all(waiting):
        connections = [connect(target) for _ in range(4500)]
        waiting.pause()
        return len(connections)

    refused = target.counters()["refused"]
    with cfs.Waiting() as waiting:
        waiting.start(as_nobody, take_all, waiting)
        waiting.paused()
        cfs.wait_for(lambda: target.counters()["refused"] > refused, "the last are refused")
        assert target.counters()["connections"] <= 2048
        for _ in range(20):
            with as_root(target.port) as root:
                assert root.ask("getattr", target.root)["status"] == OK
        waiting.go_on()
        assert waiting.results() == [4500]


# --- Whoever does not read ---

def test_replies_that_nobody_takes_are_few(target):
    """10 000 requests of 4 KiB each: the server stops reading them, and goes on when it is read."""
    count, size = 10000, 4096
    requests = b"".join(nfs_rpc.request(xid, "read", target.big, 0, size, credential=auth_sys(0))
                        for xid in range(count))
    memory = target.memory()
    with as_root(target.port) as root:
        port = root.socket.getsockname()[1]
        sent = send_what_goes(root.socket, requests)
        check_p99(target)
        taken = target.client(port)["bytes_in"]
        assert taken < len(requests) / 2, "the server reads on"
        grown = target.memory() - memory
        assert grown <= 16 * cfs.MIB or cfs.sanitized(), f"{grown / cfs.MIB:.1f} MiB more"
        found, rest = set(), requests[sent:]
        root.socket.setblocking(True)
        while len(found) < count:
            if rest:
                root.socket.setblocking(False)
                with contextlib.suppress(BlockingIOError):
                    rest = rest[root.socket.send(rest[:1 << 16]):]
                root.socket.setblocking(True)
            xid, reader = nfs_rpc.parse_reply(root.receive_record())
            result = nfs_rpc.parse_result("read", reader)
            assert (result["status"], result["count"], xid in found) == (OK, size, False)
            found.add(xid)


def test_large_replies_that_nobody_takes(target):
    """Eight clients ask for a hundred MiB each."""
    memory = target.memory()
    requests = b"".join(nfs_rpc.request(xid, "read", target.big, credential=auth_sys(0))
                        for xid in range(100))
    with contextlib.ExitStack() as stack:
        for _ in range(8):
            send_what_goes(stack.enter_context(as_root(target.port)).socket, requests)
        check_p99(target)
        grown = target.memory() - memory
        assert grown <= GROWTH_BYTES_MAX or cfs.sanitized(), f"{grown / cfs.MIB:.1f} MiB more"


def test_changes_sent_ahead_are_all_answered(target):
    """More than the server takes in work at once."""
    count = 1000
    with as_root(target.port) as root:
        made = root.ask("create", target.root, "ahead")["handle"]
        sent = [root.send("write", made, number, b"x") for number in range(count)]
        assert all(root.take(one)["status"] == OK for one in sent)
        assert root.ask("getattr", made)["attributes"]["size"] == count
        # And of one who does not wait for the answers.
        for number in range(count):
            root.send("write", made, number, b"y")
        root.close()
    with as_root(target.port) as root:
        root.ask("remove", target.root, "ahead")


# --- Half-closed ---

def test_a_client_that_says_no_more_gets_its_answers(target):
    with as_root(target.port) as root:
        root.ask("null")  # it is let in; a socket that is half closed before that proves nobody
        sent = [root.send("getattr", target.root) for _ in range(50)]
        sent += [root.send("read", target.big) for _ in range(20)]
        sent += [root.send("mkdir", target.root, f"half-{number}") for number in range(50)]
        sent += [root.send("rmdir", target.root, "missing")]
        root.socket.shutdown(socket.SHUT_WR)
        statuses = [root.take(one)["status"] for one in sent]
        assert statuses == [OK] * 120 + [nfs_rpc.NOENT]
        assert root.receive_record() == b""
    for number in range(50):
        os.rmdir(target.daemon.path(f"half-{number}"))


# --- Nonsense ---

def valid_arguments(target):
    """Of each procedure, by (program, number)."""
    wanted = nfs_rpc.attributes_to_set(mode=0o640, size=3, mtime=1)
    arguments = {"null": (), "setattr": (target.big, wanted, (1, 2)), "lookup": (target.root, "big"),
                 "write": (target.big, 5, b"some bytes"), "create": (target.root, "new", 0, wanted),
                 "mkdir": (target.root, "new"), "symlink": (target.root, "new", "big"),
                 "mknod": (target.root, "new"), "remove": (target.root, "missing"),
                 "rmdir": (target.root, "missing"), "link": (target.big, target.root, "new"),
                 "rename": (target.root, "missing", target.many, "new")}
    valid = {(nfs_rpc.NFS, number): pack(*arguments.get(name, (target.root,)))
             for name, (number, pack, _, _) in nfs_rpc.PROCEDURES.items()}
    for number in range(6):
        valid[nfs_rpc.MOUNT, number] = opaque(nfs_rpc.EXPORT) if number in (1, 3) else b""
    return valid


def spoilt(chance, valid):
    """Arguments that are random, cut, too long, or have a few bits or a length changed."""
    kind = chance.randrange(6)
    if kind == 0:
        return chance.randbytes(chance.randrange(0, 200))
    if kind == 1:
        return valid[:chance.randrange(len(valid) + 1)]
    if kind == 2:
        return valid + chance.randbytes(chance.choice([1, 2, 4, 8, 1000]))
    changed = bytearray(valid or bytes(4))
    if kind == 3:
        at = chance.randrange(len(changed)) // 4 * 4
        changed[at:at + 4] = u32(chance.choice([0, 1, 2, 63, 64, 65, 255, 256, 1 << 20, 0x7fffffff,
                                                0x80000000, 0xfffffffc, 0xffffffff]))
    else:
        for _ in range(chance.randrange(1, 4)):
            changed[chance.randrange(len(changed))] ^= 1 << chance.randrange(8)
    return bytes(changed)


@pytest.mark.parametrize("who", ["root", "nobody"])
def test_random_arguments_of_every_procedure(target, who):
    """Each is answered, by a result or by GARBAGE_ARGS."""
    chance = random.Random(3)
    before = target.counters()
    with as_root(target.port) if who == "root" else connect(target) as connection:
        for (program, number), valid in valid_arguments(target).items():
            calls = {xid: spoilt(chance, valid) for xid in range(150)}
            connection.socket.sendall(b"".join(
                nfs_rpc.record(nfs_rpc.call(xid, program, 3, number, arguments, connection.credential))
                for xid, arguments in calls.items()))
            for xid in calls:
                reader = connection.receive(xid)
                if isinstance(reader, RpcError):
                    assert reader.why == nfs_rpc.GARBAGE_ARGS, (program, number, calls[xid].hex())
    assert target.counters()["bad_arguments"] > before["bad_arguments"]
    cfs.write(target.daemon.path("big"), os.urandom(BIG))


def test_random_headers(target):
    """Each gets an answer or ends its connection."""
    chance = random.Random(4)
    good = nfs_rpc.call(1, nfs_rpc.NFS, 3, 1, opaque(target.root), NOBODY_CREDENTIAL)
    for _ in range(400):
        with connect(target) as connection:
            message = bytearray(good)
            for _ in range(chance.randrange(1, 4)):
                message[chance.randrange(len(message))] ^= 1 << chance.randrange(8)
            connection.socket.sendall(nfs_rpc.record(bytes(message[:chance.randrange(len(good) * 4)])))
            connection.socket.shutdown(socket.SHUT_WR)
            assert is_closed(connection.socket)


@pytest.mark.parametrize("words,why", [
    (dict(program=100003, version=2), (0, 2)), (dict(program=100003, version=4), (0, 2)),
    (dict(program=100005, version=1), (0, 2)), (dict(program=100227, version=3), (0, 1)),
    (dict(program=100021, version=4), None), (dict(program=100003, procedure=22), (0, 3)),
    (dict(program=100005, procedure=6), (0, 3)), (dict(rpc_version=3), (1, 0)),
    (dict(credential=u32(6) + opaque(b"")), (1, 1, 2)), (dict(credential=u32(0) + opaque(b"1234")), (1, 1, 1)),
    (dict(credential=u32(1) + opaque(b"1234")), (1, 1, 1)),
    (dict(credential=auth_sys(0, machine="m" * 256)), (1, 1, 1)),
    (dict(credential=auth_sys(0, gids=range(17))), (1, 1, 1)),
    (dict(credential=u32(1) + opaque(bytes(20) + b"more")), (1, 1, 1)),
    (dict(verifier=u32(1) + opaque(b"")), (1, 1, 3))])
def test_what_is_refused_and_how(target, words, why):
    words = {"program": nfs_rpc.NFS, "version": 3, "procedure": 1, "credential": NOBODY_CREDENTIAL, **words}
    with connect(target) as connection:
        with pytest.raises(RpcError) as error:
            connection.call(words.pop("program"), words.pop("version"), words.pop("procedure"),
                            opaque(target.root), **words)
        assert why is None or error.value.why == why
        # The connection is good for more.
        connection.credential = nfs_rpc.AUTH_NONE
        assert connection.ask("getattr", target.root)["status"] == OK


def test_limits_of_records(target):
    """The largest that are allowed, and the smallest that are not."""
    with connect(target, credential=nfs_rpc.AUTH_NONE) as connection:
        call = nfs_rpc.call(1, nfs_rpc.NFS, 3, 1, opaque(target.root))
        connection.socket.sendall(nfs_rpc.record(call + bytes(RECORD_BYTES_MAX - len(call))))
        assert connection.receive(1).why == nfs_rpc.GARBAGE_ARGS
        connection.socket.sendall(u32(0) * (FRAGMENTS_MAX - 1) + nfs_rpc.record(call))
        assert not isinstance(connection.receive(1), RpcError)
        with as_root(target.port) as root:
            handle = root.ask("create", target.root, "largest")["handle"]
            result = root.ask("write", handle, 0, bytes(cfs.MIB))
            assert (result["status"], result["count"]) == (OK, cfs.MIB)
            assert root.ask("remove", target.root, "largest")["status"] == OK
    for bad in (u32(1 << 31 | RECORD_BYTES_MAX + 1), u32(RECORD_BYTES_MAX) + bytes(RECORD_BYTES_MAX) + u32(1),
                u32(0) * (FRAGMENTS_MAX + 1)):
        before = target.counters()
        with connect(target) as connection:
            with contextlib.suppress(ConnectionError):
                connection.socket.sendall(bad)
            assert is_closed(connection.socket)
        after = target.counters()
        assert [after[name] - before[name] for name in ("malformed", "dropped")] == [1, 1]


def test_offsets_and_sizes_at_the_ends_of_their_ranges(target):
    with as_root(target.port) as root:
        for offset, size in itertools.product((0, BIG - 1, BIG, BIG + 1, 2**31, 2**63, 2**64 - 1),
                                              (0, 1, BIG, 2**32 - 1)):
            result = root.ask("read", target.big, offset, size)
            expected = max(0, min(size, BIG - offset))
            assert (result["status"], result["count"], len(result["data"])) == (OK, expected, expected)
            assert result["eof"] == (offset + expected >= BIG)
        for offset in (2**31, 2**63, 2**64 - 1):
            assert root.ask("write", target.big, offset, b"far away")["status"] != OK
            what = nfs_rpc.attributes_to_set(size=offset)
            assert root.ask("setattr", target.big, what)["status"] != OK
        for cookie, size in itertools.product((0, 1, 2**63, 2**64 - 1), (0, 1, 4096, 2**32 - 1)):
            for name in ("readdir", "readdirplus"):
                extra = (size,) if name == "readdir" else (size, size)
                assert root.ask(name, target.many, cookie, bytes(8), *extra)["status"] in (
                    OK, nfs_rpc.TOOSMALL)
        assert root.ask("getattr", target.big)["attributes"]["size"] == BIG
