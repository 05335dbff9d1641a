# SPDX-License-Identifier: Apache-2.0
"""Identifies the source tree by its contents, and tells which tests may read its documents.

As a program, it prints the digest of everything but the documents.
"""
import ast
import dataclasses
import functools
import hashlib
import os
import pathlib
import re
import stat
import subprocess

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
DOCUMENT = re.compile(r"docs/.*|[^/]*\.md")
GENERATED = re.compile(r"(?:^|/)(?:__pycache__|\.\w+_cache)/|\.db-(?:shm|wal)$")
SYSTEM_ENTRY = re.compile(r"(?:[at]san\.)?system\.(\w+)")
# Of the other CTest entries, only these are known to read no document.
WITHOUT_DOCUMENTS = re.compile(r"(?:asan\.)?(?:build|fuzz|random|\w*simulation)\..*|check\.lint")
# A string that is the path of a document, or of a package, which contains them all.
DOCUMENT_PATH = re.compile(r"\S*\.(?:md|deb)|(?:\S*/)?docs(?:/\S*)?")


@dataclasses.dataclass(frozen=True)
class Tree:
    source: str
    documents: str


def _git_files(*options: str) -> list[str]:
    listed = subprocess.run(["git", "-c", f"safe.directory={REPOSITORY}", "ls-files", "-z",
                             *options], cwd=REPOSITORY, stdout=subprocess.PIPE, check=True)
    return os.fsdecode(listed.stdout).split("\0")[:-1]


def _files(tracked_only: bool) -> list[str]:
    if not (REPOSITORY / ".git").exists():
        tops = [top for top in REPOSITORY.iterdir() if top.name != "build"]
        paths = tops + [path for top in tops if top.is_dir() for path in top.rglob("*")]
        names = (str(path.relative_to(REPOSITORY)) for path in paths)
        return [name for name in names if not GENERATED.search(name)]
    # An untracked file in the top directory, such as the run's own log, is part of no build.
    untracked = [] if tracked_only else _git_files("--others", "--exclude-standard")
    return _git_files() + [name for name in untracked if "/" in name]


@functools.cache
def _file_digest(path: pathlib.Path, mode: int, _changed_ns: int) -> bytes:
    if stat.S_ISLNK(mode):
        return b"l" + hashlib.sha256(os.fsencode(path.readlink())).digest()
    return (b"x" if mode & stat.S_IXUSR else b"-") + hashlib.sha256(path.read_bytes()).digest()


def identify(tracked_only: bool = False) -> Tree:
    """The digests cover what Git would store, so they are equal in every checkout of a commit."""
    source, documents = hashlib.sha256(), hashlib.sha256()
    for name in sorted(_files(tracked_only)):
        path = REPOSITORY / name
        try:
            status = path.lstat()
        except FileNotFoundError:  # deleted, but still in Git's index
            continue
        if stat.S_ISREG(status.st_mode) or stat.S_ISLNK(status.st_mode):
            (documents if DOCUMENT.fullmatch(name) else source).update(
                os.fsencode(name) + b"\0" + _file_digest(path, status.st_mode, status.st_ctime_ns))
    return Tree(source.hexdigest()[:20], documents.hexdigest()[:20])


@functools.cache
def _modules_without_documents() -> set[str]:
    """The modules of the system tests that name no document, and import no module that does."""
    imports: dict[str, set[str]] = {}
    readers: set[str] = set()
    for path in (REPOSITORY / "tests/system").rglob("*.py"):
        names = imports.setdefault(path.stem, set())
        for node in ast.walk(ast.parse(path.read_bytes(), str(path))):
            if isinstance(node, ast.ImportFrom):
                names.update((node.module or "").split("."))
            if isinstance(node, ast.alias):
                names.update(node.name.split("."))
            if isinstance(node, ast.Constant) and DOCUMENT_PATH.fullmatch(str(node.value)):
                readers.add(path.stem)
    while more := {module for module, names in imports.items() if names & readers} - readers:
        readers |= more
    return set() if "conftest" in readers else imports.keys() - readers


def may_read_documents(entry: str) -> bool:
    if system := SYSTEM_ENTRY.match(entry):
        return f"test_{system[1]}" not in _modules_without_documents()
    return not WITHOUT_DOCUMENTS.fullmatch(entry)


if __name__ == "__main__":
    print(identify().source)
