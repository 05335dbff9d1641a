# SPDX-License-Identifier: Apache-2.0
"""Replays recordings of Proxmox VE and editors on a mount.

Each recorded process is a real one, with the recorded name, title, ancestors and descriptors, so
the daemon sees the same callers as on a Proxmox VE host. Only the PIDs differ.
"""
import contextlib
import os
import pickle
import socket
import subprocess
import sys

import cfs
from harness import recordings, replay_process

TITLE_BYTES_MAX = 1024
CALL_SECONDS_MAX = 60
# These belong to the cluster on which a test runs, not to the recorded one.
HOST_FILES = ("corosync.conf", cfs.CLUSTER_ID)


def comparable(state):
    return {path: value for path, value in state.items() if path not in HOST_FILES}


def differences(mount, state):
    """The recorded value of each path that differs on the mount; None if it should not exist."""
    return recordings.differences(comparable(recordings.read_state(mount)), comparable(state))


def prepare(mount, state):
    """Changes the files of a mount to a recorded state."""
    changes = differences(mount, state)
    for path in sorted((path for path in changes if changes[path] is None), reverse=True):
        (os.rmdir if os.path.isdir(f"{mount}/{path}") else os.unlink)(f"{mount}/{path}")
    for path, value in changes.items():
        if value == recordings.DIRECTORY:
            os.mkdir(f"{mount}/{path}")
        elif value is not None:
            cfs.replace(f"{mount}/{path}", value)


def daemon_before(recording, **options):
    """A daemon, not started, that has the state before the recording and no history."""
    rows, inodes = [], {"": 0}
    for inode, (path, value) in enumerate(sorted(comparable(recording.before).items()), 2):
        parent, name = os.path.split(path)
        inodes[path] = inode
        is_directory = value == recordings.DIRECTORY
        rows.append((inode, inodes[parent], 4 if is_directory else 8, name,
                     None if is_directory else value or None))
    return cfs.imported(rows, node_name=recording.node, **options)


class Player:
    """Replays the calls of all nodes on one mount, without the recorded pauses."""

    def __init__(self, mount, pid_namespace=None, ipc_service=None):
        """A daemon sees only the processes of its PID namespace, which a PID can name. Without
        `ipc_service`, the recorded IPC requests are left out."""
        self.ipc_service = ipc_service
        self.connection, theirs = _socket_pair()
        enter = ["nsenter", "-t", str(pid_namespace), "-p"] if pid_namespace else []
        with theirs:
            self.process = subprocess.Popen(
                [*enter, sys.executable, "-ESB", replay_process.__file__, mount,
                 " " * TITLE_BYTES_MAX], stdin=theirs)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()
        self.process.wait(CALL_SECONDS_MAX)

    def play(self, recording):
        """Makes the calls in order, and checks that each has the recorded result."""
        with contextlib.ExitStack() as stack:
            connections = {None: self.connection}

            def fork(parent, child):
                connections[child], theirs = _socket_pair()
                stack.enter_context(connections[child])
                with theirs:
                    _request(parent, {"call": "fork"}, theirs.fileno())

            def start(name):
                if name not in connections:
                    process = recording.processes[name]
                    fork(start(process["parent"]), name)
                    if recording.processes.get(process["parent"], {}).get("name") == "init":
                        _request(connections[name], {"call": "daemonize"})
                    _request(connections[name], {"call": "set_title", **process})
                return connections[name]

            for name in recording.processes:
                start(name)
            for call in recording.calls:
                connection = connections[call["process"]]
                if call["call"] == "fork":
                    fork(connection, call["child"])
                elif call["call"] == "exit":
                    connection.close()
                elif call["call"] == "ipc":
                    if self.ipc_service:
                        request = call | {"service": self.ipc_service}
                        _check(recording, call, _request(connection, request))
                else:
                    _check(recording, call, _request(connection, call))


def play(recording, mount):
    with Player(mount) as player:
        player.play(recording)


def save_like(recording, path, data):
    """Saves other data to another file with an editor's recorded calls, in this process."""
    (edited, saved), = recordings.differences(recording.before, recording.after).items()
    directory, name = os.path.split(path)
    descriptors = {}
    for call in recording.calls:
        if call.keys() & {"path", "fd"}:
            call = call | {key: os.path.basename(call[key]).replace(os.path.basename(edited), name)
                           for key in call.keys() & {"path", "target"}}
            if call.get("data") == saved:
                call |= {"data": data, "result": len(data)}
            _check(recording, call, replay_process.outcome_of(call, directory, descriptors))


def _check(recording, call, outcome):
    recorded = {key: call[key] for key in ("result", "error") if key in call}
    assert outcome == recorded, f"{recording.name}: {outcome or 'success'} for {call}"


def _socket_pair():
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    ours.settimeout(CALL_SECONDS_MAX)
    return ours, theirs


def _request(connection, call, *descriptors):
    socket.send_fds(connection, [pickle.dumps(call)], descriptors)
    response = connection.recv(replay_process.MESSAGE_BYTES_MAX)
    assert response, f"the replaying process exited at {call}"
    return pickle.loads(response)
