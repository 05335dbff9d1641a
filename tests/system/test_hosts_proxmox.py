# SPDX-License-Identifier: Apache-2.0
"""Install, create, join, rekey, reboot, upgrade and remove on real hosts: the Proxmox VE layout."""
import pytest

from harness import lifecycle
from harness.lab import PREREQUISITES

pytest_plugins = ["harness.lab_fixtures"]
pytestmark = [pytest.mark.ci, pytest.mark.lane("cluster"), pytest.mark.needs(*PREREQUISITES)]


@pytest.mark.seconds(900)
def test_the_life_of_a_cluster(proxmox):
    lifecycle.run(proxmox)
