# SPDX-License-Identifier: Apache-2.0
"""history, undo, checkout, try and the safeguards of restore, on a running daemon."""
import dataclasses
import fcntl
import json
import os
import pty
import re
import shlex
import shutil
import stat
import subprocess
import time

import pytest

import cfs
from harness import recordings, replay, undo_oracle
from ipc_client import Client

pytestmark = pytest.mark.ci

GUEST = "nodes/pve1/qemu-server/100.conf"
RECORDED_GUEST = "nodes/n1/qemu-server/100.conf"


@pytest.fixture
def daemon():
    with cfs.Daemon() as instance:
        for directory in ("ha", "priv/lock", "firewall", "nodes/pve1/qemu-server",
                          "nodes/pve2/qemu-server"):
            os.makedirs(instance.path(directory), exist_ok=True)
        yield instance


def command(daemon, *words):
    return [cfs.program("cfsgate"), *words, "--control", daemon.control, "--state", daemon.state,
            "--mount", daemon.mount]


def run(daemon, *words, code=0):
    done = subprocess.run(command(daemon, *words), capture_output=True, text=True, timeout=60,
                          stdin=subprocess.DEVNULL, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def save(daemon, path, text):
    cfs.replace(daemon.path(path), text.encode())


def text(daemon, path):
    return daemon.get(path).decode()


def exists(daemon, path):
    return daemon.client("ls", path, check=False).returncode == 0


def edits(daemon, *words):
    return [(edit["what"], edit["path"])
            for edit in json.loads(run(daemon, "history", "--json", *words))["edits"]]


def on_terminal(daemon, *words, typed="", environment=None):
    """Returns the exit code and everything that the terminal showed."""
    outer, inner = pty.openpty()
    with subprocess.Popen(command(daemon, *words), stdin=inner, stdout=inner, stderr=inner,
                          env={**os.environ, "TERM": "xterm", **(environment or {})}) as process:
        os.close(inner)
        os.write(outer, typed.encode())
        shown = b""
        with pytest.raises(OSError):
            while True:
                shown += os.read(outer, 65536)
    os.close(outer)
    return process.returncode, shown.decode()


# --- history, diff and undo ---

def test_an_edit_among_heartbeats_is_found_and_undone(daemon):
    save(daemon, "storage.cfg", "good\n")
    save(daemon, "storage.cfg", "bad\n")
    for beat in range(60):
        save(daemon, "nodes/pve1/lrm_status", str(beat))
    assert edits(daemon, "-n", "2") == [("modify", "storage.cfg"), ("create", "storage.cfg")]
    assert "-good\n+bad\n" in run(daemon, "history", "-p", "storage.cfg")
    assert run(daemon, "diff", "storage.cfg").endswith("-good\n+bad\n")
    assert "would undo edit" in run(daemon, "undo", "storage.cfg", "--dry-run")
    assert text(daemon, "storage.cfg") == "bad\n"
    run(daemon, "undo", "storage.cfg")
    assert text(daemon, "storage.cfg") == "good\n"
    run(daemon, "undo", "storage.cfg")
    assert text(daemon, "storage.cfg") == "bad\n"


def test_a_deletion_is_undone(daemon):
    save(daemon, "firewall/cluster.fw", "rules\n")
    shutil.rmtree(daemon.path("firewall"))
    run(daemon, "undo", "firewall")
    assert text(daemon, "firewall/cluster.fw") == "rules\n"


def test_a_guest_is_followed_and_its_two_saves_are_one_edit():
    create, change = map(recordings.load, ("qm-create", "qm-set-one-option"))
    moved = RECORDED_GUEST.replace("n1", "n2")
    with replay.daemon_before(create) as daemon:
        for recording in (create, change):
            replay.play(recording, daemon.mount)
        os.rename(daemon.path(RECORDED_GUEST), daemon.path(moved))
        assert edits(daemon, "--guest", "100") == [("move", moved), ("modify", RECORDED_GUEST),
                                                   ("create", RECORDED_GUEST)]
        run(daemon, "undo", moved)
        assert daemon.get(RECORDED_GUEST) == change.after[RECORDED_GUEST]
        assert not exists(daemon, moved)


def test_a_deleted_guest_comes_back_on_the_node_it_had_moved_to(daemon):
    moved = GUEST.replace("pve1", "pve2")
    daemon.put(GUEST, b"memory: 32\n")
    run(daemon, "snapshot", "create", "before")
    os.rename(daemon.path(GUEST), daemon.path(moved))
    os.unlink(daemon.path(moved))
    run(daemon, "restore", GUEST + "@before")
    assert daemon.get(moved) == b"memory: 32\n"
    assert not exists(daemon, GUEST)


@pytest.fixture
def after_qm_set():
    recording = recordings.load("qm-set-stopped")
    with replay.daemon_before(recording) as daemon:
        replay.play(recording, daemon.mount)
        yield daemon, recording


def test_undo_reverts_all_options_of_one_qm_set(after_qm_set):
    daemon, recording = after_qm_set
    step = [record["version"] for record in daemon.request("log", path=RECORDED_GUEST)["records"]
            if record["what"] == "rename"][1]
    assert "no edit ends with that change" in run(daemon, "undo", "--edit", str(step), code=1)
    run(daemon, "undo", RECORDED_GUEST)
    assert daemon.get(RECORDED_GUEST) == recording.before[RECORDED_GUEST]


@pytest.mark.parametrize("words, said", [
    (("history", "typo.cfg"), "cannot find 'typo.cfg'"),
    (("history", "--guest", "7"), "guest 7 has no edit"),
    (("history", "ha/manager_status"), "runtime state"),
    (("undo", "typo.cfg"), "has no edit"),
    (("confirm",), "no trial is pending")])
def test_errors_name_the_cause(daemon, words, said):
    assert said in run(daemon, *words, code=1)


def test_a_creation_is_undone_and_that_undo_too(daemon):
    save(daemon, "new.cfg", "new\n")
    run(daemon, "undo", "new.cfg")
    assert not exists(daemon, "new.cfg")
    run(daemon, "undo", "new.cfg")
    assert text(daemon, "new.cfg") == "new\n"


def test_undo_refuses_what_the_administrator_cannot_have_meant(daemon):
    elsewhere = GUEST.replace("pve1", "pve2")
    for content in ("cores: 1\n", "cores: 2\n", "cores: 2\nlock: backup\n"):
        save(daemon, elsewhere, content)
    assert "guest 100 (locked)" in run(daemon, "undo", elsewhere, code=1)
    os.unlink(daemon.path(elsewhere))
    assert "cfsgate undo --guest 100" in run(daemon, "undo", GUEST, code=1)


def test_a_scripted_migration_is_one_edit(daemon):
    moved = GUEST.replace("pve1", "pve2")
    save(daemon, GUEST, "cores: 1\n")
    cfs.run("sh", "-ec", r'printf "cores: 1\nlock: migrate\n" >$0.tmp.5; mv $0.tmp.5 $0; mv $0 $1; '
            'echo "cores: 1" >$1.tmp.6; mv $1.tmp.6 $1', daemon.path(GUEST), daemon.path(moved),
            check=True)
    assert edits(daemon, "--guest", "100") == [("move", moved), ("create", GUEST)]
    assert "qm migrate 100 pve1" in run(daemon, "undo", "--guest", "100", code=1)
    # relocate would shut the guest down.
    save(daemon, "ha/resources.cfg", "vm: 100\n")
    assert "ha-manager migrate vm:100 pve1" in run(daemon, "undo", "--guest", "100", code=1)


def test_undo_reverts_a_key_with_the_certificate_written_before_it(daemon):
    pair = ("nodes/pve1/pveproxy-ssl.pem", "nodes/pve1/pveproxy-ssl.key")
    for content in ("old", "new"):
        for path in pair:
            save(daemon, path, content)
    run(daemon, "undo", pair[1])
    assert [text(daemon, path) for path in pair] == ["old", "old"]


def save_each(daemon, *saves):
    """Makes one edit for each (path, text), after a pause that sets them apart from earlier ones.
    Returns their versions."""
    undo_oracle.await_isolation(daemon)
    script = "".join(f"echo {content} >{daemon.path(path)}\n" for path, content in saves)
    cfs.run("bash", "-ec", script, check=True)
    listed = daemon.request("history", count=len(saves))["edits"]
    return [edit["version"] for edit in reversed(listed)]


def test_undo_names_its_neighbors_and_offers_to_undo_them(daemon):
    first, second, own, _, last = save_each(
        daemon, ("a", "1"), ("a", "2"), ("b", "3"), ("authkey.pub", "routine"), ("c", "4"))
    preview = daemon.client("undo", "b", "--dry-run", "--json")
    assert f"cfsgate undo --edit {last},{own},{second},{first} --control" in preview.stderr
    save_each(daemon, ("later", "5"))

    done = daemon.client("undo", "b", "--json", "--plan", json.loads(preview.stdout)["plan"])
    assert [(edit["version"], edit["by"]["program"], edit["files"])
            for edit in json.loads(done.stdout)["neighbors"]["edits"]] == [
        (version, "bash", [{"what": what, "path": path}]) for version, what, path in
        ((last, "create", "c"), (second, "modify", "a"), (first, "create", "a"))]
    assert re.search(rf"{second} .*bash +modify +a\n", done.stderr)
    rest = cfs.cfsgate(*shlex.split(done.stderr.split("too: cfsgate ")[1]))
    assert (rest.returncode, rest.stderr) == (0, ""), "an undone edit is not left in place"
    assert [path for path in ("a", "b", "c", "later") if exists(daemon, path)] == ["later"]


def test_undo_names_the_rest_of_a_loop_of_cfsgate_commands(daemon):
    save_each(daemon, ("a", "1"), ("b", "2"), ("c", "3"))
    undo_oracle.await_isolation(daemon)
    for path in "abc":
        daemon.request("rm", path=path)
    offered = undo_oracle.offered_edits(run(daemon, "undo", "c"))
    assert len(offered) == 2
    assert "neighboring" not in run(daemon, "undo", "--edit", ",".join(map(str, offered)))
    assert [text(daemon, path) for path in "abc"] == ["1\n", "2\n", "3\n"]


def test_undo_names_the_rest_of_a_list_of_undos_but_not_the_mistakes(daemon):
    versions = save_each(daemon, ("a", "1"), ("b", "2"), ("c", "3"))
    run(daemon, "undo", "--edit", ",".join(map(str, versions)))
    undos = [edit["version"] for edit in daemon.request("history", count=3)["edits"]]
    assert undo_oracle.offered_edits(run(daemon, "undo", "a")) == undos[1:]


def test_a_dry_run_previews_a_whole_list_or_names_the_rest(daemon):
    def resize(size):
        temporary = daemon.path(f"{GUEST}.tmp.{os.getpid()}")
        cfs.write(temporary, f"scsi0: local:100/vm-100-disk-0.raw,size={size}\n".encode())
        os.rename(temporary, daemon.path(GUEST))
    resize("8G")
    oldest, older = save_each(daemon, ("a", "1"), ("b", "2"))
    resize("16G")
    newer = daemon.request("history", count=1)["edits"][0]["version"]
    preview = ("undo", "--dry-run", "--edit", f"{newer},{older},{oldest}")
    said = run(daemon, *preview)
    assert "would refuse" in said and f"would stop at edit {newer}" in said
    assert "delete a\n" in said and "delete b\n" in said
    daemon.put("b", b"changed")
    assert f"not previewed: {older},{oldest};" in run(daemon, *preview, code=1)


def test_a_terminal_is_asked_if_a_neighbor_changed_another_file(daemon):
    for path in "abc":
        daemon.put(path, b"old\n")
    save_each(daemon, ("a", "1"), ("a", "2"))
    code, shown = on_terminal(daemon, "undo", "a", typed="no\n")
    assert code == 0 and "1 neighboring edit " in shown

    _, second, third = save_each(daemon, ("a", "3"), ("b", "4"), ("c", "5"))
    code, shown = on_terminal(daemon, "undo", "c", typed="no\n")
    assert code == 1 and f"Undo only edit {third}?" in shown and text(daemon, "c") == "5\n"
    for words in (("c", "--yes"), ("--edit", str(second))):
        assert on_terminal(daemon, "undo", *words, typed="no\n")[0] == 0


def test_a_list_of_edits_stops_at_a_refusal(daemon):
    first, second, third = save_each(daemon, ("a", "1"), ("b", "2"), ("c", "3"))
    daemon.put("b", b"changed")
    for invalid in (f"{third},", f"{third},x", f"{third},,{first}"):
        assert "invalid value" in run(daemon, "undo", "--edit", invalid, code=2)
    run(daemon, "undo", "--edit", f"{third},{first}", "--plan", "digest", code=2)
    said = run(daemon, "undo", "--edit", f"{first},{third},{second}", code=1)
    assert "b has changed since" in said and f"not undone: {second},{first};" in said
    assert [path for path in "abc" if exists(daemon, path)] == ["a", "b"]


def test_the_search_for_neighbors_stops_at_100(daemon):
    versions = save_each(daemon, *((f"f{number}", "x") for number in range(121)))
    for own, nearest in ((0, versions[:101]), (60, versions[10:111]), (120, versions[20:])):
        said = run(daemon, "undo", f"f{own}", "--dry-run")
        assert undo_oracle.offered_edits(said) == nearest[::-1]
        assert "the search stops at 100" in said


def test_a_slow_flush_does_not_split_a_command(tmp_path):
    stall = tmp_path / "stall"
    shim = {"LD_PRELOAD": cfs.program("stall_shim.so"), "STALL_FILE": str(stall)}
    with cfs.Daemon(environment=shim) as daemon:
        for name in "ab":
            (tmp_path / name).write_text("new")
        stall.touch()
        with subprocess.Popen(["cp", tmp_path / "a", tmp_path / "b", daemon.mount]) as copy:
            try:
                cfs.wait_for(lambda: exists(daemon, "a"), "the first file", 30)
                with pytest.raises(subprocess.TimeoutExpired):
                    copy.wait(2.5)
                assert not exists(daemon, "b")
            finally:
                stall.unlink()
        run(daemon, "undo", "b")
        assert not exists(daemon, "a")


def test_a_terminal_gets_color_and_a_pager(daemon):
    save(daemon, "storage.cfg", "\033[2Jline\n")
    code, shown = on_terminal(daemon, "history", "-p", "storage.cfg",
                              environment={"PAGER": "sed s/^/paged:/"})
    assert code == 0 and "paged:\033[32m+" in shown and "\033[2J" not in shown
    code, shown = on_terminal(daemon, "history", "--no-pager",
                              environment={"PAGER": "false", "NO_COLOR": "1"})
    assert code == 0 and "storage.cfg" in shown and "\033" not in shown


def test_a_time_is_a_position_unless_a_snapshot_has_that_name(daemon):
    save(daemon, "f", "first\n")
    run(daemon, "snapshot", "create", "yesterday")
    then = int(os.stat(daemon.path("f")).st_mtime)
    cfs.wait_for(lambda: time.time() > then + 1.1, "the next second")
    save(daemon, "f", "second\n")
    position = time.strftime("f@%Y-%m-%d %H:%M:%S Etc/UTC", time.gmtime(then))
    assert run(daemon, "show", position) == run(daemon, "show", "f@yesterday") == "first\n"
    assert "-first\n+second\n" in run(daemon, "diff", position)
    assert "f:1: first" in run(daemon, "search", "first", position)
    assert "in the future" in run(daemon, "show", "f@2099-01-01", code=2)
    run(daemon, "restore", position)
    assert text(daemon, "f") == "first\n"


def test_watch_reports_the_edits_of_history():
    beats, change, storage = map(recordings.load,
                                 ("ha-heartbeats", "qm-set-one-option", "storage-add"))
    state = {path: value for path, value in beats.before.items() if not path.endswith("/100.conf")}
    with replay.daemon_before(dataclasses.replace(change, before=state | change.before)) as daemon:
        since = str(daemon.status()["tree"]["version"])
        with subprocess.Popen(command(daemon, "watch", "--saves", "--json", "-n", "2", "--since",
                                      since), stdout=subprocess.PIPE, text=True) as watcher:
            for recording in (beats, change, storage):
                replay.play(recording, daemon.mount)
            events = [json.loads(line) for line in watcher.communicate(timeout=60)[0].splitlines()]
        assert [event["path"] for event in events] == [RECORDED_GUEST, "storage.cfg"]
        assert events[::-1] == json.loads(run(daemon, "history", "--json", "-n", "2"))["edits"]


def test_every_view_of_one_file_shows_the_whole_edit(daemon):
    for name in ("a.cfg", "b.cfg"):
        daemon.put(name, b"old\n")
    since = str(daemon.status()["tree"]["version"])
    cfs.run("sed", "-i", "s/old/new/", daemon.path("a.cfg"), daemon.path("b.cfg"), check=True)
    number = daemon.request("history", count=1)["edits"][0]["version"]
    for view in ("history", "diff"):
        assert f"edit {number} also changed b.cfg" in run(daemon, view, "a.cfg")
    watched = run(daemon, "watch", "--saves", "--json", "-n", "1", "--since", since, "a.cfg")
    for entry in (json.loads(watched), daemon.request("history", path="a.cfg")["edits"][0],
                  json.loads(run(daemon, "diff", "--json", "a.cfg"))["edits"][0]):
        assert entry["version"] == number
        assert (entry["path"], entry["other_paths"]) == ("a.cfg", ["b.cfg"])
    # Up to 0.3.0, `history a.cfg` printed the version of that file's save.
    released = daemon.request("log", path="a.cfg")["records"][0]["version"]
    assert released < number
    run(daemon, "undo", "--edit", str(released))
    assert text(daemon, "a.cfg") == text(daemon, "b.cfg") == "old\n"


def test_a_search_does_not_hold_the_contents_of_a_busy_file(daemon):
    def peak_mib():
        return int(re.search(rb"VmHWM:\s*(\d+)", cfs.read(f"/proc/{daemon.pid}/status"))[1]) / 1024

    daemon.put("small", b"old\n")
    for number in range(140):
        save(daemon, "busy", f"{number:07}\n" * 125_000)
    daemon.put("small", b"new\n")
    run(daemon, "snapshot")
    daemon.restart()
    before = peak_mib()
    assert len(edits(daemon, "-n", "1000", "busy")) == 140
    for path in ("small", "busy"):
        run(daemon, "undo", path)
    assert (text(daemon, "small"), text(daemon, "busy")[:8]) == ("old\n", "0000138\n")
    # A sanitizer keeps freed memory.
    assert cfs.sanitized() or peak_mib() - before < 70


def test_every_command_reads_the_condensed_history():
    with cfs.Daemon(arguments=["--history-mib", "1", "--history-ignore", "noisy*"]) as daemon:
        os.mkdir(daemon.path("ha"))
        save(daemon, "storage.cfg", "the secret\n")
        then = daemon.status()["tree"]["version"]
        save(daemon, "storage.cfg", "changed\n")
        for beat in range(60):
            for path in ("ha/manager_status", "noisy.state"):
                daemon.request("put", path=path, data=b"%d" % beat * 250000)
            if beat % 15 == 14:
                run(daemon, "snapshot")
        assert "storage.cfg" not in run(daemon, "log", "-n", "1000")

        assert run(daemon, "show", f"storage.cfg@{then}") == "the secret\n"
        assert run(daemon, "diff", "--names", f"@{then}") == "storage.cfg: file -> file\n"
        assert "storage.cfg:1" in run(daemon, "search", "secret", f"@{then}")
        assert "runtime state" in run(daemon, "show", f"ha/manager_status@{then}", code=1)
        assert "History" in run(daemon, "status")
        run(daemon, "check")
        run(daemon, "restore", "--all", "--version", str(then))
        assert text(daemon, "storage.cfg") == "the secret\n" and exists(daemon, "noisy.state")

        daemon.request("put", path="storage.cfg", data=b"clean\n")
        assert "condensed history" in run(daemon, "history", "purge", "storage.cfg")
        assert "secret" not in run(daemon, "history", "-p")
        assert "purged" in run(daemon, "show", f"storage.cfg@{then}", code=1)


# --- checkout ---

def test_a_checkout_is_edited_and_restored(daemon, tmp_path):
    for path in ("storage.cfg", "priv/token.cfg", "pve-www.key", "Tom's \n file"):
        save(daemon, path, "old\n")
    copy = tmp_path / "copy"
    run(daemon, "checkout", "now", str(copy))
    assert (copy / "Tom's \n file").read_text() == "old\n"
    assert [stat.S_IMODE((copy / path).stat().st_mode)
            for path in ("priv", "priv/token.cfg", "pve-www.key")] == [0o700, 0o600, 0o600]
    assert "not empty" in run(daemon, "checkout", "now", str(copy), code=1)
    assert "cannot check out into" in run(daemon, "checkout", "now", daemon.path("x"), code=2)

    (copy / "storage.cfg").write_text("edited\n")
    save(daemon, "later.cfg", "new\n")
    os.mkdir(daemon.path("later"))
    save(daemon, "priv/token.cfg", "rotated\n")
    run(daemon, "restore", "--from", str(copy), "storage.cfg")
    assert text(daemon, "storage.cfg") == "edited\n" and exists(daemon, "later.cfg")
    assert "skipped: priv/token.cfg" in run(daemon, "restore", "--from", str(copy))
    assert text(daemon, "priv/token.cfg") == "rotated\n" and not exists(daemon, "later.cfg")
    assert not exists(daemon, "later")
    assert not [name for name in os.listdir(os.path.dirname(daemon.control)) if "restore" in name]


def test_a_purged_file_is_not_deleted_by_restoring_a_checkout(daemon, tmp_path):
    save(daemon, "storage.cfg", "password\n")
    run(daemon, "snapshot", "create", "leaked")
    save(daemon, "storage.cfg", "clean\n")
    run(daemon, "history", "purge", "storage.cfg")
    assert "skipped: storage.cfg" in run(daemon, "checkout", "leaked", str(tmp_path))
    assert "skipped: storage.cfg" in run(daemon, "restore", "--from", str(tmp_path))
    assert text(daemon, "storage.cfg") == "clean\n"


def test_a_copy_of_the_mount_restores_and_a_wrong_directory_is_refused(daemon, tmp_path):
    save(daemon, "storage.cfg", "old\n")
    cfs.run("cp", "-a", daemon.mount, tmp_path / "copy", check=True)
    assert "nothing to restore" in run(daemon, "restore", "--from", str(tmp_path / "copy"))
    (tmp_path / "copy/link").symlink_to("/etc/passwd")
    assert "links" in run(daemon, "restore", "--from", str(tmp_path / "copy"), code=1)
    (tmp_path / "empty").mkdir()
    assert "empty" in run(daemon, "restore", "--from", str(tmp_path / "empty"), code=1)
    assert text(daemon, "storage.cfg") == "old\n"


# --- Safeguards ---

@pytest.mark.parametrize("holder_saves", [False, True])
def test_a_restore_waits_for_the_lock_and_keeps_what_its_holder_saved(daemon, holder_saves):
    save(daemon, "storage.cfg", "good\n")
    run(daemon, "snapshot", "create", "good")
    save(daemon, "storage.cfg", "bad\n")
    os.mkdir(daemon.path("priv/lock/file-storage_cfg"))
    with subprocess.Popen(command(daemon, "restore", "storage.cfg@good")) as restore:
        cfs.wait_for(lambda: daemon.request("status")["restore"], "the restore waits", 30, 0.1)
        assert text(daemon, "storage.cfg") == "bad\n"
        if holder_saves:
            save(daemon, "storage.cfg", "saved under the lock\n")
        os.rmdir(daemon.path("priv/lock/file-storage_cfg"))
        assert restore.wait(60) == (1 if holder_saves else 0)
    assert text(daemon, "storage.cfg") == ("saved under the lock\n" if holder_saves else "good\n")
    assert daemon.request("ls", path="priv/lock")["entries"] == []


def test_a_restore_takes_the_lock_of_a_local_guest(daemon, tmp_path):
    save(daemon, GUEST, "cores: 1\n")
    save(daemon, GUEST, "cores: 2\n")
    (tmp_path / "qemu-server").mkdir()
    lock = tmp_path / "qemu-server/lock-100.conf"
    with open(lock, "w", encoding="ascii") as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        undo = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /var/lock && exec "$@"',
                tmp_path, *command(daemon, "undo", GUEST)]
        refused = cfs.run(*undo, timeout=60)
        assert refused.returncode == 1 and "cannot lock guest 100" in refused.stderr
    cfs.run(*undo, check=True)
    assert text(daemon, GUEST) == "cores: 1\n"


@pytest.mark.parametrize("state", ["locked", "HA-managed", "possibly running"])
def test_a_guest_in_use_needs_an_override(daemon, state):
    run(daemon, "snapshot", "create", "without")
    save(daemon, GUEST, "scsi0: local:vm-100-disk-0\n")
    run(daemon, "snapshot", "create", "first-disk")
    lock = "lock: backup\n" if state == "locked" else ""
    save(daemon, GUEST, lock + "scsi0: ceph:vm-100-disk-0\n")
    if state == "HA-managed":
        save(daemon, "ha/resources.cfg", "vm: 100\n")
    if state == "possibly running":
        save(daemon, "nodes/pve1/lrm_status", "{}")
    assert f"delete guest 100 ({state})" in run(daemon, "restore", "nodes@without", code=1)
    assert "change the disks of guest 100" in run(daemon, "restore", GUEST + "@first-disk", code=1)
    with pytest.raises(AssertionError, match="NotPermitted"):
        daemon.request("restore", path="nodes", at="without")
    assert "its disks differ" in run(daemon, "restore", GUEST + "@first-disk", "--force")
    assert text(daemon, GUEST) == "scsi0: local:vm-100-disk-0\n"


def test_a_guest_that_pvestatd_reports_as_running_needs_an_override():
    service = f"cfsgate-undo-{os.getpid()}"
    with cfs.Daemon(arguments=["--ipc", service]) as daemon, Client(service) as pvestatd:
        os.makedirs(daemon.path(os.path.dirname(GUEST)), exist_ok=True)
        run(daemon, "snapshot", "create", "without")
        save(daemon, GUEST, "cores: 1\n")
        pvestatd.set("rrd/pve-vm-9.0/100", "3600:web:running:0:1798000000:1")
        assert "delete guest 100 (running)" in run(daemon, "restore", "nodes@without", code=1)
        pvestatd.set("rrd/pve-vm-9.0/100", "0:web:stopped:0:1798000010:1")
        assert "configuration deleted" in run(daemon, "restore", "nodes@without")


def test_a_guest_that_the_dry_run_did_not_show_stops_the_restore(daemon):
    run(daemon, "snapshot", "create", "without")
    save(daemon, GUEST, "cores: 1\n")
    shown = daemon.request("restore", path="nodes", at="without", dry_run=True)["guests"]
    save(daemon, GUEST.replace("100", "200"), "cores: 1\n")
    with pytest.raises(AssertionError, match="guest 200 has changed"):
        daemon.request("restore", path="nodes", at="without", reviewed=True,
                       guests=[guest["key"] for guest in shown])
    assert exists(daemon, GUEST)


def test_a_terminal_is_asked_before_a_guest_is_deleted(daemon):
    run(daemon, "snapshot", "create", "without")
    save(daemon, GUEST, "cores: 1\n")
    code, shown = on_terminal(daemon, "restore", "nodes@without", typed="no\n")
    assert code == 1 and "guest 100 on pve1: configuration deleted" in shown
    assert exists(daemon, GUEST)
    assert on_terminal(daemon, "restore", "nodes@without", typed="yes\n")[0] == 0
    assert not exists(daemon, GUEST)


# --- try ---

@pytest.mark.parametrize("interruption", ["none", "kill"])
def test_an_unconfirmed_trial_is_rolled_back(daemon, interruption):
    save(daemon, "firewall/cluster.fw", "open\n")
    daemon.request("try", paths=["firewall", "new.cfg"], seconds=3)
    for path in ("firewall/cluster.fw", "firewall/100.fw", "new.cfg", "storage.cfg"):
        daemon.request("put", path=path, data=b"closed\n")
    if interruption == "kill":
        daemon.kill()
        daemon.start()
    cfs.wait_for(lambda: not daemon.request("status")["trial"], "the rollback", 60, 0.1)
    assert text(daemon, "firewall/cluster.fw") == "open\n"
    assert [exists(daemon, path) for path in ("firewall/100.fw", "new.cfg", "storage.cfg")] == [
        False, False, True]
    assert "try-" not in run(daemon, "snapshot", "list")
    assert "was rolled back" in run(daemon, "confirm", code=1)


def test_a_rollback_that_waits_for_a_lock_is_reported_and_can_be_confirmed(daemon):
    save(daemon, "storage.cfg", "old\n")
    os.mkdir(daemon.path("priv/lock/file-storage_cfg"))
    daemon.request("try", paths=["storage.cfg"], seconds=3)
    daemon.request("put", path="storage.cfg", data=b"new\n")
    cfs.wait_for(lambda: daemon.request("status")["trial"]["failure"], "the report", 40, 0.1)
    assert "holds the lock" in run(daemon, "status", code=1)
    run(daemon, "confirm")
    assert text(daemon, "storage.cfg") == "new\n"


def test_a_trial_of_too_many_paths_is_refused_without_long_computation(daemon):
    before = os.times().children_user
    assert "more than 10000 paths" in run(daemon, "try", *map(str, range(50_000)), code=1)
    assert os.times().children_user - before < 3


def test_a_confirmed_trial_stays(daemon):
    assert "cfsgate confirm" in run(daemon, "try", "--for", "1h", "firewall", "new.cfg")
    save(daemon, "firewall/cluster.fw", "closed\n")
    assert re.search("will be rolled back in (59|60) min", run(daemon, "status"))
    assert "is pending" in run(daemon, "try", "storage.cfg", code=1)
    daemon.restart()
    assert run(daemon, "confirm") == ("confirmed: firewall, new.cfg, nodes/pve1/host.fw, "
                                      "nodes/pve2/host.fw, sdn/firewall\n")
    daemon.restart()
    assert not daemon.request("status")["trial"]
    assert text(daemon, "firewall/cluster.fw") == "closed\n"


@pytest.mark.parametrize("config_db", ["replaced", "deleted"])
def test_a_trial_ends_with_the_state_on_which_it_began(config_db):
    with cfs.Daemon(arguments=["--config-db", "keep"]) as daemon:
        run(daemon, "try", "--for", "1h", "storage.cfg")
        daemon.stop()
        database = os.path.join(daemon.state, "config.db")
        os.unlink(database)
        if config_db == "replaced":
            cfs.make_database(database, [(2, 0, 8, "storage.cfg", b"of another node")])
        daemon.start()
        assert not daemon.request("status")["trial"]


def test_a_trial_of_format_1_is_resumed(daemon):
    run(daemon, "snapshot", "create", "try-fixture")
    save(daemon, "firewall/cluster.fw", "closed\n")
    daemon.stop()
    shutil.copy(os.path.join(os.path.dirname(__file__), "../data/formats/trial-1"),
                os.path.join(daemon.state, "trial"))
    daemon.start()
    cfs.wait_for(lambda: not exists(daemon, "firewall/cluster.fw"), "the rollback", 60, 0.1)


def test_a_trial_notice_of_format_1_is_shown(daemon):
    shutil.copyfile(f"{cfs.DATA}/formats/trial-notice-1", daemon.path("priv/.cfsgate-trial.pve2"))
    [trial] = daemon.request("status")["other_trials"]
    assert (trial["node"], trial["paths"], trial["seconds_left"]) == ("pve2", ["storage.cfg"], 0)
    assert "has not rolled it back" in " ".join(run(daemon, "status").split())


@pytest.mark.parametrize("path", ["/", "nodes", "nodes/pve1", "qemu-server/100.conf", "lxc", "ha",
                                  "ha/resources.cfg", "corosync.conf", "firewall/../ha"])
def test_a_trial_refuses_what_it_cannot_roll_back_safely(daemon, path):
    assert daemon.client("try", path, check=False).returncode != 0
    assert not daemon.request("status")["trial"]
