# SPDX-License-Identifier: Apache-2.0
"""What undo and restore refuse or name: tasks, reused VMIDs, logins, references and SDN."""
import json
import os
import shlex

import pytest

import cfs

pytestmark = pytest.mark.sanitizers("asan")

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
