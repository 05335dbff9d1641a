# SPDX-License-Identifier: Apache-2.0
"""cfsgate git-export: the commits are the edits of `history`, their trees are those of `checkout`,
and no credential gets there. test_export_filter.py has what it hides by default."""
import contextlib
import glob
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess

import pytest

import cfs
import cluster
from harness import findings, logins, recordings, replay
from harness.git_exports import HIDDEN, SHOW_ALL, Export, without_hashes
from harness.shadows import Shadow
from harness.sqlite_writer import SqliteWriter

from harness.clusters import start_cluster

pytestmark = pytest.mark.ci
SECRET = b"Tr0ub4dor&3-is-the-secret"
GUEST = "nodes/n1/qemu-server/100.conf"
FORMAT_1 = pathlib.Path(cfs.HERE).parent / "data/formats/git-export-1"


@pytest.fixture(name="daemon")
def _daemon():
    with cfs.Daemon(node_name="n1", arguments=SHOW_ALL) as instance:
        yield instance


@pytest.fixture(name="export")
def _export(daemon):
    return Export(daemon)


def purge(daemon, path):
    return cfs.cfsgate("history", "purge", path, "--control", daemon.control, "--state",
                       daemon.state, "--mount", daemon.mount, check=True).stdout


def export_findings(daemon):
    listed = json.loads(daemon.client("status", "--json", check=False).stdout)["findings"]
    return [finding for finding in listed if finding["id"] == "git-export-failed"]


def test_the_recorded_operations(daemon, export):
    # The user in a task's title counts only for a process without a login.
    logins.log_out()
    with replay.Player(daemon.mount, None) as player:
        for number, recording in enumerate(map(recordings.load, recordings.names())):
            replay.prepare(daemon.mount, recording.before)
            os.makedirs(daemon.path("priv"), exist_ok=True)
            cfs.replace(daemon.path("priv/planted"), SECRET + recording.name.encode())
            player.play(recording)
            if number == 10:
                daemon.request("snapshot")  # the rest is read from the journal, this part condensed
    daemon.put("last", b"ends every edit")
    export.update()
    assert export.check_against_history() > 50
    assert not export.trailers("Gap") and not export.trailers("Concurrent")
    assert "kim@pve <kim@pve>" in export.log("%an <%ae>")
    assert SECRET not in export.objects() and b"planted" not in export.objects()


def test_updates_give_the_commits_of_one_export(daemon, export):
    logins.log_out()
    for number in range(3):
        daemon.put("a", b"%d\n" % number)
        os.mkdir(daemon.path(f"d{number}"))
        os.rename(daemon.path("a"), daemon.path(f"d{number}/a"))
        export.update()
        assert export.update()["commits"] == 0
        daemon.request("snapshot")
    os.unlink(daemon.path("d0/a"))
    os.rmdir(daemon.path("d0"))
    daemon.put("d0", b"a file in place of a directory")
    export.update()
    export.check_against_history()
    assert export.log("%an|%s")[-1] == "unknown user|create d0"


def test_overlapping_operations(daemon, export):
    """A backup holds a guest's lock while somebody else edits."""
    os.makedirs(daemon.path("nodes/n1/qemu-server"))
    cfs.replace(daemon.path(GUEST), b"memory: 512\n")
    export.update()
    with open(daemon.path(GUEST), "r+b", buffering=0) as guest:
        guest.write(b"lock: backup\nmemory: 512\n")
        waiting = export.update()
        assert waiting["waiting"] and waiting["commits"] == 0
        daemon.put("storage.cfg", b"dir: local\n")
        guest.seek(0)
        guest.truncate(guest.write(b"memory: 512\n"))
    assert export.update()["commits"] == 2
    assert export.trailers("Concurrent") == [GUEST]
    assert export.files("main~") == export.checkout(export.trailers("Edit")[-1])
    assert export.files()[GUEST] == b"memory: 512\n"
    assert export.update()["commits"] == 0


def test_a_renamed_credential_is_withheld_until_it_is_replaced(daemon, export):
    os.mkdir(daemon.path("priv"))
    for name in ("priv/one", "priv/two", "pve-www.key"):
        daemon.put(name, SECRET)
    for name in ("existing", "public"):
        daemon.put(name, b"harmless")
    export.update()
    for old, new in (("priv/one", "out"), ("priv/two", "existing"), ("pve-www.key", "key.bak"),
                     ("public", "priv/inside"), ("out", "further")):
        os.rename(daemon.path(old), daemon.path(new))
        export.update()
    daemon.put("priv/inside", SECRET)
    cfs.write(daemon.path("further"), b"appended", os.O_WRONLY | os.O_APPEND)
    cfs.replace(daemon.path("existing"), b"new")
    whole = Export(daemon, f"{daemon.base}/whole")
    for one in (export, whole):
        one.update()
        assert SECRET not in one.objects() and b"priv" not in one.objects()
        assert one.files().keys() == {cfs.CLUSTER_ID, "existing"} and not one.trailers("Gap")
        assert "key.bak" in one.trailers("Withheld")


EMBEDDED_SECRETS = {
    "domains.cfg.bak": b"openid: sso\r\n\tclient-key %s\r\n\tclient-id pve\r\n",
    "ipams.cfg": b"netbox: box\n    token\t%s",
    "status.cfg": b"#\ttoken %s\n# key facts\n",
    "token.off": b"root@pam!backup %s\n",
    "shadow.off": b"kim:$5$%s\n",
    "storage.cfg": b"cifs: nas\n\toptions username=a,password=%s\n",
    "storage.bak": b"cifs: nas\n\toptions vers=3,pass=%s\n",
    "101.conf": b"lxc.environment: DB_PASSWORD=%s\n",
    "notifications.cfg": b"webhook: w\n\theader name=Authorization,value=%s\n",
    "100.conf": b"cipassword: %s\nkeyboard: de\n",
    "user.cfg": b"user:a@pve:1:0:::::%s:\nuser:b@pve:1:0:::::x:\ntoken:b@pve!t:0:1::\n",
}


def test_secrets_inside_ordinary_files_are_hidden_and_not_restored(daemon, export):
    hidden = HIDDEN
    key = b"-----BEGIN EC PRIVATE KEY-----\n%s\n" % SECRET
    files = {name: (text % SECRET, text % hidden) for name, text in EMBEDDED_SECRETS.items()} | {
        "datacenter.cfg": (b"http_proxy: http://u:%s@p\n" % SECRET, b"http_proxy: %s\n" % hidden),
        "a.key.new": (b"a\n" + key + b"-----END EC PRIVATE KEY-----\nb\n", b"a\n%s\nb\n" % hidden),
        "hook": (b"\turl https://u:%s@h/\n" % SECRET, b"\turl https://%s\n" % hidden),
        "half.key.new": (key, hidden),
        "plain": (b"totem {\n  token: 3000\n}\nkey facts\n\nhttp_proxy: http://p\n",) * 2}
    daemon.request("snapshot-create", name="approved")
    version = str(daemon.status()["tree"]["version"])
    for name, (content, _) in files.items():
        daemon.put(name, content)
    daemon.put("pve-www.key", SECRET)
    export.update()
    assert SECRET not in export.objects()
    assert {name: without_hashes(export.files()[name]) for name in files} == {
        name: shown for name, (_, shown) in files.items()}
    for words in (["diff", "--exit-code", "@approved"],
                  ["watch", "--saves", "-p", "--since", version, "-n", str(len(files) + 1)]):
        shown = daemon.client(*words, check=False).stdout
        assert "+keyboard: de" in shown and "pve-www.key" in shown and SECRET.decode() not in shown

    clone = f"{daemon.base}/clone"
    export.git("clone", "--quiet", export.directory, clone)
    daemon.put("100.conf", b"cipassword: another\nkeyboard: de\n")
    refused = daemon.client("restore", "--yes", "--from", clone, "100.conf", check=False)
    assert refused.returncode == 1 and hidden.decode() in refused.stderr
    daemon.put("100.conf", files["100.conf"][0] + b"memory: 512\n")
    daemon.client("restore", "--yes", "--from", clone, "100.conf")
    daemon.put("plain", b"")
    daemon.client("restore", "--yes", "--from", clone, "plain")
    assert [daemon.get(name) for name in files] == [content for content, _ in files.values()]


def test_the_requests_return_contents_in_base64_unless_raw_is_set(daemon):
    daemon.put("a", b"\0\xff\n")
    for command, key, fields in (("saves", "saves", {}),
                                 ("saved-state", "files", {"from": 1 << 60})):
        file = [one for one in daemon.request(command, **fields)[key] if one["path"] == "a"][-1]
        assert file["data"] == "AP8K" and "offset" not in file


def test_a_new_host_continues_a_clone(daemon, export):
    daemon.put("old", b"1")
    export.update()
    with cfs.Daemon(node_name="n1") as reinstalled:
        clone = Export(reinstalled, f"{reinstalled.base}/clone")
        export.git("clone", "--quiet", "--bare", export.directory, clone.directory)
        pathlib.Path(clone.directory, "cfsgate-export").touch()
        reinstalled.put("new", b"2")
        reinstalled.client("git-export", "--push", clone.directory)
    assert "new" in export.files() and export.trailers("Gap") == ["the store was replaced"]


def test_names_and_contents_stay_text(daemon, export):
    content = b"\0\xff\ndone\ncommit refs/heads/other\n"
    same = ['"quoted"', "back\\slash", "a b ", "line\nEdit: 1\n\nD x", "-rf",
            os.fsdecode(b"\xff\x1b[2J")]
    encoded = {".git": "%2Egit", ".GIT.": "%2EGIT%2E", "git~1": "git%7E1",
               ".gitmodules": "%2Egitmodules", ".g\u200cit": "%2Eg\u200cit",
               "a\\.git": "a\\%2Egit", "%2Egit": "%252Egit"}
    for name in [*same, *encoded]:
        cfs.replace(daemon.path(name), content)
    export.update()
    files = export.files()
    del files[cfs.CLUSTER_ID]
    assert files == dict.fromkeys([*same, *encoded.values()], content)
    export.git("fsck", "--strict", "--no-progress")
    assert "\x1b" not in "".join(export.log("%B")) and "1" not in export.trailers("Edit")
    for name in [*same, *encoded]:
        os.unlink(daemon.path(name))
    assert export.update()["gaps"] == 0 and export.files().keys() == {cfs.CLUSTER_ID}


def test_a_purge_is_a_gap_and_names_the_export(daemon, export):
    cfs.replace(daemon.path("exported"), b"too late")
    export.update()
    cfs.replace(daemon.path("leak"), SECRET)
    for name in ("leak", "exported"):
        cfs.replace(daemon.path(name), b"harmless")
        assert f"the Git export {export.directory}\n" in purge(daemon, name)
    assert export.update()["gaps"] == 2
    assert "the content of leak was purged" in export.trailers("Gap")
    assert SECRET not in export.objects()
    assert export.files()["leak"] == export.files()["exported"] == b"harmless"
    assert export.update()["commits"] == 0


def test_a_replaced_or_rolled_back_store_is_a_gap(daemon, export):
    daemon.stop()
    shutil.copytree(daemon.state, f"{daemon.base}/copy")
    daemon.start()
    daemon.put("lost", b"x")
    export.update()
    daemon.stop()
    shutil.rmtree(daemon.state)
    shutil.copytree(f"{daemon.base}/copy", daemon.state)
    daemon.start()
    export.update()
    assert export.trailers("Gap") == ["the store was rolled back or repaired"]
    assert "lost" not in export.files()
    with cfs.Daemon() as other:
        other.put("new", b"x")
        Export(other, export.directory).update()
    assert export.trailers("Gap")[1:] == ["the store was replaced"] and "new" in export.files()


def test_lost_history_is_a_gap(daemon, export):
    daemon.put("a", b"exported")
    export.update()
    for content in (b"expires", b"kept"):
        daemon.put("a", content)
        daemon.request("snapshot")
    daemon.stop()
    for name in glob.glob(f"{daemon.state}/saves.*"):
        data = bytearray(cfs.read(name))
        data[-10] ^= 0xff
        cfs.write(name, data)
    daemon.start()
    daemon.put("b", b"later")
    assert export.update()["commits"] == 2
    assert export.trailers("Gap") == ["the edits up to this state have expired or are unreadable"]
    assert export.files("main~")["a"] == b"kept" and export.files()["b"] == b"later"


@pytest.mark.needs(cluster.why_not)
def test_a_state_transfer_is_one_commit_and_a_gap():
    with cluster.Cluster(3, agents=False) as ring:
        start_cluster(ring)
        ring[3].stop_daemon()
        for name in ("one", "two"):
            cfs.write(os.path.join(ring[1].tree, name), b"x")
        ring[3].start_daemon()
        cfs.wait_for(lambda: os.path.exists(f"{ring[3].tree}/two"), "the state transfer", 60)
        ring[3].exec(cfs.program("cfsgate"), "git-export", "/run/export", check=True)
        shown = ring[3].exec("git", "-C", "/run/export", "log", "-1", "--name-only", "--grep",
                             "^Gap:", "--format=%s", check=True).stdout.splitlines()
        assert shown[0] == "state transfer" and {"one", "two"} <= set(shown)


def fill(daemon, count):
    """Enough for several pages of saves and several imports."""
    for number in range(count):
        daemon.request("put", path=f"f{number % 3}", data=b"%07d\n" % number * 65536)


def test_killed_and_repeated(daemon, export, tmp_path):
    """A stand-in for git kills the export at each of its calls in turn, and leaves git's locks."""
    fill(daemon, 18)
    (tmp_path / "git").write_text(f"""#!/bin/sh
echo >>{tmp_path}/calls
[ $(wc -l <{tmp_path}/calls) = $KILL_AT ] || exec {shutil.which("git")} "$@"
touch {export.directory}/HEAD.lock
[ ! -d {export.directory}/refs/heads ] || touch {export.directory}/refs/heads/main.lock
kill -9 $PPID
""")
    (tmp_path / "git").chmod(0o755)
    kills = 0
    while True:
        (tmp_path / "calls").write_text("")
        done = cfs.run(*export.command(), timeout=100, env=dict(
            os.environ, PATH=f"{tmp_path}:{os.environ['PATH']}", KILL_AT=str(kills + 1)))
        if done.returncode != -signal.SIGKILL:
            break
        kills += 1
    assert done.returncode == 0 and kills >= 4, done.stderr
    export.check_against_history()


@pytest.mark.parametrize("setting", ["init.defaultRefFormat=reftable",
                                     "core.sharedRepository=group"])
def test_settings_of_git(daemon, export, tmp_path, monkeypatch, setting):
    """Git before 2.47 ignores the first one. An earlier release let `git init` obey the second."""
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(tmp_path / "config"))
    cfs.run("git", "config", "--global", *setting.split("="), check=True)
    export.update()
    assert os.stat(export.directory).st_mode & 0o077 == 0
    export.git("init", "-q", "--bare", "--shared=group")
    daemon.put("a", b"x")
    assert export.update()["commits"] == 1
    export.check_against_history()
    os.chmod(export.directory, 0o777)
    assert "write" in export.refusal()


def test_twice_at_once(daemon, export):
    fill(daemon, 3)
    runs = [subprocess.Popen(export.command("--json"), stdout=subprocess.PIPE) for _ in range(3)]
    counts = sorted(json.loads(run.communicate(timeout=100)[0])["commits"] for run in runs)
    assert counts == [0, 0, 1 + export.check_against_history()]


def test_what_it_did_not_create_is_refused(daemon, export):
    export.git("init", "-q", "--bare")
    before = sorted(os.listdir(export.directory))
    assert "cfsgate did not create it" in export.refusal()
    assert sorted(os.listdir(export.directory)) == before
    assert cfs.run(*Export(daemon, daemon.path("git")).command()).returncode == 2

    shutil.rmtree(export.directory)
    export.update()
    own = export.git("rev-parse", "main").strip()
    foreign = export.git("-c", "user.name=kim", "-c", "user.email=kim@example.org", "commit-tree",
                         "-p", "main", "main^{tree}", data=export.log("%B")[-1].encode()).strip()
    export.git("update-ref", "refs/heads/main", foreign)
    daemon.put("a", b"x")
    assert "not written by cfsgate" in export.refusal()
    assert export.git("rev-parse", "main").strip() == foreign
    assert "was not updated" in export_findings(daemon)[0]["summary"]
    with findings.shown(daemon, "git-export-failed"):
        export.git("update-ref", "refs/heads/main", own)
        assert export.update()["commits"] == 1


def test_a_failed_push_shows_in_status_until_it_succeeds(daemon, export):
    assert export.update("--push")["pushed"] == []
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        export.git("remote", "add", "origin", f"git://127.0.0.1:{closed.getsockname()[1]}/pve")
        daemon.put("a", b"x")
        assert "cannot push to origin" in export.refusal("--push")
    assert "a" in export.files()
    export.update()
    (finding,) = export_findings(daemon)
    assert finding["remedy"].endswith(f"cfsgate git-export --push '{export.directory}'")

    remote = Export(daemon, f"{daemon.base}/remote")
    remote.git("init", "-q", "--bare")
    export.git("remote", "set-url", "origin", remote.directory)
    assert export.update("--push")["pushed"] == ["origin"]
    assert remote.log("%H") == export.log("%H") and not export_findings(daemon)

    remote.git("update-ref", "refs/heads/main", remote.git(
        "-c", "user.name=kim", "-c", "user.email=kim@example.org", "commit-tree", "-m", "other",
        "main^{tree}").strip())
    export.refusal("--push")
    assert remote.log("%s") == ["other"]
    shutil.rmtree(export.directory)
    assert not export_findings(daemon)


def test_format_2_is_continued(export):
    export.git("init", "-q", "--bare")
    pathlib.Path(export.directory, "cfsgate-export").touch()
    export.git("fast-import", "--quiet",
               data=(FORMAT_1.with_name("git-export-2") / "commits").read_bytes())
    export.update()
    assert export.trailers("Gap") == ["the store was replaced"]


def test_format_1_is_continued(export):
    """The samples are never edited. They come from a store with the ID 7."""
    stream = (FORMAT_1 / "commits").read_bytes()
    export.git("init", "-q", "--bare")
    pathlib.Path(export.directory, "cfsgate-export").touch()
    export.git("fast-import", "--quiet", data=stream.replace(b"Position: 1 ", b"Position: 3 "))
    assert "needs a newer cfsgate" in export.refusal()
    export.git("fast-import", "--quiet", "--force", data=stream)
    export.update()
    assert export.trailers("Gap") == ["the store was replaced"]

    for newer in glob.glob(f"{export.daemon.control}.git-*-findings"):
        os.remove(newer)
    record = f"{export.daemon.control}.git-exports/1"
    os.makedirs(os.path.dirname(record), exist_ok=True)
    sample = (FORMAT_1 / "outcome").read_text()
    pathlib.Path(record).write_text(sample.replace("/var/lib/cfsgate-git", export.directory))
    assert "was not pushed to origin" in export_findings(export.daemon)[0]["summary"]
    export.update("--push")
    assert not export_findings(export.daemon)


def test_in_shadow_mode():
    shadow = Shadow()
    writer = SqliteWriter(shadow.source)
    with contextlib.ExitStack() as stack:
        stack.callback(shadow.remove)
        stack.callback(writer.kill)
        writer.prepare({"priv": recordings.DIRECTORY, "priv/key": SECRET,
                        "user.cfg": b"role:one::\n"})
        shadow.start()
        export = Export(shadow)
        export.update()
        writer.save("user.cfg", b"role:two::\n")
        writer.save("priv/key", SECRET + b"2")
        export.update()
        assert export.files() == {"user.cfg": b"role:two::\n"} and SECRET not in export.objects()
        assert export.log("%an|%s")[-2:] == ["unknown|modify user.cfg",
                                             "unknown|modify (a credential)"]
        export.git("remote", "add", "origin", f"{shadow.base}/missing")
        export.refusal("--push")
        assert export_findings(shadow)
