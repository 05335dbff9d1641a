# SPDX-License-Identifier: Apache-2.0
"""Every procedure in the installation and cluster guides has a test on real hosts."""
import ast
import pathlib

import pytest

import cfs
from harness import manual


def followed_procedures():
    """The names that calls of manual.follow() pass. The files are parsed, not imported."""
    tests = pathlib.Path(cfs.HERE)
    paths = [*tests.glob("test_hosts_*.py"), *tests.glob("harness/*.py")]
    return {node.args[1].value
            for path in paths for node in ast.walk(ast.parse(path.read_text()))
            if isinstance(node, ast.Call) and ast.unparse(node.func) in ("follow", "manual.follow")}


# test_package.py runs it in a guest kernel, because the hosts' kernel may have no NFS client.
IN_GUEST = {"debian.md#mount-it-over-nfs"}


@pytest.mark.parametrize("page", manual.PAGES)
def test_procedures_and_tests_match(page):
    documented = set(manual.procedures(page)) - IN_GUEST
    assert documented
    assert documented == {name for name in followed_procedures() if name.startswith(f"{page}#")}
