# SPDX-License-Identifier: Apache-2.0
"""The files that the clients share, what those contain, and what the clients report.

A slot is a path that one node keeps open and one node changes. Each file begins with a line that
names its slot and its creation, and each later line names the file that its writer meant. Content
in the wrong place therefore identifies itself.
"""
import re
import typing

MODES = ("read", "write", "append", "nfs")  # how a slot is kept open
SIDES = ("remote", "local")  # whether another node changes it, or the holder's own
GUESTS = tuple(f"{vmid}.conf" for vmid in range(100, 112))
VIEWS = ("bound directory", "bound file", "directory descriptor")
MOVED = ".moved"
LINE_BYTES = 96
ANY_CREATION = "any"  # an append may follow its path to another file
ENDLESS = "endless"

_HEADER = re.compile(r"created (\S+) (\S+) *\n")
_WRITTEN = re.compile(r"written (\S+) (\S+) (\S+) *\n")


class Event(typing.NamedTuple):
    node: str
    interface: str
    kind: str
    result: str  # OK, ENDLESS, or the name of an errno
    begin: float
    end: float
    path: str = ""  # a slot, or one of VIEWS
    creation: str = ""  # of the file that was created, removed or held
    token: str = ""  # of a write
    text: str = ""  # what was read or listed; after a write, the slot's files
    is_slot_unchanged: bool = False  # the same file had the path before and after a write
    last_error: str = ""  # the call that failed last


def slot(holder: str, side: str, mode: str) -> str:
    return f"{holder}/{side}-{mode}"


def slot_of(path: str) -> str:
    """A temporary or moved file belongs to the slot that its name begins with."""
    return path.partition(".")[0]


def bound_directory(holder: str) -> str:
    return f"{holder}/bound"


def bound_file(holder: str) -> str:
    return f"{bound_directory(holder)}/file"


def _line(*words: str) -> str:
    return " ".join(words).ljust(LINE_BYTES - 1) + "\n"


def header(path: str, creation: str) -> str:
    return _line("created", slot_of(path), creation)


def written(path: str, creation: str, token: str) -> str:
    return _line("written", path, creation, token)


def identity(text: str) -> tuple[str, str]:
    """The slot and the creation of a file, or empty strings if the text has no header."""
    match = _HEADER.match(text)
    return (match[1], match[2]) if match else ("", "")


def writes_in(text: str) -> list[tuple[str, str, str]]:
    """The slot, the creation and the token of each written line."""
    return _WRITTEN.findall(text)


def directory_view(names: typing.Iterable[str], text: str) -> str:
    return f"{sorted(names)} {text}"
