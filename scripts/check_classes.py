#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""No class grows without limit.

A class may declare FUNCTIONS_MAX functions. LARGER lists the classes that had more when the rule was
made, each with its own limit: it may only fall. Counted are the functions in headers and sources, also
constructors, operators and those that are defined in place.

Usage: check_classes.py [--all | --self-test]

--all lists every class with its functions, the largest first.
"""
import os
import re
import sys

REPOSITORY = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
FOLDERS = ("store", "replication", "gateway", "clients")
FUNCTIONS_MAX = 40
LARGER = {"FileSystem": 45, "GroupMachine": 58}

CLASS = re.compile(r"\b(?:class|struct)\s+(?:CFSGATE_\w+(?:\([^()]*\))?\s+)?"
                   r"([\w:]+)\s*(?:final\s*)?(?::[^:;{][^;{]*)?\{")
NO_FUNCTION = re.compile(r"^(?:using|typedef|friend|static_assert|enum|class|struct|union|namespace)\b")


def without_comments(text):
    """Also without what texts and characters hold."""
    return re.sub(r"//[^\n]*|/\*.*?\*/|\"(?:\\.|[^\"\\\n])*\"|(?<!\w)'(?:\\.|[^'\\\n])+'",
                  lambda found: '""' if found.group().startswith('"') else " ", text, flags=re.DOTALL)


def statements(text, at):
    """Those of the block that begins at `at`, each without the blocks inside it."""
    statement, depth, round_depth = "", 1, 0
    while depth > 0 and at < len(text):
        character = text[at]
        at += 1
        if character == "{":
            depth += 1
        elif character == "}":
            depth -= 1
            # The end of a function's body; braces also stand behind the names of members.
            if depth == 1 and round_depth == 0 and is_function(statement):
                yield statement
                statement = ""
        elif depth == 1:
            round_depth += (character == "(") - (character == ")")
            if character == ";":
                yield statement
                statement = ""
            else:
                statement += character


def is_function(statement):
    statement = re.sub(r"\b(?:public|protected|private)\s*:", " ", statement)
    # Attributes of threads look like calls, and types can hold parentheses.
    statement = re.sub(r"\bCFSGATE_\w+(\((?:[^()]|\([^()]*\))*\))?", " ", statement)
    statement = re.sub(r"\boperator\s*(?:\(\)|\[\]|[^\s\w(]+)", "operator", statement)
    before = None
    while before != statement:
        before = statement
        statement = re.sub(r"<[^<>]*>", " ", statement)
    statement = re.sub(r"^\s*template\b", "", " ".join(statement.split())).strip()
    head = statement.split("(", 1)[0]
    return "(" in statement and "=" not in head and not NO_FUNCTION.match(statement)


def classes(text):
    """(name, number of functions) of each class in a source."""
    text = without_comments(text)
    for found in CLASS.finditer(text):
        yield found.group(1), sum(map(is_function, statements(text, found.end())))


def find_all():
    for top in FOLDERS:
        for folder, _, names in os.walk(os.path.join(REPOSITORY, top)):
            for path in (os.path.join(folder, name) for name in names if name.endswith((".h", ".cc"))):
                with open(path, encoding="utf-8") as file:
                    for name, functions in classes(file.read()):
                        yield functions, name, os.path.relpath(path, REPOSITORY)


def problems(found):
    for functions, name, path in found:
        limit = LARGER.get(name, FUNCTIONS_MAX)
        if functions > limit:
            yield f"{path}: {name} has {functions} functions, of {limit}; give some of its work to a smaller class"
        elif name in LARGER and functions < limit:
            yield (f"{path}: {name} has only {functions} functions now; write that into "
                   "scripts/check_classes.py, so that it stays so")


SAMPLE = """
class Empty {};
// class Comment { void f(); };
class One final : public Base<int(int)> {
public:
    explicit One(int a) : a_(a) {}
    ~One() override = default;
    bool operator==(const One&) const = default;
    template <class T> T get(std::function<void(T)> f) const { return T{a_, "x(;"}; }
    struct Inner { int b(); int c = 1; };
    using F = void (*)(int);
    static constexpr int kMax = f(3);
private:
    std::function<void(int)> call_;
    std::map<int, int> map_ CFSGATE_GUARDED_BY(mutex_){{1, 2}};
    int a_ = 0;
};
"""


def self_test():
    found = dict(classes(SAMPLE))
    assert found == {"Empty": 0, "One": 4, "Inner": 1}, found
    assert list(problems([(FUNCTIONS_MAX, "New", "a.h")])) == []
    assert len(list(problems([(FUNCTIONS_MAX + 1, "New", "a.h")]))) == 1
    LARGER["Old"] = 50
    assert [len(list(problems([(functions, "Old", "a.h")]))) for functions in (49, 50, 51)] == [1, 0, 1]


def main():
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    if sys.argv[1:] == ["--all"]:
        for functions, name, path in sorted(find_all(), reverse=True):
            print(f"{functions:4} {name} ({path})")
        return 0
    if sys.argv[1:]:
        sys.exit(__doc__)
    found = list(problems(find_all()))
    print("\n".join(found) or "every class is within its limit")
    return bool(found)


if __name__ == "__main__":
    sys.exit(main())
