# SPDX-License-Identifier: Apache-2.0
"""Three nodes with real corosync: what one node does the others see, whatever breaks meanwhile."""
import contextlib
import errno
import json
import os
import random
import re
import shutil
import time

import pytest

import cfs
import cluster
import collector
import disks
from test_recovery import page_sections

pytestmark = [pytest.mark.needs(cluster.why_not), pytest.mark.lane("cluster"), pytest.mark.sanitizers("tsan")]

NODES = (1, 2, 3)
VANISHINGS = 10 if cfs.LONG else 2
# Of each node. The long run measures memory, which a sanitizer's own bookkeeping would distort.
COLLECTED = ({"guests": 67, "seconds": 600} if cfs.LONG and not cfs.sanitized()
             else {"guests": 5, "seconds": 0})


def status(node, checksum=False, or_nothing=False):
    result = node.exec(cfs.program("cfsgate"), "status", "--json",
                       *(["--checksum"] if checksum else []))
    if or_nothing and result.returncode == 3:
        return None  # it is starting
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout)


def group(node):
    return status(node)["cluster"]["configuration"]


def cfsgate(node, *words, check=True):
    result = node.exec(cfs.program("cfsgate"), *words)
    assert not check or result.returncode == 0, f"cfsgate {' '.join(words)}: {result.stderr}"
    return result


def sync(node):
    cfsgate(node, "sync")


def path(node, name):
    return os.path.join(node.tree, name)


def read(node, name):
    with open(path(node, name), "rb") as stream:
        return stream.read()


def write(node, name, data):
    with open(path(node, name), "wb") as stream:
        stream.write(data)


def settle(ring, nodes=NODES, seconds=40):
    """Until these nodes are one group in sync, each with quorum."""
    def together():
        for number in nodes:
            found = status(ring[number], or_nothing=True)
            if found is None:
                return False
            members = found["cluster"]["configuration"]["members"]
            if found["cluster"]["configuration"]["mode"] != "synced" or members != list(nodes):
                return False
            if not found["quorate"]:
                return False
        # The lowest node makes it soon after the first meeting. Then nobody changes anything by himself.
        return os.path.exists(path(ring[nodes[0]], "cluster-id"))
    cluster.wait_for(together, seconds, f"nodes {nodes} are one group in sync", every=0.1)


def check_equal(ring, nodes=NODES):
    """All have the same tree, to the byte."""
    with ring.quiet():
        for number in nodes:
            sync(ring[number])
        trees = [status(ring[number], checksum=True)["tree"] for number in nodes]
    first = (trees[0]["version"], trees[0]["checksum"])
    for number, tree in zip(nodes, trees):
        assert (tree["version"], tree["checksum"]) == first, f"node {number} differs"


@pytest.fixture(scope="module")
def ring():
    with cluster.Cluster(3) as instance:
        instance.start_daemons()
        instance.wait_quorate()
        settle(instance)
        yield instance


@pytest.fixture(autouse=True)
def whole(ring):
    """Each test begins and ends with three equal nodes."""
    yield
    settle(ring)
    check_equal(ring)


# --- What one node does ---

def test_changes_are_seen_everywhere(ring):
    write(ring[1], "one", b"of node 1")
    os.mkdir(path(ring[2], "directory"))
    sync(ring[3])
    assert read(ring[3], "one") == b"of node 1"
    os.rename(path(ring[3], "one"), path(ring[3], "directory/moved"))
    os.utime(path(ring[3], "directory/moved"), (1700000000, 1700000000))
    sync(ring[1])
    assert os.stat(path(ring[1], "directory/moved")).st_mtime == 1700000000
    # The kernel may know a name for half a second yet.
    cluster.wait_for(lambda: not os.path.exists(path(ring[1], "one")), 1, "the old name is gone")
    os.remove(path(ring[1], "directory/moved"))
    os.rmdir(path(ring[1], "directory"))
    sync(ring[2])
    cluster.wait_for(lambda: not os.path.exists(path(ring[2], "directory")), 1, "it is gone")


def create_all_the_time(name, rounds):
    """Errors of open(O_CREAT), by name."""
    failures = []
    for _ in range(rounds):
        try:
            os.close(os.open(name, os.O_CREAT | os.O_WRONLY))
        except OSError as error:
            failures.append(errno.errorcode[error.errno])
    return failures


def test_difference_create_without_exclusive_opens_while_another_node_removes_the_name(ring):
    children = cfs.Children()
    for _ in range(2):
        children.start(create_all_the_time, path(ring[1], "contested"), 500)
    while not children.are_done():
        with contextlib.suppress(FileExistsError):
            os.close(os.open(path(ring[2], "contested"), os.O_CREAT | os.O_EXCL))
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path(ring[2], "contested"))
    assert children.results() == [[], []]


def test_a_mebibyte_is_one_change(ring):
    data = os.urandom(cfs.MIB)
    write(ring[1], "big", b"")
    with ring.quiet():
        before = status(ring[1])["tree"]["version"]
        descriptor = os.open(path(ring[1], "big"), os.O_WRONLY | os.O_TRUNC)
        with open(descriptor, "wb", buffering=0) as stream:
            stream.write(data)
        # Two where the memory does not begin at a page.
        assert status(ring[1])["tree"]["version"] - before <= 2
    sync(ring[3])
    assert read(ring[3], "big") == data
    os.remove(path(ring[2], "big"))


def test_all_write_at_once(ring):
    def writer(number):
        node = ring[number]
        os.mkdir(path(node, f"of-{number}"))
        for count in range(60):
            write(node, f"of-{number}/{count}", b"x" * (count * 37 % 5000))
            if count % 3 == 0:
                os.rename(path(node, f"of-{number}/{count}"), path(node, f"of-{number}/new-{count}"))
            if count % 5 == 4:
                os.remove(path(node, f"of-{number}/{count - 1 if (count - 1) % 3 else f'new-{count - 1}'}"))
    children = cfs.Children()
    for number in NODES:
        children.start(writer, number)
    children.results(120)
    check_equal(ring)
    assert len(os.listdir(path(ring[1], "of-2"))) == 48


def ipc(node, *words):
    """By the stock client library, so whoever serves there."""
    done = node.exec("/usr/bin/python3", os.path.join(cfs.HERE, "ipc_client.py"), "pve2", *words)
    assert done.returncode == 0, done.stdout
    return done.stdout


def check_values_and_log(ring, stop, start):
    """What each node says is known on all, also after a member has come back with an empty memory, and has
    missed what was said. `stop` and `start` are for the daemon of node 3."""
    def wait_value(key, values):
        for number in NODES:
            for other, value in values.items():
                cluster.wait_for(lambda n=number, o=other, v=value: ipc(ring[n], "get", f"n{o}", key) == f"{v}\n",
                                 20, f"node {number} has {key} of node {other}", every=0.1)

    for number in NODES:
        ipc(ring[number], "set", "kv/from", f"node {number}")
        ipc(ring[number], "log", f"message of {number}")
    wait_value("kv/from", {number: f"node {number}" for number in NODES})
    stop()
    ipc(ring[1], "set", "kv/late", "said while 3 was away")
    ipc(ring[2], "log", "logged while 3 was away")
    start()
    wait_value("kv/late", {1: "said while 3 was away"})
    wait_value("kv/from", {1: "node 1", 2: "node 2"})
    ipc(ring[3], "set", "kv/from", "node 3 again")
    wait_value("kv/from", {3: "node 3 again"})

    def one_log():
        found = [ipc(ring[number], "entries") for number in NODES]
        return found[0] == found[1] == found[2] and json.loads(found[0])
    entries = cluster.wait_for(one_log, 20, "one log on all nodes", every=0.1)
    messages = [message for _, message in entries]
    assert ["n2", "logged while 3 was away"] in entries
    assert {f"message of {number}" for number in NODES} <= set(messages)
    assert messages.count("logged while 3 was away") == 1


def test_values_and_log_of_all_nodes(ring):
    def start():
        ring[3].start_daemon()
        settle(ring)
    check_values_and_log(ring, ring[3].kill_daemon, start)
    assert "kv/from" in json.loads(ipc(ring[3], "text", "1"))["kvstore"]["n2"]


def fetch(file, at):
    """{column: value} of the minute that ends then."""
    done = cfs.run("rrdtool", "fetch", file, "AVERAGE", "-r", "60", "-s", at - 60, "-e", at, check=True)
    names, _, *rows = done.stdout.splitlines()
    values = next(row.partition(":")[2].split() for row in rows if row.startswith(f"{at}:"))
    return dict(zip(names.split(), (float(value) for value in values)))


@pytest.mark.ci
@pytest.mark.seconds(60 + 2 * COLLECTED["seconds"])
def test_the_collectors_traffic(ring):
    """All nodes send their metrics at once, and each stores those of all, in the right columns."""
    def memory():
        return [cfs.resident_kib(ring[number].daemon.pid) for number in NODES]

    def written(number):
        found = status(ring[number])["metrics"]
        assert found["failed"] == 0
        return found["written"]

    before = {number: written(number) for number in NODES}
    begin = (int(time.time()) // 60 + 2) * 60  # a file begins with the day
    children = cfs.Children()
    middle = None
    for number in NODES:
        children.start(lambda node=ring[number], n=number: node.exec(
            "/usr/bin/python3", collector.__file__, n, COLLECTED["guests"], begin, 13, COLLECTED["seconds"],
            timeout=60 + 2 * COLLECTED["seconds"], check=True).stdout)
    if COLLECTED["seconds"]:
        time.sleep(COLLECTED["seconds"] / 2)
        middle = memory()
    cycles = [json.loads(text)["cycles"] for text in children.results(60 + 2 * COLLECTED["seconds"])]
    kinds = {"node": 1, "vm": COLLECTED["guests"], "storage": 2}
    expected = sum(count * sum(kinds.values()) for count in cycles)
    for number in NODES:
        cluster.wait_for(lambda n=number: written(n) - before[n] >= expected, 60,
                         f"node {number} has stored all", every=0.2)
        for one in NODES:
            vmid = collector.guests_of(one, COLLECTED["guests"])[-1]
            for kind, name, identity in (("node", f"n{one}", one), ("vm", vmid, vmid),
                                         ("storage", f"n{one}/shared", one)):
                found = fetch(f"{ring[number].root}/var/lib/rrdcached/db/pve-{kind}-9.0/{name}", begin + 120)
                assert found == pytest.approx({
                    column: collector.value(identity, index)
                    for index, column in enumerate(collector.COLUMNS[kind], 1)}), (kind, name)
    if middle:
        after = memory()
        print(f"{cycles} cycles; resident KiB in the middle {middle}, at the end {after}")
        assert all(late < early + 8192 for early, late in zip(middle, after))


def test_the_cluster_has_one_identifier(ring):
    """Made by the lowest node alone, and by nobody else."""
    identifier = read(ring[1], "cluster-id")
    assert re.fullmatch(rb"[a-z2-7]{20}\n", identifier)
    for number in NODES:
        sync(ring[number])
        assert read(ring[number], "cluster-id") == identifier
        assert os.stat(path(ring[number], "cluster-id")).st_mode & 0o777 == 0o440
        with pytest.raises(PermissionError):
            os.remove(path(ring[number], "cluster-id"))
    made = json.loads(cfsgate(ring[2], "log", "--json", "cluster-id").stdout)["records"]
    # A node that was slower took the tree over before.
    assert [(record["what"], record["node"]) for record in made if record["what"] != "takeover"] == \
        [("write", 1), ("create", 1)]


def test_members_and_version(ring):
    members = json.loads(read(ring[2], ".members"))
    assert members["nodename"] == "n2"
    assert members["cluster"]["nodes"] == 3 and members["cluster"]["quorate"] == 1
    assert {name: (node["id"], node["online"]) for name, node in members["nodelist"].items()} == {
        "n1": (1, 1), "n2": (2, 1), "n3": (3, 1)}
    assert all(node["ip"].startswith("10.") for node in members["nodelist"].values())


# --- One winner ---

@pytest.mark.parametrize("make", ["create", "mkdir"])
def test_one_node_wins(ring, make):
    rounds = 1000 if cfs.LONG else 60

    def contend(number):
        won = []
        for count in range(rounds):
            name = path(ring[number], f"race/{make}-{count}")
            try:
                if make == "mkdir":
                    os.mkdir(name)
                else:
                    os.close(os.open(name, os.O_CREAT | os.O_EXCL | os.O_WRONLY))
                won.append(count)
            except FileExistsError:
                pass
        return won
    os.makedirs(path(ring[1], "race"), exist_ok=True)
    for number in NODES:
        sync(ring[number])
    children = cfs.Children()
    for number in NODES:
        children.start(contend, number)
    winners = sum(children.results(300), [])
    assert sorted(winners) == list(range(rounds))


def test_a_file_that_another_node_has_just_made_is_opened(ring):
    def opener(number):
        for count in range(40):
            os.close(os.open(path(ring[number], f"shared-{count}"), os.O_CREAT | os.O_WRONLY))
    children = cfs.Children()
    for number in NODES:
        children.start(opener, number)
    children.results()


# --- Exact reads ---

def test_sync_makes_write_tell_read_exact(ring):
    """"Write on A, tell B, read on B": with sync it never reads what was before."""
    write(ring[1], "exact", b"0")
    for count in range(1, 40):
        writer, reader = ring[1 + count % 3], ring[1 + (count + 1) % 3]
        write(writer, "exact", str(count).encode())
        if count % 2:
            sync(reader)
        else:
            directory = os.open(reader.tree, os.O_RDONLY | os.O_DIRECTORY)
            os.fsync(directory)
            os.close(directory)
        assert read(reader, "exact") == str(count).encode()


# --- Partitions ---

def without_numbers(text):
    return {re.sub(r"\d+", "0", " ".join(line.split())) for line in text.splitlines()}


def check_documented_status(node):
    """docs/troubleshooting.md shows what `cfsgate status` says on a node that is cut off."""
    text = cfs.read(os.path.join(cfs.HERE, "../../docs/troubleshooting.md")).decode()
    sample = without_numbers(text.partition("`cfsgate status` prints:\n\n```\n")[2].partition("```")[0])
    wanted = {line for line in sample if line.startswith(("This node has no quorum", "Served at"))}
    assert len(wanted) == 2
    cluster.wait_for(lambda: wanted <= without_numbers(cfsgate(node, "status", check=False).stdout), 20,
                     f"status says {wanted}")


def test_a_minority_is_read_only_and_catches_up(ring):
    write(ring[3], "before", b"before")
    sync(ring[1])
    ring.partition([1, 2], [3])
    cluster.wait_for(lambda: not status(ring[3])["quorate"], 20, "node 3 has lost quorum")
    noticed = time.monotonic()
    while os.lstat(path(ring[3], "local")).st_mode & 0o200:
        assert time.monotonic() - noticed < 1, "the mode of 'local' shows quorum"
        time.sleep(0.05)
    assert read(ring[3], "before") == b"before"
    with pytest.raises(OSError) as refused:
        write(ring[3], "refused", b"")
    assert refused.value.errno == errno.EACCES
    purge = cfsgate(ring[3], "history", "purge", "before", "--all-nodes", check=False)
    assert purge.returncode == 1 and "no quorum" in purge.stdout
    check_documented_status(ring[3])
    settle(ring, (1, 2))
    assert "node lost quorum" in ring[3].log("daemon")
    assert re.search(r"(?s)members: 1/\d+, 2/\d+\n.*node 3 \(n3\) left.*all data is up to date",
                     ring[1].log("daemon"))
    for count in range(100):
        write(ring[1 + count % 2], f"meanwhile-{count}", str(count).encode())
    os.remove(path(ring[1], "before"))
    assert status(ring[3])["cluster"]["why_not_quorate"]
    ring.heal()
    settle(ring)
    assert read(ring[3], "meanwhile-99") == b"99"
    cluster.wait_for(lambda: not os.path.exists(path(ring[3], "before")), 1, "it is gone")
    write(ring[3], "after", b"")


# --- Ends and beginnings ---

@pytest.mark.parametrize("number", [1, 3])
def test_a_killed_daemon_comes_back(ring, number):
    """Also that of the lowest node, which begins each state sync."""
    others = [one for one in NODES if one != number]
    write(ring[number], f"killed-{number}", b"acknowledged")
    ring[number].kill_daemon()
    settle(ring, others)
    write(ring[others[0]], f"meanwhile-{number}", b"x")
    ring[number].start_daemon()
    settle(ring)
    assert read(ring[number], f"killed-{number}") == b"acknowledged"
    assert read(ring[number], f"meanwhile-{number}") == b"x"


def test_corosync_ends_and_returns(ring):
    ring[2].kill_corosync()
    cluster.wait_for(lambda: not status(ring[2])["quorate"], 5, "node 2 has lost quorum")
    with pytest.raises(OSError) as refused:
        write(ring[2], "refused", b"")
    assert refused.value.errno == errno.EACCES
    settle(ring, (1, 3))
    write(ring[1], "without-2", b"x")
    ring[2].start_corosync()
    settle(ring)
    assert read(ring[2], "without-2") == b"x"


def test_a_node_is_switched_off(ring):
    write(ring[3], "durable", b"acknowledged")
    ring[3].kill()
    settle(ring, (1, 2))
    write(ring[2], "while-off", b"x")
    ring[3].restart()
    settle(ring)
    assert read(ring[3], "while-off") == b"x" and read(ring[1], "durable") == b"acknowledged"


def write_until_it_fails(node, folder):
    """How many files were acknowledged."""
    count = 0
    while not cfs.errno_of(write, node, f"{folder}/{count}", b"%d" % count * 100):
        count += 1
    return count


@pytest.mark.ci
@pytest.mark.seconds(30 * VANISHINGS)
def test_the_disk_of_a_member_vanishes_and_returns(ring):
    """The machine goes on, and some of what its kernel had not written is gone. The others must neither
    lose a file by this member nor their group."""
    node = ring[2]
    state = cluster.DISK["state"]
    seed = random.SystemRandom().randrange(10**6)
    print(f"seed {seed}")
    choose = random.Random(seed)
    with disks.PowerDisk(512, seed) as disk:
        node.stop_daemon()
        for number in range(VANISHINGS):
            node.exec("mount", disk.device, state, check=True)
            node.start_daemon()
            settle(ring)
            folder = f"vanishing-{number}"
            os.mkdir(path(node, folder))
            write(node, "room", bytes(cfs.MIB))  # so that tree.mdb need not grow
            os.remove(path(node, "room"))
            cfs.run("sync", "-f", disk.path, check=True)
            children = cfs.Children()
            children.start(write_until_it_fails, node, folder)
            cluster.wait_for(lambda: len(os.listdir(path(node, folder))) > 20, 20, "it writes")
            time.sleep(choose.uniform(0, 0.3))  # the moment is the subject
            disks.write_back(f"{disk.path}/tree.mdb", choose)
            disk.vanish()
            acknowledged = children.results(60)[0]
            node.kill_daemon()
            node.exec("umount", "-l", state, check=True)
            disk.mount()
            node.exec("mount", disk.device, state, check=True)
            node.start_daemon()
            settle(ring)
            assert status(node)["store"]["start"] == "rebuilt"
            check_equal(ring)
            for name in range(acknowledged):
                assert read(ring[1], f"{folder}/{name}") == b"%d" % name * 100
            node.stop_daemon()
            node.exec("umount", state, check=True)
        node.start_daemon()


def times_mended(node):
    with open(node.log_path("daemon"), encoding="utf-8", errors="replace") as stream:
        return stream.read().count("rebuilt corrupt tree.mdb up to")


@pytest.mark.ci
@pytest.mark.parametrize("found_by", ["a reader", "a state sync"])
def test_a_damaged_tree_costs_its_own_node_the_group(ring, found_by):
    """It is mended while the daemon serves. The others stay members and lose nothing."""
    damaged = ring[1]  # whose tree the others would take
    name = "damaged-after-" + found_by.replace(" ", "-")
    if found_by == "a state sync":
        ring[3].stop_daemon()
    write(ring[2], name, b"content")
    sync(damaged)
    process = status(damaged)["pid"]
    leaves = [group(node)["leaves"] for node in (damaged, ring[2])]
    mended = times_mended(damaged)
    # A checkpoint that is still due would copy the entry while it is being damaged.
    last = max(one["sequence"] for one in json.loads(cfsgate(damaged, "log", "--json", name).stdout)["records"])
    cluster.wait_for(lambda: status(damaged)["store"]["journal"]["in_tree"] >= last, 30, "tree.mdb has it")
    disks.damage_entry(f"{damaged.disk()}/tree.mdb", name)
    if found_by == "a state sync":
        ring[3].start_daemon()
    else:
        assert cfsgate(damaged, "cat", name, check=False).returncode != 0
    cluster.wait_for(lambda: times_mended(damaged) > mended, 40, "its tree is mended", every=0.05)
    settle(ring)
    assert read(damaged, name) == b"content"
    found = status(damaged)
    assert (found["pid"], found["store"]["failure"]) == (process, None)
    assert group(damaged)["leaves"] > leaves[0]
    assert group(ring[2])["leaves"] == leaves[1]
    assert found_by == "a reader" or group(ring[3])["leaves"] == 0


def is_member(node, number):
    """Whether corosync on that node calls the other one's daemon a member of the tree's group."""
    shown = node.exec("corosync-cpgtool").stdout
    members = re.search(r"^pve_dcdb_v1\\x00\n((?:\t.*\n)*)", shown, re.MULTILINE)
    return re.search(rf"\s{number} \(", members[1]) is not None


@pytest.mark.ci
def test_a_ghost_stops_nobody(ring):
    """Node 1 enters the ring, and its corosync ends within the same sync, as with an old
    config_version. The others' corosyncs then call its daemon a member for ever, and it is the
    lowest one, which begins each state sync. corosync after 3.1.10 removes that member."""
    version = re.search(r"version '([\d.]+)", cfs.run("corosync", "-v", check=True).stdout)[1]
    has_ghost = tuple(map(int, version.split("."))) <= (3, 1, 10)
    ring[1].kill_corosync()
    ring.partition([2, 3], [1])
    cluster.wait_for(lambda: not is_member(ring[2], 1), 40, "node 1 is gone for the others")
    ring[1].corosync = ring[1].spawn("env", f"LD_PRELOAD={cfs.program('ghost_shim.so')}", "corosync",
                                     "-f", log="corosync")
    cluster.wait_for(lambda: group(ring[1])["members"] == [1], 20, "node 1 is in a group of its own")
    ring.heal()
    cluster.wait_for(lambda: not ring[1].corosync.alive(), 20, "it has entered the ring and ended")
    try:
        if has_ghost:
            cluster.wait_for(lambda: is_member(ring[2], 1), 15, "the ghost is there", every=0.05)
        settle(ring, (2, 3))
        write(ring[2], "in-spite-of-the-ghost", b"x")
        sync(ring[3])
        assert read(ring[3], "in-spite-of-the-ghost") == b"x"
        assert is_member(ring[2], 1) == has_ghost
    finally:
        ring[1].start_corosync()


@pytest.mark.ci
def test_an_acknowledged_write_is_not_lost(ring):
    """Two nodes write on while the third one's daemon and corosync are killed in turn."""
    def writer(number):
        acknowledged = []
        end = time.monotonic() + 12
        count = 0
        while time.monotonic() < end:
            name = f"kept/{number}-{count}"
            try:
                write(ring[number], name, name.encode())
                acknowledged.append(name)
            except OSError:
                time.sleep(0.05)
            count += 1
        return acknowledged
    os.mkdir(path(ring[1], "kept"))
    for number in NODES:
        sync(ring[number])
    children = cfs.Children()
    for number in (1, 2):
        children.start(writer, number)
    ring[3].kill_daemon()
    time.sleep(1)
    ring[3].start_daemon()
    time.sleep(2)
    ring[3].kill_corosync()
    time.sleep(1)
    ring[3].start_corosync()
    acknowledged = sum(children.results(), [])
    settle(ring)
    assert len(acknowledged) > 50
    for number in NODES:
        there = set(os.listdir(path(ring[number], "kept")))
        assert all(name.removeprefix("kept/") in there for name in acknowledged)
    for name in acknowledged:
        assert read(ring[3], name) == name.encode()


@pytest.mark.ci
def test_verification(ring):
    for number in NODES:
        write(ring[number], f"verified-{number}", b"x")
    result = cfsgate(ring[1], "verify")
    assert "equal" in result.stdout
    cluster.wait_for(lambda: (status(ring[3])["cluster"]["last_verification"] or {}).get("equal"), 10,
                     "node 3 has verified its tree")


# --- A secret in the past of all nodes ---

SECRET = b"Tr0ub4dor&3-is-the-secret"


def files_with(node, secret):
    """The files of its state directory that have these bytes in them."""
    found = []
    for folder, _, names in os.walk(node.disk()):
        for name in names:
            try:
                with open(os.path.join(folder, name), "rb") as stream:
                    if secret in stream.read():
                        found.append(name)
            except FileNotFoundError:
                pass  # it was replaced by a purge
    return found


def expect_purged(ring, secret, name, version, nodes=NODES):
    for number in nodes:
        cluster.wait_for(lambda node=ring[number]: not files_with(node, secret), 20,
                         f"node {number} has purged its past", every=0.05)
        shown = cfsgate(ring[number], "show", f"{name}@{version}", check=False)
        assert shown.returncode == 1 and "purged" in shown.stdout, f"node {number}: {shown}"
        assert read(ring[number], name) == b"new", f"node {number}"


def secret_that_was_overwritten(ring, name, secret):
    """A secret in the past of all nodes; the version at which it was there."""
    write(ring[1], name, secret)
    version = status(ring[1])["tree"]["version"]
    write(ring[1], name, b"new")
    for number in NODES:
        sync(ring[number])
        assert files_with(ring[number], secret)
        assert cfsgate(ring[number], "show", f"{name}@{version}").stdout.encode() == secret
    return version


def expect_in_log(node, level, text):
    def there():
        with open(node.log_path("daemon"), encoding="utf-8", errors="replace") as stream:
            return any(level in line and text in line for line in stream)
    cluster.wait_for(there, 5, f"node {node.number} has logged: {text}", every=0.05)


@pytest.mark.ci
def test_a_secret_is_purged_on_all_nodes(ring):
    os.makedirs(path(ring[1], "priv"), exist_ok=True)
    version = secret_that_was_overwritten(ring, "priv/key", SECRET)
    with ring.quiet():
        sync(ring[3])
        before = status(ring[2], checksum=True)["tree"]
        records = status(ring[3])["store"]["journal"]["appended"]
        asked = cfsgate(ring[2], "history", "purge", "/priv//key/", "--all-nodes")
        assert "purge requested on n1, n3;" in asked.stdout
        assert "Backups and pmxcfs nodes were not purged." in asked.stdout
        expect_purged(ring, SECRET, "priv/key", version)
        # The message was nobody's change.
        assert status(ring[3], checksum=True)["tree"] == before
        assert status(ring[3])["store"]["journal"]["appended"] == records
    for number in (1, 3):
        expect_in_log(ring[number], "info", "purge completed for 'priv/key' (requested by node 2): ")
    refused = cfsgate(ring[2], "history", "purge", "priv/../key", "--all-nodes", check=False)
    assert refused.returncode == 1 and "'..'" in refused.stdout


@pytest.mark.ci
def test_a_node_that_is_down_is_not_asked_to_purge(ring):
    secret = SECRET + b"-2"
    version = secret_that_was_overwritten(ring, "secret-2", secret)
    ring[3].kill_daemon()
    settle(ring, (1, 2))
    asked = cfsgate(ring[1], "history", "purge", "secret-2", "--all-nodes", check=False)
    assert asked.returncode == 1
    assert "purge requested on n2;" in asked.stdout
    assert "cannot purge on offline nodes: n3;" in asked.stdout
    expect_purged(ring, secret, "secret-2", version, nodes=(1, 2))
    asked = ring[1].exec("sh", "-c", '"$0" history purge secret-2 --all-nodes --json 2>/dev/null',
                         cfs.program("cfsgate"))
    assert asked.returncode == 1
    answer = json.loads(asked.stdout)
    assert answer["nodes"] == {"asked": ["n2"], "missed": ["n3"]}
    assert answer["records"] == 0 and answer["still_there"] == ["secret-2"]
    ring[3].start_daemon()
    settle(ring)
    assert files_with(ring[3], secret), "nobody has told it"
    cfsgate(ring[1], "history", "purge", "secret-2", "--all-nodes")
    expect_purged(ring, secret, "secret-2", version)


@pytest.mark.ci
def test_the_page_for_one_damaged_node(ring):
    """docs/backup.md, its commands exactly as written; systemctl is played."""
    node = ring[3]
    write(ring[1], "page", b"before")
    sync(node)
    node.stop_daemon()
    write(ring[1], "page", b"newer")
    # On a host the place is a directory, not a disk of its own.
    assert node.exec("umount", "/var/lib/pve-cluster").returncode == 0
    place = node.root + "/var/lib/pve-cluster"
    shutil.copytree(node.disk(), place, dirs_exist_ok=True)
    with open(place + "/tree.mdb", "r+b") as file:
        file.write(b"damaged" * 1000)
    for line in page_sections()["Rebuild one node of a cluster"].splitlines():
        if line == "systemctl start pve-cluster":
            node.start_daemon()
        elif line != "systemctl stop pve-cluster":
            programs = os.path.dirname(cfs.program("cfsgate"))
            done = node.exec("sh", "-c", f'PATH="{programs}:$PATH"; {line}')
            assert done.returncode == 0, f"{line}: {done.stdout}"
    assert ": healthy" in done.stdout
    settle(ring)
    assert read(node, "page") == b"newer"
    check_equal(ring)
    assert "tree.mdb" in os.listdir(place + ".old")
