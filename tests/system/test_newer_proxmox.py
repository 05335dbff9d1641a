# SPDX-License-Identifier: Apache-2.0
"""What a newer Proxmox VE needs and cfsgate lacks is reported."""
import errno
import json
import os
import pathlib
import sys

import pytest

import cfs
import machines
from harness import checkout, findings

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not)]

PERL = "/usr/share/perl5/PVE"
CONSTANTS, PVESTATD = f"{PERL}/Cluster/IPCConst.pm", f"{PERL}/Service/pvestatd.pm"
INSTALLED = pathlib.Path(os.environ.get("CFSGATE_PEER_ROOT", "/") + PERL)
KNOWN = "%IPC_OPS = (\n    CFS_IPC_GET_FS_VERSION => 1,\n"
NEWER = KNOWN + "    CFS_IPC_GET_NEWS => 14,\n"
SCHEMAS = """if ($rrd_dir_exists->("pve-vm-10.0")) {  # was: broadcast_rrd("pve1-vm/$vmid")
    PVE::Cluster::broadcast_rrd(
        'pve-gpu-10.0/' . $id, $data);
    PVE::Cluster::broadcast_rrd("pve-vm-9.0/$vmid", $data);"""


@pytest.fixture
def host():
    with machines.Machines(1) as hosts:
        findings.run(hosts[1], f"mount -t tmpfs none /usr/share/perl5;"
                               f"mkdir -p {PERL}/Cluster {PERL}/Service")
        yield hosts[1]


def install(host, path, text):
    findings.run(host, f"cat >{path}.new; mv {path}.new {path}", text)


def ask(host, code):
    """Runs Python with an IPC `client`."""
    return findings.run(host, f"PYTHONPATH={cfs.HERE} {sys.executable} -B -",
                        f"import ipc_client\nclient = ipc_client.Client()\n{code}")


def compare(host):
    done = host.cfsgate("doctor", "--compatibility", "--json")
    return [(one["level"], one["text"]) for one in json.loads(done.stdout)["findings"]]


def restart(host):
    findings.run(host, "systemctl stop cfsgated; systemctl start cfsgated")


def test_exactly_the_refused_operations_are_reported(host):
    install(host, CONSTANTS, "".join(f"CFS_IPC_OP{n} => {n},\n" for n in range(20)))
    refused = ask(host, f"""for number in 2 * list(range(20)):
        try: client.ask(number)
        except OSError as error: print(f"ipc-{{number}}" * (error.errno == {errno.ECHRNG}))""")
    notices = host.status_if_up()["notices"]
    assert {notice["id"] for notice in notices} == set(refused.split()) >= {"ipc-9", "ipc-14"}
    log = findings.run(host, "cat $(cat /run/units/logs)/*.log")
    assert log.count("unknown IPC operation 14 ") == 1


def test_an_acknowledgement_lasts(host):
    install(host, CONSTANTS, NEWER)
    finding = findings.cure(host, "feature-unsupported", "cfsgate acknowledge")
    assert "CFS_IPC_GET_NEWS" in finding["summary"]
    restart(host)
    assert findings.current(host, "feature-unsupported") == []


def test_only_a_readable_list_ends_the_warning(host):
    install(host, CONSTANTS, NEWER)
    with findings.shown(host, "feature-unsupported"):
        install(host, CONSTANTS, "use PVE::RS::IPC;\n")
        assert findings.current(host, "feature-unsupported")
        assert [level for level, _ in compare(host)] == ["not checked"] * 2
        install(host, CONSTANTS, KNOWN)


def test_an_unknown_kind_of_metric(host):
    send = """for key in ("pve-vm-10.0/100", "pve-gpu-10.0/0", "pve-gpu-10.0/1"):
        client.set("rrd/" + key, "1:2:3:4:5:6")"""
    ask(host, send)
    with findings.shown(host, "feature-unsupported") as finding:
        restart(host)
        assert findings.current(host, "feature-unsupported") == [finding]
        assert "pve-gpu-10.0" in finding["summary"]
        findings.run(host, finding["commands"][0])
    ask(host, send)
    assert findings.current(host, "feature-unsupported") == []


def test_doctor_and_the_trigger_compare_both_lists(host):
    def trigger():
        script = f"{checkout.REPOSITORY}/etc/deb/cfsgate-pmxcfs/postinst"
        return findings.run(host, f"sh {script} triggered {PVESTATD} 2>&1")
    assert (compare(host), trigger()) == ([], "")
    install(host, CONSTANTS, NEWER)
    install(host, PVESTATD, SCHEMAS)
    (_, operations), (level, schemas) = compare(host)
    assert level == "warning" and schemas.count("does not write") == 2
    for output in (operations + schemas, trigger(), host.cfsgate("doctor", check=False).stdout):
        assert all(name in output for name in ("GET_NEWS", "pve-vm-10.0", "pve-gpu-10.0")), output
    install(host, PVESTATD, SCHEMAS + 'broadcast_rrd("pve-ct-$version/$vmid");')
    assert "not checked RRD schemas" in trigger()


@pytest.mark.pmxcfs
@pytest.mark.needs(lambda: None if (INSTALLED / "Service/pvestatd.pm").exists()
                   else "pve-manager in CFSGATE_PEER_ROOT")
def test_the_supported_release_needs_nothing_more(host):
    for path in (CONSTANTS, PVESTATD):
        install(host, path, (INSTALLED / os.path.relpath(path, PERL)).read_text())
    assert [level for level, _ in compare(host)] == ["ok"] * 2
    assert host.status_if_up()["notices"] == []
