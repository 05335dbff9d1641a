#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""usage: delay_line.py MILLISECONDS PORT...

A switch that delays each frame, for kernels without netem. Runs in the switch's network namespace
of a local cluster, and takes its ports from the bridge. SIGTERM ends it, with exit code 1 if it has
dropped a frame.
"""
import collections
import select
import signal
import socket
import struct
import subprocess
import sys
import time

ETH_P_ALL = 3
SOL_PACKET, PACKET_STATISTICS, PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING = 263, 6, 15, 23
SO_RCVBUFFORCE = 33
BUFFER_BYTES = 32 << 20  # corosync sends a large file in one burst
# The header passes on that a checksum has been left to the receiver.
HEADER = 10


def open_port(name):
    port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    port.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    port.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
    port.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, BUFFER_BYTES)
    subprocess.run(["ip", "link", "set", name, "nomaster"], check=True)
    port.bind((name, ETH_P_ALL))
    return port


def stop(ports):
    dropped = sum(struct.unpack("II", port.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))[1]
                  for port in ports)
    sys.exit(f"delay_line.py: dropped {dropped} frames" if dropped else 0)


def main():
    delay = float(sys.argv[1]) / 1000
    ports = [open_port(name) for name in sys.argv[2:]]
    signal.signal(signal.SIGTERM, lambda *_: stop(ports))
    print("ready", flush=True)
    port_of, frames = {}, collections.deque()
    while True:
        timeout = max(0, frames[0][0] - time.monotonic()) if frames else None
        for port in select.select(ports, [], [], timeout)[0]:
            frame = port.recv(1 << 17)
            port_of[frame[HEADER + 6:HEADER + 12]] = port
            frames.append((time.monotonic() + delay, port, frame))
        while frames and frames[0][0] <= time.monotonic():
            _, source, frame = frames.popleft()
            known = port_of.get(frame[HEADER:HEADER + 6])
            for port in [known] if known else [one for one in ports if one is not source]:
                port.send(frame)


if __name__ == "__main__":
    main()
