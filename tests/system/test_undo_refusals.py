# SPDX-License-Identifier: Apache-2.0
"""What undo and restore refuse or name: tasks, reused VMIDs, logins, references and SDN."""
import json
import os
import shlex
import time

import pytest

import cfs
from ipc_client import Client

pytestmark = [pytest.mark.ci, pytest.mark.sanitizers("asan")]

VM = "nodes/pve1/qemu-server/100.conf"
CONTAINER = "nodes/pve1/lxc/200.conf"
DISK = "scsi0: local:vm-100-disk-0,size=8G\n"
SAVE = r"""($0, $path, @texts) = @ARGV;
for (@texts) { open F, ">$path.tmp.$$"; print F; close F; rename "$path.tmp.$$", $path or die }"""


class Host:
    def __init__(self, daemon):
        self.daemon = daemon

    def put(self, path, text):
        os.makedirs(os.path.dirname(self.daemon.path(path)), exist_ok=True)
        self.daemon.request("put", path=path, data=text.encode())

    def save(self, path, *texts, task=None):
        """As a process of Proxmox VE."""
        title = f"task UPID:pve1:00000001:00000001:00000001:{task}:100:kim@pve:" if task else "pct"
        cfs.run("perl", "-e", SAVE, title, self.daemon.path(path), *texts, check=True)

    def text(self, path):
        return self.daemon.get(path).decode()

    def run(self, *words, code=0):
        done = self.daemon.client(*words, check=False)
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def refuses(self, *words, check):
        before = self.daemon.checksum()
        said = self.run(*words, code=1)
        assert f"--allow {check}" in said and self.daemon.checksum() == before, said
        return said

    def follow(self, said, label):
        """Runs the command after this label in a message."""
        self.run(*shlex.split(said.split(label)[1].split(";")[0])[1:])

    def snapshot(self):
        self.daemon.request("snapshot-create", name="then")


@pytest.fixture(name="host")
def fresh_host():
    with cfs.Daemon() as daemon:
        yield Host(daemon)


@pytest.fixture(name="running")
def host_with_running_guests():
    service = f"cfsgate-refusals-{os.getpid()}"
    with cfs.Daemon(arguments=["--ipc", service]) as daemon, Client(service) as pvestatd:
        for vmid in (100, 200):
            pvestatd.set(f"rrd/pve-vm-9.0/{vmid}", f"3600:web:running:0:{int(time.time())}:1")
        yield Host(daemon)


def test_a_missing_guest_returns_with_the_lock_of_an_unfinished_operation(host):
    locked = {VM: "cores: 1\nlock: snapshot-delete\n\n[old]\nsnapstate: delete\n",
              CONTAINER: "cores: 1\nlock: backup\n\n[vzdump]\ncores: 1\n"}
    complete, placeholder = VM.replace("100", "101"), VM.replace("100", "102")
    saved = locked | {complete: "cores: 1\nlock: backup\n", placeholder: "# new\nlock: clone\n"}
    for path, text in saved.items():
        host.put(path, text)
    host.snapshot()
    for path in saved:
        host.run("rm", path)
    said = host.run("restore", "@then")
    assert {path: host.text(path) for path in locked} == locked
    assert "on pve1: qm unlock 100" in said and "on pve1: pct unlock 200" in said
    assert host.text(complete) == "cores: 1\n" and "unlock 101" not in said
    assert f"skipped: {placeholder} (that version is a placeholder" in said
    host.run("restore", placeholder + "@then", code=1)
    host.run("rm", VM)
    assert "qm unlock 100" in host.run("undo", VM)


def test_an_unfinished_operation_replaces_settings_only_to_undo_an_edit_by_hand(host):
    locked = "cores: 1\nlock: snapshot\n"
    host.put(VM, locked)
    host.snapshot()
    host.put(VM, "cores: 2\n")
    assert "middle of an operation" in host.run("restore", "nodes@then")
    said = host.run("restore", VM + "@then", "--force", code=1)
    assert "middle of an operation" in said and "empty the guest's file" in said
    assert host.text(VM) == "cores: 2\n"
    host.put(VM, "")
    host.run("restore", "nodes@then")
    cfs.run("bash", "-c", f"echo 'numa: 1' >{VM}", cwd=host.daemon.mount, check=True)
    host.run("undo", VM)
    assert host.text(VM) == locked
    host.save(VM, "cores: 3\n")
    assert "middle of an operation" in host.run("undo", VM, code=1)


def test_a_restore_is_undone_once_its_guest_is_unlocked(host):
    host.put(VM, "lock: snapshot\n" + DISK)
    host.snapshot()
    host.run("rm", VM)
    host.run("restore", "nodes@then")
    restore = str(host.daemon.request("history")["edits"][0]["version"])
    assert "qm destroy" not in host.refuses("undo", "--edit", restore, check="guest-in-use")
    host.save(VM, DISK)
    host.run("undo", "--edit", restore)
    assert "100.conf" not in host.run("ls", os.path.dirname(VM))


def test_a_guest_that_cannot_return_does_not_keep_the_others_from_it(host):
    for path in (VM, CONTAINER):
        host.put(path, "cores: 1\n")
    host.snapshot()
    host.put(VM, "cores: 2\nlock: snapshot\n")
    host.put(CONTAINER, "cores: 2\n")
    host.run("restore", "nodes@then", "--force")
    host.follow(host.run("undo", "nodes", code=1).replace("PATH", "nodes"), "their directory: ")
    assert (host.text(VM), host.text(CONTAINER)) == ("cores: 1\n", "cores: 2\n")


def test_undo_returns_disks_to_a_running_guest_but_takes_none(running):
    def by_hand(script):
        cfs.run("bash", "-c", f"{script} {VM}", cwd=running.daemon.mount, check=True)
    good = "cores: 1\n" + DISK
    for script in ("echo 'numa: 1' >", ": >", "sed -i /scsi0/d"):
        running.put(VM, good)
        by_hand(script)
        running.run("undo", "--guest", "100")
        assert running.text(VM) == good
    running.refuses("undo", VM, check="guest-in-use")
    by_hand("sed -i s/disk-0/disk-1/")
    running.refuses("undo", VM, check="guest-in-use")
    running.save(VM, "cores: 1\n")
    running.refuses("undo", VM, check="guest-in-use")


def test_a_change_of_running_hardware_names_the_command_that_reverses_it(running):
    running.put(VM, "args: secret\nboot: order=scsi0;net0\nname: a\n")
    running.save(VM, "name: b\nnuma: 1\ntablet: 0\n")
    assert ("on pve1 change args yourself and run: qm set 100 --boot 'order=scsi0;net0' --name 'a' "
            "--delete numa,tablet;") in running.refuses("undo", VM, check="guest-in-use")
    running.put(CONTAINER, "memory: 512\n")
    running.save(CONTAINER, "memory: 64\n")
    said = running.refuses("undo", CONTAINER, check="guest-in-use")
    assert "run: pct set 200 --memory '512';" in said and "migration" not in said


def test_the_undo_of_a_stop_says_that_changes_stay_pending(host):
    host.put(VM, "memory: 32\n\n[PENDING]\nmemory: 48\n")
    host.save(VM, "memory: 48\n", task="qmstop")
    assert f"cfsgate restore '{VM}@VERSION'" in host.refuses("undo", VM, check="task")
    assert "pending again" in host.run("undo", VM, "--allow", "task")


def test_a_guest_in_the_wrong_directory_is_the_same_guest(host):
    host.put(CONTAINER, "cores: 1\n")
    host.put(VM, DISK)
    cfs.run("mv", VM, os.path.dirname(CONTAINER), cwd=host.daemon.mount, check=True)
    host.run("undo", "--guest", "100")
    assert host.text(VM) == DISK


def test_the_built_in_realms_are_never_removed(host):
    host.put("user.cfg", "user:root@pam:1:0::::::\n")
    host.put("domains.cfg",
             "pam: pam\n\tcomment a\n\npve: pve\n\ttfa type=oath\n\nldap: corp\n\tserver1 s\n")
    said = host.run("undo", "domains.cfg")
    assert "removes ldap corp" in said and "changes pve pve" in said and "pam" not in said


def test_line_ends_that_defeat_the_storage_check_are_named(host):
    for end in ("\r\n", "\r", "\n"):
        host.put("storage.cfg", "dir: a\n\tpath /a\n\ndir: b\n\tpath /b\n".replace("\n", end))
        assert ("line ends" in host.run("undo", "storage.cfg")) == (end != "\n")


def test_advice_works_for_a_name_with_a_leading_dash(host):
    host.save("-old", "1\n")
    for name, command in (("-old", "restore"), ("-new", "rm")):
        cfs.run("bash", "-c", f"echo 2 >>{name}; echo 3 >>{name}", cwd=host.daemon.mount,
                check=True)
        assert f"cfsgate {command} -- '{name}" in host.run("undo", "--", name, code=1)


def test_only_a_task_that_is_known_to_be_harmless_is_undone(host):
    host.put(VM, "cores: 1\n" + DISK)
    host.save(VM, "cores: 2\n" + DISK, task="qmconfig")
    host.run("undo", VM)
    for task in ("qmtemplate", "qmfuture"):
        host.save(VM, "cores: 3\n" + DISK, task=task)
        assert f"the task {task}" in host.refuses("undo", VM, check="task")
        host.refuses("undo", VM, "--allow", "storage", check="task")
        host.run("undo", VM, "--allow", "task")
    assert host.text(VM) == "cores: 1\n" + DISK
    assert "invalid value 'all' for --allow" in host.run("undo", VM, "--allow", "all", code=1)


def test_a_guest_is_not_restored_across_a_restore_of_its_disks(host):
    host.put(VM, "cores: 1\n" + DISK)
    host.snapshot()
    host.save(VM, "cores: 1\nlock: create\n" + DISK, "cores: 2\n" + DISK, task="qmrestore")
    assert "has replaced the disks" in host.refuses("restore", VM + "@then", check="storage")


def test_a_bind_mount_is_no_volume_and_a_pending_disk_is_one(host):
    text = "rootfs: local:200/vm-200-disk-0.raw,size=8G\n"
    host.put(CONTAINER, text)
    host.save(CONTAINER, text + "mp0: /tank/films,mp=/mnt\n")
    host.run("undo", CONTAINER)
    host.put(VM, DISK)
    host.save(VM, DISK + "[PENDING]\nsata0: local:vm-100-disk-1,size=1G\n")
    host.refuses("undo", VM, check="storage")


def test_the_undo_of_one_file_deletes_no_guest_with_disks(host):
    host.put("datacenter.cfg", "keyboard: de\n")
    os.makedirs(os.path.dirname(host.daemon.path(VM)), exist_ok=True)
    script = r"""while (($path, $text) = splice @ARGV, 0, 2) {
    open F, ">$path.tmp.$$"; print F $text; close F; rename "$path.tmp.$$", $path or die }"""
    cfs.run("perl", "-e", script, host.daemon.path("datacenter.cfg"), "keyboard: fr\n",
            host.daemon.path(VM), DISK, check=True)
    said = host.refuses("undo", "datacenter.cfg", check="storage")
    assert "also delete guest 100" in said and "cfsgate restore 'datacenter.cfg@" in said
    assert "also delete" not in host.run("undo", "--guest", "100", "--dry-run")


def test_a_later_change_of_a_scripts_other_file_names_the_command_for_this_one(host):
    host.put("old", "before\n")
    cfs.run("perl", "-e", 'for (qw(old new other)) { open F, ">$_"; print F "script\\n"; close F }',
            cwd=host.daemon.mount, check=True)
    host.put("other", "later\n")
    for path in ("old", "new"):
        said = host.run("undo", path, code=1)
        assert "other is part of the same edit" in said and said.count(" alone: ") == 1
        host.follow(said, f"for {path} alone: ")
    assert host.text("old") == "before\n" and host.text("other") == "later\n"
    host.run("cat", "new", code=1)


def test_history_tells_a_reused_vmid_from_a_guest_that_came_back(host):
    host.put(CONTAINER, "hostname: alice\n")
    host.put("firewall/200.fw", "alice\n")
    host.snapshot()
    host.save(CONTAINER, "hostname: renamed\n")
    host.run("rm", CONTAINER)
    host.run("undo", CONTAINER)
    said = host.run("restore", CONTAINER + "@then", "--dry-run")
    assert "another guest" not in said
    host.run("rm", CONTAINER)
    host.save(CONTAINER, "hostname: bob\n")
    host.put("firewall/200.fw", "bob\n")
    for path in (CONTAINER, "firewall"):
        host.refuses("restore", path + "@then", check="other-guest")


@pytest.mark.parametrize("then, now, said", [
    ("meta: ctime=1\nsmbios1: uuid=a", "meta: ctime=1,uid=x\nsmbios1: uuid=a", None),
    ("meta: ctime=1\nsmbios1: uuid=a", "meta: ctime=1\nsmbios1: uuid=b", "would refuse"),
    ("meta: uid=x\nsmbios1: uuid=a", "meta: uid=y\nsmbios1: uuid=a", "would refuse"),
    ("cores: 1", "cores: 2", "history does not show whether another guest")])
def test_the_identity_of_a_guest_in_a_backup(host, tmp_path, then, now, said):
    host.put(VM, then)
    host.run("backup", str(tmp_path / "backup"))
    host.put(VM, now)
    preview = host.run("restore", "--from", str(tmp_path / "backup"), VM, "--dry-run")
    assert said in preview if said else "another guest" not in preview


def test_a_revoked_login_returns_only_on_request(host):
    users = "user:joe@pve:1:0::::::\ntoken:joe@pve!deploy:0:0::\nacl:1:/:joe@pve:Administrator:\n"
    host.put("user.cfg", users)
    host.put("priv/token.cfg", "joe@pve!deploy 11111111-2222-3333-4444-555555555555\n")
    host.snapshot()
    for revoked in ("", users.replace(":1:0:", ":0:0:"), users.replace(":1:0:", ":1:1000:")):
        host.put("user.cfg", revoked)
        assert "revoked: joe@pve!deploy;" in host.refuses("restore", "@then", check="logins")
        assert "login joe@pve!deploy becomes valid" in host.run("undo", "user.cfg")
    host.put("user.cfg", "")
    said = host.run("restore", "user.cfg@then", "--allow", "logins")
    assert "user.cfg: adds acl:1:/:joe@pve:Administrator:" in said
    host.run("rm", "user.cfg")
    host.run("restore", "user.cfg@then")


def test_a_token_that_returns_without_its_secret_is_named(host):
    user = "user:joe@pve:1:0::::::\n"
    host.put("user.cfg", user + "token:joe@pve!deploy:0:0::\n")
    host.put("priv/token.cfg", "joe@pve!deploy 11111111-2222-3333-4444-555555555555\n")
    host.snapshot()
    host.put("user.cfg", user)
    assert "without its secret" not in host.run("restore", "user.cfg@then", "--dry-run")
    host.put("priv/token.cfg", "")
    said = host.run("restore", "user.cfg@then")
    assert "token joe@pve!deploy comes back without its secret" in said
    assert "becomes valid" not in said


def test_old_settings_that_meet_a_new_secret_are_named(host):
    def configure(user, privsep, secret):
        host.put("storage.cfg", f"cifs: nas\n\tusername {user}\n\ncifs: b\n\tusername {user}\n")
        host.put("priv/storage/nas.pw", f"password={secret}\n")
        host.put("user.cfg", "user:joe@pve:1:0::::::\n"
                 f"token:joe@pve!a:0:{privsep}::\ntoken:joe@pve!b:0:{privsep}::\n")
        host.put("priv/token.cfg", f"joe@pve!a {secret}\njoe@pve!b same\n")

    def named(*words):
        return {line.split(" gets ")[0] for line in host.run(*words).splitlines()
                if "keeps its new secret" in line}
    host.put("priv/storage/b.pw", "same\n")
    configure("kim", 0, "old")
    host.snapshot()
    host.run("try", "storage.cfg")
    configure("lee", 1, "new")
    assert named("restore", "@then", "--dry-run") == {"cifs nas", "token joe@pve!a"}
    assert not named("restore", "@then", "--dry-run", "--credentials")
    assert named("try", "--rollback") == {"cifs nas"}


def test_a_rollback_names_the_files_that_it_deletes(host):
    host.put("draft.fw", "mine\n")
    host.put("firewall/other.fw", "kept\n")
    host.run("try", "firewall")
    host.run("mv", "draft.fw", "firewall/cluster.fw")
    said = host.run("try", "--rollback")
    assert "deleted: firewall/cluster.fw" in said and said.count("deleted") == 1
    assert "-mine" in host.run("history", "-p", "firewall/cluster.fw")


def test_both_notification_files_are_undone_and_restored_together(host):
    paths = ("notifications.cfg", "priv/notifications.cfg")
    for path in paths:
        host.put(path, "old\n")
    host.snapshot()
    for revert in (("undo", paths[0]), ("restore", paths[0] + "@then")):
        for path in paths:
            cfs.replace(host.daemon.path(path), b"new\n")
        host.run(*revert)
        assert [host.text(path) for path in paths] == ["old\n", "old\n"]


def test_a_realm_returns_with_its_password(host):
    host.put("domains.cfg", "ldap: corp\n\tserver1 ldap.example.org\n")
    host.put("priv/realm/corp.pw", "secret")
    host.snapshot()
    host.put("domains.cfg", "")
    host.run("rm", "priv/realm/corp.pw")
    assert "domains.cfg: adds ldap corp" in host.run("restore", "domains.cfg@then")
    assert host.text("priv/realm/corp.pw") == "secret"


def test_files_that_mention_a_removed_section_are_named(host):
    host.put(VM, "cpu: custom-mine\nusb0: mapping=dongle\n")
    host.put("firewall/100.fw", "[RULES]\nGROUP Web\n")
    for path, text, label in (
            ("virtual-guest/cpu-models.conf", "cpu-model: mine\n\thidden 1\n", "cpu-model mine"),
            ("mapping/usb.cfg", "dongle\n\tmap node=pve1,id=1:2\n", "mapping dongle"),
            ("firewall/cluster.fw", "[group web]\nIN ACCEPT\n", "security group web")):
        host.put(path, text)
        assert f"still mentions {label}," in host.run("undo", path)


def test_sdn_is_not_rolled_back_by_half(host):
    ipam = "sdn/pve-ipam-state.json"
    host.put("sdn/subnets.cfg", "subnet: z-192.0.2.0-24\n\tvnet v\n")
    host.put(ipam, '{"zones":{"z":{"subnets":{"192.0.2.0/24":{"ips":{}}}}}}')
    host.snapshot()
    host.put("sdn/subnets.cfg", "")
    host.put(ipam, '{"zones":{"z":{"subnets":{}}}}')
    host.refuses("restore", "sdn@then", check="sdn")
    host.run("restore", ipam + "@then")
    host.run("restore", "sdn@then")
    assert "only sdn/firewall" in host.run("try", "sdn", code=1)
    host.run("try", "sdn/firewall")
    snapshot = host.daemon.request("status")["trial"]["snapshot"]
    with pytest.raises(AssertionError, match="the pending trial needs"):
        host.daemon.request("snapshot-delete", name=snapshot)


def test_a_preview_covers_the_files_and_the_overridden_refusals(host):
    host.put(VM, "cores: 1\n")
    host.snapshot()
    host.put(VM, "cores: 2\n")
    plan = json.loads(host.run("restore", "@then", "--dry-run", "--json"))["plan"]
    host.put(CONTAINER, "cores: 1\n")
    assert "since the preview" in host.run("restore", "@then", "--plan", plan, code=1)
    plan = json.loads(host.run("restore", "nodes@then", "--dry-run", "--json"))["plan"]
    host.put("ha/resources.cfg", "ct: 200\n")
    host.run("restore", "nodes@then", "--plan", plan, "--force", code=1)
    host.put("ha/resources.cfg", "")
    host.run("restore", "nodes@then", "--plan", plan)


def test_a_position_inside_an_edit_is_named(host):
    host.put(VM, "cores: 1\n")
    host.save(VM, "cores: 1\n[PENDING]\ncores: 2\n", "cores: 2\n", task="qmconfig")
    edit = host.daemon.request("history", path=VM)["edits"][0]
    before, after = edit["previous_version"], edit["version"]
    said = host.run("restore", f"{VM}@{after - 1}")
    assert f"inside edit {after}," in said and f"before that edit is {before}\n" in said
    for version in (before, after):
        assert "inside" not in host.run("restore", f"{VM}@{version}")


def test_the_undo_of_a_guest_names_a_later_ha_change(host):
    host.put("ha/resources.cfg", "vm: 100\n")
    host.put(VM, "name: a\n")
    host.put(VM, "name: b\n")
    for resources, is_named in (("vm: 100\n\nvm: 101\n", False), ("", True),
                                ("vm: 100\n\tstate stopped\n", True)):
        host.put("ha/resources.cfg", resources)
        said = host.run("undo", "--guest", "100", "--dry-run")
        assert ("its HA settings have changed" in said) == is_named


def test_an_empty_plan_is_an_error(host):
    host.put("f", "1\n")
    assert "for --plan" in host.run("undo", "f", "--plan", "", code=2)
    assert host.text("f") == "1\n"


def test_a_trial_refuses_a_name_in_the_working_directory(host):
    def start(path):
        return cfs.cfsgate("try", "--control", host.daemon.control, "--mount", host.daemon.mount,
                           path, cwd=host.daemon.path("firewall"))
    host.put("firewall/cluster.fw", "[OPTIONS]\n")
    for name in ("cluster.fw", "new.fw"):
        done = start(name)
        assert done.returncode == 2 and f"use './{name}'" in done.stderr
    for path in ("./cluster.fw", "firewall", "firewall/new.fw"):
        assert start(path).returncode == 0
        assert "confirmed: firewall" in host.run("confirm")


def test_a_trial_of_too_many_paths_is_refused(host):
    with pytest.raises(AssertionError, match="more than 10000 paths"):
        host.daemon.request("try", paths=[str(number) for number in range(10001)], seconds=60)


def test_a_finished_undo_is_not_resumed(host):
    for path in "ab":
        host.put(path, "0\n")
    cfs.run("sed", "-i", "s/0/1/", "a", "b", cwd=host.daemon.mount, check=True)
    host.run("undo", "a")
    host.put("b", "1\n")
    host.run("undo", "a")
    assert [host.text(path) for path in "ab"] == ["1\n", "1\n"]


def test_each_save_of_an_editor_is_an_edit(host):
    host.put("f", "a\n")
    cfs.run("vim", "-N", "-u", "NONE", "-i", "NONE", "-es", "-c", "s/a/b/ | w | s/b/c/ | wq", "f",
            cwd=host.daemon.mount, check=True)
    host.run("undo", "f")
    assert host.text("f") == "b\n"


@pytest.mark.parametrize("script, reason, earliest", [
    ("echo 2 >>f; echo 3 >>f", "f was appended to within 2 s", "1\n"),
    ("sed -i s/1/2/ f; echo 3 >>f", "f was appended to within 2 s", "1\n"),
    ("rm f; echo 2 >f", "f had been missing", "1\n"),
    ("echo 2 >f; echo 3 >>f", "f was appended to within 2 s", None)])
def test_a_passing_state_is_refused_with_its_reason_and_both_commands(host, script, reason,
                                                                      earliest):
    if earliest:
        host.save("f", earliest)
    cfs.run("bash", "-ec", script, cwd=host.daemon.mount, check=True)
    said = host.run("undo", "f", code=1)
    assert reason in said and "cfsgate undo --edit" in said
    host.follow(said, "if it began at another save: ")
    if earliest:
        assert host.text("f") == earliest
    else:
        host.run("cat", "f", code=1)


def test_a_file_of_many_writes_is_one_save(host):
    host.put("f", "old\n")
    with open(host.daemon.path("f"), "wb", buffering=0) as file:
        for _ in range(200):
            file.write(b"x" * 1000)
    host.run("undo", "f")
    assert host.text("f") == "old\n"
