# SPDX-License-Identifier: Apache-2.0
"""The daemon of the latest release: built from git history, or from CFSGATE_RELEASED_BUILD."""
import os
import pathlib
import shutil

import cfs

COMMIT = "56b277a"
VARIABLE = "CFSGATE_RELEASED_BUILD"
REPOSITORY = pathlib.Path(cfs.HERE).parents[1]
BUILD_SECONDS = 3000


def _git(*arguments, **options):
    # The tests run as root, and the checkout may belong to another user.
    return cfs.run("git", "-c", f"safe.directory={REPOSITORY}", "-C", REPOSITORY, *arguments,
                   **options)


def why_not():
    """What is missing, or None."""
    if os.environ.get(VARIABLE):
        program = pathlib.Path(os.environ[VARIABLE], "gateway/cfsgated")
        return None if program.is_file() else f"{program}, in the build that {VARIABLE} names"
    for tool in ("git", "cmake", "ninja"):
        if not shutil.which(tool):
            return f"{tool}, to build {COMMIT}"
    if _git("cat-file", "-e", f"{COMMIT}^{{commit}}").returncode != 0:
        return f"commit {COMMIT}: run 'git fetch --unshallow', or set {VARIABLE} to a build of it"
    return None


def configure():
    """Unpacks and configures the release below the build under test. Returns the directory."""
    base = pathlib.Path(cfs.build_directory(), "released", COMMIT).absolute()
    source, build = base / "source", base / "build"
    source.mkdir(parents=True, exist_ok=True)
    # The files get the commit's time, so unpacking them again does not cause a rebuild.
    _git("archive", "--output", base / "source.tar", COMMIT, check=True)
    cfs.run("tar", "-xf", base / "source.tar", "-C", source, check=True)
    (base / "source.tar").unlink()
    cfs.run("cmake", "-S", source, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug",
            "-DCMAKE_CXX_FLAGS_DEBUG=-g0", "-DCFSGATE_ONE_PIECE=ON", "-DCFSGATE_WERROR=OFF",
            check=True, timeout=300)
    return build


def daemon():
    """The path of the released cfsgated."""
    build = os.environ.get(VARIABLE)
    if not build:
        build = configure()
        cfs.run("cmake", "--build", build, "--target", "cfsgated",
                "--parallel", len(os.sched_getaffinity(0)), check=True, timeout=BUILD_SECONDS)
    return os.path.abspath(f"{build}/gateway/cfsgated")
