# SPDX-License-Identifier: Apache-2.0
"""Process 1 of a node: stands in for systemd, the system log and watchdog-mux.

It starts and stops each service as its unit does, but never restarts one that has failed.
"""
import contextlib
import os
import signal
import socket
import sys
import threading
import time

WATCHDOG_SECONDS = 60
WATCHDOG_MARKER = "/run/watchdog-mux.active"  # exists while the watchdog has a client

watchdog_clients = set()
watchdog_lock = threading.Lock()
ENABLED = "/etc/systemd/system/multi-user.target.wants"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "INVOCATION_ID": "0" * 32}
CAPABILITIES = ("-all,+chown,+dac_override,+ipc_lock,+lease,+net_bind_service,+sys_admin,"
                "+sys_ptrace,+sys_resource")
exit_codes = {}


def log(text):
    os.write(1, f"{time.strftime('%T')} {text}\n".encode())


def in_thread(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def bind(path, kind):
    server = socket.socket(socket.AF_UNIX, kind)
    server.bind(path)
    os.chmod(path, 0o666)
    if kind != socket.SOCK_DGRAM:
        server.listen()
    return server


def alive(pid):
    return pid is not None and os.path.exists(f"/proc/{pid}")


def spawn(script, environment=None, actions=()):
    return os.posix_spawn("/bin/sh", ["sh", "-c", script], ENVIRONMENT | (environment or {}),
                          file_actions=actions, setsid=True)


def run(script):
    pid = spawn(script)
    while pid not in exit_codes:
        time.sleep(0.02)
    return exit_codes.pop(pid) == 0


def uses_cfsgate():
    return os.path.realpath("/usr/bin/pmxcfs") == "/usr/bin/cfsgated"


class Simple:
    """Type=simple. The script must end with exec."""

    def __init__(self, script, stop_seconds=90):
        self.script = script
        self.stop_seconds = stop_seconds
        self.pid = None
        self.lock = threading.Lock()

    def start(self):
        self.pid = spawn(self.script)
        return True

    def stop(self, restart, number=signal.SIGTERM):
        deadline = time.monotonic() + self.stop_seconds
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, number)
            while alive(self.pid):
                if time.monotonic() > deadline:
                    log(f"init: stop timed out: {self.script}")
                    os.kill(self.pid, signal.SIGKILL)
                time.sleep(0.02)


class Forking(Simple):
    """Type=forking."""

    def __init__(self, script, pid_file, stop_seconds=90):
        super().__init__(script, stop_seconds)
        self.pid_file = pid_file

    def start(self):
        if not run(f"rm -f {self.pid_file}; {self.script}"):
            return False
        for _ in range(500):
            with contextlib.suppress(FileNotFoundError, ValueError), open(self.pid_file) as file:
                self.pid = int(file.read())
                return alive(self.pid)
            time.sleep(0.02)
        return False


class Notify(Simple):
    """Type=notify, with a file descriptor store that survives a restart."""

    def __init__(self, name, script, stop_seconds=90, restart_signal=signal.SIGTERM):
        super().__init__(script, stop_seconds)
        self.restart_signal = restart_signal
        self.path = f"/run/notify-{name}"
        self.ready = threading.Event()
        self.stored = {}
        in_thread(self.receive, bind(self.path, socket.SOCK_DGRAM))

    def receive(self, server):
        while True:
            message, descriptors, _, _ = socket.recv_fds(server, 65536, 8)
            fields = dict(line.partition("=")[::2] for line in message.decode().splitlines())
            name = fields.get("FDNAME", "stored")
            if fields.keys() & {"FDSTORE", "FDSTOREREMOVE"} and name in self.stored:
                os.close(self.stored.pop(name))
            if "FDSTORE" in fields:
                self.stored[name] = os.dup(descriptors[0])
            for descriptor in descriptors:
                os.close(descriptor)
            if "READY" in fields:
                self.ready.set()

    def start(self):
        self.ready.clear()
        environment = {"NOTIFY_SOCKET": self.path}
        if self.stored:
            environment |= {"LISTEN_FDS": str(len(self.stored)),
                            "LISTEN_FDNAMES": ":".join(self.stored)}
        # In two steps, because a stored descriptor may have the number that another must get.
        actions = [(os.POSIX_SPAWN_DUP2, descriptor, 200 + index)
                   for index, descriptor in enumerate(self.stored.values())]
        for index in range(len(self.stored)):
            actions += [(os.POSIX_SPAWN_DUP2, 200 + index, 3 + index),
                        (os.POSIX_SPAWN_CLOSE, 200 + index)]
        self.pid = spawn(f"export LISTEN_PID=$$; {self.script}", environment, actions)
        while alive(self.pid) and not self.ready.wait(0.02):
            pass
        return self.ready.is_set()

    def stop(self, restart):
        super().stop(restart, self.restart_signal if restart else signal.SIGTERM)
        while self.stored and not restart:
            os.close(self.stored.popitem()[1])


def create_units():
    """The units in their start order."""
    if uses_cfsgate():
        daemon = Notify("pve-cluster", f"umask 027; exec setpriv --nnp --bounding-set "
                        f"{CAPABILITIES} /usr/bin/pmxcfs --foreground", 15, signal.SIGUSR1)
        before_corosync = "cfsgate cluster catch-up || test $? -ne 6 || exit; "
    else:
        daemon = Forking("exec /usr/bin/pmxcfs", "/run/pve-cluster.pid", 10)
        before_corosync = ""
    return {
        "ssh": Notify("ssh", "exec /usr/sbin/sshd -D"),
        "rrdcached": Forking("exec rrdcached -B -b /var/lib/rrdcached/db/ -p /run/rrdcached.pid "
                             "-j /var/lib/rrdcached/journal/ -l unix:/run/rrdcached.sock",
                             "/run/rrdcached.pid"),
        "qmeventd": Simple("exec qmeventd -f /run/qmeventd.sock"),
        "cfsgate-shadow": Simple("exec cfsgated --shadow /var/lib/cfsgate-shadow"),
        "pve-cluster": daemon,
        "corosync": Notify("corosync", before_corosync + "exec corosync -f"),
        "corosync-qdevice": Notify("qdevice", "exec corosync-qdevice -f"),
        "corosync-qnetd": Notify("qnetd", "exec corosync-qnetd -f"),
        "pvedaemon": Forking("exec pvedaemon start", "/run/pvedaemon.pid"),
        "pveproxy": Forking("pvecm updatecerts --silent; exec pveproxy start",
                            "/run/pveproxy/pveproxy.pid"),
        **{name: Forking(f"exec {name} start", f"/run/{name}.pid")
           for name in ("pvestatd", "pve-ha-crm", "pve-ha-lrm")},
    }


def systemctl(units, words):
    """Returns the exit code and the output."""
    verb, *names = [word.removesuffix(".service") for word in words if not word.startswith("-")]
    if verb == "enable" and "--now" in words:
        # cfsgate reads this directory. The lab does not start enabled units at boot.
        for name in names:
            run(f"mkdir -p {ENABLED} && touch {ENABLED}/{name}.service")
        verb = "start"
    if verb in ("enable", "disable", "list-jobs"):
        return 0, ""
    if verb in ("is-active", "is-enabled"):
        known = [name for name in names if name in units]
        found = known if verb == "is-enabled" else any(alive(units[name].pid) for name in known)
        return (0, verb[3:] + "\n") if found else (3, "inactive\n")
    if verb in ("reload-or-restart", "try-reload-or-restart", "try-restart"):
        # Unlike systemd, do not start a service that the scenario has left out.
        verb, names = "restart", [name for name in names if name in units and units[name].pid]
    if verb not in ("start", "stop", "restart") or set(names) - set(units):
        return 1, f"the test lab does not support: systemctl {' '.join(words)}\n"
    for name, unit in reversed(units.items()):
        if name in names and verb != "start":
            with unit.lock:
                if alive(unit.pid):
                    unit.stop(verb == "restart")
                unit.pid = None
    wanted = set() if verb == "stop" else set(names)
    if "pve-cluster" in wanted:
        wanted.add("corosync")
    for name, unit in units.items():
        if name not in wanted:
            continue
        if name == "corosync" and not os.path.exists("/etc/corosync/corosync.conf"):
            continue
        with unit.lock:
            if not alive(unit.pid) and not unit.start():
                return 1, f"Job for {name}.service failed.\n"
    return 0, ""


def answer(client, units):
    with client:
        request = client.recv(4096).decode()
        log(f"systemctl {request}")
        client.send("{}{}".format(*systemctl(units, request.split())).encode())


def watch(client):
    """Powers the node off unless the client keeps writing, or closes after the magic 'V'."""
    client.settimeout(WATCHDOG_SECONDS)
    last = b""
    with watchdog_lock:
        watchdog_clients.add(client)
        os.makedirs(WATCHDOG_MARKER, exist_ok=True)
    with client, contextlib.suppress(TimeoutError):
        with contextlib.suppress(ConnectionError):
            while byte := client.recv(1):
                last = byte
        if last == b"V":
            with watchdog_lock:
                watchdog_clients.remove(client)
                if not watchdog_clients:
                    os.rmdir(WATCHDOG_MARKER)
            return
        time.sleep(WATCHDOG_SECONDS)
    log("watchdog: fenced")
    os._exit(1)


def accept(server, handler, *arguments):
    while True:
        in_thread(handler, server.accept()[0], *arguments)


def copy_syslog(server):
    while True:
        log(server.recv(65536).decode(errors="replace").rstrip("\0\n"))


def exit_with_test(lifeline):
    os.read(lifeline, 1)
    os._exit(0)


def main():
    lifeline = int(sys.argv[1])
    os.set_inheritable(lifeline, False)
    in_thread(exit_with_test, lifeline)
    in_thread(copy_syslog, bind("/dev/log", socket.SOCK_DGRAM))
    in_thread(accept, bind("/run/watchdog-mux.sock", socket.SOCK_STREAM), watch)
    units = create_units()
    in_thread(accept, bind("/run/init", socket.SOCK_SEQPACKET), answer, units)
    spawn("touch /run/node-is-ready; exec sleep infinity")  # os.wait() needs a child
    while True:
        pid, status = os.wait()
        exit_codes[pid] = status
        for name, unit in units.items():
            if unit.pid == pid:
                log(f"init: {name} exited with {os.waitstatus_to_exitcode(status)}")


if __name__ == "__main__":
    main()
