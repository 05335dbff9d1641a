# SPDX-License-Identifier: Apache-2.0
"""Input as people type it: configuration, paths, times, pasted tokens, sizes and odd names."""
import base64
import datetime
import json
import os
import pty
import resource
import subprocess

import pytest

import cfs

CLUSTER = b"totem {\n cluster_name: lab\n config_version: 1\n}\n"


def client(daemon, *words, **options):
    """Runs `cfsgate` with a mount point that ends in a slash, as shell completion leaves it."""
    return cfs.cfsgate(*words, "--control", daemon.control, "--mount", daemon.mount + "/",
                       **options)


def nfs_client(daemon, *words, **options):
    address, = (text for text in daemon.status()["nfs"]["addresses"] if text.startswith("127."))
    config = f"{daemon.base}/client.conf"
    cfs.write(config, f"mount = {daemon.mount}\nnfs-port = {address.split(':')[1]}\n".encode())
    return cfs.cfsgate("nfs", *words, "--config", config, **options)


def test_daemon_and_client_read_the_same_configuration(make_daemon):
    daemon = make_daemon()
    config = f"{daemon.base}/cfsgate.conf"
    cfs.write(config, f'\ufeff# comment\r\nstate = "{daemon.state}" # store\r\n'
                      f"control = '{daemon.control}'\r\n9p = No\r\n".encode())
    command = daemon.command()
    for option in ("--state", "--control"):
        del command[command.index(option):command.index(option) + 2]
    daemon.command = lambda name=None: [*command, "--config", config]
    daemon.start()
    cfs.cfsgate("put", "--config", config, "file", data=b"content", check=True)
    assert not os.path.exists(f"{daemon.base}/9p")
    daemon.stop()
    assert cfs.cfsgate("cat", "--config", config, "file", check=True).stdout == "content"
    assert daemon.client("cat", "file").stdout == "content"


@pytest.mark.parametrize("line", ["deadline = soon", "nfs-rpcbind = maybe", "debug = perhaps",
                                  "export.allow = nonsense", "ack = rotation", "local ="])
def test_configuration_errors_name_file_line_and_key(make_daemon, line):
    daemon = make_daemon(local=False, nfs=True)
    config = f"{daemon.base}/cfsgate.conf"
    cluster = f"{daemon.base}/corosync.conf"
    cfs.write(cluster, CLUSTER)
    cfs.write(config, f"ack = delivery\n{line}\ncorosync-conf = {cluster}\n".encode())
    done = cfs.run(*daemon.command(), "--config", config, "--check-start")
    assert done.returncode == 1 and f"{config}:2: {line.split()[0]}: " in done.stderr


def empty_local(make_daemon, corosync_conf, **options):
    daemon = make_daemon(local=False, **options)
    cfs.write(f"{daemon.base}/cfsgate.conf", f"local =\ncorosync-conf = {corosync_conf}\n".encode())
    command = daemon.command()
    daemon.command = lambda name=None: [*command, "--config", f"{daemon.base}/cfsgate.conf"]
    return daemon


def test_an_empty_local_still_starts_with_debians_sample_corosync_conf(make_daemon, tmp_path):
    sample = tmp_path / "corosync.conf"
    sample.write_text("totem {\n cluster_name: debian\n}\nnodelist {\n node {\n name: node1\n"
                      " nodeid: 1\n ring0_addr: 127.0.0.1\n }\n}\n")
    assert empty_local(make_daemon, sample).start().status()["mode"] == "local"


def test_an_empty_local_does_not_return_a_separated_node_to_its_cluster(make_daemon, tmp_path):
    separated = make_daemon().start()
    separated.put("corosync.conf", CLUSTER)
    separated.stop()
    daemon = empty_local(make_daemon, tmp_path / "corosync.conf", state=separated.state)
    assert daemon.spawn().process.wait(30) == 255
    failures = [line for line in daemon.log().splitlines() if "critical" in line]
    assert any("local: missing value" in line for line in failures), daemon.log()
    assert not (tmp_path / "corosync.conf").exists()


def test_dot_paths_resolve_against_the_working_directory(daemon, folder):
    name = os.path.basename(folder)
    cfs.write(f"{folder}/token", b"secret")
    client(daemon, "snapshot", "create", "with-token", check=True)
    assert client(daemon, "cat", f"../{name}/token", cwd=folder).stdout == "secret"
    assert client(daemon, "cat", f"{folder}/token").stdout == "secret"
    assert "token" in client(daemon, "show", ".@with-token", cwd=folder).stdout
    assert client(daemon, "cat", f"../../{name}/token", cwd=folder).returncode == 1
    os.unlink(f"{folder}/token")
    client(daemon, "history", "purge", "./token", cwd=folder, check=True)
    assert "purged" in client(daemon, "show", f"{name}/token@with-token").stderr


@pytest.mark.parametrize("words", [["log"], ["history", "purge"], ["search", "text"]])
def test_a_path_that_never_existed_is_an_error(daemon, folder, words):
    cfs.write(f"{folder}/typo", b"")
    done = client(daemon, *words, "typo", cwd=folder)
    assert done.returncode == 1 and "cannot find 'typo'" in done.stderr
    assert "use './typo'" in done.stderr
    assert json.loads(client(daemon, *words, "--json", "typo", cwd=folder).stdout)["ok"] is False
    os.unlink(f"{folder}/typo")
    client(daemon, *words, f"{folder}/typo", check=True)


def test_mv_does_not_mix_the_two_kinds_of_relative_path(daemon, folder):
    cfs.write(f"{folder}/token.new", b"secret")
    done = client(daemon, "mv", "./token.new", "token", cwd=folder)
    assert done.returncode == 2 and "use './token'" in done.stderr
    client(daemon, "mv", "./token.new", "./token", cwd=folder, check=True)
    assert os.listdir(folder) == ["token"] and not os.path.exists(daemon.path("token"))


def test_the_nfs_client_resolves_dot_paths_like_the_other_commands(make_daemon):
    daemon = make_daemon(nfs=True).start()
    folder = daemon.path("folder")
    os.mkdir(folder)
    cfs.write(daemon.path("file"), b"root")
    nfs_client(daemon, "put", "./file", data=b"copy", cwd=folder, check=True)
    assert cfs.read(daemon.path("file")) == b"root"
    for path, content in (("./file", "copy"), ("../file", "root"), ("file", "root")):
        assert nfs_client(daemon, "cat", path, cwd=folder).stdout == content
    assert nfs_client(daemon, "cat", "./file", cwd="/").stdout == "root"
    assert nfs_client(daemon, "cat", "--export", "/etc/pve/folder", "./file",
                      cwd=folder).stdout == "copy"
    assert nfs_client(daemon, "mv", "./file", "moved", cwd=folder).returncode == 2
    nfs_client(daemon, "mv", "./file", "./moved", cwd=folder, check=True)
    nfs_client(daemon, "rm", "./moved", cwd=folder, check=True)
    assert (os.listdir(folder), cfs.read(daemon.path("file"))) == ([], b"root")


@pytest.mark.parametrize("command", [client, nfs_client])
def test_only_a_directory_can_have_a_trailing_slash(make_daemon, command):
    daemon = make_daemon(nfs=True).start()

    def run(line):
        return command(daemon, *line.split(), data=b"new").returncode

    os.makedirs(daemon.path("top/folder"))
    cfs.write(daemon.path("top/a"), b"a")
    cfs.write(daemon.path("top/b"), b"b")
    for line in ("put top/a/", "put top/a/.", "put top/missing/", "put top/folder/", "rm top/a/",
                 "mv top/a top/missing/", "mv top/a top/b/", "mv top/a top/folder/",
                 "mv top/a/ top/missing", "mv top/folder top/b/"):
        assert run(line) == 1, line
    assert run("mv top/folder/ top/moved/") == 0
    assert run("rm top/moved/") == 0
    assert cfs.names(daemon.path("top")) == ["a", "b"]
    assert [cfs.read(daemon.path(f"top/{name}")) for name in "ab"] == [b"a", b"b"]


def test_an_empty_time_is_no_limit(daemon, folder):
    unlimited = client(daemon, "log", folder, check=True).stdout
    assert client(daemon, "log", folder, "--since", "", "--until", "").stdout == unlimited != ""


def test_names_are_bytes(daemon, folder):
    path = os.fsdecode(os.fsencode(folder) + b"/caf\xe9")
    daemon.put(path, b"one")
    assert os.listdir(os.fsencode(folder)) == [b"caf\xe9"]
    then = daemon.status()["tree"]["version"]
    assert "caf\\xe9" in daemon.client("ls", folder).stdout
    assert "caf\\xe9" in daemon.client("log", path).stdout
    listed = json.loads(daemon.client("ls", folder, "--json").stdout)["entries"]
    assert listed == daemon.request("ls", path=os.path.basename(folder))["entries"]
    daemon.client("rm", path)
    daemon.client("restore", f"{path}@{then}")
    assert daemon.client("cat", path).stdout == "one"


def test_times(daemon, folder):
    hour_ago = datetime.datetime.now().astimezone() - datetime.timedelta(hours=1)
    for since in (hour_ago.isoformat(), "2 hours ago", "30min", "-1h", "yesterday"):
        assert "mkdir" in daemon.client("log", folder, "--since", since).stdout
    assert daemon.client("log", folder, "--until", "yesterday").stdout == ""
    done = daemon.client("restore", "--all", "--at", "2100-01-01", check=False)
    assert done.returncode == 2 and "is in the future" in done.stderr


def test_a_wrapped_token_is_read_at_enter(daemon):
    """The token exceeds a terminal's line buffer. The command then fails: there is no cluster."""
    key = base64.b64encode(bytes(3000)).decode()
    token = f"cfsgate-witness:127.0.0.1,test,{key},{key}."
    keyboard, terminal = pty.openpty()
    command = [cfs.program("cfsgate"), "cluster", "qdevice-setup", "-", "--dry-run",
               "--control", daemon.control, "--state", daemon.state, "--mount", daemon.mount,
               "--corosync-conf", f"{daemon.base}/missing"]
    with subprocess.Popen(command, stdin=terminal, stderr=subprocess.PIPE, bufsize=0) as process:
        try:
            os.set_blocking(process.stderr.fileno(), False)
            cfs.wait_for(lambda: b"press Enter" in (process.stderr.read() or b""), "the prompt")
            os.write(keyboard, f"  {token[:80]} \n  {token[80:]} \n".encode())
            process.wait(30)
            pasted = process.stderr.read().decode()
        finally:
            process.kill()
            os.close(keyboard)
            os.close(terminal)
    clean = cfs.run(*command, data=token.encode())
    assert (process.returncode, pasted) == (clean.returncode, clean.stderr)
    assert process.returncode != 2, "a malformed token is a usage error"


@pytest.mark.parametrize("kind", ["zeros", "asn1", "backup"])
def test_a_huge_wrong_file_is_rejected_without_reading_it(daemon, tmp_path, kind):
    image = tmp_path / "image"
    if kind == "backup":
        daemon.client("backup", image)
    else:
        image.write_bytes(b"\x30\x84" if kind == "asn1" else b"")
    os.truncate(image, 8 << 30)

    def limit_memory():
        if not cfs.sanitized():
            resource.setrlimit(resource.RLIMIT_AS, (1 << 30, 1 << 30))

    for words in (["backup", "--check"], ["recover", "--state", tmp_path / "state"],
                  ["backup-job", "--directory", tmp_path, "--certificate"]):
        done = cfs.cfsgate(*words, image, preexec_fn=limit_memory)
        assert done.returncode == 1 and str(image) in done.stderr


def test_cat_prints_all_of_a_large_virtual_file(make_daemon):
    daemon = make_daemon(arguments=["--durability", "relaxed"])
    daemon.start()
    guests = daemon.path("nodes", "n" * 250, "qemu-server")
    os.makedirs(guests)
    for vmid in range(100, 3700):
        os.mknod(f"{guests}/{vmid}.conf")
    whole = cfs.read(daemon.path(".vmlist")).decode()
    assert len(whole) > 1 << 20
    assert len(daemon.client("cat", ".vmlist").stdout) == len(whole)


def test_log_streams_its_pages(make_daemon):
    daemon = make_daemon(arguments=["--durability", "relaxed"])
    daemon.start()
    with open(daemon.path("file"), "wb", buffering=0) as file:
        for _ in range(2500):
            file.write(b"x")
    records = json.loads(daemon.client("log", "-n", "2400", "--json").stdout)["records"]
    newest = records[0]["sequence"]
    assert [record["sequence"] for record in records] == list(range(newest, newest - 2400, -1))
    # A page overfills the pipe, so the client blocks before it requests the next page.
    command = [cfs.program("cfsgate"), "log", "-n", "2400", "--json", "--control", daemon.control]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        start = process.stdout.read(1)
        daemon.stop()
        partial = json.loads(start + process.stdout.read())
    assert (process.returncode, partial["ok"], len(partial["records"])) == (3, False, 1000)


def test_names_are_escaped_in_the_daemon_log(daemon, folder):
    path = f"{folder}/a\x1b[31m\nsecond line"
    cfs.write(path, b"content")
    os.unlink(path)
    client(daemon, "history", "purge", path.removeprefix(daemon.mount), check=True)
    assert "a\\x1b[31m\\x0asecond line" in daemon.log()
