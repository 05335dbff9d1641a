#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""CFSGATE_TRY may not follow another member of a braced initializer.

When the macro returns from there, GCC does not destroy the members that were already built.

Usage: check_try.py [--self-test]
"""
import os
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass

REPOSITORY = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
FOLDERS = ("store", "replication", "gateway", "clients")

TOKEN = re.compile(r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])+'"""
                   r"|\bCFSGATE_TRY\b|[{}(),]", re.DOTALL)
# clang-format puts a space before the brace of a block, and none after the type of a value.
BEFORE_VALUE = re.compile(r"(?:[\w>\]]|(?:[=,(]|\breturn)\s*)\Z")


@dataclass
class Bracket:
    is_value: bool = False
    is_block: bool = False
    has_member: bool = False


def opened_by_brace(before: str, enclosing: list[Bracket]) -> Bracket:
    is_first_member = before.rstrip().endswith("{") and enclosing[-1].is_value
    is_value = is_first_member or BEFORE_VALUE.search(before) is not None
    return Bracket(is_value=is_value, is_block=not is_value)


def follows_member(enclosing: list[Bracket]) -> bool:
    for bracket in reversed(enclosing):
        if bracket.is_block:
            break
        if bracket.is_value and bracket.has_member:
            return True
    return False


def leaking_lines(text: str) -> Iterator[int]:
    enclosing = [Bracket(is_block=True)]
    for token in TOKEN.finditer(text):
        at = token.start()
        if token.group() == "{":
            enclosing.append(opened_by_brace(text[max(0, at - 120):at], enclosing))
        elif token.group() == "(":
            enclosing.append(Bracket())
        elif token.group() in ("}", ")") and len(enclosing) > 1:
            enclosing.pop()
        elif token.group() == ",":
            enclosing[-1].has_member = True
        elif token.group() == "CFSGATE_TRY" and follows_member(enclosing):
            yield text.count("\n", 0, at) + 1


def sources() -> Iterator[str]:
    for top in FOLDERS:
        for directory, _, names in os.walk(os.path.join(REPOSITORY, top)):
            yield from (os.path.join(directory, name) for name in sorted(names)
                        if name.endswith((".cc", ".h")))


def self_test() -> int:
    examples = {
        "void f() {\n    return Pair{std::move(a), CFSGATE_TRY(b())};\n}": [2],
        "void f() {\n    Pair pair{a, g(CFSGATE_TRY(b()))};\n}": [2],
        "void f() {\n    list.push_back({a,\n {CFSGATE_TRY(b())}});\n}": [3],
        "void f() {\n    return {.a = a, .b = CFSGATE_TRY(b())};\n}": [2],
        "void f() {\n    Pair pair{CFSGATE_TRY(b(c, d)), a};\n}": [],
        "void f() {\n    g(a, CFSGATE_TRY(b()));\n    int x, y = CFSGATE_TRY(b());\n}": [],
        "void f() {\n    Job job{a, [&]() -> Status {\n CFSGATE_TRY(b());\n }};\n}": [],
        "void f() {\n    g(\"P{a,\");  // P{a,\n    CFSGATE_TRY(b());\n}": [],
    }
    wrong = [text for text, lines in examples.items() if list(leaking_lines(text)) != lines]
    for text in wrong:
        print(f"judged wrongly:\n{text}")
    return 1 if wrong else 0


def main() -> int:
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    found = 0
    for path in sources():
        with open(path, encoding="utf-8") as file:
            for line in leaking_lines(file.read()):
                found += 1
                print(f"{os.path.relpath(path, REPOSITORY)}:{line}: "
                      "move CFSGATE_TRY out of the braced initializer")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
