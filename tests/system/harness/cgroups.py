# SPDX-License-Identifier: Apache-2.0
"""Control groups for hosts, in the hierarchies where systemd tracks processes."""
import functools
import os
import pathlib
import time


@functools.cache
def _own_groups():
    """This process's directory in the unified hierarchy, then in systemd's legacy one if any."""
    own = dict(line.split(":", 2)[1:]
               for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    found = {}
    for line in pathlib.Path("/proc/self/mounts").read_text().splitlines():
        _, target, kind, options = line.split()[:4]
        if kind == "cgroup2":
            found.setdefault("", target)
        elif kind == "cgroup" and "name=systemd" in options.split(","):
            found.setdefault("name=systemd", target)
    return {name: pathlib.Path(found[name] + own[name]) for name in sorted(found)}


def missing():
    """A check for pytest.mark.needs."""
    unified = _own_groups().get("")
    return None if unified and os.access(unified, os.W_OK) else "a writable cgroup2 hierarchy"


def _entering(directories):
    for directory in directories:
        directory.mkdir(parents=True, exist_ok=True)
    joins = "".join(f'echo $$ >"${number}/cgroup.procs" && '
                    for number in range(1, len(directories) + 1))
    return ["sh", "-c", f'{joins}shift {len(directories)} && exec "$@"', "sh",
            *map(str, directories)]


class Group:
    """A control group below that of this process."""

    def __init__(self, name):
        self.name = name
        self._directories = [own / name for own in _own_groups().values()]

    def child(self, name):
        return Group(f"{self.name}/{name}")

    def prefix(self):
        """Creates the group. A command that follows the returned words runs in it."""
        return _entering(self._directories)

    def kill(self):
        """Kills every process in the group and its descendants, and waits until they are gone."""
        unified = self._directories[0]
        end = time.monotonic() + 60
        while unified.exists() and "populated 1" in (unified / "cgroup.events").read_text():
            if time.monotonic() > end:
                raise TimeoutError(f"cannot kill the processes in {unified}")
            (unified / "cgroup.kill").write_text("1")
            time.sleep(0.02)

    def remove(self):
        self.kill()
        for top in self._directories:
            for directory, _, _ in os.walk(top, topdown=False):
                os.rmdir(directory)
