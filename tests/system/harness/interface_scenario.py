# SPDX-License-Identifier: Apache-2.0
"""Uses every command, request, route and metric once, on a cluster of two nodes and a third host.

The command lines are the headings in the output.txt of each release. Add lines; do not edit them.
"""
import base64
import concurrent.futures
import contextlib
import hashlib
import pathlib
import re

import cfs
import cluster
import machines
from harness import control_socket, interface_console, interface_names, released_formats, stand_ins
from harness.interface_output import Observer, control_path, json_keys

NO_DAEMON = """
    cfsgate status
    cfsgate status --json
    cfsgate log
    cfsgate nfs ls
    cfsgate nosuch
    cfsgate --version
    cfsgate --help
    cfsgate doctor --json
    cfsgate nfs
    cfsgate history
    cfsgate help
    cfsgate cluster nodes --json
    cfsgate cluster qdevice-status --json
    pvecm apiver
    pvecm help
    pvecm nosuch
"""
DAEMON_OPTIONS = """
    cfsgated --nosuch
    cfsgated extra
    cfsgated --nfs maybe
    cfsgated --config /run/none
    cfsgated --version
"""
CORRUPT_STORE = """
    cfsgate check --json
    cfsgate backup /run/b --json
    cfsgate export /run/e.db --json
    cfsgate repair --dry-run --json
    cfsgate repair --json
"""
FILES = """
    cfsgate snapshot create s --json
    cfsgate put d/a --json </run/two
    cfsgate put d/b </run/two
    cfsgate mkdir e --json
    cfsgate mv d/b d/c --json
    cfsgate ls --json
    cfsgate ls d/a --json
    cfsgate cat d/a --json
    cfsgate get d/a --json
    cfsgate cat none
    cfsgate cat none --json
    cfsgate log --json
    cfsgate log d --since 1h --until @4000000000 --reverse -n 2 --json
    cfsgate watch d --since 1 -n 1 --json
    cfsgate show d/a@s --json
    cfsgate show d@s --json
    cfsgate show d/a
    cfsgate diff d@s --json
    cfsgate diff d@s
    cfsgate diff d/a@s @s
    cfsgate restore d@s --dry-run --json
    cfsgate restore d/a@s --json
    cfsgate restore --all --version s --json
    cfsgate snapshot --json
    cfsgate snapshot
    cfsgate snapshot list --json
    cfsgate snapshot create --json
    cfsgate snapshot delete s --json
    cfsgate snapshot delete s
    cfsgate history purge d --json
    cfsgate history purge d --all-nodes --json
    cfsgate sync --json
    cfsgate sync none
    cfsgate verify --json
    cfsgate check --json
    cfsgate backup /run/b --json
    cfsgate backup /run/b
    cfsgate backup --force /run/b
    cfsgate backup --check /run/b --json
    cfsgate backup-job --config /run/backup.conf --json
    cfsgate export /run/e.db --json
    cfsgate export /run/e.db
    cfsgate doctor --json
    cfsgate doctor --mend --dry-run --json
    cfsgate top -n 1
    cfsgate status --checksum --json
    cfsgate status
    cfsgate metrics --json
    cfsgate values --json
    cfsgate clusterlog --json
    cfsgate nfs clients --json
    cfsgate nfs ls --json
    cfsgate nfs ls -l
    cfsgate nfs stat d/a --json
    cfsgate nfs cat d/a
    cfsgate nfs put d/n /run/two
    cfsgate nfs mv d/n d/m
    cfsgate nfs rm d/m
    cfsgate nfs cat none
    cfsgate search one --json
    cfsgate rm d/a --json
"""
OFFLINE = """
    cfsgate repair
    cfsgate import /run/e.db
    cfsgate recover /run/b
    cfsgate import /run/e.db --state /run/s1 --json
    cfsgate recover /run/b --state /run/s2 --json
    cfsgate recover /run/b --state /run/s2 --replace --node-name x --json
    cfsgate check --state /run/s1 --json
    cfsgate repair --state /run/s1 --dry-run --json
    cfsgate repair --state /run/s1 --json
    cfsgate ls --state /run/s1 --json
    cfsgate cat d/a --state /run/s1 --json
    cfsgate backup /run/b2 --state /run/s1 --json
    cfsgate export /run/e2 --state /run/s1 --json
"""
EDITS = """
    cfsgate history --json
    cfsgate history -p h/a -n 1 --since 1h --json
    cfsgate history --guest 100 --json
    cfsgate diff h/a --json
    cfsgate diff --names h@h --json
    cfsgate undo h/a --dry-run --json
    cfsgate undo h/a --yes --json
    cfsgate undo none --json
    cfsgate checkout h /run/checkout --json
    cfsgate restore --from /run/checkout h --dry-run --json
    cfsgate try --for 1h h --json
    cfsgate confirm --json
    cfsgate confirm
    cfsgate merge --dry-run --json
    cfsgate acknowledge --json
    cfsgate choose store
    cfsgate mirror --once none
    cfsgate shadow status --json
    cfsgate doctor --fix --dry-run --json
"""
BACKUP_AS_SOURCE = """
    cfsgate backup /run/hb --host-root /run/host --include /extra --json
    cfsgate backup --check /run/hb --json
    cfsgate backup-job --config /run/backup.conf --host-root /run/host --include /extra --json
    cfsgate recover --list /run/hb --json
    cfsgate recover --extract /run/extracted /run/hb --json
    cfsgate recover --install /extra --host-root /run/target /run/hb --json
    cfsgate recover --install /extra --overwrite --foreign --host-root /run/target /run/hb --json
    cfsgate recover --install /none --host-root /run/target /run/hb --json
    cfsgate put g/a </run/two
    cfsgate show --from /run/hb g/a --json
    cfsgate diff --from /run/hb g --json
    cfsgate checkout --from /run/hb /run/from-backup --json
    cfsgate restore --from /run/hb g --dry-run --json
"""
WHOLE_EDITS = """
    cfsgate diff --exit-code g@g
    cfsgate diff --exit-code d@g
    cfsgate cat g/a@g
    cfsgate restore @g --dry-run --json
    cfsgate history --guest 200 --json
    cfsgate undo --guest 200 --dry-run --json
    cfsgate undo --edit $(cat /run/edit) --dry-run --json
    cfsgate watch g --saves -p --since $(cat /run/edit) -n 1 --json
    cfsgate watch g --saves --text --exec cat --since $(cat /run/edit) -n 1
    cfsgate git-export /run/git --json
    cfsgate git-export /run/git --push --json
    cfsgate git-export /run/host --json
    cfsgate history purge g --json
    cfsgate cluster updatecerts --revoke-former-keys --dry-run --json
"""
PLANS = """
    cfsgate undo p/a --plan outdated --yes --json
    cfsgate undo p/a --allow no-such-check --dry-run --json
    cfsgate undo p/a --allow task --plan $(cat /run/plan) --yes --json
    cfsgate restore p@p --allow guest-in-use --allow other-guest --allow storage --dry-run --json
    cfsgate restore p@p --allow logins --allow sdn --allow state --dry-run --json
    cfsgate restore p@p --plan outdated --yes --json
    cfsgate merge --allow logins --plan outdated --json
    cfsgate cluster edit --file /run/edited.conf --allow outdated --dry-run --json
"""
OTHER_SOURCES = """
    cfsgate show --from /run/e.db d/a --json
    cfsgate diff --from /run/e.db d --json
    cfsgate checkout --from /run/e.db /run/from-database --json
    cfsgate restore --from /run/e.db d --dry-run --json
    cfsgate diff --from /run/checkout h --json
"""
SEVERAL_EDITS = """
    cfsgate undo --edit $(cat /run/edits) --dry-run --json
    cfsgate undo --edit $(cat /run/edits) --json
    cfsgate undo n/a --plan '' --json
"""
MAIL = f"""
    PATH={stand_ins.SENDMAIL_DIRECTORY}:$PATH cfsgate notify --test
    PATH={stand_ins.SENDMAIL_DIRECTORY}:$PATH cfsgate notify --test --mail-to off
    PATH={stand_ins.SENDMAIL_DIRECTORY}:$PATH cfsgate notify --mail-to off
    PATH={stand_ins.SENDMAIL_DIRECTORY}:$PATH cfsgate notify --mail-to admin
"""
STOPPED_STORE = """
    cfsgate history p --state /var/lib/pve-cluster --json
    cfsgate show p/a@p --state /var/lib/pve-cluster --json
    cfsgate diff p@p --state /var/lib/pve-cluster --json
"""
OTHER_TRIAL = """
    cfsgate status --json
    cfsgate try --for 1h g --json
"""
# A dry run prints the same keys as the change itself.
MEMBER = """
    cfsgate cluster status --json
    cfsgate cluster nodes --json
    cfsgate cluster nodes --ask --json
    cfsgate cluster networks --json
    cfsgate cluster join-info --json
    cfsgate cluster invite n3 --json
    cfsgate cluster invitations --json
    cfsgate cluster invite n3 --revoke --json
    cfsgate cluster keygen /run/key --json
    cfsgate cluster keygen /run/key --dry-run --json
    cfsgate cluster addnode n3 --link0 10.77.0.3 --link1 10.88.0.3 --dry-run --json
    cfsgate cluster catch-up --dry-run --json
    cfsgate cluster clean --dry-run --json
    cfsgate cluster delnode n2 --dry-run --json
    cfsgate cluster edit --file /run/edited.conf --dry-run --json
    cfsgate cluster expected 2 --dry-run --json
    cfsgate cluster expected none --json
    cfsgate cluster leave --dry-run --json
    cfsgate cluster link-add 2 n1=10.89.0.1 n2=10.89.0.2 --dry-run --json
    cfsgate cluster link-address 1 n2=10.89.0.2 --dry-run --json
    cfsgate cluster link-priority 1 10 --dry-run --json
    cfsgate cluster link-remove 1 --dry-run --json
    cfsgate cluster mtunnel --get_migration_ip --json
    cfsgate cluster qdevice-status --json
    cfsgate cluster rekey --dry-run --json
    cfsgate cluster remove n2 --dry-run --json
    cfsgate cluster rename-node n1 n9 --dry-run --json
    cfsgate cluster rotate-ca --dry-run --json
    cfsgate cluster updatecerts --force --dry-run --json
    cfsgate cluster votes n1 2 --dry-run --json
    cfsgate guests next-id --json
    pvecm status
    pvecm status --json
    pvecm nodes --json
    pvecm addnode n3 --ring0_addr 10.77.0.3 --ring1_addr 10.88.0.3 --dry-run --json
    pvecm ca rotate --dry-run --json
    pvecm create other --json
    pvecm delnode n2 --dry-run --json
    pvecm expected 2 --json
    pvecm keygen /run/key2 --json
    pvecm mtunnel --get_migration_ip 1 --migration_network 10.88.0.0/24
    pvecm updatecerts --silent --json
"""
WITH_QDEVICE = """
    cfsgate cluster qdevice-status --json
    cfsgate cluster status --json
    pvecm qdevice remove --dry-run --json
    cfsgate cluster qdevice-remove --json
"""
NO_QUORUM = """
    cfsgate status
    cfsgate status --checksum
    cfsgate status --json
    cfsgate mkdir q
    cfsgate sync
    cfsgate verify
    cfsgate doctor
    cfsgate cluster force-quorum --json
    cfsgate cluster force-quorum --allow apart --json
"""
FORCED_QUORUM = """
    cfsgate cluster status --json
    cfsgate guests take n2 --dry-run --json
    cfsgate guests take n2 --allow power --json
    cfsgate cluster remove n2 --dry-run --json
    cfsgate cluster force-quorum --end --json
"""
ISOLATED = """
    cfsgate cluster leave --dry-run --json
    cfsgate cluster clean --dry-run --json
    cfsgate cluster clean --allow gone --dry-run --json
"""
LOCAL = """
    cfsgate status --json
    cfsgate status
    cfsgate verify
    cfsgate sync
    cfsgate doctor
    cfsgate abort --json
"""


def shell(node, script):
    return node.exec("sh", "-ec", script, check=True, timeout=200).stdout


def wait_until_succeeds(node, script):
    cluster.wait_for(lambda: node.exec("sh", "-c", script).returncode == 0, 60, script, every=0.2)


def status_of(node):
    return control_socket.request(control_path(node), {"command": "status"})


def observe_stopped_host(observer, node):
    shell(node, "echo FirstValue >/etc/pve/a; echo b >/etc/pve/b; systemctl stop cfsgated")
    observer.run(node, NO_DAEMON, "no daemon")
    observer.run(node, DAEMON_OPTIONS)
    state = pathlib.Path(node.disk())
    (state / "tree.mdb").unlink()
    for segment in state.glob("journal.*"):
        segment.write_bytes(segment.read_bytes().replace(b"FirstValue", b"OtherValue"))
    observer.run(node, CORRUPT_STORE, "corrupt store")


def observe_new_cluster(observer, first, second):
    for node in (first, second):
        shell(node, f"for n in 88 89; do ip address add 10.$n.0.{node.number}/24 dev eth0; done")
    answering = second.spawn("cfsgate", "cluster", "probe", second.address, "--answer",
                             "--seconds", "200")
    observer.run(first, "cfsgate cluster create lab --link0 10.77.0.1 --link1 10.88.0.1 --json")
    observer.run(first, "cfsgate cluster probe 10.77.0.2 --seconds 1 --json")
    answering.end()
    observer.run(second, """
        pvecm create other --link0 10.77.0.2 --dry-run --json
        pvecm add n1 --use_ssh --link0 10.77.0.2 --link1 10.88.0.2 --dry-run --json
        cfsgate cluster join n1 --link0 10.77.0.2 --link1 10.88.0.2 --json""")
    machines.agree([first, second], {"n1": 1, "n2": 1})
    wait_until_succeeds(first, "cfsgate status")


def observe_commands(observer, node):
    shell(node, """
        mkdir /etc/pve/d /run/backups; echo one >/etc/pve/d/a; echo two >/run/two
        printf '[backup]\\ndirectory = /run/backups\\nkeep = 1\\n' >/run/backup.conf
        echo 'certificate = /etc/pve/pve-root-ca.pem' >>/run/backup.conf
        sed 's/debug: off/debug: on/' /etc/pve/corosync.conf >/run/edited.conf""")
    observer.run(node, FILES)
    observer.run(node, OFFLINE)
    observer.run(node, MEMBER)


def observe_requests(observer, node):
    def request(command, variant="", /, **fields):
        observer.request(node, command, variant, **fields)
    guest = "nodes/n1/qemu-server/100.conf"
    shell(node, f"""cd /etc/pve; mkdir -p nodes/n1/qemu-server nodes/n2/qemu-server priv
        echo 'memory: 512' >{guest}; echo secret >priv/secret""")
    request("mkdir", path="r")
    request("put", path="r/a", data=base64.b64encode(b"one\n").decode())
    request("snapshot-create", name="r")
    request("get", path="r/a")
    request("get", "(missing file)", path="none")
    request("mv", path="r/a", target="r/b")
    shell(node, f"mv /etc/pve/{guest} /etc/pve/nodes/n2/qemu-server")
    page = {"from": 0, "count": 10}
    request("ls", path="r", **page)
    request("search", text="one", path="r", at="r", count=10)
    request("log", path="r", since=0, until=4000000000, count=10, **{"from": 1000000})
    request("watch", paths=["r"], since="1", count=1, wait_ms=1000)
    request("show", path="r", at="r", change=True, **page)
    request("diff", path="r", at="r", other_path="d", other_at="r")
    request("restore", path="r", at="r", dry_run=True)
    request("restore", "(by time)", all=True, time=4000000000, dry_run=True)
    observer.switch(node, "log", "oldest_first", path="r")
    observer.switch(node, "show", "hide_private", path="priv/secret", at="r")
    observer.switch(node, "diff", "names", path="r", at="r")
    observer.switch(node, "restore", "move_guests", path=guest, at="r", dry_run=True)
    request("status", checksum=True)
    for command in ("check", "metrics", "nfs-clients", "snapshot", "snapshot-list", "sync", "tree",
                    "verify", "no-such-request"):
        request(command)
    request("values", node="n1", key="totem.config_version")
    request("clusterlog", count=1, user="root")
    request("backup", file="/run/request.backup", temporary="/run/request.part")
    request("backup", "(forced)", file="/run/request.backup", force=True)
    request("export", file="/run/request.db")
    request("snapshot-delete", name="r")
    request("rm", path="r/b")
    request("history-purge", path="r", all_nodes=True)


def observe_edits(observer, node):
    shell(node, """cfsgate mkdir h; echo one | cfsgate put h/a; cfsgate snapshot create h
        cfsgate put h/a </run/two""")
    observer.request(node, "fetch", path="h/a")
    observer.request(node, "fetch", "(directory)", path="h")
    observer.request(node, "history", path="h", since=0, until=4000000000, after=0,
                     before=1000000, count=10, patch=True)
    observer.request(node, "history", "(guest)", guest=100)
    observer.request(node, "checkout", at="h")
    observer.request(node, "restore", "(undo)", path="h/a", undo=True, dry_run=True)
    observer.request(node, "try", paths=["h"], seconds=3600)
    observer.request(node, "confirm")
    observer.request(node, "merge", dry_run=True)
    observer.run(node, EDITS)


def observe_whole_edits(observer, node):
    guest = "nodes/n1/qemu-server/200.conf"
    shell(node, f"""mkdir -p /run/host/etc /run/target; echo extra >/run/host/extra
        echo '127.0.0.1 localhost' >/run/host/etc/hosts
        cfsgate mkdir g; echo one | cfsgate put g/a; cfsgate snapshot create g
        echo 'memory: 512' | cfsgate put {guest}; echo 'memory: 1024' | cfsgate put {guest}""")
    edit = control_socket.request(control_path(node),
                                  {"command": "history", "guest": 200})["edits"][0]
    shell(node, f"echo {edit['version']} >/run/edit")
    observer.run(node, BACKUP_AS_SOURCE)
    observer.request(node, "saved-state", **{"from": edit["sequence"]})
    observer.request(node, "saves", after=edit["sequence"])
    observer.request(node, "history", "(credentials)", path="priv/secret", patch=True,
                     hide_credentials=True)
    observer.switch(node, "history", "hide_credentials", path="priv/secret", patch=True)
    preview = {"undo": True, "dry_run": True}
    observer.request(node, "restore", "(undo an edit)", edit_version=edit["version"], **preview)
    plan = control_socket.request(control_path(node),
                                  {"command": "restore", "guest": 200, **preview})["plan"]
    observer.request(node, "restore", "(undo by guest)", guest=200, plan=plan, **preview)
    observer.run(node, WHOLE_EDITS)
    shell(node, f"cfsgate rm {guest}")


def observe_conditional_changes(observer, node):
    data = base64.b64encode(b"one\n").decode()
    digest = hashlib.sha256(b"one\n").hexdigest()
    for command, expected, fields in (("put", "", {"path": "c", "data": data}),
                                      ("mv", digest, {"path": "c", "target": "c2"}),
                                      ("rm", digest, {"path": "c2"})):
        observer.request(node, command, "(unexpected content)", expected="0" * 64, **fields)
        observer.request(node, command, "(expected)", expected=expected, locked=True, **fields)


def observe_plans_and_feeds(observer, node):
    def ask(command, **fields):
        return control_socket.request(control_path(node), {"command": command, **fields})
    cursor = ask("edits")["cursor"]
    shell(node, """cfsgate mkdir p; echo one | cfsgate put p/a
        cfsgate put p/a </run/two; cfsgate snapshot create p""")
    last = ask("history", path="p/a")["edits"][0]["sequence"]
    observer.request(node, "edits", paths=["p"], since=cursor, count=10, wait_ms=1000, patch=True,
                     until=last)
    observer.request(node, "saved-state", "(raw)", raw=True, **{"from": last})
    undo = {"path": "p/a", "undo": True, "dry_run": True, "allow": ["task"]}
    observer.request(node, "restore", "(allow)", **undo)
    observer.request(node, "merge", "(allow)", dry_run=True, allow=["logins"], plan="outdated")
    shell(node, f"echo {ask('restore', **undo)['plan']} >/run/plan")
    observer.run(node, PLANS)
    observer.request(node, "saves", "(raw)", after=last, raw=True)


def observe_neighbors(observer, node):
    def ask(command, **fields):
        return control_socket.request(control_path(node), {"command": command, **fields})
    shell(node, """mkdir /etc/pve/n; cd /etc/pve/n; cp /run/two /run/plan .
        echo 1 >first; mv first moved; echo 2 >a; echo 3 >>a""")
    listed, = ask("history", path="n/two")["edits"]
    observer.add("request history (part of an edit)",
                 json_keys({key: listed[key] for key in ("other_files", "other_paths")}), listed)
    appended, _, moved = (edit["version"] for edit in ask("history", path="n")["edits"][:3])
    preview = ask("restore", undo=True, dry_run=True, edit_version=appended)
    for path, entries in (("neighbors.edits", preview["neighbors"]["edits"]),
                          ("other_beginnings", preview["other_beginnings"])):
        observer.add(f"request restore (all {path})", json_keys({"all": entries}), preview)
    shell(node, f"echo {moved},{listed['version']} >/run/edits")
    observer.run(node, SEVERAL_EDITS)


def observe_mail(observer, node):
    stand_ins.install_sendmail(node)
    observer.run(node, MAIL)
    cluster.wait_for(lambda: status_of(node)["mail_senders"], 60, "a sender of mail", every=0.1)
    released_formats.delete_many_files(node, "emptied")
    status = status_of(node)
    observer.add("[mass deletion] request status", json_keys({
        "mail_senders": status["mail_senders"], "notices": status["notices"],
        "findings": [one for one in status["findings"] if one["id"] == "mass-deletion"]}), status)


def observe_other_trial(observer, node, other):
    @contextlib.contextmanager
    def trial():
        shell(other, "cfsgate try --for 1h g")
        shell(node, "cfsgate sync")
        yield
        cluster.wait_for(lambda: not status_of(other)["trial"], 60, "the trial ends", every=0.1)
    with trial():
        observer.run(node, OTHER_TRIAL, "trial on n2")
        observer.run(node, "cfsgate try --rollback --node n2 --json")
    with trial():
        observer.request(node, "rollback", node="n2")
    with trial():
        observer.request(node, "confirm", "(other node)", node="n2")
    with trial():
        observer.run(node, "cfsgate confirm --node n2 --json")


def observe_qdevice(observer, node, server):
    shell(server, "mkdir -p /etc/corosync/qnetd")
    observer.run(server, "cfsgate cluster witness lab --json")
    token = re.search(r'"line": "(.*)"', observer.transcript["cfsgate cluster witness lab --json"])
    pathlib.Path(node.root, "run/token").write_text(token[1] + "\n", encoding="ascii")
    server.spawn("corosync-qnetd", "-f", log="qnetd")
    observer.run(node, """
        pvecm qdevice setup - --dry-run --json </run/token
        cfsgate cluster qdevice-setup - --json </run/token""")
    wait_until_succeeds(node, "cfsgate cluster qdevice-status")
    observer.metrics(shell(node, "cfsgate metrics"))
    observer.run(node, WITH_QDEVICE, "qdevice")


def observe_lost_quorum(observer, node, lost):
    def wait_for_quorum(quorate):
        def is_settled():
            status = machines.status(node)
            return (status["quorate"], status["configuration"]["mode"],
                    status["configuration"]["members"]) == (quorate, "synced", [1])
        cluster.wait_for(is_settled, 60, f"alone, with quorate={quorate}", every=0.2)
    lost.kill()
    wait_for_quorum(False)
    observer.run(node, NO_QUORUM, "no quorum")
    wait_for_quorum(True)
    observer.request(node, "force-quorum", minutes=5)
    observer.run(node, FORCED_QUORUM, "forced quorum")
    wait_for_quorum(False)
    observer.run(node, ISOLATED, "no quorum")


def observe_reader_metric(observer, node):
    """This metric exists only while a read transaction is open, as during `check`."""
    shell(node, "for n in 1 2 3 4; do head -c 1000000 /dev/zero >/etc/pve/large$n; done")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        for _ in range(200):
            check = pool.submit(control_socket.request, control_path(node), {"command": "check"})
            while not check.done():
                response = control_socket.request(control_path(node), {"command": "metrics"})
                observer.metrics(response["text"])
            if "metric cfsgate_oldest_reader_seconds" in observer.listing:
                return


def observe_local_mode(observer, node):
    shell(node, "systemctl stop cfsgated")
    observer.run(node, STOPPED_STORE, "no daemon")
    node.start_daemon(command=["env", "WATCHDOG_USEC=4000000", cfs.program("cfsgated"), "-f", "-l",
                               "--config-db", "keep", "--metrics-listen", "127.0.0.1:9100"])
    wait_until_succeeds(node, "cfsgate status --json | grep -q '\"probe\": {'")
    observer.run(node, "curl -sf http://127.0.0.1:9100/metrics", "local")
    observe_reader_metric(observer, node)
    observer.run(node, LOCAL, "local")


def observe_audit_log(observer, node):
    node.stop_daemon()
    node.start_daemon(command=[cfs.program("cfsgated"), "-f", "-l", "--audit-log", "on"])
    wait_until_succeeds(node, "cfsgate status --json")
    observer.add("[audit log] cfsgate status --json",
                 json_keys({"audit_log": status_of(node)["audit_log"]}))
    observer.metrics(shell(node, "cfsgate metrics"))


def observe():
    """Returns the Observer of one complete run."""
    observer = Observer()
    hosts = machines.Machines(3)
    hosts.with_agents = False
    with hosts:
        first, second, third = hosts.nodes
        for node in hosts.nodes:
            interface_names.install_aliases(node)
        observe_stopped_host(observer, third)
        observe_new_cluster(observer, first, second)
        observe_commands(observer, first)
        observe_requests(observer, first)
        interface_console.observe(observer, first)
        observe_edits(observer, first)
        observe_whole_edits(observer, first)
        observe_conditional_changes(observer, first)
        observe_plans_and_feeds(observer, first)
        observer.run(first, OTHER_SOURCES)
        observe_neighbors(observer, first)
        observe_other_trial(observer, first, second)
        observe_qdevice(observer, first, third)
        observe_lost_quorum(observer, first, second)
        observe_local_mode(observer, first)
        observe_audit_log(observer, first)
        observe_mail(observer, first)
    return observer
