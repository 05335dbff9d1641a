# SPDX-License-Identifier: Apache-2.0
"""The link test of `cluster join` and `cluster probe` measures the network, not the CPU's load."""
import json
import os

import pytest

import cfs
from harness import prerequisites

pytestmark = [pytest.mark.ci, pytest.mark.needs(prerequisites.real_time)]

# The PID namespace ends the loops and the responder.
PROBE_BESIDE_BUSY_LOOPS = """
ip link set lo up
for loop in 1 2 3 4 5 6 7 8; do (while :; do :; done) & done
"$1" cluster probe --answer 127.0.0.1 --seconds 100 &
until ss --udp --listening --no-header | grep -q .; do sleep 0.1; done
renice --priority 19 $! >/dev/null
"$1" cluster probe 127.0.0.1 --seconds 2 --json
"""


def test_a_busy_cpu_is_not_reported_as_latency():
    done = cfs.run("taskset", "--cpu-list", str(min(os.sched_getaffinity(0))),
                   "unshare", "--net", "--pid", "--fork", "--kill-child",
                   "sh", "-ec", PROBE_BESIDE_BUSY_LOOPS, "sh", cfs.program("cfsgate"),
                   timeout=100, check=True)
    report = json.loads(done.stdout)
    assert report["answered"] == report["sent"] > 0
    assert report["median_ms"] < 5
