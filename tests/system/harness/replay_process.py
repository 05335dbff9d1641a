# SPDX-License-Identifier: Apache-2.0
"""A process of a replay: makes each call that arrives on its socket, and sends back the result.

The socket is standard input. The first argument is the mount; the second reserves room for titles.
After an exec, the third has the call and the open files.
"""
import ctypes
import errno
import os
import pickle
import signal
import socket
import sys
import time

sys.path.append(os.path.dirname(os.path.dirname(__file__)))
import ipc_client  # noqa: E402

MESSAGE_BYTES_MAX = 1 << 17
PR_SET_NAME = 15
AT_FDCWD = -100
RENAME_FLAGS = {"0": 0, "RENAME_NOREPLACE": 1}

libc = ctypes.CDLL(None, use_errno=True)


def set_title(name, title):
    """Changes /proc/self/comm and /proc/self/cmdline."""
    with open("/proc/self/stat", "rb") as file:
        start, end = map(int, file.read().rpartition(b") ")[2].split()[45:47])
    ctypes.memmove(start, title.encode()[:end - start - 1].ljust(end - start, b"\0"), end - start)
    libc.prctl(PR_SET_NAME, name.encode(), 0, 0, 0)


def rename(path, target, flags):
    if libc.renameat2(AT_FDCWD, os.fsencode(path), AT_FDCWD, os.fsencode(target), flags) < 0:
        raise OSError(ctypes.get_errno(), "rename")


def make_call(call, mount, descriptors):
    """`descriptors` maps the recorded numbers to those of this process."""
    def path(key="path"):
        return os.path.join(mount, call[key])

    def file():
        return descriptors[call["fd"]] if "fd" in call else path()

    match call["call"]:
        case "open":
            flags = sum(getattr(os, flag) for flag in call["flags"].split("|"))
            descriptors[call.get("fd")] = os.open(path(), flags, int(call.get("mode", "0"), 8))
        case "dup":
            descriptors[call["fd"]] = os.dup(descriptors[call["source"]])
        case "close":
            os.close(descriptors.pop(call["fd"]))
        case "write":
            return os.write(file(), call["data"])
        case "lseek":
            return os.lseek(file(), call["offset"], getattr(os, call["whence"]))
        case "copy_file_range":
            return os.copy_file_range(descriptors[call["source"]], file(), call["size"])
        case "truncate":
            os.truncate(file(), call["size"])
        case "fsync" | "fdatasync" | "unlink" | "rmdir":
            getattr(os, call["call"])(file())
        case "mkdir" | "chmod":
            getattr(os, call["call"])(file(), int(call["mode"], 8))
        case "chown":
            os.chown(file(), call["uid"], call["gid"])
        case "setxattr":
            os.setxattr(file(), call["attribute"], call["data"])
        case "utime":
            os.utime(path(), (0, int(time.time()) if call["mtime"] == "now" else call["mtime"]))
        case "rename":
            rename(path(), path("target"), RENAME_FLAGS[call.get("flags", "0")])
        case "set_title":
            set_title(call["name"], call["title"])
        case "ipc":
            with ipc_client.Client(call["service"]) as client:
                client.ask(call["request"], call["body"])
        case "host_lock" | "host_unlock":
            pass  # these files are outside the mount
        case unknown:
            raise ValueError(f"unknown call '{unknown}'")
    return None


def outcome_of(call, mount, descriptors):
    try:
        result = make_call(call, mount, descriptors)
    except OSError as error:
        return {"error": errno.errorcode[error.errno].replace("ENOTSUP", "EOPNOTSUPP")}
    return {} if result is None else {"result": result}


def execute(connection, call, descriptors):
    """The daemon tells a command from its forks by a real exec."""
    os.dup2(connection.fileno(), 0)
    for descriptor in descriptors.values():
        os.set_inheritable(descriptor, True)
    os.execv(sys.executable, [sys.executable, "-ESB", __file__, *sys.argv[1:3],
                              pickle.dumps((call, descriptors)).hex()])


def serve(connection, mount):
    descriptors = {}
    if len(sys.argv) > 3:
        call, descriptors = pickle.loads(bytes.fromhex(sys.argv[3]))
        set_title(call["name"], call["title"])
        connection.send(pickle.dumps({}))
    while True:
        message, sockets, _, _ = socket.recv_fds(connection, MESSAGE_BYTES_MAX, 1)
        if not message:
            return
        call = pickle.loads(message)
        outcome = {}
        if call["call"] == "fork":
            if os.fork() == 0:
                connection.close()
                connection = socket.socket(fileno=sockets[0])
                continue
            os.close(sockets[0])
        elif call["call"] == "exec":
            execute(connection, call, descriptors)
        elif call["call"] == "daemonize":
            if os.fork() != 0:
                os._exit(0)
            os.setsid()
        else:
            outcome = outcome_of(call, mount, descriptors)
        connection.send(pickle.dumps(outcome))


if __name__ == "__main__":
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # reaps the children
    serve(socket.socket(fileno=0), sys.argv[1])
    os._exit(0)  # finalizing the interpreter would take longer than most recordings
