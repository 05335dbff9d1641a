# SPDX-License-Identifier: Apache-2.0
"""Programs and packages of released commits, built from the Git history."""
import contextlib
import fcntl
import os
import pathlib
import shutil

import cfs
from harness import packages
from harness.checkout import REPOSITORY

# SECOND is the last release without epochs, with the legacy join requests, and with packages that
# require each other's exact version. THIRD is the last one with the legacy claims and lineage 1.
# FOURTH is the last one with two units, Git export 1, and nodes that stay out for their saves.
# FIFTH is the last one without mail, and whose writes do not wait for a state sync.
FIRST, SECOND, THIRD, FOURTH, FIFTH = "455f11f", "56b277a", "e0897f6", "129cd1c5", "11d1ff06"
LATEST = "7a34e77d"
# Names an existing build of LATEST.
VARIABLE = "CFSGATE_RELEASED_BUILD"
# Names a directory with the packages of SECOND.
PACKAGES_VARIABLE = "CFSGATE_RELEASED_PACKAGES"
BUILD_SECONDS = 3000


def _git(*arguments, **options):
    # The tests run as root, and the checkout may belong to another user.
    return cfs.run("git", "-c", f"safe.directory={REPOSITORY}", "-C", REPOSITORY, *arguments,
                   **options)


def missing_source(commit):
    """What is missing to build the commit, or None."""
    for tool in ("git", "cmake", "ninja"):
        if not shutil.which(tool):
            return f"{tool}, to build {commit}"
    if _git("cat-file", "-e", f"{commit}^{{commit}}").returncode != 0:
        return f"commit {commit}; run 'git fetch --unshallow'"
    return None


def why_not():
    """What is missing for daemon(), or None."""
    if not os.environ.get(VARIABLE):
        return missing_source(LATEST)
    program = pathlib.Path(os.environ[VARIABLE], "gateway/cfsgated")
    return None if program.is_file() else f"{program}, in the build that {VARIABLE} names"


def missing_fourth():
    """What is missing for the programs and packages of FOURTH, or None."""
    return missing_source(FOURTH)


@contextlib.contextmanager
def _locked(commit):
    """The release's directory below the build under test. Tests that run at once share it."""
    base = pathlib.Path(cfs.build_directory(), "released", commit).absolute()
    base.mkdir(parents=True, exist_ok=True)
    with open(base / "lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield base


def _configure(commit, base):
    """Unpacks and configures the release. Returns the directories of its source and its build."""
    source, build = base / "source", base / "build"
    source.mkdir(exist_ok=True)
    # The files get the commit's time, so unpacking them again does not cause a rebuild.
    _git("archive", "--output", base / "source.tar", commit, check=True, timeout=300)
    cfs.run("tar", "-xf", base / "source.tar", "-C", source, check=True, timeout=300)
    (base / "source.tar").unlink()
    cfs.run("cmake", "-S", source, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug",
            "-DCMAKE_CXX_FLAGS_DEBUG=-g0", "-DCMAKE_INSTALL_PREFIX=/usr", "-DCFSGATE_ONE_PIECE=ON",
            "-DCFSGATE_TESTS=OFF", "-DCFSGATE_WERROR=OFF", "-DCMAKE_C_COMPILER=/usr/bin/cc",
            "-DCMAKE_CXX_COMPILER=/usr/bin/c++", check=True, timeout=300)
    return source, build


def daemon(commit=LATEST):
    """The path of the release's cfsgated."""
    return _program(commit, "gateway", "cfsgated")


def client(commit=LATEST):
    """The path of the release's cfsgate."""
    return _program(commit, "clients", "cfsgate")


def _program(commit, directory, name):
    build = os.environ.get(VARIABLE) if commit == LATEST else None
    if not build:
        with _locked(commit) as base:
            _, build = _configure(commit, base)
            cfs.run("cmake", "--build", build, "--target", name,
                    "--parallel", len(os.sched_getaffinity(0)), check=True, timeout=BUILD_SECONDS)
    return os.path.abspath(f"{build}/{directory}/{name}")


def package(commit):
    """The path of the release's package cfsgate."""
    with _locked(commit) as base:
        # Packaging again would replace the files that another test is installing.
        if not (base / "packaged").exists():
            source, build = _configure(commit, base)
            cfs.run(source / "scripts/package", "--build", build, check=True, timeout=BUILD_SECONDS)
            (base / "packaged").touch()
    return packages.find("cfsgate", base / "build/packages")


def latest_packages():
    """The directory with all packages of the latest release. why_not() says what is missing."""
    if not os.environ.get(VARIABLE):
        return os.path.dirname(package(LATEST))
    directory = pathlib.Path(os.environ[VARIABLE], "packages")
    if all(packages.find(name, directory) for name in packages.NAMES):
        return directory
    directory = pathlib.Path(cfs.build_directory(), "released", LATEST, "packages").absolute()
    cfs.run(pathlib.Path(REPOSITORY, "scripts/package"), "--build", os.environ[VARIABLE],
            "--output", directory, check=True, timeout=BUILD_SECONDS)
    return directory


def missing_packages():
    """What is missing for second_packages(), or None."""
    directory = os.environ.get(PACKAGES_VARIABLE)
    if not directory:
        return missing_source(SECOND)
    if all(packages.find(name, directory) for name in packages.NAMES):
        return None
    return f"the packages of {SECOND} in {directory}, which {PACKAGES_VARIABLE} names"


def second_packages():
    """The directory with all packages of the second release."""
    return os.environ.get(PACKAGES_VARIABLE) or os.path.dirname(package(SECOND))


def fourth_packages():
    """The directory with all packages of the fourth release."""
    return os.path.dirname(package(FOURTH))
