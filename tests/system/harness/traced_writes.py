# SPDX-License-Identifier: Apache-2.0
"""Reduces the system calls of one host to the calls of a recording.

It follows descriptors through dup, fork, exec and exit, because FUSE reports every close to the
file system. A traced call on /etc/pve that the format cannot express is an error.
"""
import dataclasses
import os
import re

from harness import strace_log

MOUNT = "/etc/pve"
HOST_LOCKS = "/run/lock/"
# The write with which recorder.py's SHOW_IPC_REQUESTS announces a request.
IPC_REQUEST = re.compile(r'\d+</dev/null>, "ipc-request ')
LINKS = {"local": "", "qemu-server": "/qemu-server", "lxc": "/lxc", "openvz": "/openvz"}

# For each call that changes a file: its name in a recording, and the meaning of its arguments.
# "at" is the directory of the path that follows, and "-" is not recorded.
FILE_CALLS = {
    "write": ("write", "fd data -"),
    "lseek": ("lseek", "fd offset whence"),
    "ftruncate": ("truncate", "fd size"),
    "truncate": ("truncate", "path size"),
    "fsync": ("fsync", "fd"),
    "fdatasync": ("fdatasync", "fd"),
    "copy_file_range": ("copy_file_range", "source null fd null size -"),
    "rename": ("rename", "path target"),
    "renameat": ("rename", "at path at target"),
    "renameat2": ("rename", "at path at target flags"),
    "unlink": ("unlink", "path"),
    "unlinkat": ("unlink", "at path zero"),
    "mkdir": ("mkdir", "path mode"),
    "mkdirat": ("mkdir", "at path mode"),
    "rmdir": ("rmdir", "path"),
    "chmod": ("chmod", "path mode"),
    "fchmod": ("chmod", "fd mode"),
    "fchmodat": ("chmod", "at path mode"),
    "chown": ("chown", "path uid gid"),
    "fchown": ("chown", "fd uid gid"),
    "fchownat": ("chown", "at path uid gid -"),
    "setxattr": ("setxattr", "path attribute data - -"),
    "fsetxattr": ("setxattr", "fd attribute data - -"),
    "utimensat": ("utime", "at path mtime -"),
}
CALLS_WITH_RESULT = ("write", "lseek", "copy_file_range")
UNSUPPORTED = ("open creat openat2 pwrite64 writev pwritev pwritev2 sendfile splice fallocate link "
               "linkat symlink symlinkat mknodat lchown lsetxattr removexattr fremovexattr utime "
               "utimes futimesat").split()
TRACED = [*FILE_CALLS, *UNSUPPORTED, "openat", "close", "dup", "dup2", "dup3", "fcntl", "flock",
          "clone", "clone3", "fork", "vfork", "execve", "prctl"]
UPID = re.compile(r"UPID:[\w-]+:([0-9A-F]{8}):[0-9A-F]{8,9}:[0-9A-F]{8}:\w+:[\w.@-]*:[\w.@!-]+:")


@dataclasses.dataclass(eq=False)
class OpenFile:
    path: str
    # A reader is recorded only if its file is copied, changed or replaced while it is open.
    is_recorded: bool


@dataclasses.dataclass(eq=False)
class Process:
    pid: int
    parent: "Process"
    name: str
    title: str
    is_new: bool = False
    files: dict = dataclasses.field(default_factory=dict)  # OpenFile by descriptor
    close_on_exec: set = dataclasses.field(default_factory=set)
    host_locks: dict = dataclasses.field(default_factory=dict)  # path by descriptor


@dataclasses.dataclass
class Event:
    time: float
    process: Process
    fields: dict
    file: OpenFile = None
    is_file_call: bool = False


class TracedWrites:
    def __init__(self, node, threads, log, begin, end):
        """`threads` lists (tid, pid, parent, name, title) at the start of the trace. File calls are
        recorded between the times `begin` and `end`."""
        self.node, self.begin, self.end = node, begin, end
        self.threads = {pid: Process(pid, None, name, title)
                        for tid, pid, _, name, title in threads if tid == pid}
        for tid, pid, parent, _, _ in threads:
            self.threads[tid] = self.threads[pid]
            self.threads[pid].parent = self.threads.get(parent)
        # strace shows only 15 bytes of a title. A task's is its UPID, which includes its PID.
        self.tasks = {int(match[1], 16): f"task {match[0]}" for match in UPID.finditer(log)
                      if match[0].startswith(f"UPID:{node}:")}
        self.events = []
        for call in strace_log.parse(log):
            if call.time <= end:
                self._add(call, self.threads[call.thread])

    def result(self):
        """The writers and their ancestors that were already running, and (time, call) pairs."""
        events = [event for event in self.events if not event.file or event.file.is_recorded]
        involved = set()
        for process in {event.process for event in events if event.is_file_call}:
            while process:
                involved.add(process)
                process = process.parent
        running = {self._id(process): {"parent": self._id(process.parent), "name": process.name,
                                       "title": process.title}
                   for process in sorted(involved, key=lambda one: one.pid) if not process.is_new}
        calls = []
        for event in events:
            child = event.fields.get("child")
            if event.process in involved and (not child or child in involved):
                calls.append((event.time, {"process": self._id(event.process), **event.fields,
                                           **({"child": self._id(child)} if child else {})}))
        return running, calls

    def _id(self, process):
        return process and f"{self.node}:{process.pid}"

    def _add(self, call, process):
        if call.name == strace_log.EXIT:
            if call.thread == process.pid:
                self._close_all(call, process, [*process.files, *process.host_locks], "exit")
                self.events.append(Event(call.time, process, {"call": "exit"}))
        elif call.name in ("clone", "clone3", "fork", "vfork"):
            self._fork(call, process)
        elif call.name in ("execve", "prctl"):
            self._rename_process(call, process)
        elif call.time < self.begin:
            return
        elif call.name == "openat":
            self._open(call, process)
        elif call.name in ("close", "dup", "dup2", "dup3", "fcntl", "flock"):
            if not call.error or call.name == "close":
                self._use_descriptor(call, process)
        elif call.name == "write" and IPC_REQUEST.match(call.text):
            _, number, body = strace_log.string(call.arguments()[1]).split(b" ", 2)
            self.events.append(Event(call.time, process,
                                     {"call": "ipc", "request": int(number), "body": body}))
        elif call.name in FILE_CALLS:
            self._change(call, process)
        else:
            assert not re.search(f'[<"]{MOUNT}/', call.text), f"unsupported call: {call}"

    def _fork(self, call, process):
        if call.error:
            return
        if "CLONE_THREAD" in call.text:
            self.threads[call.result] = process
            return
        child = Process(call.result, process, process.name, process.title, True,
                        dict(process.files), set(process.close_on_exec))
        self.threads[child.pid] = child
        self.events.append(Event(call.time, process, {"call": "fork", "child": child}))

    def _rename_process(self, call, process):
        if call.error:
            return
        first, second, *_ = *call.arguments(), None
        if call.name == "execve":
            self._close_all(call, process, process.close_on_exec & process.files.keys(), "exec")
            name = os.path.basename(strace_log.string(first).decode())[:15]
            title = " ".join(strace_log.string(word).decode()
                             for word in strace_log.split(second[1:-1]))
            fields = {"call": "exec", "name": name, "title": title}
        elif first == "PR_SET_NAME" and call.thread == process.pid:
            name = strace_log.string(second.removesuffix("...")).decode()
            title = self.tasks[process.pid] if name.startswith("task UPID:") else name
            fields = {"call": "set_title", "name": name, "title": title}
        else:
            return
        self.events.append(Event(call.time, process, fields))

    def _relative(self, path):
        """Below the mount, without its symbolic links; None if the path is elsewhere."""
        path = os.path.normpath(path)
        if not path.startswith(f"{MOUNT}/"):
            return None
        first, slash, rest = path.removeprefix(f"{MOUNT}/").partition("/")
        if first in LINKS and slash:
            first = f"nodes/{self.node}{LINKS[first]}"
        return first + slash + rest

    def _open(self, call, process):
        if MOUNT not in call.text and not (call.result_path or "").startswith(MOUNT):
            return
        directory, name, flags, *mode = call.arguments()
        path = self._relative(call.result_path or os.path.join(
            strace_log.descriptor(directory)[1], strace_log.string(name).decode()))
        if path is None:
            return
        file = OpenFile(path, is_recorded=bool(re.search("O_WRONLY|O_RDWR|O_CREAT", flags)))
        fields = {"call": "open", "path": path, "flags": flags}
        if mode:
            fields["mode"] = mode[0]
        if not call.error:
            fields["fd"] = call.result
            self._set_descriptor(process, call.result, file, "O_CLOEXEC" in flags)
        self._record(call, process, fields, file)

    def _set_descriptor(self, process, number, file, close_on_exec):
        process.files[number] = file
        process.close_on_exec.discard(number)
        if close_on_exec:
            process.close_on_exec.add(number)

    def _use_descriptor(self, call, process):
        first, *rest = call.arguments()
        number, path = strace_log.descriptor(first)
        file = process.files.get(number)
        if call.name == "close" or (call.name == "flock" and rest == ["LOCK_UN"] and not file):
            self._close(call, process, number)
        elif call.name.startswith("dup") or rest[0].startswith("F_DUPFD"):
            self._close_all(call, process, [call.result], "dup")
            if file:
                self._set_descriptor(process, call.result, file, "CLOEXEC" in call.text)
                self._record(call, process, {"call": "dup", "source": number, "fd": call.result},
                             file)
        elif call.name == "flock" and path.startswith(HOST_LOCKS):
            process.host_locks[number] = path
            self.events.append(Event(call.time + call.seconds, process,
                                     {"call": "host_lock", "file": path}))
        elif file and rest[0] == "F_SETFD":
            self._set_descriptor(process, number, file, "FD_CLOEXEC" in rest[1])
        elif file and file.is_recorded:
            assert rest[0] in ("F_GETFD", "F_GETFL"), f"unsupported call: {call}"

    def _close(self, call, process, number, **cause):
        if number in process.host_locks:
            self.events.append(Event(call.time, process, {
                "call": "host_unlock", "file": process.host_locks.pop(number)}))
        elif number in process.files:
            self._record(call, process, {"call": "close", "fd": number, **cause},
                         process.files.pop(number))

    def _close_all(self, call, process, numbers, cause):
        for number in sorted(numbers):
            self._close(call, process, number, cause=cause)

    def _change(self, call, process):
        name, meanings = FILE_CALLS[call.name]
        if MOUNT not in (call.text[:300].partition(", ")[0] if name == "write" else call.text):
            return
        fields = {"call": name}
        directory = ""
        for meaning, argument in zip(meanings.split(), call.arguments(), strict=True):
            if meaning == "at":
                directory = strace_log.descriptor(argument)[1]
            elif meaning in ("path", "target"):
                fields[meaning] = self._relative(
                    os.path.join(directory, strace_log.string(argument).decode()))
            elif meaning in ("null", "zero"):
                assert argument in ("NULL", "0"), f"unsupported call: {call}"
            elif meaning != "-":
                fields[meaning] = _value(meaning, argument, call.time)
        files = [process.files.get(fields[key]) for key in ("source", "fd") if key in fields]
        paths = [fields[key] for key in ("path", "target") if key in fields]
        if None in files + paths:
            # The kernel refuses to rename or copy between file systems. cp may copy out of ours.
            is_outside = not any(files + paths) and "fd" not in fields
            assert is_outside or call.error == "EXDEV" or files[:1] != [None] and len(files) == 2, \
                f"unsupported call: {call}"
            return
        if name == "lseek" and (not files[0].is_recorded or fields["whence"] == "SEEK_CUR"
                                and fields["offset"] == 0):
            return
        paths += [file.path for file in files]
        for other in set(self.threads.values()):
            for file in other.files.values():
                file.is_recorded |= file.path in paths
        if name in CALLS_WITH_RESULT and not call.error:
            fields["result"] = call.result
        self._record(call, process, fields)

    def _record(self, call, process, fields, file=None):
        if call.error:
            fields["error"] = call.error
        self.events.append(Event(call.time, process, fields, file, is_file_call=True))


def _value(meaning, argument, now):
    if meaning in ("fd", "source"):
        return strace_log.descriptor(argument)[0]
    if meaning == "data":
        return strace_log.string(argument)
    if meaning == "attribute":
        return strace_log.string(argument).decode()
    if meaning == "mtime":
        seconds = now if argument == "NULL" else int(re.findall(r"tv_sec=(\d+)", argument)[1])
        return "now" if abs(seconds - now) < 3 else seconds
    return argument if meaning in ("mode", "flags", "whence") else int(argument)
