# SPDX-License-Identifier: Apache-2.0
"""The files that harness/released_formats.py wrote with each release keep their meaning."""
import fcntl
import json
import os
import shutil
import stat

import pytest

import cfs
import cluster
import nfs_rpc
import nfs_tree
from harness import forks, journald, released_formats, releases, stand_ins
from harness.git_exports import SHOW_ALL, Export
from harness.released_formats import GIT_EXPORT, GIT_OUTCOMES, GIT_REMOTE, MIRROR_PROGRESS, MIRRORS

pytestmark = [pytest.mark.ci, pytest.mark.lane("cluster")]

# The samples get older, and their history must not expire.
KEEP_HISTORY = ["--history-days", "36500"]
since_0_3 = pytest.mark.parametrize("release", releases.in_tiers(releases.SINCE_0_3))
since_0_4 = pytest.mark.parametrize("release", releases.in_tiers(releases.SINCE_0_4))


@pytest.fixture(name="release", params=releases.in_tiers(releases.SINCE_0_2))
def each_release(request):
    return request.param


@pytest.fixture(name="unpack")
def make_unpack(release):
    def unpack(sample, directory):
        """Unpacks the contents of a directory of the archive."""
        os.makedirs(directory, exist_ok=True)
        cfs.run("tar", "-xf", releases.samples(release),
                "--numeric-owner", "-C", directory, f"--strip-components={sample.count('/') + 1}",
                sample, check=True)
    return unpack


@pytest.fixture(name="node")
def make_node():
    with released_formats.single_node() as node:
        yield node


def json_of(node, *words):
    return json.loads(forks.cfsgate(node, *words, "--json"))


@pytest.mark.parametrize("source", ["journal", "condensed"])
def test_marks_and_hints_group_saves_into_edits(make_daemon, unpack, source):
    daemon = make_daemon(arguments=KEEP_HISTORY)
    unpack(f"marks/{source}", daemon.state)
    daemon.start()
    assert ("storage.cfg" in daemon.client("log", "-n", "1000").stdout) == (source == "journal")
    files = daemon.request("history", count=1000)["edits"]
    edits = {}
    for file in files:
        edits.setdefault(file["version"], set()).add(file["path"])
    assert [edits[version] for version in sorted(edits)][-10:] == [
        {"edited.cfg"},
        {"together1", "together2"}, {"apart1"}, {"apart2"}, {"task1", "task2"},
        {"locked.cfg", "storage.cfg"}, {"edited.cfg"},
        {"nodes/pve1/pveproxy-ssl.key", "nodes/pve1/pveproxy-ssl.pem"},
        {"nodes/pve2/pveproxy-ssl.key"}, {"nodes/pve2/pveproxy-ssl.pem"}]
    authors = {file["path"]: file.get("by") for file in files}
    assert authors["together1"]["program"] == "mkdir"
    assert authors["task1"]["task"] == released_formats.TASK
    daemon.client("undo", "--yes", "edited.cfg")
    assert daemon.get("edited.cfg") == b"old\n"
    daemon.stop()


def start_first_and_third(ring):
    ring[2].kill()  # or the others wait for its daemon
    cfs.wait_for(lambda: ring[1].ring() == ring[3].ring() == (True, 2), "n2 has left", 60, 0.1)
    for number in (1, 3):
        ring[number].start_daemon(*KEEP_HISTORY)
    forks.await_group(ring[1], ring[3])


@pytest.mark.needs(cluster.why_not)
def test_the_lineage_shows_a_fork_and_the_ancestor_avoids_a_conflict(unpack):
    with cluster.Cluster(3, agents=False) as ring:
        for number in (1, 3):
            unpack(f"lineage/n{number}", ring[number].disk())
        ring[1].start_daemon(*KEEP_HISTORY)
        forks.await_group(ring[1])
        for beat in range(50):  # for the higher version
            forks.save(ring[1], "authkey.pub", str(beat))
        ring[2].kill()  # or n3 waits for its daemon
        ring[3].start_daemon(*KEEP_HISTORY)
        forks.await_group(ring[1], ring[3])
        names = ("local.cfg", "cluster.cfg")
        assert [forks.content(ring[3], name) for name in names] == ["common", "cluster"]
        preview = json_of(ring[3], "merge", "--dry-run")
        assert [path["path"] for path in preview["paths"]] == ["local.cfg"]
        assert preview["conflicts"] == 0
        forks.cfsgate(ring[3], "merge")
        assert [forks.content(ring[1], name) for name in names] == ["local 9", "cluster"]


@pytest.mark.needs(cluster.why_not)
@pytest.mark.parametrize("copy", ["behind.backup", "behind.db", "lineage.copy"])
def test_the_lineage_of_a_copy_shows_that_it_is_only_behind(unpack, copy):
    with cluster.Cluster(3, agents=False) as ring:
        samples = f"{ring.directory}/samples"
        unpack("lineage", samples)
        unpack("lineage/n1", ring[1].disk())
        if copy == "lineage.copy":  # an offline backup reads it
            forks.cfsgate(ring[3], "backup", "--state", f"{samples}/behind", f"{samples}/{copy}")
        forks.cfsgate(ring[3], "import" if copy == "behind.db" else "recover", f"{samples}/{copy}")
        assert forks.cfsgate(ring[3], "cat", "cluster.cfg") == "common"
        start_first_and_third(ring)
        assert forks.content(ring[3], "cluster.cfg") == "cluster"
        assert [forks.cluster_status(ring[number])["lost_tree"] for number in (1, 3)] == [None] * 2


@since_0_3
@pytest.mark.needs(cluster.why_not)
def test_the_lineage_shows_that_reverted_saves_do_not_count(unpack):
    with cluster.Cluster(3, agents=False) as ring:
        unpack("lineage/n1", ring[1].disk())
        unpack("lineage/reverted", ring[3].disk())  # has the higher version
        start_first_and_third(ring)
        assert forks.content(ring[3], "cluster.cfg") == "cluster"
        assert [forks.cluster_status(ring[number])["forks"] for number in (1, 3)] == [[]] * 2


def test_host_files(make_daemon, unpack, tmp_path):
    unpack("host-files", tmp_path)
    root = tmp_path / "extracted"
    cfs.cfsgate("recover", "--extract", root, tmp_path / "host.backup", check=True)
    found = {str(path.relative_to(root)): (stat.S_IMODE(info.st_mode), info.st_uid, info.st_gid,
                                           path.read_bytes())
             for path in root.rglob("*") if stat.S_ISREG((info := path.lstat()).st_mode)}
    assert found == released_formats.HOST_FILES
    assert os.readlink(root / "etc/corosync/link") == "authkey"
    daemon = make_daemon()
    daemon.client("recover", tmp_path / "host.backup")
    assert daemon.client("cat", "storage.cfg").stdout == "backed up\n"


def test_no_backup_has_a_file_of_the_recording_host(release, tmp_path):
    """A backup without --host-root contains the host's private keys."""
    def host_files(path):
        key = ["--key", tmp_path / "test-only.key"] if path.name == "encrypted.backup" else []
        listed = json.loads(cfs.cfsgate("recover", "--list", "--json", *key, path,
                                        check=True).stdout)
        return [file["path"] for file in listed["files"]]

    extract = ("tar", "-C", tmp_path, "--wildcards", "-xf")
    cfs.run(*extract, releases.DIRECTORY / release / "store.tar.gz", "*.backup", "./test-only.key",
            check=True)
    cfs.run(*extract, releases.samples(release), "*.backup", check=True)
    found = {str(path.relative_to(tmp_path)): host_files(path)
             for path in tmp_path.rglob("*.backup")}
    assert found.pop("host-files/host.backup")  # test_host_files compares its contents
    assert found == {"tree.backup": [], "encrypted.backup": [], "lineage/behind.backup": []}


@pytest.mark.needs(cluster.why_not)
def test_a_git_export_is_continued(node, unpack, release):
    def git(*words, directory=GIT_EXPORT):
        return node.exec("git", "--git-dir", directory, *words, check=True).stdout

    def failures():
        return [finding["summary"] for finding in json_of(node, "status")["findings"]
                if finding["id"] == "git-export-failed"]

    unpack("git-export/store", node.disk())
    unpack("git-export/repository", node.root + GIT_EXPORT)
    released_formats.start_daemon(node, "--local", *SHOW_ALL, *KEEP_HISTORY)
    if release in releases.SINCE_0_3:
        unpack("git-export/records", f"{node.root}/run/cfsgate")
    else:
        unpack("git-export/outcomes", node.root + GIT_OUTCOMES)
    assert ["was not pushed to origin" in summary for summary in failures()] == [True]
    released = git("rev-parse", "main")
    git("init", "--bare", directory=GIT_REMOTE)
    update = json_of(node, "git-export", "--push", GIT_EXPORT)
    assert (update["commits"], update["gaps"], update["pushed"]) == (1, 0, ["origin"])
    assert git("rev-parse", "main^") == released
    assert git("show", "main:storage.cfg", directory=GIT_REMOTE) == "not exported"
    assert "moved.cfg" not in git("ls-tree", "--name-only", "main")
    assert not failures()


@since_0_3
def test_a_hidden_value_keeps_its_hash(make_daemon, unpack):
    daemon = make_daemon(arguments=KEEP_HISTORY)
    export = Export(daemon)
    unpack("export-key/store", daemon.state)
    unpack("export-key/repository", export.directory)
    released = export.files()["hook.sh"]
    daemon.start()
    for content in (b"second\n", b"first\n"):
        daemon.put("hook.sh", content)
    export.update()
    assert export.files()["hook.sh"] == released != export.files("main^")["hook.sh"]
    daemon.stop()


@since_0_3
@pytest.mark.needs(cluster.why_not)
def test_the_progress_of_running_mirrors_is_reported(node, unpack):
    unpack("mirrors/store", node.disk())
    unpack("mirrors/copies", node.root + MIRRORS)
    released_formats.start_daemon(node, "--local", *KEEP_HISTORY)
    progress = node.root + MIRROR_PROGRESS
    unpack("mirrors/progress", progress)
    with open(f"{progress}/behind.lock", "r+b") as one, \
            open(f"{progress}/current.lock", "r+b") as other:
        for lock in (one, other):  # as the mirrors do while they run
            fcntl.lockf(lock, fcntl.LOCK_EX)
        mirrors = json_of(node, "status")["mirrors"]
    assert {mirror["target"]: (mirror["running"], mirror["behind"]) for mirror in mirrors} == {
        f"{MIRRORS}/behind": (True, True), f"{MIRRORS}/current": (True, False)}


@since_0_3
def test_an_earlier_unfinished_command_is_reported(make_daemon, unpack):
    daemon = make_daemon().start()
    unpack("operation", daemon.state)
    commands = {command for finding in daemon.status()["findings"]
                if finding["id"] == "operation-unfinished" for command in finding["commands"]}
    assert {"cfsgate cluster rekey", "cfsgate cluster votes"} <= commands
    daemon.stop()


@pytest.mark.needs(cluster.why_not)
@pytest.mark.needs(journald.why_not)
def test_the_audit_log_continues_at_its_position(node, unpack):
    def logged():
        return [entry.get("CFSGATE_PATH", entry["CFSGATE_ACTION"]) for entry in journal.entries()]

    unpack("audit", node.disk())
    journal = journald.Journald(node)
    released_formats.start_daemon(node, *released_formats.AUDIT, *KEEP_HISTORY)
    forks.save(node, "new.cfg", "4")
    cfs.wait_for(lambda: ["new.cfg"] in logged(), "the new edit is logged", 30, every=0.2)
    assert logged() == [["held.cfg"], ["unread.cfg"], ["new.cfg"]]


@pytest.mark.needs(cluster.why_not)
def test_the_trial_of_another_node_is_shown_and_rolled_back(node, unpack):
    unpack("trial-notice", node.disk())
    released_formats.start_daemon(node, "--local", *KEEP_HISTORY)
    trials = json_of(node, "status")["other_trials"]
    assert [(trial["node"], trial["paths"]) for trial in trials] == [("n2", ["datacenter.cfg"])]
    assert forks.cfsgate(node, "cat", "datacenter.cfg") == "unconfirmed"
    forks.cfsgate(node, "try", "--rollback", "--node", "n2")
    assert forks.cfsgate(node, "cat", "datacenter.cfg") == "before"


@since_0_4
@pytest.mark.long
def test_the_notice_of_a_mass_deletion_names_its_directory(make_daemon, unpack):
    daemon = make_daemon(arguments=KEEP_HISTORY)
    unpack("mass-deletion/store", daemon.state)
    notice, = daemon.start().status()["notices"]
    assert (notice["kind"], notice["path"]) == ("mass-deletion", "emptied")
    daemon.stop()


@since_0_4
@pytest.mark.long
@pytest.mark.needs(cluster.why_not)
@pytest.mark.parametrize("copy", released_formats.MAIL_STATES)
def test_the_end_of_a_mailed_problem_is_mailed(node, unpack, copy):
    unpack("mass-deletion/store", node.disk())
    released_formats.start_daemon(node, *KEEP_HISTORY)
    forks.await_group(node)
    unpack(f"mass-deletion/{copy}", node.root + os.path.dirname(released_formats.MAIL_STATES[copy]))
    mail = stand_ins.install_sendmail(node)
    forks.cfsgate(node, "acknowledge")
    stand_ins.notify(node)
    assert "Subject: cfsgate on n1: resolved: mass-deletion\n" in mail.read_text()


@since_0_4
@pytest.mark.long
@pytest.mark.needs(cluster.why_not)
def test_a_guest_that_was_displaced_without_a_split_brain_is_only_reported(unpack):
    with cluster.Cluster(3, agents=False) as ring:
        third = ring[3]
        unpack("displaced-guests/store", third.disk())
        unpack("displaced-guests/run",
               third.root + os.path.dirname(released_formats.DISPLACED_GUESTS))
        stand_ins.start_container(third, 100)
        for node in ring.nodes:
            node.start_daemon(*KEEP_HISTORY)
        forks.await_group(*ring.nodes)
        cfs.wait_for(lambda: forks.cluster_status(third)["stray_guests"], "the report", 30, 0.2)
        os.makedirs(f"{third.tree}/priv/lock/ha_manager_lock")
        assert "cannot read the displaced guests" not in third.log("daemon", 1 << 20)


def test_nfs_handles_from_before_a_rollback_are_stale(make_daemon, unpack, tmp_path):
    daemon = make_daemon(nfs=True)
    unpack("nfs-handles", tmp_path)
    unpack("nfs-handles/store", daemon.state)
    shutil.copy(tmp_path / "nfs-handles", daemon.base)
    files = json.loads(cfs.read(tmp_path / "files.json"))
    files["new"] = released_formats.create_and_look_up(daemon.start(), "new")
    assert files["new"]["inode"] == files["newest"]["inode"], "no inode number was reused"
    with nfs_rpc.as_root(nfs_tree.nfs_port(daemon)) as connection:
        replies = {name: connection.ask("read", bytes.fromhex(file["handle"]))
                   for name, file in files.items()}
    assert {name: reply["status"] or reply["data"] for name, reply in replies.items()} == {
        "kept": b"kept", "lost": nfs_rpc.STALE, "reused": b"reused", "newest": nfs_rpc.STALE,
        "new": b"new"}
    daemon.stop()
