# SPDX-License-Identifier: Apache-2.0
"""Identifies the source tree by its contents, and tells which files a CTest entry depends on.

The documents and the system test files are *loose*: only some entries read them. Every entry
depends on all other files, the *source*. As a program, it prints the digest of the source.
"""
import dataclasses
import functools
import hashlib
import os
import pathlib
import re
import stat
import subprocess
from collections.abc import Iterable, Mapping

from module_graph import ModuleGraph

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
DOCUMENT = re.compile(r"docs/.*|[^/]*\.md")
TEST_FILE = re.compile(r"tests/system/test_\w+\.py")
GENERATED = re.compile(r"(?:^|/)(?:__pycache__|\.\w+_cache)/|\.db-(?:shm|wal)$")
SYSTEM_ENTRY = re.compile(r"(?:[at]san\.)?system\.([^.]+)")
# Of the other CTest entries, only these are known to read no loose file, or no test file.
READS_ONLY_SOURCE = re.compile(r"(?:asan\.)?(?:build|fuzz|random|\w*simulation)\..*|check\.lint")
READS_NO_TEST_FILE = re.compile(r"(?:[at]san\.)?unit\..*")


@dataclasses.dataclass(frozen=True)
class File:
    digest: bytes
    python: bytes | None = None  # the text of a Python file


def _digest(files: Mapping[str, File], names: Iterable[str]) -> str:
    listed = b"".join(os.fsencode(name) + b"\0" + files[name].digest for name in sorted(names))
    return hashlib.sha256(listed).hexdigest()[:20]


class Tree:
    def __init__(self, files: Mapping[str, File]) -> None:
        self._files = files
        self._documents = set(filter(DOCUMENT.fullmatch, files))
        self._tests = set(filter(TEST_FILE.fullmatch, files))
        self.loose = self._documents | self._tests
        self.loose_digest = _digest(files, self.loose)
        self.source = _digest(files, files.keys() - self.loose)
        self._inputs: dict[str, str] = {}

    @functools.cached_property
    def _graph(self) -> ModuleGraph:
        return ModuleGraph({name: file.python for name, file in self._files.items()
                            if name.endswith(".py")})

    def files_of(self, entry: str) -> set[str]:
        """The loose files that can affect the entry's result."""
        if READS_ONLY_SOURCE.fullmatch(entry):
            return set()
        if READS_NO_TEST_FILE.fullmatch(entry):
            return self._documents
        system = SYSTEM_ENTRY.match(entry)
        if not system or f"tests/system/test_{system[1]}.py" not in self._tests:
            return self.loose
        uses = self._graph.uses(f"test_{system[1]}", "conftest")
        if uses.anything:
            return self.loose
        tests = self._tests & {f"tests/system/{module.removeprefix('system.')}.py"
                               for module in uses.modules}
        return tests | self._documents if uses.documents else tests

    def inputs(self, entry: str) -> str:
        """The digest of these files. A result is valid while it and `source` are unchanged."""
        if entry not in self._inputs:
            self._inputs[entry] = _digest(self._files, self.files_of(entry))
        return self._inputs[entry]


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
def _read(path: pathlib.Path, mode: int, _inode: int, _changed_ns: int) -> File:
    if stat.S_ISLNK(mode):
        return File(b"l" + hashlib.sha256(os.fsencode(path.readlink())).digest())
    content = path.read_bytes()
    return File((b"x" if mode & stat.S_IXUSR else b"-") + hashlib.sha256(content).digest(),
                content if path.suffix == ".py" else None)


def identify(tracked_only: bool = False) -> Tree:
    """The digests cover what Git would store, so they are equal in every checkout of a commit."""
    files = {}
    for name in _files(tracked_only):
        path = REPOSITORY / name
        try:
            status = path.lstat()
        except FileNotFoundError:  # deleted, but still in Git's index
            continue
        if stat.S_ISREG(status.st_mode) or stat.S_ISLNK(status.st_mode):
            files[name] = _read(path, status.st_mode, status.st_ino, status.st_ctime_ns)
    return Tree(files)


if __name__ == "__main__":
    print(identify().source)
