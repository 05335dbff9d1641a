# SPDX-License-Identifier: Apache-2.0
"""A Debian host under systemd-nspawn, on an overlay of read-only layers."""
import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading

import cfs
from harness import network
from harness.node import Node

REBOOT = 133  # the exit code of systemd-nspawn
SHARE = "/srv/share"
ENVIRONMENT = ["HOME=/root", "USER=root", "LANG=C.UTF-8", "TERM=dumb",
               "DEBIAN_FRONTEND=noninteractive",
               "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"]

# Runs in new mount and network namespaces, in the host's directory.
BOOT = f"""
mount -t tmpfs tmpfs /run
mount -t overlay overlay -o "lowerdir=$2,upperdir=upper,workdir=work" root
mknod -m 666 /run/fuse c 10 229
SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec systemd-nspawn --boot --directory root --machine "$1" \\
    --register=no --keep-unit --console=read-only --resolv-conf=off --timezone=off \\
    --link-journal=no --capability=CAP_NET_ADMIN,CAP_IPC_LOCK --bind /run/fuse:/dev/fuse \\
    --bind-ro "$3:{SHARE}"
"""


def lend(share, program):
    """Copies a program of this machine with its libraries. Returns the command for a host."""
    directory = share / os.path.basename(program)
    directory.mkdir()
    shutil.copy(program, directory)
    libraries = cfs.run("ldd", program, check=True).stdout
    assert "not found" not in libraries, f"{program} lacks a library:\n{libraries}"
    for library in re.findall(r"=> (/\S+)", libraries):
        if not re.search(r"/lib[cm]\.so", library):
            shutil.copy(library, directory)
    inside = f"{SHARE}/{directory.name}"
    return f"env LD_LIBRARY_PATH={inside} {inside}/{directory.name}"


class Host(Node):
    """`host("script")` runs bash as root there, and returns the output. The script must succeed."""

    def __init__(self, name, number, sandbox, switch):
        self.name = name
        self.number = number
        self.address = f"{network.PREFIXES[0]}.{number}"
        self.layers = []  # topmost first
        self._directory = sandbox.directory / name
        self._share = sandbox.directory / "share"
        self._group = sandbox.group.child(name)
        self._switch = switch
        self._power = None  # the thread that runs systemd-nspawn
        self._nspawn = None
        self._cut = False
        self._lock = threading.Lock()  # orders a power cut and the next boot of a reboot

    def __repr__(self):
        return self.name

    # --- Disk ---

    @property
    def disk(self):
        """The writable layer. Change it from outside only while the host is off."""
        return self._directory / "upper"

    def reset_disk(self, layers):
        """Cuts the power and discards everything that the host has written."""
        self.cut_power()
        if self._directory.exists():
            shutil.rmtree(self._directory)
        for name in ("upper", "work", "root"):
            (self._directory / name).mkdir(parents=True)
        self.layers = list(layers)

    def freeze_disk(self, path):
        """Turns the writable layer of a host that is off into a read-only one at `path`."""
        assert not self.is_on()
        for journal in self.disk.glob("var/log/journal/*/*"):
            journal.unlink()
        self.disk.rename(path)
        self.reset_disk([path, *self.layers])

    # --- Power ---

    def is_on(self):
        return self._power is not None and self._power.is_alive()

    def boot(self):
        """Switches the host on, and waits until systemd has started every unit."""
        if not self.is_on():
            self._cut = False
            self._power = threading.Thread(target=self._run_until_off, daemon=True)
            self._power.start()
        cfs.wait_for(self._has_booted, f"{self.name} has booted", 300, every=0.2)
        return self

    def reboot(self):
        previous = self._nspawn
        self("systemctl --no-block reboot", check=False)  # The shutdown can kill the command.
        cfs.wait_for(lambda: self._nspawn is not previous, f"{self.name} restarts", 120, every=0.1)
        self.boot()

    def power_off(self):
        if self.is_on():
            self("systemctl --no-block poweroff", check=False)
            self.await_off()

    def await_off(self):
        cfs.wait_for(lambda: not self.is_on(), f"{self.name} is off", 120, every=0.1)

    def cut_power(self):
        """Kills all its processes. The page cache survives, so this does not test durability."""
        with self._lock:
            self._cut = True
            if self._nspawn:
                self._nspawn.kill()  # It may not have entered the control group yet.
            self._group.kill()
        if self._power:
            self._power.join()

    def _run_until_off(self):
        script = self._switch.connect_script(self.number) + BOOT
        while True:
            with self._lock, open(self._directory / "console", "ab") as console:
                if self._cut:
                    return
                self._group.remove()
                self._nspawn = subprocess.Popen(
                    [*self._group.prefix(), "unshare", "--mount", "--net", "sh", "-ec", script,
                     "sh", self.name, ":".join(map(str, self.layers)), self._share],
                    cwd=self._directory, stdin=subprocess.DEVNULL, stdout=console, stderr=console)
            if self._nspawn.wait() != REBOOT:
                return

    def _init(self):
        """The PID of the host's systemd, or None."""
        if self._nspawn is None or self._nspawn.returncode is not None:
            return None
        pid = self._nspawn.pid
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
                if pathlib.Path(f"/proc/{child}/comm").read_text() == "systemd\n":
                    return child
        return None

    def _has_booted(self):
        assert self.is_on(), f"{self.name} does not boot:\n{self._console()}"
        return self._init() and self("systemctl is-system-running --wait", check=False) in (
            "running", "degraded")

    # --- Commands ---

    def run(self, script, data="", seconds=300):
        """Runs bash with `data` as its input. Returns a subprocess.CompletedProcess."""
        init = self._init()
        assert init, f"{self.name} is off: cannot run {script}"
        command = [*self._group.child("payload/console").prefix(), "nsenter", "--target", init,
                   "--all", "env", "-i", "-C", "/root", *ENVIRONMENT,
                   "bash", "-e", "-o", "pipefail", "-c", script]
        # Files, since a background process would keep a pipe open.
        with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
            done = subprocess.run(command, input=data.encode(), stdout=output, stderr=errors,
                                  timeout=seconds, start_new_session=True, check=False)
            output.seek(0)
            errors.seek(0)
            return subprocess.CompletedProcess(script, done.returncode,
                                               output.read().decode(errors="replace"),
                                               errors.read().decode(errors="replace"))

    def shell(self, script, data=""):
        return self.run(script, data)

    def __call__(self, script, data="", check=True):
        done = self.run(script, data)
        assert not check or done.returncode == 0, (
            f"{self.name}: exit {done.returncode}: {script}\n{done.stdout}{done.stderr}")
        return done.stdout.strip()

    def succeeds(self, script):
        return self.run(script).returncode == 0

    def unit(self, name, key="ActiveState"):
        """A property of a systemd unit."""
        return self(f"systemctl show --property {key} --value {name}")

    # --- Logs ---

    def _console(self):
        lines = (self._directory / "console").read_text(errors="replace").splitlines(True)
        return "".join(lines[-30:])

    def journal(self, lines=120):
        """The end of the systemd journal without login sessions, also while the host is off."""
        directory = self.disk / "var/log/journal"
        if not any(directory.glob("*/*")):
            return ""
        text = cfs.run("journalctl", f"--directory={directory}", "--no-pager", "--no-hostname",
                       "--output=short-precise", "--lines=3000", timeout=60).stdout
        noise = ("systemd-logind[", "pam_", "session-", "(systemd)[", " disconnect", "Disconnected")
        kept = [line for line in text.splitlines(True) if not any(word in line for word in noise)]
        return "".join(kept[-lines:])
