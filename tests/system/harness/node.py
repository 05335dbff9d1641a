# SPDX-License-Identifier: Apache-2.0
"""The interface of everything on which a daemon under test runs."""
import abc
import json
import shlex


def checked(done, check=True):
    assert not check or done.returncode == 0, (
        f"exit {done.returncode}: {done.args}\n{done.stdout}{done.stderr or ''}")
    return done


class Node(abc.ABC):
    """A process (cfs.Daemon), namespaces (cluster.Node), a container (host.Host) or a guest kernel
    (DebianGuest). A back end implements shell(), and may replace the rest by something faster.

    Commands return a subprocess.CompletedProcess with text. Paths are relative to the mount.
    """

    mount = "/etc/pve"  # as the node's own programs see it

    @abc.abstractmethod
    def shell(self, script, data=""):
        """Runs `bash -e` with `data` as its input. There, `cfsgate` reaches this node's daemon."""

    def cfsgate(self, *words, check=True):
        return checked(self.shell(shlex.join(["cfsgate", *map(str, words)])), check)

    def status(self):
        return json.loads(self.cfsgate("status", "--json").stdout)

    def status_if_up(self):
        """None while the daemon does not answer."""
        done = self.cfsgate("status", "--json", check=False)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def read(self, path):
        return checked(self.shell(shlex.join(["cat", f"{self.mount}/{path}"]))).stdout

    def write(self, path, text):
        """Saves as Proxmox VE does, by renaming a temporary file. Each call is its own process."""
        target = shlex.quote(f"{self.mount}/{path}")
        checked(self.shell(f"cat >{target}.tmp.$$; exec mv {target}.tmp.$$ {target}", text))
