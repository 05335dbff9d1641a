# SPDX-License-Identifier: Apache-2.0
"""Host files in a backup, and a backup as the source of show, diff, checkout and restore."""
import bz2
import concurrent.futures
import contextlib
import gzip
import hashlib
import itertools
import json
import lzma
import os
import pathlib
import shutil
import sqlite3
import stat
import struct

import pytest

import cfs

SAMPLE = pathlib.Path(cfs.HERE).parent / "data/formats/host-files-1"
AUTHKEY = "etc/corosync/authkey"


def run(*words, code=0):
    done = cfs.cfsgate(*words)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def entries(root):
    """The mode, owner and content of everything below `root`."""
    def describe(path):
        info = path.lstat()
        content = (os.readlink(path) if path.is_symlink() else
                   path.read_bytes() if path.is_file() else None)
        return info.st_mode, info.st_uid, info.st_gid, content
    return {str(path.relative_to(root)): describe(path) for path in root.rglob("*")}


@pytest.fixture
def host(tmp_path):
    """The root directory from which SAMPLE was made."""
    root = tmp_path / "host"
    for path, mode in ((AUTHKEY, 0o400), ("etc/corosync/qdevice/key\x1b.db", 0o640),
                       ("etc/ssh/ssh_host_rsa_key", 0o600), ("etc/hosts", 0o644)):
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).parent.chmod(0o755)
        (root / path).write_text(f"test data in {path}")
        (root / path).chmod(mode)
    (root / "etc/corosync/link").symlink_to("/etc/shadow")
    (root / "etc/corosync/qdevice").chmod(0o750)
    os.chown(root / "etc/corosync/qdevice/key\x1b.db", 12, 34)
    return root


@pytest.fixture
def target(tmp_path):
    (tmp_path / "target").mkdir()
    return tmp_path / "target"


def install(target, *words, backup=SAMPLE, code=0):
    return run("recover", "--host-root", target, "--install", *words, backup, code=code)


def test_host_files_keep_their_owners_and_modes(daemon, host, tmp_path):
    daemon.client("backup", "--host-root", host, tmp_path / "backup")
    for backup in (tmp_path / "backup", SAMPLE):
        listing = run("recover", "--list", backup)
        assert "/etc/corosync/link -> /etc/shadow" in listing and "key\\x1b.db" in listing
        copy = tmp_path / f"{backup.name}.files"
        run("recover", "--extract", copy, backup)
        assert entries(copy) == entries(host)
        assert stat.S_IMODE(copy.stat().st_mode) == 0o700
        run("recover", "--extract", copy, backup, code=1)


def test_only_what_is_asked_for_is_installed(target):
    install(target, f"/{AUTHKEY}")
    assert set(entries(target)) == {"etc", "etc/corosync", AUTHKEY}
    assert "already match" in install(target, f"/{AUTHKEY}")
    (target / AUTHKEY).write_text("newer")
    before = entries(target)
    assert "--overwrite" in install(target, "/etc", code=1)
    assert "has no /etc/fstab" in install(target, "/etc/hosts", "--install", "/etc/fstab", code=1)
    install(target, "/etc/../etc", code=2)
    assert entries(target) == before
    install(target, "/etc/corosync", "--overwrite")
    assert (target / AUTHKEY).read_text() == f"test data in {AUTHKEY}"


def test_no_link_in_the_target_is_followed(target, tmp_path):
    outside = tmp_path / "outside"
    outside.mkdir()
    (target / "etc").mkdir()
    (target / "etc/corosync").symlink_to(outside)
    (target / "etc/hosts").symlink_to(outside / "hosts")
    install(target, f"/{AUTHKEY}", "--overwrite", code=1)
    install(target, "/etc/hosts", code=1)
    install(target, "/etc/hosts", "--overwrite")
    assert not entries(outside) and not (target / "etc/hosts").is_symlink()


@pytest.mark.parametrize("path", [b"/../../escaped-from-target", b"etc/ssh/ssh_host_rsa_key_",
                                  b"/etc/corosync/link/through"])
def test_a_path_that_leaves_the_target_is_refused(tmp_path, path):
    original = b"/etc/ssh/ssh_host_rsa_key"
    length = struct.pack("<I", len(original))
    body = SAMPLE.read_bytes()[:-32].replace(length + original, length + path[:len(original)])
    (tmp_path / "backup").write_bytes(body + hashlib.sha256(body).digest())
    assert "invalid host file" in run("recover", "--extract", tmp_path / "out", tmp_path / "backup",
                                      code=1)
    assert os.listdir(tmp_path) == ["backup"]


def test_what_cannot_be_read_is_reported(daemon, host, tmp_path):
    os.mkfifo(host / "etc/hostname")
    (host / "added").write_text("added")
    config = tmp_path / "cfsgate.conf"
    config.write_text("[backup]\ninclude = /added\ninclude = /mistyped\n")
    backup = tmp_path / "backup"
    for words in (["backup", "--config", config, "--control", daemon.control, "--host-root", host],
                  ["backup", "--check"], ["recover", "--list"]):
        text = run(*words, backup, code=5)
        assert "/etc/hostname: not a regular file" in text and "/mistyped" in text
    assert " /added\n" in text


def test_the_store_of_another_host_gets_no_files_of_this_one(tmp_path):
    run("recover", "--state", tmp_path / "state", SAMPLE)
    made = run("backup", "--json", "--state", tmp_path / "state", tmp_path / "backup")
    assert json.loads(made)["host_files"] == 0


@pytest.mark.parametrize("encrypted", [False, True])
def test_a_backup_is_a_source(make_daemon, tmp_path, encrypted):
    daemon = make_daemon().start()
    os.mkdir(daemon.path("d"))
    cfs.write(daemon.path("d/file"), b"old\n")
    source = ["--from", tmp_path / "backup"]
    if encrypted:
        key, certificate = tmp_path / "key", tmp_path / "certificate"
        cfs.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=backups",
                "-keyout", key, "-out", certificate, check=True)
        daemon.client("backup-job", "--certificate", certificate, "--command", f"cat >{source[1]}")
        assert "--key" in run("show", *source, "d/file", code=1)
        source += ["--key", key]
    else:
        daemon.client("backup", source[1])
    cfs.write(daemon.path("d/file"), b"new\n")
    cfs.write(daemon.path("later"), b"kept\n")

    assert run("show", *source, "d/file") == "old\n"
    assert " d/\n" in run("show", *source, "/") and "file" not in run("show", *source, "/")
    run("show", *source, "later", code=1)
    run("checkout", *source, tmp_path / "checkout")
    assert (tmp_path / "checkout/d/file").read_text() == "old\n"
    assert daemon.client("diff", *source, "d/file").stdout.splitlines()[-2:] == ["-old", "+new"]
    assert "restored the backup" in daemon.client("restore", *source, "d/file").stdout
    assert daemon.client("diff", "--names", *source, "/").stdout == "later: nothing -> file\n"


@pytest.mark.parametrize("command", [["export"], ["checkout", "then"]])
def test_diff_and_restore_read_a_database_and_a_directory(make_daemon, tmp_path, command):
    daemon = make_daemon().start()
    daemon.put("file", b"old\n")
    daemon.request("snapshot-create", name="then")
    daemon.client(*command, tmp_path / "copy")
    daemon.put("file", b"new\n")
    daemon.put("later", b"new\n")
    source = ["--from", tmp_path / "copy"]
    assert daemon.client("diff", *source, "file").stdout.splitlines()[-2:] == ["-old", "+new"]
    daemon.client("restore", *source, "file")
    assert daemon.client("diff", "--names", *source, "/").stdout == "later: nothing -> file\n"
    daemon.client("restore", *source)
    daemon.client("diff", "--exit-code", *source, "/")


def test_a_copy_of_a_database_is_read_with_its_wal_and_not_changed(make_daemon, tmp_path, target):
    daemon = make_daemon().start()
    cfs.make_database(target / "config.db",
                      [(2, 0, 4, "nodes", None), (3, 2, 4, "pve1", None), (4, 0, 8, "f", b"old")])
    with contextlib.closing(sqlite3.connect(target / "config.db", isolation_level=None)) as writer:
        writer.execute("PRAGMA journal_mode=WAL")
        writer.execute("UPDATE tree SET data = ? WHERE name = 'f'", (b"new",))
        copy = shutil.copytree(target, tmp_path / "copy")
    before = entries(copy)
    source = ["--from", copy / "config.db"]
    assert "restored the database of 2023-11-" in daemon.client("restore", *source, "f").stdout
    assert daemon.get("f") == b"new" and run("show", *source, "f") == "new"
    assert entries(copy) == before

    os.truncate(copy / "config.db-wal", 1000)
    cut = daemon.client("restore", *source, "f", check=False)
    assert cut.returncode == 1 and "to 32 bytes" in cut.stderr and daemon.get("f") == b"new"
    os.unlink(copy / "config.db-wal")
    assert "lacks the latest changes" in daemon.client("restore", *source, "f").stderr


FRAME_BYTES = 24 + 4096


def frame_at(number):
    return 32 + number * FRAME_BYTES


@pytest.fixture
def reused_wal(tmp_path, target):
    """The WAL of a copy whose file "f" holds "3". It has three transactions of one frame each, and
    then seven frames of the previous generation."""
    cfs.make_database(target / "config.db", [(2, 0, 8, "f", b"old")])
    with contextlib.closing(sqlite3.connect(target / "config.db", isolation_level=None)) as writer:
        writer.execute("PRAGMA journal_mode=WAL")
        for contents in ("abcdefghij", "123"):
            writer.execute("PRAGMA wal_checkpoint(RESTART)")
            for content in contents:
                writer.execute("UPDATE tree SET data = ? WHERE name = 'f'", (content.encode(),))
        wal = shutil.copytree(target, tmp_path / "copy") / "config.db-wal"
    assert wal.stat().st_size == frame_at(10)
    return wal


@pytest.mark.parametrize("size", [frame_at(10), frame_at(3), frame_at(3) + 100, frame_at(8) + 1])
def test_frames_of_an_earlier_generation_are_no_damage(reused_wal, size):
    os.truncate(reused_wal, size)
    assert run("show", "--from", reused_wal.with_name("config.db"), "f") == "3"


def test_the_frames_of_an_unfinished_transaction_are_no_damage(tmp_path, target):
    """A killed writer leaves them, and they stay behind the transactions of the next one."""
    database, wal = target / "config.db", target / "config.db-wal"
    cfs.make_database(database, [(2, 0, 8, "f", b"old")])
    with contextlib.closing(sqlite3.connect(database, isolation_level=None)) as writer:
        writer.executescript("""PRAGMA journal_mode=WAL; PRAGMA cache_size=1;
            UPDATE tree SET data = CAST('1' AS BLOB) WHERE name = 'f';
            BEGIN; UPDATE tree SET data = zeroblob(200000) WHERE name = 'f';""")
        assert wal.stat().st_size > frame_at(10)
        killed = shutil.copytree(target, tmp_path / "killed")
        writer.execute("ROLLBACK")
        writer.execute("UPDATE tree SET data = ? WHERE name = 'f'", (b"2",))
        assert run("show", "--from", shutil.copytree(target, tmp_path / "next") / database.name,
                   "f") == "2"
    for size in (None, frame_at(5) + 24):
        if size:
            os.truncate(killed / wal.name, size)
        assert run("show", "--from", killed / database.name, "f") == "1"
    os.truncate(killed / wal.name, frame_at(4) + 2000)
    assert "incomplete" in run("show", "--from", killed / database.name, "f", code=1)


def test_a_wal_beside_a_link_is_not_ignored(reused_wal, tmp_path):
    (tmp_path / "link").symlink_to(reused_wal.with_name("config.db"))
    reused_wal.rename(tmp_path / "link-wal")
    assert "its log must be" in run("show", "--from", tmp_path / "link", "f", code=1)


def flipped(offset):
    return lambda wal: wal[:offset] + bytes([wal[offset] ^ 1]) + wal[offset + 1:]


def replaced_frame(number, source):
    return lambda wal: wal[:frame_at(number)] + source(wal) + wal[frame_at(number + 1):]


@pytest.mark.parametrize("damage, intact", [
    pytest.param(flipped(17), 0, id="header"),
    pytest.param(flipped(frame_at(1) + 2000), frame_at(1), id="page"),
    pytest.param(flipped(frame_at(2) + 2000), frame_at(2), id="last page"),
    pytest.param(flipped(frame_at(2) + 11), frame_at(2), id="last salt"),
    pytest.param(replaced_frame(2, lambda _: bytes(FRAME_BYTES)), frame_at(2), id="zeros"),
    pytest.param(replaced_frame(1, lambda wal: wal[frame_at(9):]), frame_at(1), id="lost write"),
    pytest.param(lambda wal: wal[:frame_at(2) + 5], frame_at(2), id="cut frame header"),
    pytest.param(lambda wal: wal[:frame_at(2) + 2000], frame_at(2), id="cut page")])
def test_a_damaged_wal_is_refused_until_it_is_truncated(reused_wal, tmp_path, damage, intact):
    reused_wal.write_bytes(damage(reused_wal.read_bytes()))
    link = tmp_path / "link"
    link.symlink_to(reused_wal.with_name("config.db"))
    for words in (("show", "--from", link, "f"), ("import", link, "--state", tmp_path / "state")):
        assert f"to {intact} bytes" in run(*words, code=1)
    os.truncate(reused_wal, intact)
    shown = cfs.cfsgate("show", "--from", link, "f", check=True).stdout
    assert shown == {0: "j", frame_at(1): "1", frame_at(2): "2"}[intact]


def test_a_damaged_wal_is_refused_while_a_copy_overwrites_it(reused_wal):
    late, early = (flipped(frame_at(number) + 2000)(reused_wal.read_bytes()) for number in (2, 1))
    reused_wal.write_bytes(late)
    database = reused_wal.with_name("config.db")
    with concurrent.futures.ThreadPoolExecutor() as pool, open(reused_wal, "r+b") as copy:
        for _ in range(8):
            shown = pool.submit(run, "show", "--from", database, "f", code=1)
            for content in itertools.cycle((early, late)):
                os.pwrite(copy.fileno(), content, 0)
                if concurrent.futures.wait([shown], timeout=0.01).done:
                    break
            assert "corrupt or incomplete" in shown.result()


def test_a_file_that_is_no_backup_is_identified(tmp_path):
    database = SAMPLE.parent.parent / "pmxcfs-9.1.6/config.db"
    with contextlib.closing(sqlite3.connect(shutil.copy(database, tmp_path))) as connection:
        dump = "\n".join(connection.iterdump()).encode()
    archive = pathlib.Path(shutil.make_archive(tmp_path / "archive", "tar", database.parent))
    for content, hint in [*((module.compress(dump), "compressed") for module in (gzip, bz2, lzma)),
                          (archive.read_bytes(), "tar archive"), (dump, "SQL dump"),
                          (b"", "empty"), (b"text", "format is unknown")]:
        (tmp_path / "file").write_bytes(content)
        assert hint in run("show", "--from", tmp_path / "file", "f", code=1)
    assert "restore --from" in run("backup", "--check", database, code=1)


@pytest.mark.parametrize("name", ["qemu-server", "lxc", "openvz"])
def test_export_and_check_name_a_file_with_which_pmxcfs_cannot_start(make_daemon, tmp_path, name):
    daemon = make_daemon().start()
    for directory in ("nodes/n2/sub", "nodes/no_node"):
        os.makedirs(daemon.path(directory))
        daemon.put(f"{directory}/{name}", b"harmless")
    daemon.client("export", tmp_path / "valid.db")
    daemon.put(f"nodes/n2/{name}", b"memory: 32\n")
    for file in (tmp_path / "running.db", tmp_path / "stopped.db"):
        done = daemon.client("export", file, check=False)
        assert done.returncode == 5 and f"nodes/n2/{name}: " in done.stderr and file.exists()
        notes = json.loads(daemon.client("check", "--json").stdout)["notes"]
        assert [note["where"] for note in notes] == [f"nodes/n2/{name}"]
        if file.name == "running.db":
            daemon.stop()


def test_an_unusable_database_or_directory_changes_nothing(make_daemon, tmp_path):
    daemon = make_daemon().start()
    database = (SAMPLE.parent.parent / "pmxcfs-9.1.6/config.db").read_bytes()
    (tmp_path / "truncated").write_bytes(database[:len(database) // 2])
    cfs.make_database(tmp_path / "empty", [])
    cfs.make_database(tmp_path / "other", [(2, 0, 4, "nodes", None), (3, 2, 4, "other", None)])
    (tmp_path / ("deep/" * 130)).mkdir(parents=True)
    checksum = daemon.checksum()
    for name, error in (("truncated", "malformed"), ("empty", "database is empty"),
                        ("other", "--foreign"), ("deep", "128 levels")):
        for command in (["restore", "--force"], ["diff", "/"]):
            done = daemon.client(*command, "--from", tmp_path / name, check=False)
            assert done.returncode == 1 and error in done.stderr, done.stderr
    assert daemon.checksum() == checksum
    daemon.client("restore", "--foreign", "--from", tmp_path / "other", "nodes/other")
    assert os.path.isdir(daemon.path("nodes/other"))


def test_a_corrupt_or_foreign_backup_changes_nothing(daemon, tmp_path):
    (tmp_path / "corrupt").write_bytes(SAMPLE.read_bytes()[:-1])
    checksum = daemon.checksum()
    for backup, error in ((tmp_path / "corrupt", "checksum mismatch"), (SAMPLE, "--foreign")):
        for command in ("restore", "diff"):
            done = daemon.client(command, "--from", backup, "storage.cfg", check=False)
            assert done.returncode == 1 and error in done.stderr, done.stderr
    assert daemon.checksum() == checksum
    daemon.client("restore", "--foreign", "--from", SAMPLE, "storage.cfg")
    assert cfs.read(daemon.path("storage.cfg")) == b"dir: local\n"


def test_the_directory_of_the_backups_is_not_restored(daemon, tmp_path):
    os.mkdir(daemon.path("nodes"))
    daemon.client("backup", tmp_path / "n1.backup")
    done = daemon.client("restore", "--yes", "--from", tmp_path, check=False)
    assert done.returncode == 1 and "would delete all guests" in done.stderr
    assert not os.path.exists(daemon.path("n1.backup"))
