# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin with labs. The tests of a file share each lab, and thereby its snapshots."""
import contextlib
import functools

import pytest

from harness import profiles
from harness.lab import Lab


@pytest.fixture(scope="module")
def open_lab():
    with contextlib.ExitStack() as stack:
        yield functools.cache(lambda profile: stack.enter_context(Lab(profile)))


def _lend(lab):
    yield lab
    lab.clear()


@pytest.fixture
def debian(open_lab):
    yield from _lend(open_lab(profiles.DEBIAN))


@pytest.fixture
def proxmox(open_lab):
    yield from _lend(open_lab(profiles.PROXMOX_VE))


@pytest.fixture(params=["debian", "proxmox"])
def lab(request):
    """Runs the test on each profile."""
    return request.getfixturevalue(request.param)
