# SPDX-License-Identifier: Apache-2.0
"""The listings in tests/data/releases/, which record the interface of each release.

In memory a listing is a dictionary of sets: the entries below each heading.
"""
import functools
import lzma
import os
import pathlib
import shutil
import tempfile

import pytest

import cfs

DIRECTORY = pathlib.Path(cfs.DATA, "releases")
NAMES = sorted(path.name for path in DIRECTORY.iterdir() if path.is_dir())
BUILDS_OF_0_1 = ("455f11f", "56b277a", "e0897f6")
SINCE_0_2 = [name for name in NAMES if name not in BUILDS_OF_0_1]
SINCE_0_3 = [name for name in SINCE_0_2 if name != "129cd1c5"]
SINCE_0_4 = [name for name in SINCE_0_3 if name != "11d1ff06"]
# The next release writes every format of these, so CI need not open their samples too.
ONLY_IN_LONG = ("11d1ff06",)


def in_tiers(names):
    """The releases as parameters of a test."""
    return [pytest.param(name, marks=[pytest.mark.long] if name in ONLY_IN_LONG else [])
            for name in names]


@functools.cache
def _decompressed_samples(release):
    file = tempfile.TemporaryFile()
    with lzma.open(DIRECTORY / release / "samples.tar.xz") as archive:
        shutil.copyfileobj(archive, file)
    file.flush()
    return file


def samples(release):
    """The path of the release's samples as a tar file. Decompressing them takes seconds."""
    return f"/proc/{os.getpid()}/fd/{_decompressed_samples(release).fileno()}"


def read(path):
    """Headings start in the first column, and their entries are indented. `#` starts a comment."""
    listing, entries = {}, None
    for line in path.read_text(encoding="utf-8").splitlines():
        text = line.strip()
        if not text or text.startswith("#"):
            continue
        if line.startswith(" "):
            entries.add(text)
        else:
            entries = listing.setdefault(text, set())
    return listing


def write(path, listing):
    lines = []
    for heading, entries in sorted(listing.items()):
        lines += [heading, *(f"    {entry}" for entry in sorted(entries))]
    path.write_text("\n".join(lines) + "\n", encoding="utf-8")


def load(release, name):
    return read(DIRECTORY / release / f"{name}.txt")


def exceptions(release):
    """The entries of a release's output.txt that later releases deliberately do not keep."""
    path = DIRECTORY / release / "exceptions.txt"
    return read(path) if path.exists() else {}


def merge(listings):
    merged = {}
    for listing in listings:
        for heading, entries in listing.items():
            merged.setdefault(heading, set()).update(entries)
    return merged


def missing(released, observed):
    """The headings and entries of `released` that `observed` lacks, one line each."""
    lines = []
    for heading, entries in released.items():
        if heading in observed:
            lines += [f"{heading}: {entry}" for entry in entries - observed[heading]]
        else:
            lines.append(heading)
    return sorted(lines)
