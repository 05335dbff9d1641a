# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin: selects tests by tier, and makes every selected test either pass or fail.

The only exception is prerequisites.before_mounting().
"""
import pytest

import cfs
from harness import prerequisites, tiers

MARKERS = {
    **tiers.OPTIONAL,
    "needs(check, ...)": "a prerequisite; each check returns what is missing, or None",
    "seconds(n)": "the time limit of the test",
    "lane(name)": "what the file may run alongside; see harness/discovery.py",
    "separately": "the test is a CTest entry of its own",
    "sanitizers(preset, ...)": "the file runs against these sanitizer builds",
    "without_sanitizers(reason)": "the test does not apply to a sanitizer build",
}


def pytest_addoption(parser):
    parser.addoption("--tier", choices=[tiers.DEFAULT, *tiers.OPTIONAL],
                     help="run only this one of the tiers in CFSGATE_TIERS")


def pytest_configure(config):
    for marker, meaning in MARKERS.items():
        config.addinivalue_line("markers", f"{marker}: {meaning}")
    # By default, pytest takes a marker's only callable argument for the function to decorate.
    pytest.mark.needs = pytest.mark.needs.with_args


def pytest_collection_modifyitems(config, items):
    wanted = {config.option.tier} if config.option.tier else tiers.selected()
    sanitized = cfs.find_program("cfsgated") and cfs.sanitized()
    kept, dropped = [], []
    for item in items:
        applies = not (sanitized and item.get_closest_marker("without_sanitizers"))
        (kept if applies and tiers.tier_of(item) in wanted else dropped).append(item)
    items[:] = kept
    config.hook.pytest_deselected(items=dropped)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    for marker in item.iter_markers("needs"):
        for check in marker.args:
            missing = check()
            if missing:
                pytest.fail(f"missing prerequisite: {missing}", pytrace=False)


def _fail_if_skipped(report):
    if report.skipped and not hasattr(report, "wasxfail"):
        if prerequisites.CANNOT_MOUNT and report.longrepr[-1].endswith(prerequisites.NOT_RUN):
            return
        report.outcome = "failed"
        report.longrepr = f"a selected test must not skip: {report.longrepr[-1]}"


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(call):
    report = (yield).get_result()
    if call.when == "setup" and call.excinfo and hasattr(report, "wasxfail"):
        # An expected failure is one of the product, not of a prerequisite or fixture.
        del report.wasxfail
        report.outcome = "failed"
    _fail_if_skipped(report)


@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report():
    _fail_if_skipped((yield).get_result())
