#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks what the documents say of the code: links, names of files, numbers, requests of the control socket,
keys of the status, files of the state directory, and findings.

A number is compared where its place in the code is named, in one of two ways:
  in text     30 s<!-- gateway/daemon/options.h deadline -->
  in a table  | a file | 1 MiB | ... | `store/model/limits.h` `kFileBytesMax` |   (second column, last one)
A folder instead of a file means any file below it.

Also checks the documents that programs and alerts name: by their place on a host where cfsgate is installed.
Those, and the links of the installed pages, must lead to files of the package.

Prints one line `file:line: what is wrong` for each mistake; exit code 1 then.
"""
import argparse
import glob
import os
import re
import sys

REPOSITORY = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
FOLDERS = ("store", "replication", "gateway", "clients", "tests", "scripts", "docs", "etc", "cmake")

WORDS = {word: number for number, word in enumerate(
    "zero one two three four five six seven eight nine ten".split())}
WORDS["a second"] = 1
UNITS = {"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "days": 86400}
# What one of a C++ type is, in seconds.
TIMES = {"milliseconds": 0.001, "seconds": 1, "minutes": 60, "hours": 3600}

TEXT_MARK = re.compile(r"<!-- (\S+) (\w+) -->")
TABLE_MARK = re.compile(r"\| `([^`]+)` `(\w+)` \|$")
LINK = re.compile(r"\[[^\]]*\]\(([^)#\s]*)(?:#([^)]*))?\)")
QUOTED = re.compile(r"`([\w./*-]+)`")
DOCUMENTS = ("*.md", "docs/**/*.md", "replication/core/WIRE.md", "gateway/p9/README.md", "tests/*/README.md",
             "tests/system/*/README.md")
INSTALLED = "/usr/share/doc/cfsgate/"
NAMED = re.compile(rf"({INSTALLED}|\bdocs/)([\w/-]+\.md)")
REQUESTS = "gateway/api/requests.h"
STATUS = "gateway/api/responses.h"
CATALOG = "store/files/catalog.cc"
# The stand-in for pmxcfs on real hosts keeps no WAL, so a test restarts a writer without systemd.
REMEDIES_NOT_RUN = {"pmxcfs-wal-deleted"}
ON_LEAVE = {"Store": "Replaced", "Companion": "Replaced", "SetAside": "Deleted", "OwnBackup": "Reported",
            "Host": "Kept"}


# --- Numbers ---

def number_in(text):
    """The last number of a text with its unit, in bytes, seconds or pieces; None without one."""
    text = text.replace("\u00a0", " ")
    number = r"\d+(?:,\d{3})*(?:\.\d+)?"
    found = list(re.finditer(rf"({number}|\b(?:{'|'.join(WORDS)})\b) ?(KiB|MiB|GiB|ms|days)?", text))
    if not found:
        return None
    word, unit = found[-1].groups()
    value = WORDS[word] if word in WORDS else float(word.replace(",", ""))
    return value * (0.001 if unit == "ms" else UNITS.get(unit, 1))


def evaluate(expression):
    """The value of a simple C++ expression of numbers."""
    expression = re.sub(r"(?<=\d)'(?=\d)", "", expression)
    expression = re.sub(r"\b(\d+)[uUlL]+\b", r"\1", expression)
    if not re.fullmatch(r"[\d\s.+*()<-]+", expression):
        raise ValueError(expression)
    return eval(expression, {"__builtins__": {}})  # numbers and operators alone, see above


def definitions(text, name):
    """The values that a source gives to a constant or a member."""
    pattern = rf"^[^\n/]*?([\w:]+) {name}(?: = ([^;]+)|\{{([^;]*)\}});"
    for match in re.finditer(pattern, text, re.MULTILINE):
        kind = match[1].split("::")[-1]
        try:
            yield evaluate(match[2] or match[3]) * TIMES.get(kind, 1)
        except (ValueError, SyntaxError):
            continue


def sources(place):
    if not place.endswith("/"):
        return [place]
    return sorted(glob.glob(place + "**/*.h", recursive=True) + glob.glob(place + "**/*.cc", recursive=True))


def check_number(said, place, name, read):
    """What is wrong with a quoted number, or None."""
    try:
        values = {value for file in sources(place) for value in definitions(read(file), name)}
    except OSError:
        return f"{place} is not there"
    values.discard(0)  # where something begins to be counted
    if len(values) != 1:
        return f"{place} has {'no' if not values else 'several'} {name} with a number"
    value = values.pop()
    number = number_in(said)
    if number is None or abs(number - value) > 1e-9:
        return f"{name} is {value:g} in {place}, not '{said.strip()[-30:]}'"
    return None


def numbers_of(line):
    """(text, file, name) for each number of a line whose place is named."""
    begin = 0
    for mark in TEXT_MARK.finditer(line):
        yield line[begin:mark.start()], mark[1], mark[2]
        begin = mark.end()
    mark = TABLE_MARK.search(line)
    if mark:
        yield line.split("|")[2], mark[1], mark[2]


# --- Files ---

def is_there(name):
    return bool(glob.glob(name.rstrip("/")))


def is_installed(name):
    """Whether the package has this file in its manual; see cmake/packaging.cmake."""
    return bool(re.fullmatch(r"docs/(?!internals/|man/).*\.(md|png)", name))


def has_heading(text, anchor):
    """By GitHub's rule for the names of headings."""
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return anchor in [re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings]


def check_link(document, text, link, anchor, read, there):
    """What is wrong with a link, or None."""
    if "://" in link:
        return None
    file = os.path.normpath(os.path.join(os.path.dirname(document), link)) if link else document
    if link and not there(file):
        return f"{link}: there is no such file"
    if is_installed(document) and not is_installed(file):
        return f"{link}: the installed manual lacks this file"
    if anchor and not has_heading(read(file) if link else text, anchor):
        return f"{link}#{anchor}: there is no such heading"
    return None


def check_text(document, text, read, there=is_there):
    """What is wrong with a document, as (line number, message)."""
    found = []
    in_code = False
    for number, line in enumerate(text.splitlines(), 1):
        if line.startswith("```"):
            in_code = not in_code
        if in_code:
            continue
        for said, place, name in numbers_of(line):
            wrong = check_number(said, place, name, read)
            if wrong:
                found.append((number, wrong))
        for link, anchor in LINK.findall(line):
            wrong = check_link(document, text, link, anchor, read, there)
            if wrong:
                found.append((number, wrong))
        for name in QUOTED.findall(line):
            if name.split("/")[0] in FOLDERS and "/" in name and not there(name):
                found.append((number, f"{name}: there is no such file"))
    return found


def check_messages(text, there=is_there):
    """What is wrong with the documents that a program's texts name, as (line number, message)."""
    found = []
    for number, line in enumerate(text.splitlines(), 1):
        if line.lstrip().startswith(("//", "#")):
            continue
        for folder, name in NAMED.findall(line):
            if folder != INSTALLED:
                found.append((number, f"docs/{name}: on a host that is {INSTALLED}{name}"))
            elif not there(f"docs/{name}"):
                found.append((number, f"docs/{name}: there is no such file"))
            elif not is_installed(f"docs/{name}"):
                found.append((number, f"docs/{name}: the installed manual lacks this file"))
    return found


def field_keys(source):
    """The JSON keys of each CFSGATE_FIELDS in the source. A constant stands for its value."""
    constants = dict(re.findall(r'\b(k\w+) = "([\w-]+)"', source))
    items = ",".join(re.findall(r"CFSGATE_FIELDS\((.*?)\);", source, re.DOTALL))
    items = re.sub(r"\bbase\(\w+\)", "", items)
    keys = [key or name for key, name in re.findall(r'as\(\w+,\s*"?(\w+)"?\)|(\w+)(?!\w*\()', items)]
    return [constants.get(key, key) for key in keys]


def check_requests(source, text):
    """The requests and their fields that docs/reference/api.md lacks, under the heading of the control socket."""
    text = text.partition("## Control socket\n")[2].partition("\n## ")[0]
    names = re.findall(r'kCommand = "([\w-]+)"', source) + field_keys(source)
    return [(1, f"`{name}` of {REQUESTS} is missing") for name in dict.fromkeys(names) if f"`{name}`" not in text]


def check_status(source, text):
    """The keys of the status that have no row in docs/reference/api.md, under the heading of the status."""
    text = text.partition("## Status fields\n")[2].partition("\n## ")[0]
    rows = " ".join(re.findall(r"^\| (`[^|]*) \|", text, re.MULTILINE))
    names = field_keys(source.partition("struct Status {")[2])
    if not names:
        return [(1, f"{STATUS} has no keys that this check can read")]
    return [(1, f"`{name}` of {STATUS} has no row") for name in names if f"`{name}`" not in rows]


def check_catalog(source, text):
    """The differences between the catalog of the state directory and its table in docs/reference/files.md."""
    entries = re.findall(r'\{"([^"]+)", FileRole::(\w+), (true|false)\}', source)
    wanted = {name: ("Yes" if secrets == "true" else "No", ON_LEAVE[role]) for name, role, secrets in entries}
    rows = re.findall(r"^\| (`[^|]*) \| (Yes|No) \| (\w+) \|", text.partition("## State directory\n")[2], re.MULTILINE)
    listed = {name: (secrets, fate) for names, secrets, fate in rows for name in re.findall("`([^`]+)`", names)}
    if not wanted:
        return [(1, f"{CATALOG} has no entries that this check can read")]
    return [(1, f"`{name}` is {listed.get(name, 'missing')} here, but {wanted.get(name, 'missing')} in {CATALOG}")
            for name in sorted(wanted.keys() | listed.keys()) if wanted.get(name) != listed.get(name)]


def check_findings(source, text, tests):
    """Each finding needs one definition and a row in docs/reference/diagnostics.md.

    Unless only `doctor` reports it, a test must see it appear and end. If its remedy is a command, the
    test must run that (tests/system/harness/findings.py).
    """
    definitions = re.findall(r'\b(?:problem|warning)\(\s*"([a-z0-9-]+)",', source)
    names = set(definitions)
    of_doctor = set(re.findall(r"^\| `([\w-]+)` \|", text.partition("## Doctor checks")[2], re.MULTILINE))
    remedies = dict(re.findall(r"^\| `([\w-]+)` \|.*\| (Command|Person|Automatic) \|$", text, re.MULTILINE))
    calls = set(re.findall(r'\bfindings\.(cure|shown)\(\s*[^,()]+,\s*"([\w-]+)"', tests))
    found = [f"`{name}` has a row, but no source file reports it"
             for name in sorted((remedies.keys() | of_doctor) - names)]
    found += [f"`{name}` is defined more than once" for name in sorted(names) if definitions.count(name) > 1]
    for name in sorted(names - of_doctor):
        if name not in remedies:
            found.append(f"`{name}` is a finding without a row")
        if ("cure", name) in calls:
            continue
        if remedies.get(name) == "Command" and name not in REMEDIES_NOT_RUN:
            found.append(f"`{name}` has no system test that runs its command with findings.cure()")
        elif ("shown", name) not in calls:
            found.append(f"`{name}` has no system test that produces it in findings.shown()")
    return [(1, wrong) for wrong in found]


def read_files(*patterns):
    return "\n".join(read_file(name) for pattern in patterns for name in glob.glob(pattern, recursive=True))


def read_file(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def check_all():
    documents = sorted(name for pattern in DOCUMENTS for name in glob.glob(pattern, recursive=True))
    found = [(name, *wrong) for name in documents for wrong in check_text(name, read_file(name), read_file)]
    for pattern in ("*/**/*.cc", "clients/**/*.js", "etc/prometheus/*.yml", "etc/apt/*", "etc/*.in"):
        for name in sorted(glob.glob(pattern, recursive=True)):
            if not name.startswith(("build", "tests")):
                found += [(name, *wrong) for wrong in check_messages(read_file(name))]
    page = "docs/reference/api.md"
    found += [(page, *wrong) for wrong in check_requests(read_file(REQUESTS), read_file(page))]
    found += [(page, *wrong) for wrong in check_status(read_file(STATUS), read_file(page))]
    page = "docs/reference/files.md"
    found += [(page, *wrong) for wrong in check_catalog(read_file(CATALOG), read_file(page))]
    page = "docs/reference/diagnostics.md"
    source, tests = read_files("gateway/**/*.cc", "clients/**/*.cc"), read_files("tests/system/**/test_*.py")
    found += [(page, *wrong) for wrong in check_findings(source, read_file(page), tests)]
    for name, line, wrong in found:
        print(f"{name}:{line}: {wrong}")
    print(f"{len(documents)} documents, {len(found)} mistakes")
    return 1 if found else 0


# --- The check itself ---

def self_test():
    source = """
inline constexpr std::uint64_t kBytes = 16UL << 20;  ///< said
std::size_t count = 16384;
std::chrono::milliseconds kGrace{500};
constexpr int kOther = kBytes;
"""
    cases = [
        ("16 MiB<!-- a.h kBytes --> and 500 ms<!-- a.h kGrace -->", None),
        ("| all | 16,384 | `a.h` `count` |", None),
        ("half a second, 0.5 s<!-- a.h kGrace -->", None),
        ("17 MiB<!-- a.h kBytes -->", "kBytes is"),
        ("| all | 16,385 | `a.h` `count` |", "count is"),
        ("many<!-- a.h count -->", "count is"),
        ("1<!-- a.h kOther -->", "no kOther"),
        ("1<!-- b.h kBytes -->", "not there"),
        ("[page](no.md)", "no.md"),
        ("`store/no.cc`", "store/no.cc"),
        ("`store/yes.cc` and `no/such`", None),
        ("# A `b`-c: d\n[page](#a-b-c-d)", None),
        ("# A\n[page](#b)", "#b"),
    ]

    def read(path):
        if path != "a.h":
            raise OSError
        return source

    for text, wanted in cases:
        found = check_text("x.md", text, read, lambda name: name == "store/yes.cc")
        if wanted is None and found or wanted and not any(wanted in wrong for _, wrong in found):
            sys.exit(f"self-test: {text!r}: {found}")
    names = [f'"see {INSTALLED}a.md"', '"see docs/a.md"', f'"see {INSTALLED}b.md"', "// docs/a.md"]
    wrong = [number for number, _ in check_messages("\n".join(names), lambda name: name == "docs/a.md")]
    if wrong != [2, 3] or len(check_requests('kCommand = "a"; CFSGATE_FIELDS(b);', "`b`\n## Control socket\n`a`")) != 1:
        sys.exit(f"self-test: messages {wrong}, or requests")
    links = "[a](b.md)\n[a](internals/b.md)\n[a](../CHANGELOG.md)"
    wrong = [number for number, _ in check_text("docs/a.md", links, read, lambda name: True)]
    if (wrong != [2, 3] or check_text("docs/internals/a.md", links, read, lambda name: True)
            or not check_messages(f'"see {INSTALLED}internals/b.md"', lambda name: True)):
        sys.exit(f"self-test: installed manual {wrong}")
    status = 'CFSGATE_FIELDS(e); struct Status { kD = "d"; CFSGATE_FIELDS(a, as(x, "b"), if_set(c), as(y, kD));'
    wrong = check_status(status, "| `d` | |\n## Status fields\n| `a`, `b` | and `d` |\n| `c` | |\n")
    if [message.split()[0] for _, message in wrong] != ["`d`"]:
        sys.exit(f"self-test: status {wrong}")
    catalog = '{"a", FileRole::Host, false}, {"b", FileRole::Host, true}, {"c", FileRole::Store, true}'
    wrong = check_catalog(catalog, "## State directory\n| `a`, `b`, `d` | No | Kept | |\n")
    if [message.split()[0] for _, message in wrong] != ["`b`", "`c`", "`d`"]:
        sys.exit(f"self-test: catalog {wrong}")
    rows = {"a": "Command", "b": "Command", "c": "Person", "d": "Automatic", "f": "Person"}
    wrong = check_findings(" ".join(f'problem(\n"{name}", "text",' for name in "abccdeg"),
                           "".join(f"| `{name}` | Problem | When | {kind} |\n" for name, kind in rows.items())
                           + "## Doctor checks\n| `g` | Problem | When |\n",
                           'findings.cure(n[1], "a", "x") ' + " ".join(f'findings.shown(n, "{name}")' for name in "bce"))
    if [message.split()[0] for _, message in wrong] != ["`f`", "`c`", "`b`", "`d`", "`e`"]:
        sys.exit(f"self-test: findings {wrong}")
    return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--self-test", action="store_true", help="checks the check")
    arguments = parser.parse_args()
    os.chdir(REPOSITORY)
    return self_test() if arguments.self_test else check_all()


if __name__ == "__main__":
    sys.exit(main())
