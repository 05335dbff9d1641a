# SPDX-License-Identifier: Apache-2.0
"""Every command that applies on a host in shadow mode, and a judge of their system calls."""
import re

STATE = "/var/lib/pve-cluster"

# Bash, for a host with the default paths. It can run repeatedly, and needs datacenter.cfg.
READING = r"""
rm -rf /run/round; mkdir -m 700 /run/round; cd /run/round
refused() { if "$@"; then echo "not refused: $*" >&2; return 1; fi; }
cfsgate sync
cfsgate shadow status
if mountpoint -q /etc/pve; then cfsgate status; else refused cfsgate status; fi
cfsgate notify --mail-to off
cfsgate metrics
cfsgate top -n 1
cfsgate ls
cfsgate cat datacenter.cfg
cfsgate search keyboard
cfsgate history -n 5 datacenter.cfg
cfsgate log -n 5
cfsgate snapshot create round
cfsgate snapshot list
cfsgate show datacenter.cfg@round
cfsgate diff datacenter.cfg@round
cfsgate checkout round checkout
cfsgate snapshot delete round
cfsgate watch -n 1
cfsgate backup backup
cfsgate recover --list backup
cfsgate show --from backup datacenter.cfg
cfsgate diff --from backup datacenter.cfg
cfsgate restore --from backup --dry-run datacenter.cfg
test -e /run/round.pem ||
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=t -keyout /run/round.key -out /run/round.pem
mkdir backups; cfsgate backup-job --directory "$PWD/backups" --certificate /run/round.pem
cfsgate export exported.db
cfsgate check
cfsgate acknowledge
printf 'target = /run/round/mirror\npath = datacenter.cfg\n' >mirror.conf
cfsgate mirror --once --file mirror.conf round
cfsgate web --idle 1
cfsgate import /var/lib/pve-cluster/config.db --state "$PWD/imported"
cfsgated --check-start --config-db keep
refused cfsgate repair
cfsgate doctor >doctor.txt || grep "^ok *daemon" doctor.txt
refused cfsgate doctor --fix
refused cfsgate import exported.db --state /var/lib/pve-cluster
"""

# These need pmxcfs's mount.
WRITING = r"""
cfsgate mkdir round
echo one | cfsgate put round/file
cfsgate snapshot create one
cfsgate try round
echo two | cfsgate put round/file
cfsgate confirm
cfsgate undo --yes round/file
test "$(cat /etc/pve/round/file)" = one
cfsgate mv round/file round/moved
cfsgate restore --yes round@one
cfsgate snapshot delete one
cfsgate rm round/file
cfsgate rm round
cfsgate history purge round
"""

# Follows children, and shows the path of each descriptor.
STRACE = ["strace", "--follow-forks", "--decode-fds=path", "--string-limit=0", "--seccomp-bpf",
          "--trace=%file,%desc"]
_READING_CALLS = {"access", "close", "execve", "faccessat", "faccessat2", "fstat", "fstatfs",
                  "getdents64", "inotify_add_watch", "lseek", "lstat", "newfstatat", "pread64",
                  "read", "readlink", "readlinkat", "stat", "statfs", "statx"}


def with_shadow(commands):
    """A script that runs them beside a shadow that is its own child."""
    return f"""
mkdir -p /etc/systemd/system/multi-user.target.wants
ln -s /dev/null /etc/systemd/system/multi-user.target.wants/cfsgate-shadow.service
cfsgated --shadow /var/lib/cfsgate-shadow &
trap "kill $!; wait" EXIT
for _ in $(seq 300); do cfsgate sync && break; sleep 0.1; done
{commands}"""


def _only_reads(call, line):
    if call in ("open", "openat"):
        return "O_RDONLY" in line and not re.search("O_CREAT|O_TRUNC", line)
    if call == "fcntl":
        return bool(re.search("F_GETFL|F_GETFD|F_SETFD", line))
    # The lock that keeps two daemons apart, which changes no file.
    return call in _READING_CALLS or call == "flock"


def calls_in_state(trace):
    """The lines of the trace that name pmxcfs's directory: those that only read, and all others."""
    reading, others = [], []
    for line in trace.splitlines():
        call = re.match(r"\d+ +(\w+)\(", line)
        if call and STATE in line:
            (reading if _only_reads(call[1], line) else others).append(line)
    return reading, others
