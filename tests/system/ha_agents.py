#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A stand-in for the high-availability services of a host, in all clusters of the tests.

A host with such services restarts itself (it is fenced) when its agent has not been able to renew a lock
in the tree for 60 seconds. So this program does in a node what those services do with the tree, in
their rhythm, and reports it as lines of JSON; judge() reads them all, and says whether a host would have
been fenced, or two of them would have run the same guest.

    ha_agents.py        # runs in a node until it is killed
    ha_agents.py lrm    # the agent of the node's services alone; or crm, the manager of the cluster

SIGTERM stops it in order: its locks are free, and no watchdog waits for it any more.

It costs a few changes of the tree every ten seconds. Times are those of the machine's monotonic clock.
When this program itself was held up, that time does not count: a busy machine says nothing of the tree.
"""
import collections
import errno
import json
import os
import signal
import sys
import threading
import time

MOUNT = "/etc/pve"
LOCKS = f"{MOUNT}/priv/lock"
ROUND = 10          # seconds, while the lock is held
LOST_ROUND = 5      # while it is lost
TRIES, TRY_FOR = 6, 5
RENEW_WITHIN = 120  # since the last success; later the lock has to be taken anew
FENCED_AFTER = 60
SILENT = 60         # a node that is away for so long is taken for dead, if its lock can be had
FREE_WITHIN = 130   # after the death of its holder


# --- In a node ---

class Clock:
    """Seconds in which this thread could run."""

    def __init__(self):
        self.held_up = 0

    def now(self):
        return time.monotonic() - self.held_up

    def sleep(self, seconds):
        begin = time.monotonic()
        time.sleep(seconds)
        late = time.monotonic() - begin - seconds
        if late > 0.2:
            self.held_up += late


def is_quorate():
    """As all these services ask."""
    try:
        return bool(os.lstat(f"{MOUNT}/local").st_mode & 0o200)
    except OSError:
        return False


def read_json(path):
    try:
        with open(path, encoding="utf-8") as file:
            return json.load(file)
    except (OSError, ValueError):
        return {}


def write_json(path, content):
    """A temporary file beside it, then a rename."""
    temporary = f"{path}.tmp.{os.getpid()}"
    try:
        with open(temporary, "w", encoding="utf-8") as file:
            json.dump(content, file)
        os.rename(temporary, path)
    except OSError:
        pass  # without quorum, or without a daemon; the next round writes it


def make_folders(node):
    """What an installed host has. Relative to the mount itself: below it nothing may be made."""
    try:
        top = os.open(MOUNT, os.O_PATH | os.O_DIRECTORY)
    except OSError:
        return
    try:
        if os.fstat(top).st_dev == os.stat("/etc").st_dev:
            return
        for folder in ("priv", "priv/lock", "ha", "nodes", f"nodes/{node}"):
            try:
                os.mkdir(folder, dir_fd=top)
            except OSError:
                pass
    finally:
        os.close(top)


class Lock:
    """One of the locks, and the watchdog's client that is fed with each success."""

    def __init__(self, name, clock, report):
        self.name, self.clock, self.report = name, clock, report
        self.path = f"{LOCKS}/{name}"
        self.last = None     # when it was renewed
        self.held = False
        self.fed = None      # the watchdog's client; none before the first success
        self.without_quorum = None

    def get_once(self):
        """0, or the errno of the failure."""
        try:
            if self.last is not None and self.clock.now() - self.last < RENEW_WITHIN:
                os.utime(self.path, (0, time.time()))
            else:
                os.mkdir(self.path)
        except OSError as error:
            if self.last is None or self.clock.now() - self.last >= RENEW_WITHIN:
                self.ask_to_free()
            return error.errno
        return 0

    def ask_to_free(self):
        """The request to take the lock away, if its holder is dead."""
        try:
            os.utime(self.path, (0, 0))
        except OSError:
            pass

    def get(self):
        """With its repeats."""
        begin = self.clock.now()
        for _ in range(TRIES):
            failure = self.get_once()
            if failure == 0 or self.clock.now() - begin >= TRY_FOR:
                break
            self.clock.sleep(1)
        self.note(failure)
        return failure == 0

    def note(self, failure):
        now = self.clock.now()
        if not is_quorate():
            self.without_quorum = now
        if failure == 0:
            event = "taken" if self.last is None else "renewed"
            gap = None if self.fed is None else now - self.fed
            self.last = self.fed = now
            self.report(event, self.name, gap=gap)
        elif self.held:
            self.report("lost", self.name, error=errno.errorcode.get(failure, failure))
        self.held = failure == 0
        self.watch()

    def free(self):
        """For a stop in order."""
        if not self.held:
            return
        before = time.monotonic()  # another one may get it before this one goes on
        try:
            os.rmdir(self.path)
        except OSError:
            return  # the tree is away; the lock ends by itself
        self.report("freed", self.name, at=before)

    def watch(self):
        """What the watchdog does. A host that was fenced starts anew."""
        now = self.clock.now()
        if self.fed is None or now - self.fed <= FENCED_AFTER:
            return
        rightly = self.without_quorum is not None and now - self.without_quorum < FENCED_AFTER / 2
        self.report("fenced", self.name, gap=now - self.fed, rightly=rightly)
        self.held, self.fed, self.last = False, None, None


class Service:
    """What both have in common: a lock, and rounds that begin with it."""

    def __init__(self, node, lock, report):
        self.node = node
        self.clock = Clock()
        self.lock = Lock(lock, self.clock, report)
        self.report = report

    def run(self):
        while True:
            begin = self.clock.now()
            self.ask_version()
            if self.lock.fed is None:
                make_folders(self.node)
            if self.lock.held or is_quorate():
                self.lock.get()
            else:
                self.lock.note(errno.EACCES)
            if self.lock.held:
                self.work()
            pause = ROUND if self.lock.held or self.lock.fed is None else LOST_ROUND
            self.clock.sleep(max(1, begin + pause - self.clock.now()))

    def ask_version(self):
        """The state of the cluster, by the IPC service. A failure is tolerated."""
        try:
            from ipc_client import Client  # pylint: disable=import-outside-toplevel
            with Client() as client:
                client.text(1)
        except (OSError, ImportError):
            pass

    def work(self):
        raise NotImplementedError


class Agent(Service):
    """Of the node's own services."""

    def __init__(self, node, report):
        super().__init__(node, f"ha_agent_{node}_lock", report)

    def work(self):
        read_json(f"{MOUNT}/ha/manager_status")
        write_json(f"{MOUNT}/nodes/{self.node}/lrm_status",
                   {"mode": "active", "state": "active", "timestamp": int(time.time()), "results": {}})


class Manager(Service):
    """Of the cluster; one node's has the lock, and the others try to get it."""

    def __init__(self, node, report):
        super().__init__(node, "ha_manager_lock", report)
        self.seen = {}  # node: when it was last online

    def work(self):
        members = read_json(f"{MOUNT}/.members").get("nodelist", {})
        for node, found in members.items():
            read_json(f"{MOUNT}/nodes/{node}/lrm_status")
            if found.get("online"):
                self.seen[node] = self.clock.now()
            elif self.clock.now() - self.seen.setdefault(node, self.clock.now()) > SILENT:
                self.declare_dead(node)
        self.take_commands()
        write_json(f"{MOUNT}/ha/manager_status",
                   {"master_node": self.node, "timestamp": int(time.time()),
                    "node_status": {node: "online" for node in members}, "service_status": {}})

    def declare_dead(self, node):
        """Only if its lock can be had: then its guests are started elsewhere."""
        name = f"ha_agent_{node}_lock"
        lock = Lock(name, self.clock, self.report)
        if lock.get_once() == 0:
            self.report("taken", name)
            self.seen[node] = self.clock.now()

    def take_commands(self):
        domain = f"{LOCKS}/domain-ha"
        try:
            os.mkdir(domain)
        except OSError:
            return
        try:
            path = f"{MOUNT}/ha/crm_commands"
            if os.path.exists(path) and os.path.getsize(path) > 0:
                with open(path, "w", encoding="utf-8"):
                    pass
            os.rmdir(domain)
        except OSError:
            pass


def main():
    node = os.uname().nodename
    lock = threading.Lock()

    def report(event, name, **more):
        line = {"at": time.monotonic(), "node": node, "process": os.getpid(), "event": event, "lock": name}
        line.update({key: value for key, value in more.items() if value is not None})
        with lock:
            print(json.dumps(line), flush=True)
    kinds = {"lrm": Agent, "crm": Manager}
    services = [kinds[name](node, report) for name in sys.argv[1:] or kinds]
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    for service in services:
        threading.Thread(target=service.run, daemon=True).start()
    signal.sigwait([signal.SIGTERM])
    for service in services:
        service.lock.free()
    os._exit(0)


# --- Outside ---

Verdict = collections.namedtuple("Verdict", "longest_gap where problems")


def judge(lines):
    """Reads what the agents of all nodes have said, in any order."""
    events = sorted((json.loads(line) for line in lines if line.startswith("{")),
                    key=lambda event: event["at"])
    longest, where, problems = 0, None, []
    holders = {}  # lock: its last event of success
    ends = {}     # who: when it was last heard of
    for event in events:
        ends[(event["node"], event["process"])] = event["at"]
    for event in events:
        who = (event["node"], event["process"])
        name = event["lock"]
        if event.get("gap", 0) > longest:
            longest, where = event["gap"], f"{name} on {event['node']}"
        if event["event"] == "fenced" and not event["rightly"]:
            problems.append(f"{event['node']} would have been fenced: {name} was not renewed for "
                            f"{event['gap']:.0f} s")
        before = holders.get(name)
        if event["event"] == "freed" and before and (before["node"], before["process"]) == who:
            del holders[name]
        if event["event"] not in ("taken", "renewed"):
            continue
        if before and (before["node"], before["process"]) != who:
            since = event["at"] - before["at"]
            alive = ends[(before["node"], before["process"])] > event["at"]
            if alive and since < FENCED_AFTER:
                problems.append(f"{name} has two holders: {event['node']} got it {since:.0f} s after "
                                f"{before['node']} had renewed it")
        holders[name] = event
    return Verdict(longest, where, problems)


if __name__ == "__main__":
    sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
    main()
