# SPDX-License-Identifier: Apache-2.0
"""Real hosts for tests: systemd, OpenSSH with its default settings, corosync and our packages.

    with Lab(profiles.DEBIAN) as lab:
        n1, n2 = lab.add("n1", "n2")
        n1("apt install ./cfsgate_*.deb")

The hosts reach each other and nothing else. Everything is stored in hosts/ of the build directory,
where only the base image remains afterwards.
"""
import concurrent.futures
import os
import pathlib
import shutil
import subprocess

import cfs
from harness import base_image, cgroups, network, packages, prerequisites
from harness.host import SHARE, Host
from harness.sandbox import Sandbox

# The last byte of each host's addresses.
NUMBERS = {"n1": 1, "n2": 2, "n3": 3, "n4": 4, "qnetd": 9}
# Appended to the version of the packages that Lab.offer_upgrade() provides.
UPGRADE_SUFFIX = "+next"

PREREQUISITES = (
    packages.missing, cgroups.missing,
    prerequisites.program("mmdebstrap"),
    prerequisites.program("systemd-nspawn", "systemd-container"),
    prerequisites.program("dpkg-scanpackages", "dpkg-dev"),
    prerequisites.program("ip", "iproute2"),
    prerequisites.program("ssh-keygen", "openssh-client"),
)


def on_each(hosts, action):
    """Runs `action(host)`, or a script, on all hosts at once. Returns the results in order."""
    function = action if callable(action) else lambda host: host(action)
    with concurrent.futures.ThreadPoolExecutor(len(NUMBERS)) as pool:
        return list(pool.map(function, hosts))


class Lab:
    def __init__(self, profile):
        self.profile = profile
        self.hosts = {}
        self._snapshots = {}
        self._sandbox = self._switch = self._image = None

    def __enter__(self):
        cache = pathlib.Path(cfs.build_directory(), "hosts").resolve()
        cache.mkdir(exist_ok=True)
        self._sandbox = Sandbox(cache)
        self._tools = self._sandbox.group.child("tools")
        self.mount = self._sandbox.directory  # names the log in the report of a failed test
        self.share = self._sandbox.directory / "share"
        cfs.live.append(self)
        try:
            self._image = base_image.ensure(cache, self._sandbox.directory, self._run_tool)
            self._switch = network.Switch(self._sandbox.group.child("switch"))
            (self.share / "packages").mkdir(parents=True)
            for name in packages.NAMES:
                shutil.copy(packages.find(name), self.share / "packages")
            self.profile.fill_share(self.share)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        cfs.live.remove(self)
        try:
            self.abort()
            if self._switch:
                self._switch.close()
        finally:
            self._sandbox.close()

    def _run_tool(self, *command, **options):
        cfs.run(*self._tools.prefix(), *command, check=True, stdin=subprocess.DEVNULL, **options)

    def abort(self):
        """Cuts the power of every host, so that no command can stay blocked."""
        self._tools.kill()
        for host in list(self.hosts.values()):
            host.cut_power()

    def log(self):
        return "".join(f"--- journal of {name} ---\n{text}"
                       for name, host in self.hosts.items() if (text := host.journal()))

    # --- Hosts ---

    def add(self, *names):
        """Installs and boots hosts of the lab's profile, without cfsgate. Replaces existing ones.

        The packages under test are in root's home directory.
        """
        for name in names:
            if name not in self.hosts:
                self.hosts[name] = Host(name, NUMBERS[name], self._sandbox, self._switch)
        return on_each([self.hosts[name] for name in names], self._install)

    def _install(self, host):
        host.reset_disk([self._image])
        self.profile.of(host.name).install(host, NUMBERS)
        host(f"ln -s {SHARE}/packages/*.deb .")
        return host

    def boot(self, *names):
        return on_each([self.hosts[name] for name in names], Host.boot)

    def offer_upgrade(self, hosts):
        """Replaces the packages in root's home directory by a repack with a higher version."""
        directory = self.share / "upgrade"
        if not directory.exists():
            directory.mkdir()
            for name in packages.NAMES:
                package = packages.find(name)
                _, version, rest = os.path.basename(package).split("_")
                target = directory / f"{name}_{version}{UPGRADE_SUFFIX}_{rest}"
                packages.repack(package, target, UPGRADE_SUFFIX)
        on_each(hosts, f"rm cfsgate*.deb; ln -s {SHARE}/upgrade/*.deb .")

    # --- Snapshots ---

    def restore(self, setup):
        """Resets all disks to the state after `setup(lab)`, and leaves the hosts off.

        Each setup function runs only once. It starts without hosts, or restores another state.
        """
        if setup not in self._snapshots:
            self.clear()
            setup(self)
            on_each(self.hosts.values(), Host.power_off)
            for name, host in self.hosts.items():
                host.freeze_disk(self._sandbox.directory / f"{name}.{setup.__name__}")
            self._snapshots[setup] = {name: host.layers for name, host in self.hosts.items()}
        self._reset(self._snapshots[setup])

    def clear(self):
        """Cuts the power of all hosts and erases their disks."""
        self._reset({})

    def _reset(self, layers):
        on_each(self.hosts.values(),
                lambda host: host.reset_disk(layers.get(host.name, [self._image])))
