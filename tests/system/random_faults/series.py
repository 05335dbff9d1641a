# SPDX-License-Identifier: Apache-2.0
"""A series of faults on one cluster. Each has its own directory, and is checked when it ends."""
import dataclasses
import os
import pathlib
import random
import shutil
import tempfile
import time
from collections.abc import Sequence

import cfs
from harness import aged_stores, forks
from harness.findings import reported_damage
from random_faults import checks, client, faults, hosts
from random_faults.excuses import Finding
from random_faults.hosts import Node, each
from random_faults.open_files import checks as open_files_checks
from random_faults.open_files.load import Load
from random_faults.tally import Tally

MARK = "mark.cfg"
PROBLEMS_SHOWN = 3  # of each promise
REPEATED_KILLS = 3  # the daemon reports so many in one boot


@dataclasses.dataclass
class Plan:
    """The seed determines the faults, their nodes and their durations, but not the scheduling."""
    seed: int
    faults: int
    nodes: int = 3
    only: Sequence[str] = ()
    daemon: str = ""
    upgrade_from: str = ""
    aged: bool = False
    keep_going: bool = False
    logs: str = ""

    def kinds(self):
        """No kind repeats before all others have had their turn. Restarts of all nodes come after
        an upgrade."""
        prng, known = random.Random(self.seed), self.only or faults.kinds_for(self.nodes)
        kinds = [kind for _ in range(self.faults) for kind in prng.sample(known, len(known))]
        del kinds[self.faults:]
        if self.upgrade_from:
            for node in range(self.nodes, 0, -1):
                kinds.insert(node * self.faults // (self.nodes + 1), "upgrade")
            kinds.sort(key=lambda kind: kind in faults.RESTARTS_OF_ALL)
        return kinds


def files_in(*parts):
    top = pathlib.Path(*parts)
    return {str(path.relative_to(top)): path.read_text(errors="replace")
            for path in top.rglob("*") if not path.is_dir()}


def differing(left, right):
    return sorted({path for path, _ in left.items() ^ right.items()})


class Series:
    def __init__(self, plan):
        self.plan = plan
        self.daemon = plan.daemon or cfs.program("cfsgated")
        self.ring = hosts.Cluster(plan.nodes, plan.upgrade_from or self.daemon)
        self.counts = Tally()
        self.steps = []
        self.checked = {}  # the files of each finished fault, by directory

    def _is_cfsgate(self):
        return all(node.is_cfsgate for node in self.ring.nodes)

    def _report(self, line):
        self.steps.append(line)
        print(line, flush=True)

    def _judge(self, findings):
        problems = self.counts.add_findings(findings)
        shown = {}
        for problem in problems:
            shown.setdefault(problem.promise, []).append(problem)
        for same in shown.values():
            for problem in same[:PROBLEMS_SHOWN]:
                self._report(f"    {problem}")

    def _start(self):
        ring = self.ring
        each(Node.start_service, ring.nodes)
        ring.settle(ring.nodes)
        for path in ("priv/lock", *(f"nodes/{node.name}" for node in ring.nodes)):
            os.makedirs(f"{ring[1].tree}/{path}", exist_ok=True)
        cfs.replace(f"{ring[1].tree}/{MARK}", b"first\n")
        ring.settle(ring.nodes)

    def _start_load(self, writer, directory):
        ring = self.ring
        ring.load_directory = directory
        # The rules for open files need release 0.5.0, so they wait for the end of an upgrade.
        if self._is_cfsgate() and all(node.program == self.daemon for node in ring.nodes):
            ring.open_files = Load(ring, f"{directory}-open", f"{self.plan.seed} {directory}")
            ring.open_files.create_files(writer)
        for node in ring.nodes:
            for interface in client.KINDS:
                os.makedirs(f"{writer.tree}/{directory}/{node.name}-{interface}")
        for name in ("shared", "kept"):
            cfs.replace(f"{writer.tree}/{directory}/{name}", client.body("first").encode())
        cfs.replace(f"{writer.tree}/{directory}/{client.COUNTER}", b"")
        ring.settle(ring.nodes)
        if self._is_cfsgate():
            forks.await_group(*ring.nodes, ack_limit="none")
        for node in ring.nodes:
            if not node.is_cfsgate:  # a power cut would take corosync.conf and these directories
                node.exec("sync", "--file-system", "/var/lib/pve-cluster", check=True)
        ring.forget_operations()
        each(Node.start_client, ring.nodes)
        self._await_progress(0)

    def _await_progress(self, since):
        self.ring.await_progress(self.ring.nodes, since)
        if self.ring.open_files:
            self.ring.open_files.await_progress(since)

    def _stop_load(self):
        """Returns the time at which the cluster had settled after the fault."""
        ring = self.ring
        ring.settle(ring.nodes)
        settled = time.monotonic()
        self._await_progress(settled)
        if ring.open_files:
            ring.open_files.stop_changes()
        each(Node.stop_client, ring.nodes)
        ring.settle(ring.nodes)
        if ring.open_files:
            ring.open_files.finish()
            ring.settle(ring.nodes)
        return settled

    def _check_open_files(self, node, expected, settled):
        load = self.ring.open_files
        events, files = load.events(), files_in(node.tree, load.directory)
        self.checked[load.directory] = files
        self.counts.add_open_files(events)
        yield from open_files_checks.findings(events, files, expected, settled)
        yield from open_files_checks.stored_writes([], self.checked[self.ring.load_directory])
        yield from self._check_replicas(load.directory)

    def _take_forks(self):
        """Yields the files of each fork once all nodes report it, and then discards it."""
        nodes = [node for node in self.ring.nodes if node.is_cfsgate]
        reported = [(node, fork) for node in nodes for fork in node.status()["cluster"]["forks"]]
        if not reported:
            return
        own = [(node, fork["id"]) for node, fork in reported if fork["node"] == node.number]
        forks.await_forks(nodes, len(own))
        # Nodes that have lost the same state share one fork.
        for name, node in {name: node for node, name in own}.items():
            with tempfile.TemporaryDirectory(dir=f"{node.root}/run") as target:
                node.cfsgate("checkout", f"fork-{name}", f"{target.removeprefix(node.root)}/fork")
                yield files_in(target, "fork", self.ring.load_directory)
            node.cfsgate("merge", "--discard", "--yes", name)
        forks.await_forks(nodes, 0)

    def _check_history(self, node, version, earlier, later):
        shown = node.cfsgate("show", f"{MARK}@{version}", check=False).stdout
        if shown != earlier:
            yield Finding("wrong history",
                          f"{node.name} shows {shown!r} for {earlier!r} at {version}")
        undo = node.cfsgate("undo", "--yes", MARK, check=False)
        self.counts["refused undos" if undo.returncode else "undos"] += 1
        if (undo.returncode, node.read(MARK)) not in ((0, earlier), (1, later)):
            yield Finding("wrong undo", f"{node.name} has {node.read(MARK)!r} after {undo}")

    def _check_replicas(self, directory):
        for node in self.ring.nodes:
            if paths := differing(files_in(node.tree, directory), self.checked[directory]):
                yield Finding("a replica differs", f"{node.name} in {directory}: {paths}")

    def _check_notices(self):
        for node in self.ring.nodes:
            has_crashed = node.most_kills_in_one_boot >= REPEATED_KILLS
            caused = {"repeated-crashes"} if has_crashed else set()
            if node.is_cfsgate and (kinds := reported_damage(node) - caused):
                yield Finding("a false alarm", f"{node.name} reports {sorted(kinds)}")

    def _inject(self, number, kind):
        ring, directory = self.ring, f"fault{number}"
        prng = random.Random(f"{self.plan.seed} {number}")
        fault = faults.Fault(ring, prng)
        self._report(f"{time.strftime('%T')} fault {number}: {kind}, nodes in the order "
                     + " ".join(node.name for node in fault.order))
        editor = prng.choice(fault.majority if kind == "lose_disk" else ring.nodes)
        version = editor.status()["tree"]["version"] if editor.is_cfsgate else None
        earlier, later = editor.read(MARK), f"{directory}\n"
        editor.write(MARK, later)
        self._start_load(editor, directory)
        expected = fault.inject(kind, self.daemon) if kind == "upgrade" else fault.inject(kind)
        settled = self._stop_load()

        operations = ring.operations()
        files = self.checked[directory] = files_in(editor.tree, directory)
        forked = list(self._take_forks())
        self.counts.add_fault(operations, files, forked, expected)
        self._judge(checks.findings(operations, files, forked, expected))
        self._judge(self._check_replicas(directory))
        self._judge(self._check_notices())
        if ring.open_files:
            self._judge(self._check_open_files(editor, expected, settled))
        if version is not None:
            self._judge(self._check_history(editor, version, earlier, later))
        ring.settle(ring.nodes)

    def _inject_all(self):
        self._start()
        for number, kind in enumerate(self.plan.kinds(), 1):
            self._inject(number, kind)
            if self.counts["broken promises"] and not self.plan.keep_going:
                return
        for directory in self.checked:
            self._judge(self._check_replicas(directory))
        for node in self.ring.nodes:
            if node.is_cfsgate:
                node.cfsgate("check")

    def run(self):
        """Returns what it has counted. Any failure carries the plan and the faults so far."""
        print(self.plan, flush=True)
        if self.plan.aged:
            aged_stores.install(self.ring)
        with self.ring:
            try:
                self._inject_all()
                assert not self.counts["broken promises"], \
                    f"{self.counts['broken promises']} broken promises"
            except Exception as error:
                error.add_note("\n".join([str(self.plan), *self.steps]))
                if self.plan.logs:
                    shutil.copytree(f"{self.ring.directory}/logs", self.plan.logs,
                                    dirs_exist_ok=True)
                raise
            finally:
                print(self.counts.report(), flush=True)
        return self.counts
