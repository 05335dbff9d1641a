# SPDX-License-Identifier: Apache-2.0
"""cfsgated in shadow mode, on directories of its own or on a node of a cluster."""
import contextlib
import json
import os
import pathlib
import shutil

import cfs
import cluster

STORE = "/var/lib/cfsgate-shadow"


class Shadow(cfs.Daemon):
    """`source` is pmxcfs's directory, and `state` the shadow's store."""

    mounts = False

    def __init__(self, state=None):
        super().__init__(state=state)
        self.source = os.path.join(self.base, "pmxcfs")
        os.mkdir(self.source)

    def command(self, name=None):
        return [name or cfs.program("cfsgated"), "--shadow", self.state, "--state", self.source,
                "--mount", self.mount, "--control", self.control, "--node-name", self.node_name]

    def answers(self):
        assert self.process.poll() is None, "the shadow ended at its start"
        return self.client("sync", check=False).returncode == 0

    def counts(self):
        """After it has caught up."""
        cfs.wait_for(lambda: self.client("sync", check=False).returncode == 0, "the shadow records",
                     30, every=0.05)
        return self.request("status")["shadow"]

    def state_at(self, position):
        """In the form of SqliteWriter.state()."""
        target = pathlib.Path(self.base, "checkout")
        self.client("checkout", position, target)
        state = frozenset((str(path.relative_to(target)),
                           None if path.is_dir() else path.read_bytes())
                          for path in target.rglob("*"))
        shutil.rmtree(target)
        return state

    def last_record(self):
        return self.request("status")["store"]["journal"]["appended"]

    def current_state(self):
        self.counts()
        return self.state_at(f"#{self.last_record()}")


class NodeShadow:
    """Beside the pmxcfs of a node of cluster_lab, with the default paths."""

    def __init__(self, node, program=None, store=STORE):
        self.node = node
        self.store = store
        self.process = node.spawn(program or cfs.program("cfsgated"), "--shadow", store,
                                  log="shadow")
        self.await_recording()

    def client(self, *words, check=True):
        return self.node.cfsgate(*words, "--state", self.store, check=check)

    def await_recording(self):
        cfs.wait_for(lambda: self.client("sync", check=False).returncode == 0, "the shadow records",
                     60, every=0.1)

    def counts(self):
        self.await_recording()
        return json.loads(self.client("shadow", "status", "--json").stdout)


@contextlib.contextmanager
def beside_pmxcfs():
    """A NodeShadow on the only node of a cluster, once that accepts writes."""
    with cluster.Cluster(1, daemon_command=cluster.forking(os.environ["CFSGATE_PEER"]),
                         agents=False) as ring:
        ring.start_daemons()

        def is_writable():
            with contextlib.suppress(OSError):
                os.makedirs(f"{ring[1].tree}/priv/lock", exist_ok=True)
                return True
            return False
        cfs.wait_for(is_writable, "pmxcfs has quorum", 60, every=0.2)
        yield NodeShadow(ring[1])
