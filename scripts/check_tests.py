#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reports each file below tests/ that nothing builds, runs or reads. Exits with 1 if there is one.

The check reads names and runs nothing. A file counts as used if a rule of unused_reason() finds it.
"""
import argparse
import pathlib
import re
import sys

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent
# The tests list these directories, and use every entry.
LISTED = ("tests/data/releases/", "tests/random/regressions/")
# Tools that a developer runs by hand, and files that tools find by their name.
STANDALONE = {"README.md", "CMakeLists.txt", "__init__.py", "conftest.py", "pytest.ini",
              "record_operations.py", "record_release.py"}

Files = dict[str, str]


def read_files() -> Files:
    """The text of each file that can name a test file. Data files have no text."""
    files = {}
    for top in ("tests", "scripts", "cmake", "docs"):
        for path in (REPOSITORY / top).rglob("*"):
            name = str(path.relative_to(REPOSITORY))
            if path.is_file() and not re.search(r"/(__pycache__|\.\w+_cache|node_modules)/", name):
                is_data = name.startswith(("tests/data/", "tests/fuzz/corpus/"))
                files[name] = "" if is_data else path.read_text(errors="replace")
    return files


def is_named(word: str, files: Files, besides: str) -> bool:
    pattern = re.compile(rf"(?<![\w-]){re.escape(word)}(?![\w-])")
    return any(word in text and pattern.search(text)
               for name, text in files.items() if name != besides)


def is_built(path: pathlib.PurePath, files: Files) -> bool:
    for name, text in files.items():
        if name.endswith("CMakeLists.txt"):
            directory = pathlib.PurePath(name).parent
            words = re.split(r"[\s()]+", re.sub(r"#.*", "", text))
            if (f"${{PROJECT_SOURCE_DIR}}/{path}" in words or path.is_relative_to(directory)
                    and str(path.relative_to(directory)) in words):
                return True
    return False


def has_fuzzer(corpus: str, files: Files) -> bool:
    targets = files.get("tests/fuzz/CMakeLists.txt", "")
    formats = re.search(r"foreach\(format ([^)]*)\)", targets)
    return (corpus in re.findall(r"cfsgate_fuzz\((\w+)\s", targets)
            or formats is not None and corpus in [f"pve_{one}" for one in formats[1].split()])


def unused_reason(name: str, files: Files) -> str | None:
    path = pathlib.PurePath(name)
    if path.name in STANDALONE or name.startswith(LISTED):
        return None
    if name.startswith("tests/fuzz/corpus/"):
        is_replayed = len(path.parts) == 5 and has_fuzzer(path.parts[3], files)
        return None if is_replayed else "no fuzz target replays it"
    if path.suffix in (".c", ".cc"):
        return None if is_built(path, files) else "no CMakeLists.txt lists it"
    if path.suffix == ".py":
        has_tests = re.search(r"^\s*def test_", files[name], re.MULTILINE) is not None
        if name.startswith("tests/system/") and path.name.startswith("test_"):
            return None if has_tests or "import" in files[name] else "it defines no test"
        if has_tests and not is_named(path.stem, files, name):
            return "pytest collects only tests/system/**/test_*.py"
    # A test may compose a name from its stem, or read a whole directory of samples.
    words = [path.name, path.stem, *path.parts[2:-1]] if name.startswith("tests/data/") else [
        path.name, path.stem, *path.parts[3:-1]]
    if name.startswith("tests/data/") and len(path.parts) > 3 and path.parts[2] in (
            "formats", "status", "vectors"):
        words.remove(path.parts[2])
    return None if any(is_named(word, files, name) for word in words) else "no other file names it"


def findings(files: Files) -> list[str]:
    reasons = {name: unused_reason(name, files) for name in files if name.startswith("tests/")}
    return [f"{name}: {reason}" for name, reason in sorted(reasons.items()) if reason]


def self_test(files: Files) -> int:
    """Adds one unused file of each kind. Their names are split, or this script would name them."""
    stem = "for" + "gotten_sample"
    missed = [name for name, text in {
        f"tests/unit/store/{stem}_test.cc": "",
        f"tests/support/{stem}.h": "",
        f"tests/fuzz/corpus/{stem}/input": "",
        f"tests/system/{stem}_test.py": "def test_it(): pass",
        f"tests/system/test_{stem}.py": "",
        f"tests/data/vectors/{stem}.json": "",
        f"tests/data/{stem}/{stem}.txt": "",
    }.items() if not unused_reason(name, {**files, name: text})]
    print("\n".join(f"not reported: {name}" for name in missed) or "each unused file is reported")
    return 1 if missed else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--self-test", action="store_true", help="check that each rule can fail")
    arguments = parser.parse_args()
    files = read_files()
    if arguments.self_test:
        return self_test(files)
    found = findings(files)
    print("\n".join(found) or "every test file is used")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
