#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Measure a majority-durable write of 2 KiB on three nodes, against etcd on the same nodes.

Clients keep their connections. h2load sends etcd's gRPC requests to its leader. Requires root and
the packages etcd-server and nghttp2-client; everything runs in its own namespaces.
"""
import argparse
import base64
import concurrent.futures
import json
import os
import selectors
import shutil
import socket
import statistics
import struct
import sys
import time

import report
import rings
import servers
from servers import cfs, cluster_lab, say, wait_for

CONTENT_BYTES = 2048
CLIENTS = (1, 32)
STATE = cluster_lab.DISK["state"]


def etcd_status(node):
    done = node.exec("curl", "-sf", "--noproxy", "*", "-d", "{}",
                     "http://127.0.0.1:2379/v3/maintenance/status")
    return json.loads(done.stdout) if done.returncode == 0 else {"header": {}}


def start_etcd(ring):
    """Returns the leader."""
    peers = {node.name: f"http://{node.address}:2380" for node in ring.nodes}
    for node in ring.nodes:
        node.spawn("etcd", "--name", node.name, "--data-dir", f"{STATE}/etcd",
                   "--listen-peer-urls", peers[node.name],
                   "--initial-advertise-peer-urls", peers[node.name],
                   "--initial-cluster", ",".join(f"{name}={url}" for name, url in peers.items()),
                   log="etcd", env={"PATH": os.environ["PATH"]})

    def leads(node):
        status = etcd_status(node)
        return "leader" in status and status["leader"] == status["header"]["member_id"]
    return wait_for(lambda: next(filter(leads, ring.nodes), None), 60, "etcd has a leader", 0.2)


def etcd_puts(node, clients, count):
    """Each function returns the latencies in seconds, and the duration."""
    # A PutRequest with the fields key and value, in a gRPC frame.
    value_size = bytes([0x80 | CONTENT_BYTES & 0x7F, CONTENT_BYTES >> 7])
    request = b"\x0a\x05bench\x12" + value_size + os.urandom(CONTENT_BYTES)
    cfs.write(f"{node.root}/run/put", struct.pack(">BI", 0, len(request)) + request)
    cfs.write(f"{node.root}/run/latencies", b"")
    revision = int(etcd_status(node)["header"]["revision"])
    node.exec("h2load", "-n", count, "-c", clients, "-d", "/run/put", "--log-file=/run/latencies",
              "-H", "content-type: application/grpc", "-H", "te: trailers",
              "http://127.0.0.1:2379/etcdserverpb.KV/Put", check=True)
    if int(etcd_status(node)["header"]["revision"]) != revision + count:
        raise RuntimeError("etcd has not stored every put")
    rows = [[int(word) / 1e6 for word in line.split()]
            for line in cfs.read(f"{node.root}/run/latencies").splitlines()]
    return ([latency for _, _, latency in rows],
            max(start + latency for start, _, latency in rows) - min(row[0] for row in rows))


def control_puts(node, clients, count):
    requests = [json.dumps({"command": "put", "path": f"bench-{number % clients}.cfg",
                            "data": base64.b64encode(os.urandom(CONTENT_BYTES)).decode()}).encode()
                + b"\n" for number in range(count)]
    latencies, sent_at = [], {}

    def send(connection):
        sent_at[connection] = time.perf_counter()
        connection.sendall(requests.pop())
    with selectors.DefaultSelector() as selector:
        connections = [socket.socket(socket.AF_UNIX) for _ in range(clients)]
        for connection in connections:
            connection.connect(f"{node.root}/run/cfsgate/control")
            selector.register(connection, selectors.EVENT_READ)
        begin = time.perf_counter()
        for connection in connections:
            send(connection)
        while len(latencies) < count:
            for key, _ in selector.select():
                answer = key.fileobj.recv(4096)
                latencies.append(time.perf_counter() - sent_at[key.fileobj])
                if not json.loads(answer)["ok"]:
                    raise RuntimeError(f"put: {answer}")
                if requests:
                    send(key.fileobj)
        duration = time.perf_counter() - begin
        for connection in connections:
            connection.close()
    return latencies, duration


def saves(node, clients, count):
    """Create, write, close and rename, through the mount."""
    def client(number):
        latencies = []
        for _ in range(count // clients):
            content, begin = os.urandom(CONTENT_BYTES), time.perf_counter()
            cfs.replace(f"{node.tree}/save-{number}.cfg", content)
            latencies.append(time.perf_counter() - begin)
        return latencies
    begin = time.perf_counter()
    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        latencies = [one for some in pool.map(client, range(clients)) for one in some]
    return latencies, time.perf_counter() - begin


WRITERS = {"etcd put": etcd_puts, "cfsgate put": control_puts, "cfsgate save": saves}


def measure(options, leader, clients):
    count = (64 if options.quick else 320) * (1 if clients == 1 else 4)
    rounds = {name: [] for name in WRITERS}
    for number in range(options.rounds):
        for name in list(WRITERS)[::1 if number % 2 else -1]:
            os.sync()
            latencies, duration = WRITERS[name](leader, clients, count)
            rounds[name].append({"per_second": len(latencies) / duration,
                                 "p50_ms": 1000 * statistics.median(latencies),
                                 "p99_ms": 1000 * statistics.quantiles(latencies, n=100)[98]})
    return rounds


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    servers.add_options(parser)
    options = parser.parse_args()
    servers.in_own_mounts()
    servers.check_options(options)
    if not shutil.which("etcd") or not shutil.which("h2load"):
        sys.exit("cannot run the benchmark: install the packages etcd-server and nghttp2-client")
    text = report.Report(options, "A majority-durable write against etcd")
    rows = []
    with rings.running_ring(options, rings.cfsgated(options, "--ack", "majority"), 3, 100) as ring:
        leader = start_etcd(ring)
        for clients in CLIENTS:
            say(f"measuring {clients} clients")
            text.raw[f"{clients} clients"] = rounds = measure(options, leader, clients)
            rows += [[name, str(clients),
                      *(report.number(report.median(found, key)) for key in found[0]),
                      report.ratio_text(report.ratios(found, rounds["etcd put"]))]
                     for name, found in rounds.items()]
    text.add(report.table(["write", "clients", "per second", "p50, ms", "p99, ms",
                           "throughput : etcd"], rows))
    text.write("etcd")


if __name__ == "__main__":
    main()
