# SPDX-License-Identifier: Apache-2.0
"""The real apt and dpkg, confined to a directory. They read none of the host's apt settings."""
import os
import pathlib

import cfs


def build_package(directory, name, version, architecture="all", files=None):
    """Builds a package without scripts, and returns its path. Files in /etc are conffiles."""
    root = pathlib.Path(directory, f"{name}_{version}_{architecture}")
    files = files or {}
    for path, text in {
            **files,
            "DEBIAN/conffiles": "".join(f"/{path}\n" for path in files if path.startswith("etc/")),
            "DEBIAN/control": f"Package: {name}\nVersion: {version}\nArchitecture: {architecture}\n"
                              "Maintainer: nobody <n@localhost>\nDescription: stand-in\n"}.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text)
        (root / path).chmod(0o755 if text.startswith("#!") else 0o644)
    cfs.run("dpkg-deb", "-Znone", "--build", root, check=True)
    return pathlib.Path(f"{root}.deb")


class PrivateApt:
    def __init__(self, root, source, architecture="amd64"):
        self.root = root
        for directory in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/dpkg",
                          "var/lib/apt/lists/partial", "var/cache/apt/archives/partial",
                          "var/log/apt"):
            (root / directory).mkdir(parents=True)
        (root / "var/lib/dpkg/status").touch()
        (root / "etc/apt/sources.list").write_text(f"{source}\n")
        (root / "apt.conf").write_text(f"""
            Dir "{root}";
            APT::Architecture "{architecture}";
            APT::Architectures "{architecture}";
            APT::Sandbox::User "root";
            DPkg::Use-Pty "false";
            DPkg::Options {{ "--root={root}"; "--log={root}/var/log/dpkg.log"; "--force-unsafe-io";
                             "--force-architecture"; }};
        """)

    def run(self, *words, check=True):
        """Runs apt-get."""
        return cfs.run("apt-get", "--yes", *words, check=check, data=b"", cwd=self.root, env={
            "PATH": f"{os.environ['PATH']}:/usr/sbin:/sbin", "APT_CONFIG": f"{self.root}/apt.conf"})

    def version(self, name):
        """The installed version, or an empty string."""
        return cfs.run("dpkg-query", f"--admindir={self.root}/var/lib/dpkg", "--show",
                       "--showformat=${Version}", name).stdout
