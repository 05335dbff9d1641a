# SPDX-License-Identifier: Apache-2.0
"""Finds what the repository's Python modules may import, run or read, without running them.

The search path is unknown, so `node` stands for each node.py, and `harness.node` for each one in a
directory `harness`. A module whose uses cannot be determined may use anything.
"""
import ast
import collections
import dataclasses
import functools
import pathlib
import re
from collections.abc import Iterator, Mapping

# A string that is the path of a document, or of a package, which contains them all.
DOCUMENT_PATH = re.compile(r"\S*\.(?:md|deb)|(?:\S*/)?docs(?:/\S*)?")
# What names a module in a string: a test, a file, Python's `-m` or an import.
MODULE_NAMES = re.compile(
    r"\btest_\w+|\w+(?=\.py\b)|(?<=-m\s)[\w.]+|(?:from \S+ )?\bimport [\w., ]+")
# A pattern for Python files, a part of a computed name, or the directory of the tests.
ANY_TEST = re.compile(r"\btest_\w*(?:[*?\[{%]|(?<=_)$)|(?<!\w)\.py\b|tests/system/?(?:$|[\s*])")
LOADERS = {"__import__", "import_module", "run_module", "run_path", "spec_from_file_location"}
LISTERS = {"copytree", "glob", "iglob", "iterdir", "listdir", "rglob", "scandir", "walk"}
OWN_DIRECTORY = re.compile(r"\b(?:HERE|REPOSITORY|__file__)\b")
# Expressions that look like such uses, as ast.unparse() writes them.
HARMLESS = {
    "tests/system/cfs.py": "'tests/system'",  # in the build directory
    "tests/system/harness/selection.py":
        "'what the file may run alongside; see harness/discovery.py'",
    "tests/system/test_cluster_nfs.py": "name.startswith('test_')",  # of a function
    "tests/system/test_lint.py": "pathlib.Path(checkout.REPOSITORY).iterdir()",  # to find C++ files
}


@dataclasses.dataclass(frozen=True)
class Uses:
    modules: frozenset[str] = frozenset()
    documents: bool = False
    anything: bool = False

    def __or__(self, other: "Uses") -> "Uses":
        return Uses(self.modules | other.modules, self.documents or other.documents,
                    self.anything or other.anything)


def _names_of_file(file: str) -> set[str]:
    path = pathlib.PurePath(file)
    module = path.parent if path.stem in ("__init__", "__main__") else path
    return {module.stem, f"{module.parent.name}.{module.stem}"}


def _loaded_by(dotted: str) -> list[str]:
    """Importing a.b.c loads `a`, `a.b` and `b.c`."""
    parts = dotted.strip(".").split(".")
    return [parts[0], *map(".".join, zip(parts, parts[1:]))]


def _last_word(node: ast.expr) -> str | None:
    return getattr(node, "attr", None) or getattr(node, "id", None)


def _names_modules(node: ast.AST) -> bool:
    """Whether each string in it is the name of a module."""
    if isinstance(node, ast.Assign):
        return "pytest_plugins" in map(_last_word, node.targets)
    return isinstance(node, ast.Call) and _last_word(node.func) in LOADERS


def _is_open_ended(call: ast.Call) -> bool:
    """Whether it loads a module with a computed name, or lists a directory of the repository."""
    function = _last_word(call.func)
    if function in LOADERS:
        return not (call.args and all(isinstance(one, ast.Constant) for one in call.args))
    return (function in LISTERS and bool(OWN_DIRECTORY.search(text := ast.unparse(call)))
            and "data/" not in text)


def _code(node: ast.AST, harmless: str | None) -> Iterator[ast.AST]:
    """All nodes but the docstrings and the harmless expression."""
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
        return
    if harmless and isinstance(node, ast.Call | ast.Constant) and ast.unparse(node) == harmless:
        return
    yield node
    for child in ast.iter_child_nodes(node):
        yield from _code(child, harmless)


@functools.cache
def _direct_uses(file: str, source: bytes | None) -> Uses:
    if source is None:
        return Uses(anything=True)
    try:
        nodes = list(_code(ast.parse(source), HARMLESS.get(file)))
    except (SyntaxError, ValueError):
        return Uses(anything=True)
    names: list[str] = []
    strings: list[str] = []
    anything = False
    for node in nodes:
        if _names_modules(node):
            names.append(ast.unparse(node))
        if isinstance(node, ast.Import):
            names += (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            names += (f"{node.module or ''}.{alias.name}" for alias in node.names)
            anything |= any(alias.name in LOADERS for alias in node.names)  # it may be renamed
        elif isinstance(node, ast.Call):
            anything |= _is_open_ended(node)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            strings.append(node.value)
        elif isinstance(node, ast.Constant) and isinstance(node.value, bytes):
            strings.append(node.value.decode("latin-1"))
    names += MODULE_NAMES.findall("\n".join(strings))
    words = re.findall(r"[\w.]+", " ".join(names))
    return Uses(frozenset(module for word in words for module in _loaded_by(word)),
                any(map(DOCUMENT_PATH.fullmatch, strings)),
                anything or any(map(ANY_TEST.search, strings)))


class ModuleGraph:
    def __init__(self, sources: Mapping[str, bytes | None]) -> None:
        """`sources` has the text of each Python file, or None if it is unknown."""
        self._direct: dict[str, Uses] = collections.defaultdict(Uses)
        for file, source in sources.items():
            for name in _names_of_file(file):
                self._direct[name] |= _direct_uses(file, source)

    def uses(self, *modules: str) -> Uses:
        """What these modules use, directly or not. That includes themselves."""
        found = Uses(frozenset(modules))
        visited: set[str] = set()
        while more := (found.modules & self._direct.keys()) - visited:
            visited |= more
            for module in more:
                found |= self._direct[module]
        return found
