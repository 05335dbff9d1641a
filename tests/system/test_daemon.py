# SPDX-License-Identifier: Apache-2.0
"""The daemon as a program: options, exit codes, start and end, and what it does when it hangs."""
import contextlib
import errno
import os
import resource
import select
import signal
import socket
import stat
import subprocess
import time

import pytest

import cfs
from harness import prerequisites

pytestmark = [pytest.mark.lane("alone"), pytest.mark.sanitizers("asan")]


@pytest.fixture
def links(tmp_path):
    """The daemon under the names that it may be installed as."""
    def make(name):
        path = tmp_path / name
        path.symlink_to(cfs.program("cfsgated"))
        return str(path)
    return make


# --- Options and exit codes ---

@pytest.mark.parametrize("option", ["-h", "--help"])
def test_help_ends_with_0(option):
    done = cfs.run(cfs.program("cfsgated"), option)
    assert done.returncode == 0
    for name in ("--mount", "--state", "--local", "--foreground", "--debug", "--deadline"):
        assert name in done.stdout


@pytest.mark.parametrize("arguments", [
    ["--no-such-option"], ["-x"], ["--durability", "sometimes"], ["--chmod", "maybe"],
    ["--deadline", "soon"], ["--mount"]])
def test_a_wrong_option_ends_with_1(arguments):
    done = cfs.run(cfs.program("cfsgated"), *arguments)
    assert done.returncode == 1
    assert done.stderr.strip()


def test_left_over_arguments_end_with_255():
    done = cfs.run(cfs.program("cfsgated"), "--foreground", "left-over")
    assert done.returncode == 255
    assert "left-over" in done.stderr


def test_under_the_name_of_the_original_its_options_are_known(links):
    program = links("pmxcfs")
    done = cfs.run(program, "-f", "-l", "-d", "-h")
    assert done.returncode == 0
    assert "pmxcfs" in done.stdout
    assert cfs.run(program, "--no-such-option").returncode == 1
    assert cfs.run(program, "-f", "left-over").returncode == 255


DEFAULT_PLACES = """
set -e
mount -t tmpfs none /run
mount -t tmpfs none {base}/over
mkdir {base}/over/etc {base}/over/etc.work {base}/over/var {base}/over/var.work
mount -t overlay overlay -o lowerdir=/etc,upperdir={base}/over/etc,workdir={base}/over/etc.work /etc
mount -t overlay overlay -o lowerdir=/var,upperdir={base}/over/var,workdir={base}/over/var.work /var
mkdir -p /etc/pve /var/lib
rm -rf /var/lib/pve-cluster
{program} -l
cat /run/pve-cluster.pid
test "$(stat -c %a /run/pve-cluster.pid)" = 644
mkdir /etc/pve/works
ls -a /etc/pve
test "$(stat -c %a /var/lib/pve-cluster)" = 700
kill -TERM $(cat /run/pve-cluster.pid)
i=0
while [ -e /run/pve-cluster.pid ]; do sleep 0.1; i=$((i+1)); test $i -lt 200; done
test -e /run/pve-cluster/cfs-restart-flag
! mountpoint -q /etc/pve
"""


def test_in_the_places_and_under_the_name_of_the_original(links, tmp_path):
    """In the background, in a mount namespace, so that this machine's directories stay as they
    are."""
    (tmp_path / "over").mkdir()
    script = DEFAULT_PLACES.format(base=tmp_path, program=links("pmxcfs"))
    done = cfs.run("unshare", "-m", "--propagation", "private", "sh", "-c", script, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "works" in done.stdout and ".members" in done.stdout


# --- Start ---

@pytest.mark.needs(prerequisites.mounts)
def test_in_the_background_the_parent_ends_when_the_mount_answers(make_daemon):
    daemon = make_daemon()
    command = [part for part in daemon.command() if part != "--foreground"]
    done = cfs.run(*command, env=daemon.full_environment())
    try:
        assert done.returncode == 0, done.stderr
        assert os.path.exists(daemon.path(".version")), "answers at once"
        pid = int(cfs.read(daemon.pid_file))
        assert cfs.read(daemon.pid_file) == b"%d\n" % pid
        with open(f"/proc/{pid}/stat") as file:
            assert int(file.read().rpartition(")")[2].split()[3]) != os.getsid(0), "own session"
        os.kill(pid, signal.SIGTERM)
        cfs.wait_for(lambda: not os.path.exists(f"/proc/{pid}"), "it ends", 15)
        assert not cfs.mounts_at(daemon.mount)
        assert not os.path.exists(daemon.pid_file)
    finally:
        with contextlib.suppress(Exception):
            os.kill(int(cfs.read(daemon.pid_file)), signal.SIGKILL)


def test_a_failed_start_in_the_background_ends_with_255_and_says_why(make_daemon):
    daemon = make_daemon()
    os.rmdir(daemon.state)
    with open(daemon.state, "w") as file:
        file.write("no directory")
    command = [part for part in daemon.command() if part != "--foreground"]
    done = cfs.run(*command, env=daemon.full_environment())
    assert done.returncode == 255
    assert daemon.state in done.stderr


def test_what_a_start_makes(make_daemon):
    daemon = make_daemon()
    for folder in (daemon.mount, daemon.run, daemon.state):
        os.rmdir(folder)
    daemon.start()
    assert stat.S_IMODE(os.stat(daemon.state).st_mode) == 0o700
    found = os.stat(daemon.run)
    assert (stat.S_IMODE(found.st_mode), found.st_uid, found.st_gid) == (0o750, 0, cfs.WWW_DATA)
    assert cfs.read(daemon.pid_file) == b"%d\n" % daemon.pid
    assert stat.S_IMODE(os.stat(daemon.pid_file).st_mode) == 0o644
    assert stat.S_IMODE(os.stat(daemon.control).st_mode) & 0o077 == 0
    assert stat.S_IMODE(os.stat(f"{daemon.state}/.pmxcfs.lockfile").st_mode) == 0o600
    for name in os.listdir(daemon.state):
        assert stat.S_IMODE(os.stat(f"{daemon.state}/{name}").st_mode) & 0o007 == 0, name
    daemon.stop()


@pytest.mark.parametrize("place", ["state", "run", "control", "pid_file", "mount"])
def test_a_directory_that_another_user_has_prepared_is_refused(make_daemon, place):
    """In /tmp anybody can be there first, and a link in the place of a file would have root write
    to any other one."""
    daemon = make_daemon()
    victim = os.path.join(daemon.base, "victim")
    cfs.write(victim, b"precious")
    shared = os.path.join(daemon.base, "tmp")
    os.mkdir(shared)
    os.chmod(shared, 0o1777)
    prepared = os.path.join(shared, "prepared")
    os.mkdir(prepared)
    for name in ("state.tmp", "tree.mdb", "tree.mdb-lock", ".pmxcfs.lockfile", "cfs-restart-flag"):
        os.symlink(victim, os.path.join(prepared, name))
    os.chown(prepared, cfs.NOBODY.pw_uid, cfs.NOBODY.pw_gid)
    inside = place in ("control", "pid_file")
    setattr(daemon, place, os.path.join(prepared, "x") if inside else prepared)
    done = cfs.run(*daemon.command(), env=daemon.full_environment())
    assert done.returncode == 255, done.stderr
    assert f"{prepared}: insecure directory: owned by user {cfs.NOBODY.pw_uid}" in done.stderr
    assert cfs.read(victim) == b"precious"
    assert not cfs.mounts_at(prepared)


def test_the_mount_is_a_fuse_mount_for_all(make_daemon):
    with make_daemon() as daemon:
        with open("/proc/self/mountinfo") as file:
            line, = [line for line in file if f" {daemon.mount} " in line]
        kind = line.partition(" - ")[2].split()[0]
        assert kind == "fuse" or kind.startswith("fuse.")
        for option in ("rw", "nosuid", "nodev", "allow_other", "default_permissions"):
            assert option in line.replace(",", " ").split(), line


def test_the_first_request_is_answered_at_once(make_daemon):
    daemon = make_daemon().start()
    for _ in range(3):
        daemon.stop()
        start = time.monotonic()
        daemon.start()
        assert time.monotonic() - start < (10 if cfs.sanitized() else 2)
        with cfs.faster_than(1, "the first requests"):
            os.mkdir(daemon.path("d"))
            cfs.write(daemon.path("d/f"), b"x")
            assert cfs.read(daemon.path("d/f")) == b"x"
        os.unlink(daemon.path("d/f"))
        os.rmdir(daemon.path("d"))
    daemon.stop()


def test_a_second_instance_on_the_same_state_is_refused(make_daemon):
    first = make_daemon().start()
    second = make_daemon(state=first.state).spawn()
    start = time.monotonic()
    code = second.process.wait(30)
    assert code == 255
    assert 8 < time.monotonic() - start < 20
    assert first.state in second.log()
    assert not cfs.mounts_at(second.mount)
    os.mkdir(first.path("undisturbed"))
    first.stop()


def test_a_second_instance_takes_over_when_the_first_ends(make_daemon):
    first = make_daemon().start()
    os.mkdir(first.path("d"))
    second = make_daemon(state=first.state).spawn()
    time.sleep(1)  # so that it waits for the lock
    first.stop()
    cfs.wait_for(second.answers, "the second serves", 15)
    assert os.path.isdir(second.path("d"))
    second.stop()


def test_a_dead_mount_is_cleaned_at_start(make_daemon):
    daemon = make_daemon().start()
    cfs.write(daemon.path("f"), b"content")
    for _ in range(3):
        daemon.kill(clean=False)
        with cfs.raises(errno.ENOTCONN):
            os.listdir(daemon.mount)
        daemon.start()
        assert cfs.read(daemon.path("f")) == b"content"
        assert len(cfs.mounts_at(daemon.mount)) == 1
    daemon.stop()


def test_a_dead_mount_is_taken_away_without_a_start(make_daemon):
    def unmount_dead():
        return cfs.run(cfs.program("cfsgated"), "--unmount-dead", "--mount", daemon.mount, timeout=30)

    daemon = make_daemon().start()
    assert unmount_dead().returncode == 0
    assert cfs.mounts_at(daemon.mount), "a mount that answers stays"
    with cfs.stopped(daemon):
        done = unmount_dead()
    assert done.returncode == 255 and "is not responding" in done.stderr
    assert cfs.mounts_at(daemon.mount), "one that hangs as well"
    cfs.wait_for(daemon.answers, "it answers again", 10)
    inside = os.open(daemon.mount, os.O_RDONLY)  # it is busy
    try:
        daemon.kill(clean=False)
        with cfs.raises(errno.ENOTCONN):
            os.listdir(daemon.mount)
        for said in ("unmounted stale mount", ""):
            done = unmount_dead()
            assert (done.returncode, said in done.stderr) == (0, True), done.stderr
            assert not cfs.mounts_at(daemon.mount)
    finally:
        os.close(inside)


def test_a_probe_that_loads_slowly_does_not_make_a_dead_mount_look_hung(make_daemon, tmp_path):
    """The loader of the daemon, and then that of its probe, blocks until the FIFO is opened."""
    daemon = make_daemon().start()
    daemon.kill(clean=False)
    fifo = tmp_path / "library"
    os.mkfifo(fifo)
    with subprocess.Popen(daemon.command(), stderr=subprocess.DEVNULL,
                          env={**daemon.full_environment(), "LD_PRELOAD": str(fifo)}) as process:
        try:
            os.close(os.open(fifo, os.O_WRONLY))
            with pytest.raises(subprocess.TimeoutExpired):
                process.wait(6)  # the probe's deadline is 5 s
            end = os.open(fifo, os.O_WRONLY | os.O_NONBLOCK)  # fails unless the probe waits
            os.unlink(fifo)
            os.close(end)
            cfs.wait_for(lambda: os.path.exists(daemon.path(".version")), "the mount answers", 30)
        finally:
            process.terminate()


def test_a_mount_point_in_use_is_refused(make_daemon):
    first = make_daemon().start()
    second = make_daemon()
    second.mount = first.mount
    second.spawn()
    assert second.process.wait(30) == 255
    assert first.mount in second.log()
    assert os.path.exists(first.path(".version"))
    assert len(cfs.mounts_at(first.mount)) == 1
    second._ended()
    second.mount = os.path.join(second.base, "m")
    first.stop()


def test_a_foreign_file_system_with_content_is_refused(make_daemon):
    daemon = make_daemon()
    cfs.run("mount", "-t", "tmpfs", "none", daemon.mount, check=True)
    open(daemon.path("precious"), "w").close()
    daemon.spawn()
    assert daemon.process.wait(30) == 255
    assert daemon.mount in daemon.log()
    assert os.path.exists(daemon.path("precious"))
    cfs.run("umount", daemon.mount, check=True)


def test_a_node_of_a_cluster_needs_an_address(make_daemon):
    """The name of the tests' node is in no hosts file."""
    daemon = cfs.imported([(2, 0, 8, "corosync.conf", b"totem { version: 2 }\n")], local=False)
    try:
        daemon.spawn()
        assert daemon.process.wait(20) == 255
        for word in ("corosync.conf", "'pve1'", "/etc/hosts", "--local"):
            assert word in daemon.log()
        assert not cfs.mounts_at(daemon.mount)
        daemon._ended()
        daemon.local = True
        daemon.start()
        assert cfs.read(daemon.path("corosync.conf")).startswith(b"totem")
        daemon.stop()
    finally:
        daemon.remove()


def test_a_first_start_beside_corosync_conf_is_that_of_a_clusters_node(make_daemon, tmp_path):
    configuration = tmp_path / "corosync.conf"
    configuration.write_text("totem { version: 2 }\n")
    daemon = make_daemon(local=False, arguments=["--corosync-conf", str(configuration)])
    for _ in range(2):  # nothing is left that would make the second start another case
        daemon.spawn()
        assert daemon.process.wait(20) == 255
        assert "/etc/hosts" in daemon.log() and "--local" in daemon.log()
        daemon._ended()
    daemon.local = True
    daemon.start()
    os.mkdir(daemon.path("d"))


def test_the_example_of_corosyncs_package_is_no_cluster(make_daemon, tmp_path):
    """It is there as soon as corosync is installed."""
    configuration = tmp_path / "corosync.conf"
    configuration.write_text("totem {\n\tversion: 2\n\tcluster_name: debian\n}\n"
                             "nodelist {\n\tnode {\n\t\tname: node1\n\t\tnodeid: 1\n\t\tring0_addr: 127.0.0.1\n\t}\n}\n")
    with make_daemon(local=False, arguments=["--corosync-conf", str(configuration)]) as daemon:
        os.mkdir(daemon.path("d"))
        assert not os.path.exists(daemon.path("corosync.conf"))


def test_without_local_an_ordinary_tree_is_served(make_daemon, tmp_path):
    """Where corosync has no configuration."""
    with make_daemon(local=False, arguments=["--corosync-conf", str(tmp_path / "none")]) as daemon:
        os.mkdir(daemon.path("d"))


# Runs a command in a network of its own, where IPv6 is switched off.
NO_IPV6 = """ip link set lo up && echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6 && exec "$@" """


@pytest.mark.parametrize("why", ["switched off", "not in the kernel"])
def test_without_ipv6_the_export_is_there(make_daemon, why):
    daemon = make_daemon(nfs=True)
    if why == "switched off":
        command = ["unshare", "--net", "sh", "-c", NO_IPV6, "sh"]
        daemon.command = lambda _, plain=daemon.command: command + plain()
    else:
        daemon.environment = {"LD_PRELOAD": cfs.program("fault_shim.so"), "FAULT_NO_IPV6": "1",
                              "ASAN_OPTIONS": "verify_asan_link_order=0"}
    daemon.start()
    export = daemon.status()["nfs"]
    assert export["on"], export
    (address,) = export["addresses"]
    host, port = address.split(":")
    assert host == "127.0.0.1"
    listed = cfs.run("nsenter", f"--net=/proc/{daemon.pid}/ns/net", cfs.program("cfsgate"), "nfs",
                     "ls", "--port", port, check=True)
    assert ".members" in listed.stdout
    daemon.stop()

    daemon.arguments = ["--nfs-listen", "127.0.0.1", "--nfs-listen", "::1"]
    daemon.start()
    export = daemon.status()["nfs"]
    assert [address.split(":")[0] for address in export["addresses"]] == ["127.0.0.1"]
    assert "[::1]:0" in export["listen_errors"][0], "an address that is named must be there"


def test_a_changed_config_db_beside_a_store_asks(make_daemon):
    """Two databases in one directory: the daemon does not guess."""
    daemon = make_daemon()
    cfs.make_database(f"{daemon.state}/config.db", [(2, 0, 8, "old", b"1")])
    daemon.start()
    assert os.path.exists(daemon.path("old"))
    daemon.stop()
    os.unlink(f"{daemon.state}/config.db")
    cfs.make_database(f"{daemon.state}/config.db", [(2, 0, 8, "old", b"1"), (3, 0, 8, "new", b"2")])
    daemon.spawn()
    assert daemon.process.wait(20) == 255
    assert "--use" in daemon.log()
    daemon._ended()
    daemon.arguments = ["--use", "config.db"]
    daemon.start()
    assert os.path.exists(daemon.path("new"))
    daemon.stop()


def test_a_config_db_that_would_be_refused_is_found_before(make_daemon):
    """The original, which may have the only whole tree, is not stopped for a start that would fail."""
    daemon = make_daemon()
    path = f"{daemon.state}/config.db"

    def check():
        return cfs.run(*daemon.command(), "--config-db", "keep", "--check-start")

    cfs.make_database(path, [(2, 0, 8, "file", b"1"), (4, 3, 8, "lost", b"2")])
    done = check()
    assert done.returncode == 255 and "lost" in done.stderr and "copy the files" in done.stderr, done.stderr
    os.unlink(path)
    cfs.make_database(path, [(2, 0, 8, "file", b"1")])
    done = check()
    assert done.returncode == 0, done.stderr
    assert os.listdir(daemon.state) == ["config.db"]

    # The same beside a store that would take its tree over.
    daemon.arguments = ["--config-db", "keep"]
    daemon.start()
    daemon.stop()
    with open(path, "r+b") as file:
        file.truncate(100)
    done = cfs.run(*daemon.command(), "--check-start")
    assert done.returncode == 255 and path in done.stderr, done.stderr


def test_a_unit_that_cannot_start_tries_less_and_less(make_daemon):
    daemon = make_daemon()
    daemon.keep_descriptors()
    since = f"{daemon.run}/starting-since"
    os.chmod(daemon.state, 0o777)
    daemon.spawn()
    assert daemon.process.wait(20) == 255
    daemon._ended()
    assert os.path.exists(since)

    now = int(time.clock_gettime(time.CLOCK_BOOTTIME))
    cfs.write(since, f"{now - 60} {now}\n".encode())
    daemon.spawn()
    cfs.wait_for(lambda: "previous start failed; retrying in" in daemon.log(), "it waits", 20)
    daemon.process.terminate()
    assert daemon.process.wait(20) == 255
    daemon._ended()
    assert not os.path.exists(since), "somebody has ended it, and the next start does not wait"

    os.chmod(daemon.state, 0o755)
    daemon.start()
    assert not os.path.exists(since), "after a crash nobody waits"
    daemon.stop()


# --- End ---

def test_the_restart_flag_is_there_after_the_end_and_gone_after_the_start(make_daemon):
    daemon = make_daemon().start()
    flag = f"{daemon.run}/cfs-restart-flag"
    assert not os.path.exists(flag)
    daemon.stop()
    found = os.stat(flag)
    assert (found.st_size, stat.S_IMODE(found.st_mode)) == (0, 0o440)
    assert (found.st_uid, found.st_gid) == (0, cfs.WWW_DATA)
    daemon.start()
    assert not os.path.exists(flag)
    daemon.stop()


@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGINT, signal.SIGTERM])
def test_signals_that_end_it(make_daemon, number):
    daemon = make_daemon().start()
    daemon.process.send_signal(number)
    assert daemon.process.wait(15) == 0
    assert not cfs.mounts_at(daemon.mount)
    assert not os.path.exists(daemon.pid_file)
    assert not os.path.exists(daemon.control)


def test_sigpipe_is_ignored(make_daemon):
    with make_daemon() as daemon:
        daemon.process.send_signal(signal.SIGPIPE)
        os.mkdir(daemon.path("d"))


def test_unmounting_ends_it(make_daemon):
    daemon = make_daemon().start()
    cfs.run("umount", daemon.mount, check=True)
    assert daemon.process.wait(15) == 0
    assert not os.path.exists(daemon.pid_file)


def test_sigterm_always_ends_an_idle_daemon(make_daemon):
    """The original sometimes stays."""
    daemon = make_daemon()
    for _ in range(20):
        daemon.start()
        daemon.stop(seconds=10)


def test_sigterm_directly_after_the_start(make_daemon):
    daemon = make_daemon()
    for delay in (0, 0.002, 0.01, 0.03, 0.1, 0.3):
        daemon.spawn()
        time.sleep(delay)  # the moment of the signal is the subject
        daemon.process.terminate()
        assert daemon.process.wait(15) in (0, 255, -signal.SIGTERM)
        assert not cfs.mounts_at(daemon.mount)
        daemon._ended()
    daemon.start()
    daemon.stop()


@pytest.mark.needs(prerequisites.mounts)
def test_it_ends_although_its_log_hangs(make_daemon):
    daemon = make_daemon()
    reader, writer = os.pipe()
    try:
        daemon.process = subprocess.Popen(daemon.command(), stdout=writer, stderr=writer, stdin=subprocess.DEVNULL,
                                          cwd="/", env=daemon.full_environment())
        cfs.wait_for(daemon.answers, "the mount answers", 20)
        os.set_blocking(writer, False)
        for size in (4096, 1):
            with contextlib.suppress(BlockingIOError):
                while True:
                    os.write(writer, b"x" * size)
        os.set_blocking(writer, True)  # for the daemon as well, which has the same pipe
        daemon.process.terminate()
        assert daemon.process.wait(60) == 0
        assert not cfs.mounts_at(daemon.mount)
    finally:
        daemon.kill()
        os.close(reader)
        os.close(writer)


def test_it_ends_while_programs_have_files_and_directories_open(make_daemon):
    daemon = make_daemon().start()
    cfs.write(daemon.path("f"), b"x")
    fd = os.open(daemon.path("f"), os.O_RDWR)
    directory = os.open(daemon.mount, os.O_RDONLY)
    inside = subprocess.Popen(["sleep", "60"], cwd=daemon.mount)
    try:
        daemon.stop()
        with cfs.raises(errno.ENOTCONN, errno.EIO):
            os.pread(fd, 1, 0)
    finally:
        inside.kill()
        inside.wait()
        os.close(directory)
        cfs.errno_of(os.close, fd)


def busy(folder):
    i = 0
    while True:
        i += 1
        try:
            cfs.write(f"{folder}/f{os.getpid()}", b"%d" % i)
        except OSError:
            return i


def test_it_ends_under_load_and_keeps_every_answered_write(make_daemon):
    daemon = make_daemon().start()
    for _ in range(3):
        children = cfs.Children()
        pids = [children.start(busy, daemon.mount) for _ in range(4)]
        cfs.wait_for(lambda: all(os.path.exists(daemon.path(f"f{pid}")) for pid in pids), "load")
        daemon.stop()
        counts = children.results(10)
        daemon.start()
        for pid, count in zip(pids, counts):
            # Number `count` failed; it may have been applied. The first may have got as far as the
            # file's creation.
            assert int(cfs.read(daemon.path(f"f{pid}")) or b"0") in (count - 1, count)
    daemon.stop()
    daemon.check()


# --- Control socket ---

def connects(path):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(5)
        connection.connect(path)
        connection.sendall(b'{"command":"status"}\n')
        with connection.makefile("rb") as stream:
            return stream.readline().decode()


def test_the_control_socket_is_for_root_alone(make_daemon):
    with make_daemon() as daemon:
        assert '"ok":true' in connects(daemon.control).replace(" ", "")
        os.chmod(daemon.control, 0o777)  # even then
        os.chmod(os.path.dirname(daemon.control), 0o755)
        for user in ((33, cfs.WWW_DATA, []), (cfs.NOBODY.pw_uid, cfs.NOBODY.pw_gid, [])):
            def attempt():
                try:
                    return connects(daemon.control)
                except OSError as error:
                    return errno.errorcode[error.errno]
            answer = cfs.in_child(attempt, user=user)
            assert '"ok":true' not in answer.replace(" ", ""), answer


@pytest.mark.parametrize("data", [
    b"\n", b"{}\n", b"[]\n", b"no json\n", b'{"command":"unknown"}\n', b'{"command":1}\n',
    b'{"command":"put"}\n', b'{"command":"get","path":"../../etc/passwd"}\n', b"\xff\xfe\n",
    b"[" * 100_000 + b"\n"])
def test_nonsense_on_the_control_socket_is_refused(daemon, mount, data):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(10)
        connection.connect(daemon.control)
        connection.sendall(data)
        with connection.makefile("rb") as stream:
            answer = stream.readline().replace(b" ", b"")
    assert answer == b"" or b'"ok":false' in answer
    assert daemon.status()["node"] == "pve1"


def test_status_for_people_and_for_programs(daemon, mount):
    text = daemon.client("status").stdout
    assert daemon.mount in text
    status = daemon.status()
    assert status["mode"] == "local" and status["quorate"] is True
    assert status["pid"] == daemon.pid
    assert status["tree"]["entries_max"] == cfs.ENTRIES_MAX


def test_status_fails_where_something_is_wrong(make_daemon):
    daemon = make_daemon(arguments=["--entries-max", "10"]).start()
    assert daemon.client("status").returncode == 0
    assert daemon.status()["problems"] == []
    while (used := daemon.status()["tree"]["entries"]) < 9:
        daemon.put(f"file{used}", b"x")
    done = daemon.client("status", check=False)
    assert done.returncode == 1 and "is 90% full" in done.stdout
    assert "90%" in daemon.status()["problems"][0]["text"]  # and the exit code is that of an answer


def test_commands_on_the_tree(daemon, folder, tmp_path):
    name = os.path.basename(folder)
    daemon.put(f"{name}/f", b"content\0binary\xff")
    assert cfs.read(f"{folder}/f") == b"content\0binary\xff"
    daemon.client("mkdir", f"{name}/d")
    daemon.client("mv", f"{name}/f", f"{name}/d/g")
    assert cfs.names(f"{folder}/d") == ["g"]
    assert "g" in daemon.client("ls", f"{name}/d").stdout
    done = subprocess.run([cfs.program("cfsgate"), "get", "--control", daemon.control,
                           f"{name}/d/g"], check=True, stdout=subprocess.PIPE, timeout=30)
    assert done.stdout == b"content\0binary\xff"
    daemon.client("rm", f"{name}/d/g")
    assert cfs.names(f"{folder}/d") == []
    for command in (("get", f"{name}/missing"), ("rm", f"{name}/missing"), ("mkdir", f"{name}/d"),
                    ("rm", name), ("ls", f"{name}/missing"), ("put", f"{name}/d")):
        done = daemon.client(*command, check=False, data=b"x")
        assert done.returncode != 0 and done.stderr.strip(), command


def test_one_word_names_a_daemon_elsewhere_for_every_command(make_daemon, tmp_path):
    daemon = make_daemon(nfs=True).start()
    daemon.put("file", b"content")

    def client(*words, **options):
        return cfs.cfsgate(*words, env={**os.environ, "CFSGATE_INSTANCE": daemon.state}, check=True, **options)

    assert daemon.mount in client("status").stdout
    assert client("cat", f"{daemon.mount}/file").stdout == "content"
    assert client("nfs", "cat", "file").stdout == "content"
    assert cfs.cfsgate("cat", "--instance", daemon.state, "file", check=True).stdout == "content"
    daemon.stop()
    assert client("cat", "file").stdout == "content"  # of the files
    client("check")
    done = cfs.cfsgate("status", "--instance", str(tmp_path))
    assert done.returncode == 3 and str(tmp_path) in done.stderr  # and not the usual one


def test_a_command_without_a_daemon_says_so(make_daemon):
    daemon = make_daemon()
    done = daemon.client("status", check=False)
    assert done.returncode != 0
    assert daemon.control in done.stderr


# --- When it hangs ---

def test_abort_frees_a_process_that_waits_for_a_stopped_daemon(make_daemon):
    daemon = make_daemon().start()
    cfs.write(daemon.path("f"), b"x")
    with cfs.stopped(daemon):
        victims = cfs.Children()
        pids = [victims.start(cfs.errno_of, os.mkdir, daemon.path("new")),
                victims.start(cfs.errno_of, os.open, daemon.path("f"), os.O_RDONLY)]
        cfs.wait_for(lambda: all(cfs.process_state(pid) in ("S", "D") for pid in pids), "they wait")
        time.sleep(0.2)  # so that the requests have left
        done = cfs.cfsgate("abort", "--mount", daemon.mount, timeout=20)
        assert done.returncode == 0, done.stderr
        answers = victims.results(5)
        assert set(answers) <= {"ECONNABORTED", "ENOTCONN", "EIO"}, answers
    cfs.wait_for(lambda: not daemon.alive(), "the daemon without a mount ends", 15)
    daemon.kill()
    daemon.start()
    assert cfs.read(daemon.path("f")) == b"x"
    daemon.stop()


def test_abort_of_what_is_not_ours_is_refused(make_daemon):
    daemon = make_daemon()
    done = cfs.cfsgate("abort", "--mount", daemon.mount)
    assert done.returncode != 0
    assert daemon.mount in done.stderr


def test_systemd_is_told_of_the_start_and_that_the_mount_answers(make_daemon, tmp_path):
    address = str(tmp_path / "notify")
    # A probe is a program, and has a quarter of that; with a sanitizer its start takes long.
    seconds = 8.0 if cfs.sanitized() else 0.6
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as service:
        service.bind(address)
        service.settimeout(10)
        daemon = make_daemon(environment={"NOTIFY_SOCKET": address,
                                          "WATCHDOG_USEC": str(int(seconds * 1e6))})
        daemon.spawn()
        messages = []

        def came(word):
            while select.select([service], [], [], 0)[0]:
                messages.append(service.recv(4096).decode())
            return any(word in message for message in messages)

        cfs.wait_for(lambda: came("READY=1"), "READY=1", 60)
        cfs.wait_for(lambda: came("WATCHDOG=1"), "WATCHDOG=1", 60)
        messages.clear()
        cfs.wait_for(lambda: came("WATCHDOG=1"), "it comes again", 60)
        with cfs.stopped(daemon):
            came("")
            messages.clear()
            time.sleep(2.5 * seconds)  # more than two intervals: that nothing comes is the subject
            assert not came("WATCHDOG=1")
        cfs.wait_for(lambda: came("WATCHDOG=1"), "it comes again when the daemon goes on", 60)
        daemon.stop()
        assert came("STOPPING=1")


FAILED_PROBE = "mount is not responding"


@pytest.mark.without_sanitizers("a probe is a program, whose start takes long with a sanitizer")
def test_a_single_probe_that_fails_does_not_cost_the_daemon_its_life(make_daemon, tmp_path):
    address, seconds = str(tmp_path / "notify"), 20
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as service:
        service.bind(address)
        service.setblocking(False)
        daemon = make_daemon(environment={"NOTIFY_SOCKET": address, "WATCHDOG_USEC": str(seconds * 1000000)}).start()

        def came():
            messages = []
            with contextlib.suppress(BlockingIOError):
                while True:
                    messages.append(service.recv(4096))
            return b"WATCHDOG=1" in messages

        cfs.wait_for(came, "WATCHDOG=1", 20)
        # A probe is a program, and with so small a stack none can run.
        failures = daemon.log().count(FAILED_PROBE)
        before = resource.prlimit(daemon.pid, resource.RLIMIT_STACK)
        resource.prlimit(daemon.pid, resource.RLIMIT_STACK, (4096, before[1]))
        cfs.wait_for(lambda: daemon.log().count(FAILED_PROBE) > failures, "a probe fails", 30)
        resource.prlimit(daemon.pid, resource.RLIMIT_STACK, before)
        # Not only after another half of the interval, of which half and more is over.
        cfs.wait_for(came, "WATCHDOG=1 in time", 0.45 * seconds)
        daemon.stop()


def test_systemd_keeps_the_tree_open_for_the_next_process(make_daemon, tmp_path):
    """Played: what the daemon gives away it gets at its next start, as systemd does it."""
    address = str(tmp_path / "notify")
    kept = []

    def take_in(service):
        while select.select([service], [], [], 0)[0]:
            text, descriptors, _, _ = socket.recv_fds(service, 4096, 4)
            if {"FDSTOREREMOVE=1", "FDNAME=tree.mdb"} <= set(text.decode().splitlines()):
                while kept:
                    os.close(kept.pop())
            if {"FDSTORE=1", "FDNAME=tree.mdb"} <= set(text.decode().splitlines()):
                kept.extend(descriptors)

    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as service:
        service.bind(address)
        daemon = make_daemon(environment={"NOTIFY_SOCKET": address}).start()
        for how, expected in (("kill", "resumed"), ("kill", "resumed"), ("stop", "clean")):
            cfs.write(daemon.path("f"), how.encode())
            take_in(service)
            assert [os.readlink(f"/proc/self/fd/{fd}") for fd in kept] == [f"{daemon.state}/tree.mdb"]
            getattr(daemon, how)()
            take_in(service)
            daemon.kept = kept.pop() if kept else None
            assert (daemon.kept is None) == (how == "stop"), "after a stop its disk can be unmounted"
            daemon.start()
            assert daemon.status()["store"]["start"] == expected
            assert cfs.read(daemon.path("f")) == how.encode()
        take_in(service)  # or the daemon would wait for room in the socket
        daemon.stop()


def test_an_idle_daemon_writes_nothing(make_daemon):
    with make_daemon() as daemon:
        os.mkdir(daemon.path("d"))
        cfs.write(daemon.path("d/f"), b"x")

        def written():
            with open(f"/proc/{daemon.pid}/io") as file:
                return dict(line.split(": ") for line in file.read().splitlines())["wchar"]

        def quiet():
            before = written()
            time.sleep(1.5)  # that nothing happens for a while is the subject
            return written() == before

        cfs.wait_for(quiet, "nothing is written", 15)


def test_it_stands_a_long_path(make_daemon):
    with make_daemon() as daemon:
        path = daemon.mount
        for _ in range(40):
            path = os.path.join(path, "d" * 90)
            os.mkdir(path)
        cfs.write(os.path.join(path, "f"), b"deep")
        assert cfs.read(os.path.join(path, "f")) == b"deep"


def test_it_stands_a_deep_path_over_the_limit(make_daemon):
    """Relative to an open directory a path may grow without limit; the tree's ends at 4096."""
    with make_daemon() as daemon:
        fd = os.open(daemon.mount, os.O_RDONLY)
        made = 0
        try:
            while made < 60:
                os.mkdir("d" * 100, dir_fd=fd)
                made += 1
                deeper = os.open("d" * 100, os.O_RDONLY, dir_fd=fd)
                os.close(fd)
                fd = deeper
        except OSError as error:
            assert error.errno == errno.ENAMETOOLONG
        finally:
            os.close(fd)
        assert 35 <= made < 45, made


@pytest.mark.without_sanitizers("a sanitizer's memory cannot be locked")
def test_an_exporting_daemon_needs_no_memory_to_free_memory(make_daemon):
    """A loopback mount writes its pages back to the daemon when memory is short."""
    daemon = make_daemon(nfs=True)
    try:
        daemon.start()
        with open(f"/proc/{daemon.process.pid}/status") as status:
            about = dict(line.split(":", 1) for line in status)
        effective = int(about["CapEff"], 16)
        if effective & 1 << 14:  # CAP_IPC_LOCK
            assert int(about["VmLck"].split()[0]) > 1024, about["VmLck"]
        if effective & 1 << 24:  # CAP_SYS_RESOURCE
            with open(f"/proc/{daemon.process.pid}/stat") as stat:
                flags = int(stat.read().rsplit(")", 1)[1].split()[6])
            assert flags & 0x00080000, f"{flags:#x}: PF_MEMALLOC_NOIO"
    finally:
        daemon.stop()
