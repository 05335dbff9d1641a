# SPDX-License-Identifier: Apache-2.0
"""The Git export, `watch -p` and `diff --exit-code` show only what is known to be harmless."""
import hmac
import json
import os
import pathlib
import re
import shutil

import pytest

import cfs
from harness import planted, recordings, released_build, releases
from harness.git_exports import HIDDEN, LEFT_OUT, SHOW_ALL, Export, without_hashes

pytestmark = pytest.mark.ci

KEY_BODY = b"MIIEvQIBADANBgkqhkiG9w0BAQEFAASC"


@pytest.fixture(name="daemon")
def _daemon():
    with cfs.Daemon(node_name="n1") as instance:
        yield instance


def test_no_planted_secret_leaves_the_host(daemon):
    daemon.request("snapshot-create", name="approved")
    since = str(daemon.status()["tree"]["version"])
    planted.plant(daemon.mount)
    export = Export(daemon)
    first = cfs.run(*export.command(), check=True).stdout
    assert not planted.is_in(export.objects())
    files = export.files()
    assert f"hid {sum(text.count(HIDDEN) for text in files.values())} values" in first
    assert "export-show" in first and "hid " not in cfs.run(*export.command(), check=True).stdout
    for path, template in planted.TEMPLATES.items():
        harmless = {line for line in template.splitlines() if not set(line) & set("$&")}
        assert harmless <= set(files[path].decode().splitlines()), path
    assert b",uuid=0b0ebaa7-" in files[planted.VM] and b"\nargs: " + HIDDEN in files[planted.VM]
    assert b"\nIN SSH(ACCEPT) -source +lan #" + HIDDEN in files["firewall/cluster.fw"]

    listed = daemon.request("history", after=0, count=1000)["edits"]
    count = str(len({edit["sequence"] for edit in listed if edit["version"] > int(since)}))
    for words in (["diff", "--exit-code", "@approved"],
                  ["watch", "--saves", "-p", "--since", since, "-n", count],
                  ["watch", "--saves", "-p", "--json", "--since", since, "-n", count]):
        shown = daemon.client(*words, check=False).stdout
        assert "+keyboard: de" in shown
        assert "+" + files["qdevice-net-node.p12"].decode().strip() in shown
        assert not planted.is_in(shown.encode()), words
    # The marker is found where it is.
    assert planted.is_in(json.dumps(daemon.request("get", path="notifications.cfg")).encode())


def test_a_hash_shows_a_change_and_confirms_no_guess(daemon):
    def exported(one, path, content):
        os.makedirs(os.path.dirname(one.path(path)), exist_ok=True)
        one.put(path, content)
        Export(one).update()
        return Export(one).files()[path]

    first = exported(daemon, planted.VM, b"args: one\n")
    assert exported(daemon, planted.VM, b"args: two\n") != first
    daemon.restart()
    os.unlink(daemon.path(planted.VM))
    assert exported(daemon, planted.VM.replace("n1", "n2"), b"args: one\n") == first
    assert exported(daemon, planted.VM.replace("100", "101"), b"args: one\n") != first
    assert not Export(daemon).trailers("Gap")
    with cfs.Daemon(node_name="n1") as other:
        assert exported(other, planted.VM, b"args: one\n") != first

    key = pathlib.Path(daemon.state, "export-key")
    assert key.stat().st_mode & 0o777 == 0o600
    key.write_bytes(b"")
    assert "export-key is corrupt" in Export(daemon).refusal()
    key.unlink()
    assert Export(daemon).update()["gaps"] == 1


def test_format_1_of_the_key_gives_the_same_hashes(daemon):
    sample = pathlib.Path(cfs.DATA, "formats/export-key-1/export-key").read_bytes()
    key, export = pathlib.Path(daemon.state, "export-key"), Export(daemon)
    key.write_bytes(sample.replace(b"format 1", b"format 2"))
    assert "newer cfsgate" in export.refusal()
    key.write_bytes(sample)
    daemon.put("storage.cfg", b"\toptions a\n")
    export.update()
    digest = hmac.new(sample[-32:], b"storage.cfg/options\na", "sha256").hexdigest()[:16]
    assert export.files()["storage.cfg"] == b"\toptions %s %s\n" % (HIDDEN, digest.encode())


def test_the_recorded_operations_can_be_reviewed(daemon):
    versions = {(path, content) for name in recordings.names()
                for path, content in recordings.load(name).after.items()
                if content != recordings.DIRECTORY and "priv" not in path.split("/")
                and path != "corosync.conf" and not any(map(pathlib.Path(path).match, LEFT_OUT))}
    hidden = set()
    for path, content in sorted(versions):
        os.makedirs(os.path.dirname(daemon.path(path)), exist_ok=True)
        daemon.request("put", path=path, data=content)
        daemon.request("rm", path=path)
    export = Export(daemon)
    export.update()
    for line in without_hashes(export.git("log", "-p", "--format=", "main")).splitlines():
        if line.startswith(b"+++ "):
            path = line[6:].decode()
        elif line.startswith(b"+") and HIDDEN in line:
            hidden.add((path, line[1:].replace(HIDDEN, b"*").decode()))
    assert len(export.log("%H")) > len(versions) > 50
    assert hidden == {("user.cfg", "user:kim@pve:1:0::::*::"), ("vzdump.cron", "*"),
                      ("storage.cfg.bak", "*"), ("sdn/.running-config", "*"),
                      ("sdn/pve-ipam-state.json", "*")}


def test_export_show_adds_files_keys_and_comments():
    settings = ["hook.sh", "*.conf:args", "/firewall/*:comments", "user.cfg:comments"]
    with cfs.Daemon(arguments=[f"--export-show={one}" for one in settings]) as daemon:
        daemon.request("snapshot-create", name="approved")
        planted.plant(daemon.mount)
        Export(daemon).update()
        files = Export(daemon).files()
        drift = daemon.client("diff", "--exit-code", "@approved", check=False).stdout
    assert {path for path, text in files.items() if planted.is_in(text)} == {
        "hook.sh", planted.VM, "firewall/cluster.fw", "user.cfg"}
    assert files["hook.sh"] == planted.FILES["hook.sh"]
    assert files[planted.VM].count(planted.MARKER) == 1
    assert files["firewall/cluster.fw"].count(planted.MARKER) == 6
    assert files["user.cfg"].count(planted.MARKER) == 7
    assert f"+args: -object secret,data={planted.MARKER.decode()}" in drift


def test_a_restore_drops_hidden_comments_and_refuses_other_hidden_values(daemon):
    files = {"jobs.cfg": (b"# why\nvzdump: a\n\tcomment why\n\tall 1\n", b"vzdump: a\n\tall 1\n"),
             "cluster.fw": (b"[RULES]\nIN DROP # why\n", b"[RULES]\nIN DROP\n"),
             "storage.cfg": (b"cifs: a\n\toptions vers=3\n", b"")}
    for path, (content, _) in files.items():
        daemon.put(path, content)
    export, clone = Export(daemon), f"{daemon.base}/clone"
    export.update()
    export.git("clone", "--quiet", export.directory, clone)
    for path, (_, restored) in files.items():
        daemon.put(path, b"")
        done = daemon.client("restore", "--yes", "--from", clone, path, check=False)
        assert daemon.get(path) == restored
        assert (done.returncode, "without the notes" in done.stderr) == (
            (0, True) if restored else (1, False))


def cloned_export(daemon, files):
    for path, content in files.items():
        os.makedirs(os.path.dirname(daemon.path(path)), exist_ok=True)
        daemon.put(path, content)
    export, clone = Export(daemon), f"{daemon.base}/clone"
    export.update()
    assert KEY_BODY not in export.objects()
    export.git("clone", "--quiet", export.directory, clone)
    return clone


def test_a_clone_differs_only_in_what_has_changed_since_the_export(daemon):
    clone = cloned_export(daemon, {planted.VM: b"#why\nargs: old\n", "priv/token.cfg": KEY_BODY})
    done = daemon.client("diff", "--exit-code", "--from", clone, "/")
    assert not done.stdout and "not compared" in done.stderr
    assert "nothing -> file" in daemon.client("diff", "--names", "--from", clone, "priv").stdout
    daemon.put(planted.VM, b"#why\nargs: new\n")
    patch = daemon.client("diff", "--from", clone, planted.VM).stdout
    assert "-args: <hidden by cfsgate>" in patch and "+args: new" in patch


def test_a_restore_leaves_a_file_alone_that_differs_only_in_hidden_comments(daemon):
    files = {planted.VM: b"#why\nmemory: 512\n", "firewall/cluster.fw": b"[RULES]\nIN DROP # why\n"}
    clone = cloned_export(daemon, files)
    for path, content in files.items():
        done = daemon.client("restore", "--yes", "--from", clone, path)
        assert daemon.get(path) == content and "without the notes" not in done.stderr


@pytest.mark.parametrize("copy", ["clone", "without_git", "with_a_credential"])
def test_a_restore_deletes_nothing_that_an_export_cannot_hold(daemon, copy):
    for path in ("mapping", "priv/acme", "nodes/n2/qemu-server"):
        os.makedirs(daemon.path(path), exist_ok=True)
    credentials = ("priv/pve-root-ca.key", "priv/token.cfg", "nodes/n1/pve-ssl.key")
    files = dict.fromkeys(credentials, KEY_BODY) | {planted.VM: b"cores: 1\n"}
    clone = cloned_export(daemon, files)
    if copy == "without_git":
        shutil.rmtree(f"{clone}/.git")
    elif copy == "with_a_credential":
        os.mkdir(f"{clone}/priv")
        pathlib.Path(clone, "priv/token.cfg").write_bytes(KEY_BODY)
    exported = recordings.read_state(daemon.mount)
    for options in ((), ("--credentials",)):
        daemon.put("later.cfg", b"new\n")
        said = daemon.client("restore", "--yes", "--from", clone, *options).stdout
        assert recordings.read_state(daemon.mount) == exported
        assert "skipped: priv/pve-root-ca.key (the source does not record it)" in said


@pytest.mark.long
@pytest.mark.needs(released_build.missing_fourth)
@pytest.mark.seconds(released_build.BUILD_SECONDS)
def test_a_clone_is_not_restored_by_a_daemon_that_would_delete_what_it_lacks(daemon):
    clone = cloned_export(daemon, {"priv/token.cfg": KEY_BODY, planted.VM: b"cores: 1\n"})
    daemon.stop()
    daemon.start(released_build.daemon(released_build.FOURTH))
    before = recordings.read_state(daemon.mount)
    done = daemon.client("restore", "--yes", "--credentials", "--from", clone, check=False)
    assert recordings.read_state(daemon.mount) == before
    assert done.returncode == 1 and "older than this command" in done.stderr


def test_a_restore_fills_in_the_hidden_text_that_the_live_file_has(daemon):
    planted.plant(daemon.mount)
    clone = cloned_export(daemon, {})
    changes = {planted.VM: (b"vmbr0", b"vmbr1"), "user.cfg": (b"group:g:a@pve", b"group:g:b@pve"),
               "nodes/n1/lxc/200.conf": (b"100000", b"200000"), "domains.cfg": (b" pve", b" new"),
               "firewall/cluster.fw": (b"+lan", b"+wan")}
    for path, change in changes.items():
        assert change[0] in planted.FILES[path]
        daemon.put(path, planted.FILES[path].replace(*change))
    # Only the daemon can say where its key is.
    done = cfs.cfsgate("restore", "--control", daemon.control, "--yes", "--force", "--from", clone,
                       check=True)
    assert "without the notes" not in done.stderr
    assert {path: daemon.get(path) for path in planted.FILES} == planted.FILES

    def is_refused(content):
        daemon.put("user.cfg", content)
        done = daemon.client("restore", "--yes", "--force", "--from", clone, "user.cfg",
                             check=False)
        return (done.returncode, daemon.get("user.cfg")) == (1, content)

    assert is_refused(planted.FILES["user.cfg"].replace(planted.MARKER, b"another"))
    os.unlink(f"{daemon.state}/export-key")
    assert is_refused(planted.FILES["user.cfg"] + b"role:new::\n")


def test_a_restore_fills_in_no_secret_where_the_export_would_show_it(daemon):
    content = b"cipassword: secret\n"
    clone = cloned_export(daemon, {planted.VM: content})
    copy = pathlib.Path(clone, planted.VM)
    exported = copy.read_bytes()
    moved = exported.replace(b"cipassword", b"tags")
    for edited in (moved, exported + moved):
        copy.write_bytes(edited)
        done = daemon.client("restore", "--yes", "--force", "--from", clone, planted.VM,
                             check=False)
        assert done.returncode == 1 and HIDDEN.decode() in done.stderr
        assert daemon.get(planted.VM) == content


def test_an_unfinished_key_in_a_comment_costs_no_setting():
    begin = b"-----BEGIN PRIVATE KEY-----\n"
    note = b"#%s#%s\nmemory: 512\n" % (begin, KEY_BODY)
    refused = {"nodes/n1/qemu-server/101.conf": note, "nodes/n1/qemu-server/102.conf": note,
               "rules.fw": b"[RULES]\nIN ACCEPT #%sIN DROP\n" % begin,
               "set.fw": b"[IPSET a]\n#%s%s\n" % (begin, KEY_BODY),
               "mapping/pci.cfg": b"#%s%s\n" % (begin, KEY_BODY),
               "jobs.cfg": b"#%s%s\n" % (begin, KEY_BODY)}
    shown = ["--export-show=*/101.conf", "--export-show=*/102.conf:comments"]
    with cfs.Daemon(node_name="n1", arguments=shown) as daemon:
        clone = cloned_export(daemon, refused | {planted.VM: note})
        daemon.put(planted.VM, b"memory: 1024\n")
        daemon.client("restore", "--yes", "--force", "--from", clone, planted.VM)
        assert daemon.get(planted.VM) == b"memory: 512\n"
        for path in refused:
            daemon.put(path, b"changed\n")
            done = daemon.client("restore", "--yes", "--force", "--from", clone, path, check=False)
            assert done.returncode == 1 and HIDDEN.decode() in done.stderr, path
            assert daemon.get(path) == b"changed\n"


def test_lost_notes_are_announced_for_the_files_that_a_restore_adds(daemon):
    firewall, moved = "firewall/100.fw", planted.VM.replace("n1", "n2")
    clone = cloned_export(daemon, {planted.VM: b"#why\nmemory: 512\n", "jobs.cfg": b"# why\n",
                                   firewall: b"[RULES]\nIN DROP # why\n"})

    def announced(path):
        done = daemon.client("restore", "--yes", "--force", "--from", clone, path)
        return {line.split()[2] for line in done.stderr.splitlines() if "without the notes" in line}

    for path in (planted.VM, firewall):
        os.unlink(daemon.path(path))
    assert announced(planted.VM) == {planted.VM, firewall}
    assert daemon.get(firewall) == b"[RULES]\nIN DROP\n"
    os.makedirs(os.path.dirname(daemon.path(moved)))
    os.rename(daemon.path(planted.VM), daemon.path(moved))
    daemon.put(moved, b"#why\nmemory: 1024\n")
    assert announced(moved) == {planted.VM}
    assert daemon.get(moved) == b"memory: 512\n"


@pytest.mark.parametrize("created_with_setting", [False, True])
def test_a_released_export_is_continued_with_reftable(make_daemon, tmp_path, monkeypatch,
                                                      created_with_setting):
    """The sample's store is one edit ahead of its export. Git before 2.47 ignores the setting."""
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(tmp_path / "config"))
    cfs.run("git", "config", "--global", "init.defaultRefFormat", "reftable", check=True)
    cfs.run("tar", "-xf", releases.samples("129cd1c5"), "-C", tmp_path, "git-export", check=True)
    daemon = make_daemon(node_name="n1", arguments=["--history-days", "36500"])
    shutil.copytree(tmp_path / "git-export/store", daemon.state, dirs_exist_ok=True)
    export, sample = Export(daemon.start()), tmp_path / "git-export/repository"
    if created_with_setting:
        # The release creates its repository with this command.
        export.git("init", "--quiet", "--bare", "--template=", "--initial-branch=main")
        export.git("fetch", "--quiet", sample, "main:main")
        pathlib.Path(export.directory, "cfsgate-export").touch()
    else:
        shutil.copytree(sample, export.directory)
    version = tuple(map(int, re.findall(rb"\d+", export.git("version"))[:2]))
    tables = pathlib.Path(export.directory, "reftable/tables.list")
    assert tables.exists() == (created_with_setting and version >= (2, 47))
    if tables.exists():
        tables.with_suffix(".list.lock").touch()  # as a killed git leaves it
    released = export.log("%H")

    update = export.update()
    assert (update["commits"], update["gaps"]) == (2, 1)
    assert export.trailers("Gap") == ["from here on, only values known to be harmless are exported"]
    assert without_hashes(export.files()["storage.cfg"]) == HIDDEN
    daemon.put("datacenter.cfg", b"keyboard: de\n")
    assert [export.update()["commits"] for _ in range(2)] == [1, 0]
    assert export.log("%H")[:-3] == released
    assert export.files()["datacenter.cfg"] == b"keyboard: de\n"
    assert "moved.cfg" not in export.files(), "it is a renamed credential"
    export.git("fsck", "--strict", "--no-progress")
    daemon.stop()


@pytest.mark.long
@pytest.mark.needs(released_build.missing_fourth)
@pytest.mark.seconds(released_build.BUILD_SECONDS)
@pytest.mark.parametrize("setting, shown", [("init.defaultRefFormat=reftable", ()),
                                            ("core.sharedRepository=group", ()),
                                            ("core.sharedRepository=false", SHOW_ALL)])
def test_the_export_of_a_release_is_continued(tmp_path, monkeypatch, setting, shown):
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(tmp_path / "config"))
    cfs.run("git", "config", "--global", *setting.split("="), check=True)
    old_daemon = released_build.daemon(released_build.FOURTH)
    old_client = released_build.client(released_build.FOURTH)
    with cfs.Daemon(node_name="n1") as daemon:
        export = Export(daemon)
        daemon.stop()
        daemon.start(old_daemon)
        daemon.put("hook.sh", planted.MARKER)
        cfs.run(old_client, *export.command()[1:], check=True)
        released = export.log("%H")
        daemon.put("hook.sh", planted.MARKER + b"2")
        assert "older than this command" in export.refusal()
        assert export.log("%H") == released

        daemon.stop()
        daemon.arguments = list(shown)
        daemon.start()
        done = cfs.run(*export.command(), check=True)
        assert "older commits can contain secrets" in done.stderr
        assert export.log("%H")[:len(released)] == released
        gaps = len(export.trailers("Gap"))
        assert len(export.log("%H")) - len(released) - 1 == gaps == (not shown)
        assert planted.is_in(export.files()["hook.sh"]) == bool(shown)
        daemon.put("datacenter.cfg", b"keyboard: de\n")
        assert export.update()["commits"] == 1
        refused = cfs.run(old_client, *export.command()[1:])
        # With reftable, the release fails even earlier.
        assert refused.returncode == 1
        assert "newer cfsgate" in refused.stderr or "reftable" in setting
        export.git("fsck", "--strict", "--no-progress")

        # A fallback serves the store, and keeps the key.
        daemon.stop()
        daemon.arguments = []
        key = cfs.read(f"{daemon.state}/export-key")
        daemon.start(old_daemon)
        daemon.put("datacenter.cfg", b"keyboard: fr\n")
        daemon.stop()
        daemon.arguments = list(shown)
        daemon.start()
        assert cfs.read(f"{daemon.state}/export-key") == key
        update = export.update()
        assert (update["commits"], update["gaps"]) == (1, 0)
