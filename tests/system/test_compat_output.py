# SPDX-License-Identifier: Apache-2.0
"""Every released exit code, JSON key, metric, control request and console route still exists.

See tests/data/releases/README.md.
"""
import pytest

import machines
from harness import interface_scenario, releases

pytestmark = [pytest.mark.ci, pytest.mark.needs(machines.why_not), pytest.mark.lane("cluster"),
              pytest.mark.seconds(400)]


@pytest.fixture(name="observer", scope="module")
def run_scenario():
    return interface_scenario.observe()


@pytest.mark.parametrize("release", releases.NAMES)
def test_the_output_of_a_release_is_kept(observer, release):
    exceptions = releases.exceptions(release)
    promised = {heading: entries - exceptions.get(heading, set())
                for heading, entries in releases.load(release, "output").items()}
    for heading, entries in promised.items():
        if entries - observer.listing.get(heading, set()):
            print(f"--- {heading} ---\n{observer.transcript.get(heading, '')[:1000]}")
    missing = releases.missing(promised, observer.listing)
    assert not missing, f"released in {release} and now missing:\n" + "\n".join(missing)


def test_every_exception_is_needed(observer):
    for release in releases.NAMES:
        released = releases.load(release, "output")
        for heading, entries in releases.exceptions(release).items():
            assert entries <= released[heading] - observer.listing[heading], (release, heading)
