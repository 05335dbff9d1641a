# SPDX-License-Identifier: Apache-2.0
"""Parses the output of strace with OPTIONS."""
import codecs
import dataclasses
import re

OPTIONS = "-f -q -ttt -T -y -s 1048576 -e signal=none"
EXIT = "exit"  # the name of the call that stands for the end of a thread

LINE = re.compile(r"(\d+) +(\d+\.\d+) (.*)")
CALL = re.compile(r"(\w+)\((.*)\) += (-?\d+|0x[0-9a-f]+|\?)(?:<(.*?)>)?(?: (E[A-Z_]+))?.*?"
                  r"(?: <(\d+\.\d+)>)?")
TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|<[^>]*>|[][{}(),]|[^][{}(),"<]+|<')
UNFINISHED = " <unfinished ...>"


@dataclasses.dataclass
class Call:
    thread: int
    time: float  # of its start
    name: str
    text: str = ""  # the arguments
    result: int = 0
    result_path: str = None  # if the result is a descriptor
    error: str = None
    seconds: float = 0

    def arguments(self):
        return split(self.text)


def parse(log):
    """The calls that returned, in the order in which they began."""
    begun = {}
    calls = []
    for line in log.splitlines():
        thread, time, text = LINE.fullmatch(line).groups()
        if text.startswith("+++"):
            calls.append(Call(int(thread), float(time), EXIT))
            continue
        if text.endswith(UNFINISHED):
            begun[thread] = time, text.removesuffix(UNFINISHED)
            continue
        if text.startswith("<... "):
            time, start = begun.pop(thread)
            text = start + text.split(" resumed>", 1)[1]
        if text.endswith("<detached ...>"):
            continue
        match = CALL.fullmatch(text)
        assert match, f"cannot parse the output of strace: {line[:300]}"
        name, arguments, result, path, error, seconds = match.groups()
        if result != "?":
            calls.append(Call(int(thread), float(time), name, arguments, int(result, 0), path,
                              error, float(seconds or 0)))
    return sorted(calls, key=lambda call: call.time)


def split(text):
    """At the commas outside strings and brackets."""
    parts, depth = [""], 0
    for token in TOKEN.findall(text):
        depth += (token in ("[", "{", "(")) - (token in ("]", "}", ")"))
        if token == "," and depth == 0:
            parts.append("")
        else:
            parts[-1] += token
    return [part.strip() for part in parts]


def string(argument):
    assert argument.endswith('"'), f"strace has truncated {argument[:100]}"
    return codecs.escape_decode(argument[1:-1])[0]


def descriptor(argument):
    """The number and the path of `3</etc/hosts>`. The number of AT_FDCWD is None."""
    number, _, path = argument.partition("<")
    return None if number == "AT_FDCWD" else int(number), path.rpartition(">")[0]
