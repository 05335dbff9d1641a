# SPDX-License-Identifier: Apache-2.0
"""The login UID, which the kernel keeps across sudo, and from which the daemon takes an author."""
import pathlib

FILE = pathlib.Path("/proc/self/loginuid")
UNSET = "4294967295"


def log_out():
    """Makes this process and its children services, also if the tests run under SSH."""
    if FILE.read_text(encoding="ascii") != UNSET:
        FILE.write_text(UNSET, encoding="ascii")


def logged_in(uid, *command):
    """The command, as after a login with this UID and sudo."""
    return ["sh", "-c", f'echo {uid} >{FILE} && exec "$@"', "sh", *command]
