# SPDX-License-Identifier: Apache-2.0
"""The help of cfsgate and cfsgated, suggestions for mistyped commands, and aliases."""
import json
import re
import shlex

import pytest

import cfs


@pytest.fixture(scope="module")
def commands():
    return json.loads(cfs.cfsgate("--help-json", check=True).stdout)


def output(*words):
    return cfs.cfsgate(*words, check=True).stdout


def test_overview_is_grouped_and_short():
    text = output("--help")
    assert re.findall(r"^(\w.*):$", text, re.MULTILINE) == [
        "Status", "Files", "History", "Backup and repair", "Exports", "Cluster"]
    assert len(text.splitlines()) <= 46
    assert max(map(len, text.splitlines())) <= 80
    for group in ("cluster", "nfs", "guests"):
        assert len(re.findall(rf"^  {group} ", text, re.MULTILINE)) == 1
    assert text == output("help")


def test_every_command_is_listed_unless_hidden(commands):
    groups = ("cluster", "guests", "nfs", "shadow", "snapshot")
    text = output("--help") + "".join(output("help", group) for group in groups)
    unlisted = {command["name"] for command in commands
                if not re.search(rf"^  (\w+, )*{command['name']}(  |,|$)", text, re.MULTILINE)}
    assert unlisted == {"get", "snapshot", "cluster addnode", "cluster catch-up", "cluster mtunnel",
                        "notify", "shadow adopt"}


def test_summaries_are_short_and_imperative(commands):
    for command in commands:
        assert len(command["summary"]) <= 60, command["name"]
        assert re.fullmatch(r"[A-Z][a-z]*([a-rt-z]|ss) .*[^.]", command["summary"]), command["name"]


def test_examples_use_existing_options(commands):
    """--help prevents the command from running, but an unknown option is still an error."""
    for command in commands:
        if command["section"] and any(one["name"] == "dry-run" for one in command["options"]):
            assert command["description"] and command["examples"], command["name"]
        for example in command["examples"]:
            assert output(*shlex.split(example)[1:], "--help").startswith(command["summary"])


def test_help_of_a_command():
    text = output("help", "restore")
    assert text == output("restore", "--help")
    parts = ["Restore files", "Usage:", "deletes files", "Examples:", "--move-guests",
             "Global options:", "--control"]
    assert sorted(parts, key=text.index) == parts
    assert output("help", "cluster", "join") == output("cluster", "join", "--help")


def test_git_export_lists_the_harmless_keys(commands):
    entries = next(one["list_entries"] for one in commands if one["name"] == "git-export")
    guest = dict(entries)["nodes/*/qemu-server/*.conf nodes/*/lxc/*.conf"].split()
    assert guest == sorted(guest) and {"memory", "net", "lxc.idmap"} <= set(guest)
    assert not {"[", "args", "cipassword", "sshkeys"} & set(guest)
    assert re.search(r"user.cfg +acl group pool role token user\n", output("help", "git-export"))


def test_cluster_commands_list_their_own_preflight_checks(commands):
    checks = {one["name"]: dict(one["list_entries"]) for one in commands
              if one["list_title"].startswith("Preflight")}
    assert all(checks.values())
    assert list(checks["cluster force-quorum"]) == ["split-brain-risk"]
    assert "absent" in checks["cluster remove"] and "absent" not in checks["cluster link-remove"]
    assert re.search(r"\n  clock +the clocks differ", output("help", "cluster", "join"))


@pytest.mark.parametrize("typed, hint", [
    ("stauts", "did you mean 'status'?"),
    ("resto", "did you mean 'restore'?"),
    ("clsuter nodes", "did you mean 'cluster'?"),
    ("cluster jion", "did you mean 'cluster join'?"),
    ("join", "did you mean 'cluster join'?"),
    ("help histroy", "did you mean 'history'?"),
    ("frobnicate", "see 'cfsgate --help'"),
    ("nfs frobnicate", "see 'cfsgate nfs --help'"),
])
def test_unknown_command(typed, hint):
    done = cfs.cfsgate(*typed.split())
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr.startswith("cfsgate: unknown command") and done.stderr.endswith(f"{hint}\n")


@pytest.mark.parametrize("name, alias", [
    ("cluster qdevice-token", "cluster witness"), ("guests recover", "guests take")])
def test_command_aliases_are_hidden(name, alias):
    assert output(*alias.split(), "--help") == output(*name.split(), "--help")
    assert alias not in output("help", name.split()[0])


@pytest.mark.parametrize("command, name, alias", [
    ("doctor", "--fix", "--mend"), ("cluster edit", "--stop-ha", "--rest-ha")])
def test_option_aliases_are_hidden(command, name, alias):
    text = output(*command.split(), alias, "--help")
    assert name in text and alias not in text


def test_doctor_fix_and_its_alias_do_the_same(daemon, tmp_path):
    def run(*words):
        done = daemon.client("doctor", "--json", "--dry-run", "--corosync-conf", tmp_path / "none",
                             *words, check=False)
        return json.loads(done.stdout)

    assert run("--fix") == run("--mend")
    assert "findings" in run() and "findings" not in run("--fix")


@pytest.mark.parametrize("key, name, invalid", [
    ("rrd-dir", "rrd-dir", ""), ("metrics", "rrd-dir", ""),
    ("export.uid-mismatch", "export.uid-mismatch", "maybe"),
    ("export.beyond-proof", "export.uid-mismatch", "maybe")])
def test_daemon_settings_have_both_names(key, name, invalid, tmp_path):
    """An invalid value shows which setting a name reaches, without starting a daemon."""
    def error(text, *words):
        config = tmp_path / "cfsgate.conf"
        config.write_text(f"state = {tmp_path}\n{text}")
        done = cfs.run(cfs.program("cfsgated"), "--check-start", "--config", config, *words)
        assert done.returncode == 1 and "unknown" not in done.stderr
        return done.stderr

    assert name in error("", f"--{key}", invalid)
    assert name in error(f"{key} = {invalid}\n")
    assert name in error(f"{name} = squash\n", f"--{key}", invalid), "the command line wins"
    listed = f"--{key} " in cfs.run(cfs.program("cfsgated"), "--help", check=True).stdout
    assert listed == (key == name)
