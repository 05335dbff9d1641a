# SPDX-License-Identifier: Apache-2.0
"""The networks between hosts: one bridge each, in a namespace with no route to anywhere else."""
import subprocess

# Host number N has the address PREFIX.N on eth0, eth1 and eth2.
PREFIXES = ("192.0.2", "10.10.10", "192.168.1")


def interfaces_file(number):
    """The text of /etc/network/interfaces."""
    return "auto lo\niface lo inet loopback\n" + "".join(
        f"auto eth{index}\niface eth{index} inet static\n\taddress {prefix}.{number}/24\n"
        for index, prefix in enumerate(PREFIXES))


class Switch:
    """The namespace lives as long as a process in the control group `group`."""

    def __init__(self, group):
        bridges = "".join(f"ip link add br{index} up type bridge\n"
                          for index in range(len(PREFIXES)))
        self._holder = subprocess.Popen(
            [*group.prefix(), "unshare", "--net", "sh", "-ec",
             f"{bridges}echo ready; exec sleep infinity >&- 2>&-"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        with self._holder.stdout as output:
            said = output.read()
        assert said == "ready\n", f"cannot create the bridges: {said}"

    def connect_script(self, number):
        """Shell code that gives the current network namespace the interfaces of a host."""
        pid = self._holder.pid
        # The kernel deletes the ports of the previous boot asynchronously, hence the new names.
        return "".join(
            f"ip link add eth{index} type veth peer name p{number}-{index}-$$ netns {pid}\n"
            f"nsenter --target {pid} --net ip link set p{number}-{index}-$$ master br{index} up\n"
            for index in range(len(PREFIXES)))

    def close(self):
        self._holder.kill()
        self._holder.wait()
