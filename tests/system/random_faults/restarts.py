# SPDX-License-Identifier: Apache-2.0
"""The order and the timing of a restart of one service on all nodes."""
import contextlib
import time

import cfs
from random_faults.hosts import each

SAVE_SECONDS = 2  # the restart must stay well within 10 s, with or without that save


def _after_delays(action, nodes, prng, longest):
    delays = {node: prng.uniform(0, longest) for node in nodes}

    def delayed(node):
        time.sleep(delays[node])
        action(node)
    each(delayed, nodes)


def _let_save(ring, nodes):
    since, names = time.monotonic(), {node.name for node in nodes}
    with contextlib.suppress(cfs.NotInTime):
        cfs.wait_for(lambda: any(one.is_acknowledged_save and one.node in names
                                 and since < one.begin for one in ring.operations()),
                     "the remaining nodes save", SAVE_SECONDS, every=0.02)


def _outdated_first(ring, order, prng, remaining, stop, start):
    """The last nodes to stop save without the others. The first to return has missed that, and has
    time to serve before the others are back."""
    first, *others = order
    _after_delays(stop, order[:-remaining], prng, 0.3)
    _let_save(ring, order[-remaining:])
    each(stop, order[-remaining:])
    start(first)
    time.sleep(prng.uniform(0, 0.6))
    _after_delays(start, others, prng, 0.6)


def _independently(order, prng, stop, start):
    """Some nodes can be back before others stop."""
    pauses = {node: prng.uniform(0, 1) for node in order}

    def restart(node):
        stop(node)
        time.sleep(pauses[node])
        start(node)
    _after_delays(restart, order, prng, 1)


def restart_all(ring, order, prng, remaining, stop, start):
    """`remaining` nodes can save while the service is stopped on the others."""
    if prng.random() < 0.7:
        _outdated_first(ring, order, prng, remaining, stop, start)
    else:
        _independently(order, prng, stop, start)
