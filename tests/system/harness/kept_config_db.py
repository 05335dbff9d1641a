# SPDX-License-Identifier: Apache-2.0
"""A daemon with `config-db = keep`, and what an administrator does to its config.db."""
import contextlib
import os
import subprocess

import cfs


def sqlite3(database, *statements):
    """Runs the real program. It waits for locks, which an administrator would do by retrying."""
    done = cfs.run("sqlite3", "-bail", "-cmd", ".timeout 10000", database, *statements, check=True)
    return done.stdout.strip()


def contents(database):
    """The non-empty files of a database by name, without cluster-id."""
    rows = sqlite3(database, "SELECT name, data FROM tree WHERE data IS NOT NULL "
                             "AND name != 'cluster-id'")
    return dict(row.split("|", 1) for row in rows.splitlines())


class KeptDaemon:
    """Wraps a cfs.Daemon, whose other methods remain available."""

    def __init__(self, daemon):
        self.daemon = daemon
        daemon.arguments += ["--config-db", "keep"]
        self.database = f"{daemon.state}/config.db"

    def __getattr__(self, name):
        return getattr(self.daemon, name)

    def save(self, **files):
        for name, text in files.items():
            cfs.write(self.path(f"{name}.tmp.1"), text.encode())
            os.rename(self.path(f"{name}.tmp.1"), self.path(name))

    def save_and_wait(self, **files):
        """Returns when the update of config.db is complete."""
        self.save(**files)
        cfs.wait_for(lambda: files.items() <= contents(self.database).items(),
                     "config.db has the change", 20, every=0.1)
        cfs.wait_for(self.is_settled, "the update is recorded", 20)

    def is_settled(self):
        status = os.stat(self.database)
        record = cfs.read(f"{self.database}.imported").decode()
        is_recorded = f" {status.st_mtime_ns} " in record or "config.db" not in record
        return is_recorded and not self.wal_bytes()

    def wal_bytes(self):
        with contextlib.suppress(FileNotFoundError):
            return os.path.getsize(f"{self.database}-wal")
        return 0

    def sql(self, *statements):
        return sqlite3(self.database, *statements)

    def backup(self):
        target = f"{self.base}/backup.db"
        self.sql(f".backup {target}")
        return target

    def served(self):
        """The regular files in the root of the mount."""
        hidden = {cfs.CLUSTER_ID, *cfs.VIRTUAL_FILES, *cfs.VIRTUAL_LINKS}
        return {name: cfs.read(self.path(name)).decode() for name in os.listdir(self.mount)
                if name not in hidden and os.path.isfile(self.path(name))}

    def report(self):
        """The status, also while it has problems."""
        return self.request("status")

    def wait_for_failure(self, text):
        cfs.wait_for(lambda: text in (self.report()["config_db"]["failure"] or ""),
                     f"status reports '{text}'", 20, every=0.1)

    def notice(self):
        """The only notice."""
        found, = self.report()["notices"]
        return found

    def decision(self):
        done = cfs.run(*self.command(), "--check-start", check=True)
        return done.stdout.split("decision: ")[1].split(":")[0]

    def refusal(self):
        """Starts the daemon, expects it to refuse, and returns its message."""
        self.spawn()
        assert self.process.wait(20) == 255
        self.kill()
        return self.log(3)

    @contextlib.contextmanager
    def long_reader(self):
        """An open read transaction. The reader is killed, so it never checkpoints."""
        with subprocess.Popen(["sqlite3", "-cmd", ".timeout 10000", self.database], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as reader:
            try:
                reader.stdin.write("BEGIN; SELECT count(*) FROM tree;\n")
                reader.stdin.flush()
                assert int(reader.stdout.readline()) > 0
                yield
            finally:
                reader.kill()
