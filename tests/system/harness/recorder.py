# SPDX-License-Identifier: Apache-2.0
"""Records what an operation writes to /etc/pve, by tracing the processes of all hosts.

`hosts` maps each node's name to a function that runs a bash script there and returns its output.
"""
import base64
import dataclasses
import functools
import hashlib
import io
import json
import re
import shlex
import tarfile
import time

import cfs
from harness import recordings, strace_log, traced_writes
from harness.recorded_operations import FUNCTIONS

TRACES = "/run/traces"
# These never access the mount, and tracing would slow them down.
UNTRACED = "pmxcfs|corosync|rrdcached|qemu-system|kvm"
ATTACH = rf"""
attach() {{
    local name=$1 pid
    shift
    ps -eLww -o tid:9=,pid:9=,ppid:9=,comm:16=,args= >{TRACES}/$name.threads
    setsid -f strace {strace_log.OPTIONS} -e trace={",".join(traced_writes.TRACED)} \
        -o {TRACES}/$name.log -p "$*" </dev/null >{TRACES}/$name.errors 2>&1
    for pid; do
        while grep -qs '^TracerPid:.0$' /proc/$pid/status; do
            ! grep . {TRACES}/$name.errors || exit 1
            sleep 0.02
        done
    done
    pgrep -nx strace >>{TRACES}/tracers
}}
"""
TRACE_SERVICES = rf"""{ATTACH}
rm -rf {TRACES}; mkdir {TRACES}
ps -e -o pid=,stat=,comm= >{TRACES}/processes
attach services $(awk -v shell=$$ '$1 != shell && $2 !~ /^Z/ && $3 !~ /^(ps|{UNTRACED})/ {{
    print $1 }}' {TRACES}/processes)
"""
END_TRACES = rf"""
for pid in $(cat {TRACES}/tracers); do
    kill -INT $pid 2>/dev/null || continue
    while grep -qs '^State:.[^Z]' /proc/$pid/status; do sleep 0.02; done
done
"""
# IPC requests travel in shared memory, which strace cannot see. After this script, a host's new
# processes also write each version request (1) and cluster log entry (7) to /dev/null.
SHOW_IPC_REQUESTS = r"""
cat >>/usr/share/perl5/PVE/Cluster.pm <<'END'
my $unobserved = \&PVE::IPCC::ipcc_send_rec;
no warnings 'redefine';
*PVE::IPCC::ipcc_send_rec = sub :prototype($;$) {
    my ($number, $body) = @_;
    if ($number == 1 || $number == 7) {
        local $!;
        open(my $null, '>', '/dev/null') or die $!;
        syswrite($null, "ipc-request $number " . ($body // '')) or die $!;
    }
    goto &$unobserved;
};
1;
END
"""
PRIVATE_KEY = re.compile(rb"(?<=PRIVATE KEY-----\n)[A-Za-z0-9+/=\n]+(?=-----END)")
COMMENT = re.compile(rb"(?<=^# ).+", re.MULTILINE)


@dataclasses.dataclass
class Snapshot:
    time: float
    state: dict
    cluster_log: list


@dataclasses.dataclass
class Capture:
    before: Snapshot
    after: Snapshot
    traces: dict  # the thread list and the output of strace, by node


def capture(hosts, operation):
    host = hosts[operation.node]
    if operation.setup:
        host(FUNCTIONS + operation.setup)
    for each in hosts.values():
        each(TRACE_SERVICES)
    try:
        before = _snapshot(host)
        # As on a terminal, the shell's title is only its name.
        script = f"{ATTACH}{FUNCTIONS}attach command $$\n{operation.command}"
        host(f"printf %s {shlex.quote(script)} >{TRACES}/script; exec bash -e <{TRACES}/script")
        after = _snapshot(host)
    finally:
        for each in hosts.values():
            each(END_TRACES)
    return Capture(before, after, {node: (each(f"cat {TRACES}/*.threads"),
                                          each(f"cat {TRACES}/*.log"))
                                   for node, each in hosts.items()})


def recording_of(operation, captured):
    before, after = captured.before, captured.after
    processes, timed_calls = {}, []
    for node, (threads, log) in captured.traces.items():
        running, calls = traced_writes.TracedWrites(node, _threads(threads), log, before.time,
                                                    after.time).result()
        processes |= running
        timed_calls += calls
    timed_calls.sort(key=lambda pair: pair[0])
    assert timed_calls, f"{operation.name} wrote nothing"
    start = timed_calls[0][0]
    calls = [{"at": round(at - start, 3), **with_stand_ins(call)} for at, call in timed_calls]
    log = [{"at": entry["time"] - int(start), "process": f"{entry['node']}:{entry['pid']}",
            "tag": entry["tag"], "user": entry["user"], "message": entry["msg"]}
           for entry in reversed(after.cluster_log) if entry not in before.cluster_log]
    return recordings.Recording(operation.name, operation.node, operation.command, processes, calls,
                                log, with_stand_ins(before.state), with_stand_ins(after.state))


def with_stand_ins(mapping):
    """Replaces private keys, and the comments that Proxmox VE generates, with text of the same
    shape. Equal texts stay equal."""
    def stand_in(prefix, match):
        filler = hashlib.sha256(match[0]).hexdigest()[:8].encode()
        return re.sub(rb".+", lambda line: (prefix + filler * len(line[0]))[:len(line[0])],
                      match[0])

    def replaced(value):
        if not isinstance(value, bytes):
            return value
        value, count = PRIVATE_KEY.subn(functools.partial(stand_in, b"NotAKey+"), value)
        assert value.count(b"PRIVATE KEY-----") == 2 * count, "a private key is split or encrypted"
        return COMMENT.sub(functools.partial(stand_in, b"comment-"), value)

    return {key: replaced(value) for key, value in mapping.items()}


def _threads(listing):
    threads = [(*map(int, line[:30].split()), line[30:46].strip(), line[47:].strip())
               for line in listing.splitlines()]
    # Process 1 belongs to the test host, and its title has paths of the recording machine.
    return [(*thread[:3], "init", "init") if thread[1] == 1 else thread for thread in threads]


def _snapshot(host):
    """The state at a moment between two saves."""
    def attempt():
        first = _read_state(host)
        moment = time.time()
        is_stable = first == _read_state(host) and not any(".tmp." in path for path in first)
        return is_stable and Snapshot(moment, first,
                                      json.loads(host("cat /etc/pve/.clusterlog"))["data"])

    return cfs.wait_for(attempt, "/etc/pve is at rest", 60)


def _read_state(host):
    # A save in between makes tar fail. The comparison with the next attempt detects that.
    archive = base64.b64decode(host("{ tar -C /etc/pve -c . 2>/dev/null || true; } | base64"))
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        state = {member.name.removeprefix("./"):
                 recordings.DIRECTORY if member.isdir() else tar.extractfile(member).read()
                 for member in tar if member.isdir() or member.isfile()}
    return {path: value for path, value in state.items() if path not in (".", *cfs.VIRTUAL_FILES)}
