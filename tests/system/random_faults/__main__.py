# SPDX-License-Identifier: Apache-2.0
"""Inject random faults into real clusters, and check the guarantees. Requires root."""
import argparse
import os
import random
import sys
import traceback

import cfs
import cluster
from random_faults import faults
from random_faults.series import Plan, Series
from random_faults.tally import Tally


def program(path):
    if not (os.path.isfile(path) and os.access(path, os.X_OK)):
        raise argparse.ArgumentTypeError(f"{path} is not a program")
    return os.path.abspath(path)


def positive(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError("expected at least 1")
    return int(text)


def run_all(plans):
    """Returns whether every series has passed."""
    total, has_passed = Tally(), True
    for plan in plans:
        series = Series(plan)
        try:
            series.run()
        except Exception:
            traceback.print_exc()
            has_passed = False
        total.add(series.counts)
        if not (has_passed or plan.keep_going):
            break
    if len(plans) > 1:
        print(f"Total of all series\n{total.report()}")
    return has_passed


def main():
    parser = argparse.ArgumentParser(prog="python3 -m random_faults", description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, default=random.randrange(10**6), help="default: a random one")
    add("--faults", type=positive, default=len(faults.KINDS), help="in each series")
    add("--series", type=positive, default=1, help="each has a new cluster and the next seed")
    add("--nodes", type=int, nargs="+", choices=(2, 3, 5), default=[3],
        help="the series take these sizes in turn; two nodes get a QDevice")
    add("--only", nargs="+", choices=faults.KINDS, default=(), metavar="KIND",
        help="some of: %(choices)s")
    add("--daemon", type=program, help="another cfsgated, or pmxcfs")
    add("--upgrade-from", type=program, help="begin with this cfsgated, and upgrade node by node")
    add("--aged", action="store_true", help="begin with 40 days of history")
    add("--keep-going", action="store_true", help="finish all series after a broken promise")
    add("--logs", metavar="DIR", help="keep the logs of a failure")
    options = vars(parser.parse_args())
    seed, series, sizes = (options.pop(name) for name in ("seed", "series", "nodes"))
    os.environ.setdefault("CFSGATE_BUILD", f"{cluster.REPOSITORY}/build/release")
    if missing := cluster.why_not():
        parser.error(missing)
    if not set(options["only"]) <= set(faults.kinds_for(min(sizes))):
        parser.error("quorum cannot be forced with a QDevice")
    if options["upgrade_from"] == (options["daemon"] or cfs.program("cfsgated")):
        parser.error("--upgrade-from names the daemon under test")
    if options["aged"] and (options["upgrade_from"] or options["daemon"] or "").endswith("/pmxcfs"):
        parser.error("pmxcfs cannot open an aged store")
    plans = [Plan(seed + number, nodes=sizes[number % len(sizes)], **options)
             for number in range(series)]
    sys.exit(0 if run_all(plans) else 1)


main()
