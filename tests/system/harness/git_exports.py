# SPDX-License-Identifier: Apache-2.0
"""Runs `cfsgate git-export`, and reads the repository."""
import json
import os
import pathlib
import re
import shutil
import subprocess

import cfs

HIDDEN = b"<hidden by cfsgate>"
# Only the patterns of known secrets then apply.
SHOW_ALL = ("--export-show", "*")
# What the recordings write of the rules table's credentials and runtime state.
LEFT_OUT = ("priv/*", "nodes/*/priv/*", "*.key", "*.pem", "authkey.pub*", "nodes/*/ssh_known_hosts",
            "nodes/*/lrm_status", "ha/manager_status", "ha/crm_commands", "sdn/.lock", "*~",
            "*.tmp.*", ".*.sw?")


def without_hashes(content):
    return re.sub(HIDDEN + rb" [0-9a-f]{16}", HIDDEN, content)


class Export:
    def __init__(self, daemon, directory=None):
        self.daemon = daemon
        self.directory = directory or f"{daemon.base}/git"

    def command(self, *words):
        return [cfs.program("cfsgate"), "git-export", "--control", self.daemon.control, "--state",
                self.daemon.state, "--mount", self.daemon.mount, self.directory, *words]

    def update(self, *words):
        return json.loads(cfs.run(*self.command("--json", *words), check=True, timeout=100).stdout)

    def refusal(self, *words):
        done = cfs.run(*self.command(*words))
        assert done.returncode == 1, done.stdout + done.stderr
        return done.stderr

    def git(self, *words, data=None):
        return subprocess.run(["git", "--git-dir", self.directory, *words], input=data, check=True,
                              stdout=subprocess.PIPE).stdout

    def log(self, fields):
        """Oldest first."""
        listed = self.git("log", "--reverse", "-z", f"--format={fields}", "main")
        return listed.decode().split("\0")[:-1]

    def trailers(self, key):
        return [text.strip() for text in self.log(f"%(trailers:key={key},valueonly)") if text]

    def files(self, commit="main"):
        lines = self.git("ls-tree", "-rz", commit).split(b"\0")[:-1]
        entries = [line.split(b"\t", 1) for line in lines]
        blobs = b"".join(details.split()[2] + b"\n" for details, _ in entries)
        rest = self.git("cat-file", "--batch", data=blobs)
        files = {}
        for _, path in entries:
            header, _, rest = rest.partition(b"\n")
            size = int(header.split()[2])
            files[os.fsdecode(path)], rest = rest[:size], rest[size + 1:]
        return files

    def objects(self):
        return self.git("cat-file", "--batch", "--batch-all-objects")

    def checkout(self, version):
        target = pathlib.Path(self.daemon.base, "checkout")
        self.daemon.client("checkout", str(version), target)
        files = {str(path.relative_to(target)): path.read_bytes() for path in target.rglob("*")
                 if path.is_file() and "priv" not in path.relative_to(target).parts
                 and not any(path.match(pattern) for pattern in LEFT_OUT)}
        shutil.rmtree(target)
        return files

    def check_against_history(self):
        """Returns the number of edits."""
        listed = json.loads(self.daemon.client("history", "--json", "-n", "100000").stdout)["edits"]
        edits = sorted({(edit["version"], edit["time"]) for edit in listed})
        commits = [line.split() for line in self.log("%H %at %(trailers:key=Edit,valueonly)")[1:]]
        assert [(int(version), int(time)) for _, time, version in commits] == edits
        for commit, _, version in commits:
            assert self.files(commit) == self.checkout(version), version
        self.git("fsck", "--strict", "--no-progress")
        return len(edits)
