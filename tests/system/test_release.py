# SPDX-License-Identifier: Apache-2.0
"""scripts/release and scripts/repository, with real GnuPG and apt."""
import os
import pathlib
import re
import shutil

import pytest

import cfs
from harness import checkout, packages, prerequisites, signing
from harness.private_apt import PrivateApt, build_package

pytestmark = [pytest.mark.package,
              pytest.mark.needs(*signing.PREREQUISITES, prerequisites.program("gpgv"))]

SCRIPTS = pathlib.Path(checkout.REPOSITORY, "scripts")
KEY = "release@example.org"
KEYRING = "cfsgate-archive-keyring.gpg"
INPUTS = {"--key": KEY, "--maintainer": "Zoë O'Neil <zoe@example.org>",
          "--homepage": "https://example.org/", "--contact": "https://example.org/issues"}
# Stands in for the builds. The packages record its arguments and its environment.
PACKAGE = """#!/bin/sh -eu
release=$2 arch=$4 output=$6
shift 7
source=$(dirname "$0")/..
cmake -DSOURCE="$source" -DRELEASE=9.0.0 -DOUTPUT="$output/v" -P "$source/cmake/build_version.cmake"
version=$(sed -n 's/.*return "\\(.*\\)".*/\\1/p' "$output/v.cc")-1+deb$release
for package in "cfsgate $arch" "cfsgate-pvecm all"; do
    mkdir -p "$output/root/DEBIAN"
    printf '%s\\n' "$@" "${CXXFLAGS:-}" >"$output/root/${package% *}"
    printf '%s\\n' "Package: ${package% *}" "Version: $version" "Architecture: ${package#* }" \\
        "Maintainer: nobody <n@localhost>" "Description: stand-in" >"$output/root/DEBIAN/control"
    dpkg-deb -Znone --build "$output/root" "$output"
    rm -r "$output/root"
done
"""


@pytest.fixture(scope="module", autouse=True)
def keyring():
    with signing.keys(KEY, f"other-{KEY}"):
        yield


def git(directory, *words):
    return cfs.run("env", "GIT_COMMITTER_DATE=@1798321500 +0000", "git", "-C", directory, "-c",
                   "user.name=test", "-c", "user.email=test@localhost", *words, check=True).stdout


@pytest.fixture(name="source")
def make_source(tmp_path):
    source = tmp_path / "source"
    checkout.copy(source, ".gitattributes", "cmake/build_version.cmake", "scripts/lib",
                  "scripts/package", "scripts/release", "scripts/repository")
    (source / "scripts/package").write_text(PACKAGE)
    (source / "CMakeLists.txt").write_text("project(cfsgate VERSION 9.0.0 LANGUAGES C)\n")
    git(source, "init")
    git(source, "add", ".")
    git(source, "commit", "-m", "first")
    git(source, "commit", "--allow-empty", "-m", "in the same second")
    return source


def release(source, output, changed=None, **options):
    inputs = {**INPUTS, "--output": output, **(changed or {})}
    words = [word for pair in inputs.items() if pair[1] is not None for word in pair]
    return cfs.run(source / "scripts/release", *words, **options)


def host_of(repository, root, suite="trixie", architecture="amd64"):
    line = f"deb [signed-by={repository}/{KEYRING}] copy:{repository} {suite} main"
    return PrivateApt(root, line, architecture)


def test_each_target_installs_and_upgrades(source, tmp_path):
    output = tmp_path / "out"
    hosts = {(debian, arch): host_of(output, tmp_path / f"{suite}-{arch}", suite, arch)
             for debian, suite, arch in ((12, "bookworm", "amd64"), (13, "trixie", "amd64"),
                                         (13, "trixie", "arm64"))}
    for time, command in (("20261226214501", ["install", "cfsgate", "cfsgate-pvecm"]),
                          ("20261226214502", ["upgrade"])):
        release(source, output, check=True)
        version = f"9.0.0+{time}.g{git(source, 'rev-parse', 'HEAD')[:7]}"
        assert (output / f"cfsgate-{version}.tar.gz").exists()
        for (debian, _), host in hosts.items():
            assert host.run("update").stderr == ""
            host.run(*command)
            assert {host.version(name) for name in ("cfsgate", "cfsgate-pvecm")} == {
                f"{version}-1+deb{debian}"}
            assert (host.root / "cfsgate").read_text().splitlines()[:3] == [
                f"-DCFSGATE_{name.upper()}={INPUTS[f'--{name}']}"
                for name in ("maintainer", "homepage", "contact")]
            # apt would skip an index from the same second as the last one.
            shutil.rmtree(host.root / "var/lib/apt/lists")
        shutil.rmtree(output)
        git(source, "commit", "--allow-empty", "-m", "next")
    assert not list((source / "build").iterdir())


def test_the_release_lists_its_test_results(source, tmp_path, monkeypatch):
    monkeypatch.setenv("CFSGATE_RESULTS", str(tmp_path / "results"))
    monkeypatch.setenv("CFSGATE_TIERS", "default")
    build = tmp_path / "release"
    (build / "Testing").mkdir(parents=True)
    (build / "Testing/system-tests.json").write_text("{}")
    (build / "CTestTestfile.cmake").write_text("add_test(unit.a true)\nadd_test(unit.b true)\n")
    for entry, line, warns in (("unit.a", "not run    default  unit.b", True),
                               ("unit.b", "\ncomplete: 2 of 2", False)):
        cfs.run("python3", "-B", source / "scripts/lib/run_tests.py", build, "-R", entry,
                check=True)
        done = release(source, tmp_path / entry, {"--targets": "13-amd64"}, check=True)
        assert ("has not passed every test" in done.stderr) == warns
        [listing] = (tmp_path / entry).glob("*.tests.txt")
        assert line in listing.read_text()
        assert listing.name in (tmp_path / entry / "SHA256SUMS").read_text()


def test_the_checksums_are_signed_and_repeatable(source, tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    targets = {"--targets": "13-arm64"}
    release(source, first, targets, check=True)
    git(tmp_path, "clone", source, "clone")
    release(tmp_path / "clone", second, targets, check=True, umask=0o077,
            env={**os.environ, "CXXFLAGS": "-O0", "TZ": "Asia/Tokyo"})
    sums = (first / "SHA256SUMS").read_text()
    assert sums == (second / "SHA256SUMS").read_text()
    assert re.findall(r"(?:_\w+\.deb|\.tar\.gz|\.gpg)$", sums, re.MULTILINE) == [
        ".tar.gz", ".gpg", "_all.deb", "_arm64.deb"]
    cfs.run("sha256sum", "--check", "SHA256SUMS", cwd=second, check=True)
    cfs.run("gpgv", "--keyring", second / KEYRING, "SHA256SUMS.asc", "SHA256SUMS", cwd=second,
            check=True)
    assert all(path.stat().st_mode & 0o004 for path in (second, *second.rglob("*")))
    assert cfs.run("gpg", "--show-keys", second / KEYRING).stdout.count(KEY) == 1


@pytest.mark.parametrize("changed, message", [
    *(({option: None}, f"{option} is required") for option in INPUTS),
    ({"--maintainer": "zoe@example.org"}, "expected NAME <ADDRESS>"),
    ({"--homepage": "https://example.org/\nEssential: yes"}, "must be one line"),
    ({"--contact": "https://example.org/a;b"}, "must be one line"),
    ({"--targets": "13-amd64,12-arm64"}, "expected some of"),
    ({"--key": "unknown@example.org"}, "cannot sign"),
    ({"--output": "."}, "it exists")])
def test_bad_input_is_refused_before_the_builds(source, tmp_path, changed, message):
    done = release(source, tmp_path / "out", changed)
    assert done.returncode != 0 and message in done.stderr
    assert not (source / "build").exists() and not (tmp_path / "out").exists()


def test_only_a_commit_with_its_history_is_released(source, tmp_path):
    git(tmp_path, "clone", "--depth", "1", f"file://{source}", "shallow")
    (source / "CMakeLists.txt").write_text("")
    for clone, message in ((source, "uncommitted changes"), (tmp_path / "shallow", "full clone")):
        done = release(clone, tmp_path / "out")
        assert done.returncode == 1 and message in done.stderr


def test_a_failed_build_leaves_no_repository(source, tmp_path):
    (source / "scripts/package").write_text(f'{PACKAGE}[ "$arch" != arm64 ]\n')
    git(source, "commit", "--all", "-m", "break")
    done = release(source, tmp_path / "out")
    assert done.returncode == 1 and "the builds are kept" in done.stderr
    assert not list(tmp_path.glob("out*"))


def test_two_different_packages_of_one_name_are_refused(tmp_path):
    files = [build_package(tmp_path / text, "cfsgate", "1-1+deb13", "amd64", {"file": text})
             for text in ("a", "b")]
    done = cfs.run(SCRIPTS / "repository", KEY, tmp_path / "out", *files)
    assert done.returncode == 1 and "it differs" in done.stderr
    assert not list(tmp_path.glob("out*"))


@pytest.mark.needs(packages.missing)
def test_apt_refuses_what_was_altered_after_signing(tmp_path):
    output = tmp_path / "out"
    cfs.run(SCRIPTS / "repository", KEY, output, *map(packages.find, packages.NAMES), check=True)
    suite, = (output / "dists").iterdir()
    arch = cfs.run("dpkg", "--print-architecture").stdout.strip()
    host = host_of(output, tmp_path / "host", suite.name, arch)
    host.run("update")
    host.run("download", *packages.NAMES)
    for name in packages.NAMES:
        assert cfs.read(packages.find(name, host.root)) == cfs.read(packages.find(name))
        os.unlink(packages.find(name, host.root))

    package = pathlib.Path(packages.find("cfsgate", output / "pool" / suite.name))
    package.write_bytes(package.read_bytes().replace(b"2.0\n", b"2.1\n", 1))
    done = host.run("download", "cfsgate", check=False)
    assert done.returncode != 0 and "Hash Sum mismatch" in done.stderr

    index = suite / "InRelease"
    index.write_text(index.read_text().replace("Label: cfsgate", "Label: altered"))
    done = host_of(output, tmp_path / "other", suite.name, arch).run("update", check=False)
    assert done.returncode != 0 and "is not signed" in done.stderr
