# SPDX-License-Identifier: Apache-2.0
"""A seeded history of a daemon's files, and the queries that cover it."""
import contextlib
import os
import random

import cfs

DIRECTORIES = ("", "d", "d/e", "priv", "nodes/pve1/qemu-server")
NAMES = ("a.cfg", "100.conf", "noisy.state")
PATHS = [os.path.join(directory, name) for directory in DIRECTORIES for name in NAMES]
ARGUMENTS = ["--history-mib", "1", "--history-ignore", "d/noisy.*"]


def change(daemon, chance):
    """One operation of any kind. Those that the current state does not allow do nothing."""
    path, other = (daemon.path(chance.choice(PATHS)) for _ in range(2))
    data = chance.choice([b"", b"line %d\n" % chance.randrange(99), chance.randbytes(1500)])
    with contextlib.suppress(FileNotFoundError, FileExistsError):
        kind = chance.randrange(8)
        if kind <= 1:
            cfs.write(path, data)
        elif kind <= 3:
            cfs.write(f"{path}.tmp.7", data)
            try:
                os.rename(f"{path}.tmp.7", path)
            except FileExistsError:  # the VMID is in use
                os.unlink(f"{path}.tmp.7")
        elif kind == 4:
            with open(path, "r+b", buffering=0) as file:
                file.seek(chance.randrange(20))
                file.write(data)
        elif kind == 5:
            os.rename(path, other)
        elif kind == 6:
            os.utime(path, (0, chance.randrange(1 << 30)))
        else:
            os.unlink(path)


def make(daemon, seed, condensed):
    """Returns versions along the way. With `condensed`, the journal has lost the first half."""
    chance = random.Random(seed)
    for directory in (*DIRECTORIES, "ha", "priv/lock"):
        os.makedirs(daemon.path(directory), exist_ok=True)
    versions = []
    for step in range(6):
        for _ in range(20):
            change(daemon, chance)
        versions.append(daemon.request("log", count=1)["records"][0]["version"])
        if step == 2 and condensed:
            for beat in range(60):
                daemon.request("put", path="ha/manager_status", data=b"%d" % beat * 250000)
                if beat % 15 == 14:
                    daemon.request("snapshot")
            daemon.request("rm", path="ha/manager_status")
            assert not daemon.request("log", path="nodes")["records"], "it is not condensed"
    daemon.request("history-purge", path="priv/a.cfg")
    return versions


def queries(seed, versions, count):
    """Command lines, also for paths that never existed."""
    chance = random.Random(seed)
    lines = [("history", "-p", "-n", "1000"), ("history", "--guest", "100"), ("history", "typo"),
             ("show", f"/@{versions[0]}"), ("diff", f"@{versions[0]}"), ("ls", "d")]
    for _ in range(count):
        path = chance.choice([*PATHS, *DIRECTORIES[1:], "qemu-server/100.conf", "./d//a.cfg"])
        one, other = chance.sample(versions, 2)
        lines += [("show", f"{path}@{one}"), ("diff", f"{path}@{one}", f"@{other}"),
                  ("diff", path), ("history", "-p", path), ("ls", path), ("cat", path)]
    return lines
