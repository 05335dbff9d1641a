# SPDX-License-Identifier: Apache-2.0
"""Backups that a timer makes: docs/backup.md word by word, rotation, and places that fail."""
import os
import re
import shlex
import signal
import subprocess

import pytest

import cfs
import disks
from harness import findings

pytestmark = pytest.mark.ci

REPOSITORY = os.path.dirname(os.path.dirname(cfs.HERE))
DOCUMENT = cfs.read(f"{REPOSITORY}/docs/backup.md").decode()


def documented(beginning):
    """The command in the document that begins so."""
    return next(line.strip() for line in re.findall(r"^ *(\S.*)$", DOCUMENT, re.M)
                if line.strip().startswith(beginning))


@pytest.fixture(scope="module", name="keys")
def _keys(tmp_path_factory):
    """A folder with backup.key and backup.pem."""
    folder = tmp_path_factory.mktemp("keys")
    command = documented("openssl req").replace("rsa:4096", "rsa:2048")
    subprocess.run(shlex.split(command), cwd=folder, check=True, capture_output=True)
    return folder


@pytest.fixture(name="daemon")
def _daemon():
    with cfs.Daemon() as instance:
        cfs.write(instance.path("storage.cfg"), b"dir: local\n")
        os.makedirs(instance.path("priv"), exist_ok=True)
        cfs.write(instance.path("priv/key"), b"the secret\n")
        yield instance


def configure(daemon, keys, **settings):
    file = f"{daemon.base}/cfsgate.conf"
    lines = [f"state = {daemon.state}", f"control = {daemon.control}", f"mount = {daemon.mount}", "[backup]",
             f"certificate = {keys}/backup.pem"] + [f"{key} = {value}" for key, value in settings.items()]
    cfs.write(file, "\n".join(lines + [""]).encode())
    return file


def job(config, **options):
    return cfs.cfsgate("backup-job", "--config", config, **options)


def when(daemon):
    """The time of the last good one, as the daemon tells it; exact if there is one."""
    if daemon.status()["backup"] is None:
        return None
    return os.stat(f"{daemon.state}/last-backup").st_mtime_ns


def test_a_backup_comes_back_with_nothing_but_the_file_and_the_key(daemon, keys, tmp_path):
    place = tmp_path / "place"
    place.mkdir()
    config = configure(daemon, keys, directory=place)
    assert when(daemon) is None
    job(config, check=True)
    assert when(daemon) is not None
    assert "cfsgate_backup_time_seconds" in daemon.client("metrics").stdout
    [name] = os.listdir(place)
    assert re.fullmatch(r"pve1-\d{8}T\d{6}Z\.cfsgate", name)
    assert os.stat(place / name).st_mode & 0o777 == 0o600
    assert b"the secret" not in cfs.read(place / name)

    key = f"{keys}/backup.key"
    refused = cfs.cfsgate("backup", "--check", place / name)
    assert refused.returncode == 1 and "--key" in refused.stderr
    cfs.cfsgate("backup", "--check", "--key", key, place / name, check=True)

    words = shlex.split(documented("cfsgate recover"))
    assert words[-2] == "backup.key" and re.fullmatch(r"n1-\d{8}T\d{6}Z\.cfsgate", words[-1])
    with cfs.Daemon(state=str(tmp_path / "new")):
        pass  # as the installation starts one, with an empty tree
    cfs.cfsgate(*words[1:-2], key, "--state", tmp_path / "new", "--control", "/nowhere", place / name, check=True)
    with cfs.Daemon(state=str(tmp_path / "new")) as restored:
        assert cfs.read(restored.path("priv/key")) == b"the secret\n"
        assert cfs.read(restored.path("storage.cfg")) == b"dir: local\n"

    command = documented("(umask").replace("backup.key", key).replace("FILE", str(place / name))
    subprocess.run(["sh", "-c", command], cwd=tmp_path, check=True)
    assert os.stat(tmp_path / "tree.backup").st_mode & 0o777 == 0o600
    cfs.cfsgate("backup", "--check", tmp_path / "tree.backup", check=True)


def test_another_key_or_an_altered_file_is_refused(daemon, keys, tmp_path):
    job(configure(daemon, keys, directory=tmp_path), check=True)
    [name] = [name for name in os.listdir(tmp_path) if name.endswith(".cfsgate")]
    subprocess.run(["openssl", "genpkey", "-algorithm", "RSA", "-out", tmp_path / "other.key"], check=True,
                   capture_output=True)
    sealed = bytearray(cfs.read(tmp_path / name))
    sealed[len(sealed) // 2] ^= 1
    cfs.write(tmp_path / "altered", bytes(sealed))
    for key, file in ((tmp_path / "other.key", name), (f"{keys}/backup.key", "altered")):
        done = cfs.cfsgate("backup", "--check", "--key", key, tmp_path / file)
        assert done.returncode == 1 and file in done.stderr, done


def test_old_ones_of_this_node_go(daemon, keys, tmp_path):
    others = ["pve10-20200101T000000Z.cfsgate", "lab-pve1-20200101T000000Z.cfsgate", "pve1-notes.txt",
              "pve1-x-20200101T000000Z.cfsgate", "pve1-0123456789abcdef.cfsgate"]
    old = [f"pve1-2020010{day}T000000Z.cfsgate" for day in range(1, 6)]
    for name in others + old:
        cfs.write(tmp_path / name, b"x")
    done = job(configure(daemon, keys, directory=tmp_path, keep=3), check=True)
    assert "old backups deleted: 3" in done.stdout
    left = set(os.listdir(tmp_path))
    assert set(others) <= left and set(old) & left == set(old[3:])
    assert len(left) == len(others) + 3


def test_the_new_one_stays_whatever_the_clock_says(daemon, keys, tmp_path):
    """The others are of the future, by their names."""
    for year in (2098, 2099):
        cfs.write(tmp_path / f"pve1-{year}0101T000000Z.cfsgate", b"x")
    cfs.write(tmp_path / "pve1-20200101T000000Z.cfsgate.part-1", b"killed")
    job(configure(daemon, keys, directory=tmp_path, keep=1), check=True)
    [name] = os.listdir(tmp_path)
    cfs.cfsgate("backup", "--check", "--key", f"{keys}/backup.key", tmp_path / name, check=True)


def test_a_command_takes_it(daemon, keys, tmp_path):
    for command in ("cat /dev/stdin >/dev/null", "gzip >/dev/null"):
        job(configure(daemon, keys, command=command), check=True)
    job(configure(daemon, keys, command=f'cat >"{tmp_path}/$CFSGATE_BACKUP"'), check=True)
    [name] = os.listdir(tmp_path)
    cfs.cfsgate("backup", "--check", "--key", f"{keys}/backup.key", tmp_path / name, check=True)
    last = when(daemon)
    for command in ("true", "head -c 10 >/dev/null"):
        done = job(configure(daemon, keys, command=command))
        assert done.returncode == 1 and "did not read the whole backup" in done.stderr
    done = job(configure(daemon, keys, command="exit 3"))
    assert done.returncode == 1 and "exit code 3" in done.stderr
    assert when(daemon) == last


def test_a_place_that_is_gone_or_full(daemon, keys, tmp_path):
    done = job(configure(daemon, keys, directory=tmp_path / "gone"))
    assert done.returncode == 1 and "is its disk mounted?" in done.stderr
    assert not (tmp_path / "gone").exists()
    cfs.write(daemon.path("large"), os.urandom(1 << 20))
    cfs.write(daemon.path("larger"), os.urandom(1 << 20))
    with disks.tmpfs(1) as place:
        done = job(configure(daemon, keys, directory=place))
        assert done.returncode == 1 and "No space" in done.stderr
        assert os.listdir(place) == []
    assert when(daemon) is None


def test_a_place_that_hangs_costs_the_daemon_nothing(daemon, keys):
    popen = subprocess.Popen([cfs.program("cfsgate"), "backup-job", "--config",
                              configure(daemon, keys, command="echo $$ >&2; exec sleep 1000")],
                             stderr=subprocess.PIPE, text=True, start_new_session=True)
    try:
        assert int(popen.stderr.readline()) > 0  # it hangs now
        cfs.write(daemon.path("meanwhile"), b"x")
        assert daemon.status()["store"]["oldest_reader"] is None
        daemon.restart()
    finally:
        os.killpg(popen.pid, signal.SIGKILL)
        popen.wait()
        popen.stderr.close()


def test_a_damaged_store_costs_no_good_backup(daemon, keys, tmp_path):
    config = configure(daemon, keys, directory=tmp_path, keep=1)
    job(config, check=True)
    good, last = os.listdir(tmp_path), when(daemon)
    daemon.kill()
    journal = sorted(name for name in os.listdir(daemon.state) if name.startswith("journal."))[0]
    os.remove(f"{daemon.state}/tree.mdb")
    with open(f"{daemon.state}/{journal}", "r+b") as file:
        file.seek(200)
        file.write(b"\xff" * 64)
    done = job(config)
    assert done.returncode == 1 and "the store is corrupt" in done.stderr, done
    assert os.listdir(tmp_path) == good and os.stat(f"{daemon.state}/last-backup").st_mtime_ns == last
    daemon.process = None


def test_a_failed_or_killed_job_is_reported_until_one_succeeds(daemon, keys, tmp_path):
    config = configure(daemon, keys, directory=tmp_path / "unmounted")
    assert job(config).returncode == 1
    daemon.restart()
    with findings.shown(daemon, "backup-failed"):
        cfs.cfsgate("backup-job", "--config", config, "--command", "cat >/dev/null", check=True)
    status = f"{cfs.program('cfsgate')} status --control {daemon.control} >{tmp_path}/meanwhile"
    cfs.cfsgate("backup-job", "--config", config, "--command", f"{status}; kill -9 $PPID")
    assert b"healthy" in cfs.read(tmp_path / "meanwhile")
    assert b"backup job" not in cfs.read(tmp_path / "meanwhile")
    with findings.shown(daemon, "backup-failed"):
        os.remove(f"{daemon.state}/backup-unfinished")


def test_the_mount_is_no_destination_and_the_store_no_host_file(daemon, keys, tmp_path):
    done = job(configure(daemon, keys, directory=daemon.path("priv")))
    assert done.returncode == 1 and "must be outside" in done.stderr, done
    done = job(configure(daemon, keys, directory=tmp_path, include=daemon.state))
    assert done.returncode == 5 and "the state directory cannot be included" in done.stderr, done


def test_a_misspelled_key_is_reported_but_costs_no_backup(daemon, keys, tmp_path):
    done = job(configure(daemon, keys, directory=tmp_path, inclde="/etc/vzdump.conf"))
    assert done.returncode == 2 and "backup.inclde: unknown key" in done.stderr, done
    assert len(os.listdir(tmp_path)) == 1 and findings.current(daemon, "backup-failed")


@pytest.mark.parametrize("keep", ["0", "many", "3\nkeep = 4"], ids=["zero", "word", "twice"])
def test_an_invalid_setting_is_a_failed_backup(daemon, keys, tmp_path, keep):
    done = job(configure(daemon, keys, directory=tmp_path, keep=keep))
    assert done.returncode == 2 and "backup.keep" in done.stderr, done
    assert os.listdir(tmp_path) == [] and findings.current(daemon, "backup-failed")


def test_a_key_does_not_suggest_that_a_plain_backup_is_encrypted(daemon, keys, tmp_path):
    done = cfs.cfsgate("backup", "--control", daemon.control, "--key", keys / "backup.key",
                       tmp_path / "backup")
    assert done.returncode == 2 and os.listdir(tmp_path) == [], done


def test_what_is_not_set_up_is_said(daemon, keys):
    done = job(configure(daemon, keys))
    assert done.returncode == 2 and "backup.directory" in done.stderr
    config = configure(daemon, keys, directory="/tmp")
    cfs.write(config, cfs.read(config).replace(b"certificate", b"#certificate"))
    done = job(config)
    assert done.returncode == 2 and "backup.certificate" in done.stderr


def test_the_daemon_takes_the_keys_of_its_file(keys):
    with cfs.Daemon() as daemon:
        config = configure(daemon, keys, directory="/x", keep=3, command="y")
        daemon.arguments += ["--config", config]
        daemon.restart()
