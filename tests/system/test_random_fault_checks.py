# SPDX-License-Identifier: Apache-2.0
"""Each check of the random fault test notices its broken promise."""
import pytest

from random_faults.checks import Expected, broken_promises, has_served_in_minority
from random_faults.client import OK, WRONG, Operation, body

SAVED = {"n1-fuse/rename-a": body("a")}


def did(kind, token="a", result=OK, node="n1", seconds=1):
    return Operation(node, "fuse", node, kind, token, result, 0, seconds, seconds)


def found(operations, files, forks=(), **expected):
    return [line.partition(":")[0]
            for line in broken_promises(operations, files, forks, Expected(**expected))]


@pytest.mark.parametrize("problem, operations, files", [
    *(("acknowledged, but lost", [did(kind)], {}) for kind in ("rename", "append", "overwrite")),
    ("acknowledged, but not read back", [did("overwrite", result=WRONG)], {}),
    ("applied twice", [did("append")], {"n1-fuse/append": "a\na\n"}),
    ("refused, but applied", [did("rename", result="EACCES")], SAVED),
    ("incomplete save read", [did("read", result=WRONG)], {}),
    ("incomplete save stored", [], {"n1-fuse/rename-a": ""}),
    ("saves seen in different orders",
     [did("share", "a"), did("share", "b"), did("read", "a"), did("read", "b"),
      did("read", "b", node="n2"), did("read", "a", node="n2")], {}),
    ("two holders of a lock", [did("hold"), did("hold", node="n2")], {}),
    ("no answer within the deadline", [did("rename", seconds=32)], SAVED),
    ("an open file lost its content or its lock", [did("keep_open", result=WRONG)], {}),
])
def test_a_broken_promise_is_found(problem, operations, files):
    assert found(operations, files) == [problem]


def test_only_the_documented_limits_of_an_overwrite_are_accepted():
    overwrite = [did("in_place"), did("share", seconds=0.1)]
    empty, padded = did("read", "", WRONG), did("read", body("a") + "\0", WRONG)
    assert not found([*overwrite, empty], {}, restarts=[("n1", 0.05)])
    assert not found([*overwrite, padded, padded._replace(node="n2")], {})
    for read in (empty, padded._replace(interface="nfs"), padded._replace(begin=0.5),
                 did("read", body("a") + body("b"), WRONG)):
        assert found([*overwrite, read], {}) == ["incomplete save read"]


def test_only_a_retransmitted_call_may_find_its_own_effect():
    call = did("share", result="ENOENT")._replace(interface="nfs")
    assert not found([call], {}, only_pauses=True, restarts=[("n1", 0.5)])
    for other in (call._replace(interface="fuse"), call._replace(begin=0.6),
                  call._replace(node="n2")):
        assert found([other], {}, only_pauses=True, restarts=[("n1", 0.5)])


def test_a_write_may_be_stale_only_if_another_node_replaced_its_file_during_the_restart():
    write, other = did("share", result="ESTALE"), did("share", "b", node="n2")
    restart = {"only_pauses": True, "restarts": [("n1", 0.5)]}
    assert not found([did("in_place"), write, other], {}, **restart)
    assert found([did("in_place"), write, other], {}, only_pauses=True)
    for operations in ([write, other], [did("in_place"), write],
                       [did("in_place"), write, other._replace(node="n1")],
                       [did("in_place"), write, other._replace(result="EACCES")],
                       [did("in_place"), write, did("in_place", "b", node="n2"), other],
                       [did("in_place"), write, other._replace(begin=2, end=3)]):
        failed = sum(one.result != OK for one in operations)
        assert found(operations, {}, **restart) == ["a restart failed a call"] * failed


def test_only_a_split_brain_may_leave_a_save_in_a_fork():
    assert found([did("rename")], {}, [SAVED])
    assert found([did("rename")], {}, [{}], may_fork=True)
    assert not found([did("rename")], {}, [SAVED], may_fork=True)
    assert found([did("rename")], {}, [SAVED], may_fork=True, on_all_disks_until=2)


@pytest.mark.parametrize("operations, fork", [
    ([did("rename")], SAVED),
    ([did("overwrite", result=WRONG)], {"n1-fuse/overwrite": body("a")}),
    ([did("hold"), did("hold", node="n2")], {}),
    ([did("share", "a", node="n2"), did("share", "b"), *(did("read", one) for one in "aba")], {}),
])
def test_a_minority_of_daemons_excuses_only_its_own_operations_at_that_time(operations, fork):
    assert not found(operations, {}, [fork], minorities={"n1": (0.5, 2)})
    for minorities in ({}, {"n3": (0.5, 2)}, {"n1": (2, 3)}, {"n1": (-2, -1)}):
        assert found(operations, {}, [fork], minorities=minorities)


def test_a_minority_of_daemons_excuses_no_order_without_a_fork():
    operations = [did("share", "a"), did("share", "b"), *(did("read", one) for one in "aba")]
    assert found(operations, {}, minorities={"n1": (0, 2)}) == ["saves seen in different orders"]


def test_a_minority_of_daemons_must_not_lose_a_save():
    assert found([did("rename")], {}, [{}], minorities={"n1": (0, 2)}) == ["acknowledged, but lost"]


def test_a_minority_has_served_only_if_it_completed_a_state_sync():
    one, two = "pve_dcdb_v1: members: 3/200\n", "pve_dcdb_v1: members: 1/201, 3/200\n"
    synced = "pve_dcdb_v1: synced, was collecting indexes\n"
    assert has_served_in_minority(one + synced + two, 3)
    assert has_served_in_minority(two + synced, 5)
    for log in ("", synced, one + two + synced, one + synced.replace("dcdb", "kvstore")):
        assert not has_served_in_minority(log, 3)


@pytest.mark.parametrize("operations, expected", [
    ([did("share", result="EIO")], {"undisturbed": ["n1"]}),
    ([did("share", seconds=10)], {"undisturbed": ["n1"]}),
    ([did("keep_open", result="ENOTCONN")], {"only_pauses": True}),
    ([did("keep_open", result="EIO")] * 2, {"only_pauses": True}),
])
def test_a_mild_fault_permits_less(operations, expected):
    assert found(operations, {}, **expected) and not found(operations, {})
