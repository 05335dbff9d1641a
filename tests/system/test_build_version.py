# SPDX-License-Identifier: Apache-2.0
"""The version identifies the build, and apt takes a later build for an upgrade."""
import functools
import gzip
import os
import re
import shutil

import pytest

import cfs
from harness import checkout, packages, released_build

pytestmark = pytest.mark.long

COMMITTED = 1798321500
COMMITTED_TEXT = "20261226214500"
RELEASED_PACKAGES = ["0.1.0-1", "0.1.0-1+deb12", "0.1.0-1+deb13",
                     "0.2.0+20261229054852.g129cd1c-1+deb12",
                     "0.2.0+20261229054852.g129cd1c-1+deb13",
                     "0.3.0+20261230014614.g11d1ff0-1+deb12",
                     "0.3.0+20261230014614.g11d1ff0-1+deb13",
                     "0.4.0+20270102162449.g7a34e77-1+deb12",
                     "0.4.0+20270102162449.g7a34e77-1+deb13"]
RELEASE = re.search(r"project\(cfsgate VERSION (\S+)",
                    cfs.read(f"{checkout.REPOSITORY}/CMakeLists.txt").decode())[1]


def git(directory, *words, time=COMMITTED):
    return cfs.run("env", f"GIT_COMMITTER_DATE=@{time} +0100", "git", "-C", directory, "-c",
                   "user.name=test", "-c", "user.email=test@localhost", *words, check=True).stdout


def edit(path, time):
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"{time}\n")
    os.utime(path, (time, time))


def commit(source, time):
    edit(source / "store/file.cc", time)
    git(source, "add", ".")
    git(source, "commit", "-m", "change", time=time)


@pytest.fixture(name="source")
def make_source(tmp_path):
    source = tmp_path / "source"
    checkout.copy(source, ".gitattributes", "cmake/build_version.cmake")
    os.utime(source / "cmake/build_version.cmake", (COMMITTED - 60, COMMITTED - 60))
    edit(source / "tests/test.cc", COMMITTED - 60)
    git(source, "init")
    commit(source, COMMITTED - 60)
    commit(source, COMMITTED)
    return source


def version_of(source, scripts=None):
    output = source / "build/version"
    # Packagers set this variable. It must not make all builds equal.
    cfs.run("env", "SOURCE_DATE_EPOCH=1", "cmake", f"-DSOURCE={source}", f"-DRELEASE={RELEASE}",
            f"-DOUTPUT={output}", "-P", f"{scripts or source}/cmake/build_version.cmake",
            check=True)
    version = re.search(r'return "(.*)"', output.with_suffix(".cc").read_text())[1]
    assert f" {version})" in output.with_suffix(".cmake").read_text()
    return version


def unpack_archive(source, target):
    target.mkdir()
    git(source, "archive", "--output", target / "source.tar", "HEAD")
    cfs.run("tar", "-xf", target / "source.tar", "-C", target, check=True)
    return target


def assert_upgrades(*versions):
    for earlier, later in zip(versions, versions[1:]):
        cfs.run("dpkg", "--compare-versions", earlier, "lt", later, check=True)


def test_a_commit_has_one_version_in_any_form(source, tmp_path):
    expected = f"{RELEASE}+{COMMITTED_TEXT}.g{git(source, 'rev-parse', 'HEAD')[:7]}"
    git(tmp_path, "clone", "--depth", "1", f"file://{source}", "shallow")
    archive = unpack_archive(source, source / "unpacked")
    edit(source / "tests/test.cc", COMMITTED + 5)
    assert [version_of(one) for one in (source, tmp_path / "shallow")] == [expected] * 2
    commit(source, COMMITTED + 10)
    assert version_of(archive) == expected, "the enclosing repository must not count"


def test_later_sources_are_upgrades(source, tmp_path):
    first = version_of(source)
    versions = [first]
    for seconds in (9, 10):
        edit(source / "store/file.cc", COMMITTED + seconds)
        versions.append(version_of(source))
    assert versions[-1] == f"{first}+dirty10"

    commit(source, COMMITTED + 20)
    archive = unpack_archive(source, tmp_path / "archive")
    versions.append(version_of(archive))
    edit(archive / "docs/page.md", COMMITTED + 25)
    versions.append(version_of(archive))
    assert versions[-1] == f"{versions[-2]}+dirty5"

    shutil.rmtree(source / ".git")
    edit(source / "store/file.cc", COMMITTED + 30)
    versions.append(version_of(source))
    assert versions[-1] == f"{RELEASE}+20261226214530.unknown"
    assert_upgrades(*RELEASED_PACKAGES, *(f"{version}-1+deb12" for version in versions))


def test_a_commit_is_an_upgrade_whatever_its_time(source):
    versions = [version_of(source)]
    for seconds in (0, -3600, 1, 4):
        git(source, "commit", "--allow-empty", "-m", "change", time=COMMITTED + seconds)
        versions.append(version_of(source))
    git(source, "checkout", "-b", "other", "HEAD~4")
    git(source, "merge", "--no-ff", "-m", "merge", "@{-1}")
    versions.append(version_of(source))
    assert [version.partition(".g")[0] for version in versions] == [
        f"{RELEASE}+{int(COMMITTED_TEXT) + seconds}" for seconds in range(6)]
    assert_upgrades(*versions)


@pytest.mark.seconds(1800)
@pytest.mark.needs(lambda: released_build.missing_source(released_build.FIRST))
def test_each_commit_since_the_last_release_is_an_upgrade(tmp_path):
    clone = tmp_path / "clone"
    git(tmp_path, "-c", "safe.directory=*", "clone", "--no-checkout", checkout.REPOSITORY, clone)

    @functools.cache
    def version_at(name):
        git(clone, "update-ref", "--no-deref", "HEAD", name)
        return version_of(clone, checkout.REPOSITORY).partition("+dirty")[0] + "-1+deb12"

    for line in git(clone, "rev-list", "--parents", f"{released_build.LATEST}..HEAD").splitlines():
        name, *parents = line.split()
        for earlier in (RELEASED_PACKAGES[-1], *map(version_at, parents)):
            assert_upgrades(earlier, version_at(name))


def test_an_unchanged_version_causes_no_rebuild(source):
    version_of(source)
    generated = source / "build/version.cc"
    os.utime(generated, (1, 1))
    version_of(source)
    assert generated.stat().st_mtime == 1


@pytest.mark.needs(packages.missing)
def test_programs_and_packages_report_one_version(daemon, tmp_path):
    version = daemon.status()["version"]
    assert re.match(r"\d+\.\d+\.\d+\+\d{14}\.", version)
    assert f"version {version}" in daemon.client("status").stdout
    for name in ("cfsgate", "cfsgated"):
        assert cfs.run(cfs.program(name), "--version").stdout == f"{name} {version}\n"
    for name in packages.NAMES:
        packaged = cfs.run("dpkg-deb", "--field", packages.find(name), "Version").stdout.strip()
        assert packaged.rpartition("-")[0] == version
        assert_upgrades(RELEASED_PACKAGES[-1], packaged)
    cfs.run("dpkg-deb", "--extract", packages.find("cfsgate-pvecm"), tmp_path, check=True)
    changelog = (tmp_path / "usr/share/doc/cfsgate-pvecm/changelog.Debian.gz").read_bytes()
    assert gzip.decompress(changelog).decode().startswith(f"cfsgate ({packaged}) ")
