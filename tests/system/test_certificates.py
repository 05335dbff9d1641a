# SPDX-License-Identifier: Apache-2.0
"""`cluster updatecerts` keeps the administrator's certificates, and reports their defects."""
import json
import pathlib

import pytest

import cfs
import machines

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster")]

CA, CA_KEY = "pve-root-ca.pem", "priv/pve-root-ca.key"
CERTIFICATE, KEY = "nodes/n1/pve-ssl.pem", "nodes/n1/pve-ssl.key"
# A CA that cfsgate would renew if it were its own, because it expires within two years.
OTHER_CA = """
new_key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
openssl req -x509 $new_key -keyout ca.key -out ca.pem -subj /CN=Other -days 300
openssl req $new_key -keyout node.key -subj /CN=n1 |
    openssl x509 -req -CA ca.pem -CAkey ca.key -days 90 -out node.pem
openssl req -new -key node.key -subj /CN=n1 |
    openssl x509 -req -CA ca.pem -CAkey ca.key -days 3 -out expiring.pem
openssl req -x509 -key ca.key -out expiring-ca.pem -subj /CN=Other -days 3
"""


def test_certificates_of_another_ca_are_kept(tmp_path):
    cfs.run("sh", "-ec", OTHER_CA, cwd=tmp_path, check=True)
    with machines.Machines(1) as hosts:
        node, tree = hosts[1], pathlib.Path(hosts[1].tree)

        def install(files):
            for path, name in files.items():
                (tree / path).write_bytes((tmp_path / name).read_bytes())

        def warnings():
            before = [(tree / path).read_bytes() for path in (CA, CA_KEY, CERTIFICATE, KEY)]
            result = json.loads(node.cfsgate("cluster", "updatecerts", "--json").stdout)
            assert [(tree / path).read_bytes() for path in (CA, CA_KEY, CERTIFICATE, KEY)] == before
            return "\n".join(result["warnings"])

        node.cfsgate("cluster", "updatecerts")
        assert warnings() == ""
        install({CA: "ca.pem"})
        assert f"{CERTIFICATE} does not verify" in warnings()
        install({CERTIFICATE: "node.pem"})
        assert f"{KEY} is not the key" in warnings()
        install({KEY: "node.key"})
        assert "cannot issue or renew" in warnings() and CERTIFICATE not in warnings()
        assert "Warning: " in node.cfsgate("cluster", "updatecerts").stdout

        forced = node.cfsgate("cluster", "updatecerts", "--force", check=False)
        assert forced.returncode == 1 and "cannot issue a certificate" in forced.stdout
        assert (tree / CERTIFICATE).read_bytes() == (tmp_path / "node.pem").read_bytes()

        install({CA_KEY: "ca.key"})
        assert warnings() == ""
        node.cfsgate("cluster", "updatecerts", "--force")
        assert (tree / CA).read_bytes() == (tmp_path / "ca.pem").read_bytes()
        cfs.run("openssl", "verify", "-CAfile", tree / CA, tree / CERTIFICATE, check=True)

        (tree / CERTIFICATE).write_text("truncated")
        assert "not a valid certificate" in warnings()

        install({CERTIFICATE: "expiring.pem"})
        assert f"{CERTIFICATE} or its CA expires within 14 days" in warnings()


def test_no_key_is_created_if_no_certificate_can_be_issued(tmp_path):
    cfs.run("sh", "-ec", OTHER_CA, cwd=tmp_path, check=True)
    with machines.Machines(1) as hosts:
        node, tree = hosts[1], pathlib.Path(hosts[1].tree)

        def files():
            return {path: path.read_bytes() for path in tree.rglob("[!.]*") if path.is_file()}

        def check_refused(cause):
            before = files()
            refused = node.cfsgate("cluster", "updatecerts", check=False)
            assert files() == before
            assert refused.returncode == 1 and "cannot issue a certificate" in refused.stdout
            assert cause in refused.stdout

        (tree / "priv").mkdir(exist_ok=True)
        (tree / CA).write_bytes((tmp_path / "ca.pem").read_bytes())
        (tree / CA_KEY).write_bytes((tmp_path / "ca.key").read_bytes())
        node.cfsgate("cluster", "updatecerts")
        (tree / CERTIFICATE).write_bytes((tmp_path / "node.pem").read_bytes())
        (tree / KEY).unlink()
        (tree / CA_KEY).unlink()
        check_refused("is not its key")
        (tree / CA).write_bytes((tmp_path / "expiring-ca.pem").read_bytes())
        (tree / CA_KEY).write_bytes((tmp_path / "ca.key").read_bytes())
        check_refused("expires too soon")

        # A new node still gets the directories for its guests and for the administrator's files.
        (tree / CERTIFICATE).unlink()
        (tree / "nodes/n1/lxc").rmdir()
        check_refused("expires too soon")
        assert (tree / "nodes/n1/lxc").is_dir()

        # This link marks a Proxmox VE host, where a change is otherwise followed by a reload.
        node.exec("ln", "-sf", "/etc/pve/priv/authorized_keys", "/etc/home/.ssh", check=True)
        (tree / "nodes/n1/lxc").rmdir()
        refused = node.cfsgate("cluster", "updatecerts", check=False)
        assert refused.returncode == 1 and "nodes/n1/lxc" in refused.stdout
        assert "reload" not in refused.stdout
        (tree / CA).write_bytes((tmp_path / "ca.pem").read_bytes())
        assert "reload pvedaemon" in node.cfsgate("cluster", "updatecerts").stdout
