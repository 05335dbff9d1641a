# SPDX-License-Identifier: Apache-2.0
"""A long journal costs routine work neither reads nor memory."""
import datetime

import pytest

from harness import aged_stores

pytestmark = pytest.mark.ci


def test_the_state_of_a_month_ago_is_found(make_daemon):
    daemon = make_daemon()
    aged_stores.copy_to(daemon.state)
    daemon.start()
    guest = "nodes/n1/qemu-server/100.conf"  # saved every third day
    edit = daemon.request("history", path=guest)["edits"][10]
    for time, memory in (edit["time"], 603), (edit["time"] - 1, 573):
        at = datetime.datetime.fromtimestamp(time).astimezone().isoformat()
        assert f"memory: {memory}\n" in daemon.client("show", f"{guest}@{at}").stdout
