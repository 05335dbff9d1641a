# SPDX-License-Identifier: Apache-2.0
"""Every released command, option and configuration key is still accepted.

See tests/data/releases/README.md.
"""
import pytest

import cluster
from harness import interface_names, releases

pytestmark = [pytest.mark.ci, pytest.mark.needs(cluster.why_not)]


@pytest.fixture(name="node", scope="module")
def make_node():
    with interface_names.idle_node() as node:
        yield node


def released(name):
    return releases.merge(releases.load(release, name) for release in releases.NAMES)


def test_commands_and_options(node):
    options = released("options")
    missing = releases.missing(options, interface_names.accepted_options(node, options))
    assert not missing, "no longer accepted:\n" + "\n".join(missing)


def test_configuration_keys(node):
    settings = released("settings")
    missing = releases.missing(settings, interface_names.accepted_settings(node, settings))
    assert not missing, "no longer accepted:\n" + "\n".join(missing)
