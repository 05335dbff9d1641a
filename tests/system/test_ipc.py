# SPDX-License-Identifier: Apache-2.0
"""The IPC service of a mounted daemon, asked by the stock client library."""
import errno
import glob
import hashlib
import json
import os
import random
import shutil
import socket
import struct
import subprocess
import threading
import time

import pytest

import cfs
from ipc_client import Client


def service():
    return f"cfsgate-test-{os.getpid()}"


@pytest.fixture(name="node")
def _node(make_daemon):
    node = make_daemon(arguments=["--ipc", service()])
    node.arguments += ["--metrics", os.path.join(node.base, "metrics")]
    return node.start()


def test_a_write_through_the_mount_is_there_for_the_next_request(node):
    with Client(service()) as client:
        counter = json.loads(client.text(1))["storage.cfg"]
        for number in range(100):
            cfs.replace(node.path("storage.cfg"), b"dir: %d\n" % number)
            assert client.config("storage.cfg") == b"dir: %d\n" % number
            after = json.loads(client.text(1))["storage.cfg"]
            assert after > counter
            counter = after


def test_clients_connect_after_the_shared_memory_was_deleted(node):
    with Client(service()) as connected:
        (directory,) = glob.glob(f"/dev/shm/qb-{service()}-lanes-*")
        shutil.rmtree(directory)
        # Another user takes the name.
        os.mkdir(directory)
        os.chown(directory, 65534, 65534)
        try:
            with Client(service()) as client:
                assert client.text(1) == connected.text(1)
                assert os.listdir(directory) == []
        finally:
            shutil.rmtree(directory)


def vectors(name):
    with open(os.path.join(cfs.VECTORS, name), encoding="utf-8") as file:
        return json.load(file)


def fields(answer, length):
    """id, size, error and, in the longer header, flags and index."""
    return struct.unpack_from("=" + "i4x" * (length // 8), answer)


def comparable(number, payload):
    """Without what depends on the order of guests, on the time, and on earlier changes."""
    if number == 3 and payload:
        return {vmid: (guest["node"], guest["type"])
                for vmid, guest in json.loads(payload)["ids"].items()}
    if number == 10:
        return payload.rstrip(b"\0")
    return json.loads(payload) if number == 11 and payload else payload


@pytest.mark.parametrize("flag", [0, 0x40000000], ids=["plain", "chunks"])
def test_recorded_requests_by_the_stock_client(make_daemon, flag):
    """Of both kinds: old ones, and those that take answers in chunks."""
    node = make_daemon(node_name="node1", arguments=["--ipc", service()])
    node.arguments += ["--metrics", os.path.join(node.base, "metrics")]
    node.start()
    recorded = vectors("ipc-requests.json")
    for name, content in recorded["files"].items():
        os.makedirs(os.path.dirname(node.path(name)), exist_ok=True)
        cfs.write(node.path(name), content.encode())
    header = 40 if flag else 24
    with Client(service()) as client:
        for one in recorded["requests"]:
            request = bytes.fromhex(one["request_hex"])
            answer = client.exchange(struct.pack("=i", one["id"] | flag) + request[4:])
            number, size, error, *chunk = fields(answer, header)
            assert (number, size, error) == (one["id"], len(answer), one["error"]), one["description"]
            assert not flag or chunk == [4, 0], one["description"]
            assert comparable(number, answer[header:]) == \
                comparable(number, bytes.fromhex(one["payload_hex"])), one["description"]


def test_recorded_chunks_by_the_stock_client(node):
    recorded = vectors("ipc-chunked-replies.json")
    for file in recorded["files"]:
        content = file.get("prefix", "") + file["repeat"] * file["times"] + file.get("suffix", "")
        os.makedirs(os.path.dirname(node.path(file["path"])), exist_ok=True)
        cfs.write(node.path(file["path"]), content.encode())
    with Client(service()) as client:
        for step in recorded["steps"]:
            wanted = step["response"]
            length = wanted["header_length"]
            answer = client.exchange(bytes.fromhex(step["request_hex"]))
            names = ["id", "size", "error", "flags", "index"][:length // 8]
            assert fields(answer, length) == tuple(wanted[name] for name in names), step["description"]
            payload = answer[length:]
            assert len(payload) == wanted["payload_length"], step["description"]
            if "payload_hex" in wanted:
                assert payload.hex() == wanted["payload_hex"]
            else:
                assert hashlib.sha256(payload).hexdigest() == wanted["payload_sha256"]


def test_texts_are_those_of_the_virtual_files(node):
    with Client(service()) as client:
        for number, name in ((1, ".version"), (2, ".members"), (3, ".vmlist")):
            assert client.text(number).encode() == cfs.read(node.path(name))


def test_values_and_log_by_command(node):
    with Client(service()) as client:
        client.set("kv/colour", "green")
        client.log('said "yes" in C:\\new')
    assert node.client("values", node.node_name, "kv/colour").stdout == "green\n"
    assert "kv/colour" in node.client("values").stdout
    assert node.client("values", node.node_name, "kv/other", check=False).returncode == 1
    entries = json.loads(node.client("clusterlog", "--json").stdout)["entries"]
    assert entries[0]["msg"] == 'said "yes" in C:\\new'
    assert (entries[0]["user"], entries[0]["pid"]) == ("root@pam", os.getpid())
    assert 'said "yes"' in node.client("clusterlog").stdout


def test_the_cluster_log_is_followed_from_its_newest_entries_on(node):
    """Whatever somebody has reported, a terminal does not obey it."""
    with Client(service()) as client:
        for number in range(8):
            client.log(f"entry {number}")
        command = [cfs.program("cfsgate"), "clusterlog", "--follow", "-n", "2", "--control", node.control]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as follower:
            try:
                lines = [follower.stdout.readline() for _ in range(2)]
                client.log("\x1b[2Jlater")
                lines.append(follower.stdout.readline())
            finally:
                follower.kill()
    assert [line.rstrip("\n").split(": ", 1)[1] for line in lines] == \
        ["entry 6", "entry 7", "#027[2Jlater"]


def test_metrics_become_files_with_the_columns_of_the_graphs(node):
    now = cfs.time.time()
    with Client(service()) as client:
        client.set(f"rrd/pve-storage-9.0/{node.node_name}/local", f"{now:.0f}:1000:500")
        assert f"pve-storage-9.0/{node.node_name}/local:{now:.0f}:1000:500" in client.text(10)
    path = os.path.join(node.base, "metrics", "pve-storage-9.0", node.node_name, "local")
    cfs.wait_for(lambda: os.path.exists(path) and
                 f"{now:.0f}: 1000 500" in cfs.run("rrdtool", "lastupdate", path).stdout, "the metric")
    assert os.path.getsize(path) == 159392  # as the original's
    assert cfs.run("rrdtool", "lastupdate", path).stdout.split()[:2] == ["total", "used"]
    for name in ("pve-node-9.0", "pve-vm-9.0"):
        assert os.path.isdir(os.path.join(node.base, "metrics", name))


def test_a_restart_is_a_pause_for_clients_that_keep_trying(node):
    """As the management stack's clients do while the restart flag is there."""
    flag = os.path.join(node.run, "cfs-restart-flag")
    cfs.write(node.path("storage.cfg"), b"before\n")
    client = Client(service())
    assert client.config("storage.cfg") == b"before\n"
    node.stop()
    assert os.path.exists(flag)
    with pytest.raises(ConnectionError):
        client.config("storage.cfg")
    client.close()
    with pytest.raises(ConnectionError):
        Client(service())
    node.start()
    assert not os.path.exists(flag)
    with Client(service()) as again:
        assert again.config("storage.cfg") == b"before\n"


def test_stalled_and_killed_clients_hold_nobody_up(node):
    cfs.write(node.path("storage.cfg"), b"x\n")
    stalled = [Client(service()) for _ in range(10)]  # connected, and silent
    failures = []

    def ask():
        try:
            for _ in range(20):
                with Client(service()) as client:
                    for _ in range(10):
                        assert client.config("storage.cfg") == b"x\n"
        except Exception as error:  # pylint: disable=broad-except
            failures.append(error)

    callers = [threading.Thread(target=ask) for _ in range(16)]
    for caller in callers:
        caller.start()
    for caller in callers:
        caller.join()
    assert not failures
    for client in stalled:
        assert client.config("storage.cfg") == b"x\n"
        client.close()


# --- Many, and hostile ones ---

ATTACK_SECONDS = 60 if cfs.LONG else 5


def start_load(workload, clients, seconds):
    return subprocess.Popen([cfs.program("ipc_load"), "--service", service(), "--clients", str(clients),
                             "--seconds", str(seconds), workload], stdout=subprocess.PIPE, text=True)


def result_of(load, seconds=60):
    text = load.communicate(timeout=seconds)[0]
    found = json.loads(text)["results"][0]
    assert found["errors"] == 0, found["first_error"]
    return found


def test_64_clients_of_which_some_stall_and_some_are_killed(node):
    """What it costs the others is printed; a machine that is busy says little of it."""
    result_of(start_load("version", 54, 1))  # the first ones wait until their memory is made
    alone = result_of(start_load("version", 54, 2))  # as many as ask below
    stalled = [Client(service()) for _ in range(5)]
    for _ in range(5):  # in the middle of the handshake
        half = socket.socket(socket.AF_UNIX)
        half.connect(b"\0" + service().encode().ljust(107, b"\0"))
        half.send(b"half of it")
        stalled.append(half)
    killed = start_load("version", 5, 60)
    cfs.wait_for(lambda: node.status()["ipc"]["open"] >= 5 + 5, "they are connected", 20)
    others = start_load("version", 49, 2)
    time.sleep(1)  # in the middle of the others' time
    killed.kill()
    killed.communicate()
    beside = result_of(others)
    print(f"99 in 100 take {alone['p99_us']:.0f} us alone, {beside['p99_us']:.0f} us beside them")
    assert beside["max_us"] < 10e6
    for client in stalled:
        client.close()
    cfs.wait_for(lambda: node.status()["ipc"]["open"] == 0, "all connections are closed", 20)


@pytest.mark.seconds(150 + 2 * ATTACK_SECONDS)
def test_whoever_overwrites_all_shared_memory_harms_himself_alone(node):
    """At every moment, and cuts the files short."""
    seed = random.SystemRandom().randrange(10**6)
    print(f"seed {seed}")
    result_of(start_load("connect", 4, 1))
    before = cfs.resident_kib(node.pid)
    command = ["nice", cfs.program("ipc_intruder"), service()]
    attacker = subprocess.Popen([*command, str(ATTACK_SECONDS), str(seed)], stdout=subprocess.PIPE, text=True)
    try:
        loads = [start_load(workload, 1, ATTACK_SECONDS) for workload in ("version", "connect")]
        for load in loads:
            result_of(load, 30 + 2 * ATTACK_SECONDS)
        said = attacker.communicate(timeout=30 + ATTACK_SECONDS)[0]
    finally:
        attacker.kill()
    assert attacker.returncode == 0, said

    def one_was_broken():
        """One attack in five is noticed; a busy machine has room for few of them."""
        if node.status()["ipc"]["broken"] == 0:
            subprocess.run([*command, "1", str(random.randrange(10**6))], check=True, stdout=subprocess.DEVNULL)
        return node.status()["ipc"]["broken"]
    cfs.wait_for(one_was_broken, "a connection was ended for what its client has written", 90)
    counters = node.status()["ipc"]
    print(said.strip(), counters, f"resident KiB {before}, then {cfs.resident_kib(node.pid)}")
    assert node.status()["internal_errors"] == 0
    cfs.wait_for(lambda: node.status()["ipc"]["open"] == 0, "all connections are closed", 20)
    # Lanes that wait for their next client, and what the allocator keeps.
    assert cfs.resident_kib(node.pid) < before + 64 * 1024
    with Client(service()) as client:
        assert client.text(1).encode() == cfs.read(node.path(".version"))


def test_a_name_that_is_taken_ends_the_start_with_a_reason(node, make_daemon):
    second = make_daemon(arguments=["--ipc", service()])
    second.spawn()
    assert second.process.wait(20) == 255
    assert "another process already provides the IPC service" in second.log()
    with Client(service()) as client:
        with pytest.raises(FileNotFoundError):
            client.config("nothing")
        with pytest.raises(OSError) as refused:
            client.ask(9)
        assert refused.value.errno == errno.ECHRNG


def hold_name(test, address):
    with socket.socket(socket.AF_UNIX) as impostor:
        impostor.bind(address)
        impostor.listen()
        test.pause()


def test_a_name_that_another_user_has_taken_costs_nobody_the_tree(make_daemon):
    """The service answers as soon as the name is free."""
    def answers():
        try:
            with Client(service()) as client:
                return client.text(1)
        except ConnectionError:
            return False

    node = make_daemon(arguments=["--ipc", service()])
    node.arguments += ["--metrics", os.path.join(node.base, "metrics")]
    with cfs.Waiting() as other:
        pid = other.start(hold_name, other, b"\0" + service().encode().ljust(107, b"\0"), user=(65534, 65534, []))
        other.paused()
        node.start()
        assert f"process {pid} of user 65534 has bound the service name" in node.log()
        other.go_on()
        other.results()
    cfs.wait_for(answers, "the service answers", 30)


def test_metrics_beside_release_8_go_where_its_graphs_look(make_daemon):
    node = make_daemon(arguments=["--ipc", service()])
    metrics = os.path.join(node.base, "metrics")
    os.makedirs(os.path.join(metrics, "pve2-node"))
    node.arguments += ["--metrics", metrics]
    node.start()
    now = f"{cfs.time.time():.0f}"
    with Client(service()) as client:
        client.set(f"rrd/pve2-node/{node.node_name}", ":".join(["9", "s", now, *map(str, range(12))]))
    path = os.path.join(metrics, "pve2-node", node.node_name)
    cfs.wait_for(lambda: os.path.exists(path) and
                 f"{now}: 0 1 2 3 4 5 6 7 8 9 10 11" in cfs.run("rrdtool", "lastupdate", path).stdout, "the metric")
    assert cfs.names(metrics) == ["pve2-node"]
