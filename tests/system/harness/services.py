# SPDX-License-Identifier: Apache-2.0
"""Cluster nodes that run their daemon as systemd does, so that the mount outlives the process."""
import os
import signal

import cfs
import cluster

SECONDS = 120


class Node(cluster.Node):
    keeper = None

    def start_service(self, *command):
        """Without a command, it starts the cluster's daemon."""
        self.keeper = self.keeper or cfs.Keeper(f"{self.directory}/notify")
        environment = dict(os.environ)
        command, kept = self.keeper.pass_to(list(command or self.cluster.daemon_command),
                                            environment)
        if not kept and self.mounted():
            self.exec("umount", "-l", self.mount, check=True)
        self.daemon = self.spawn(*command, log="daemon", env=environment, pass_fds=kept)
        self.wait_mounted(SECONDS)

    def suspend_service(self):
        """The first half of `systemctl restart`."""
        self.daemon.end(signal.SIGUSR1, SECONDS)
        assert self.daemon.wait() == 0, self.log("daemon")

    def crash_service(self):
        """Also ends a daemon that is paused, whose nsenter has stopped with it."""
        self.daemon.send(signal.SIGKILL)
        self.daemon.popen.send_signal(signal.SIGCONT)
        self.daemon.end()

    def drop_descriptors(self):
        """A process that waits for the mount cannot die while they are kept."""
        keeper, self.keeper = self.keeper, None
        if keeper:
            keeper.close()

    def kill(self):
        self.drop_descriptors()
        super().kill()


class Cluster(cluster.Cluster):
    node_class = Node

    def abort(self):
        super().abort()
        for node in self.nodes:
            node.drop_descriptors()
            if node.daemon:
                node.daemon.popen.send_signal(signal.SIGCONT)

    def down(self):
        self.abort()
        super().down()
