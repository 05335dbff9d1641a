# SPDX-License-Identifier: Apache-2.0
"""Each check of the random fault test notices its broken promise, and each excuse is narrow."""
import pytest

from random_faults import availability, checks, faults
from random_faults.client import OK, WRONG, Operation, body
from random_faults.excuses import Excuse
from random_faults.expected import (Absence, Divergence, Expected, Manner, after_late_daemon,
                                    after_power_cut)
from random_faults.series import Plan
from random_faults.tally import Tally

SAVED = {"n1-fuse/rename-a": body("a")}
FAILED = "a restart failed a call"


def did(kind, token="a", result=OK, node="n1", seconds=1, begin=0):
    return Operation(node, "fuse", node, kind, token, result, begin, begin + seconds, seconds)


def found(operations, files, forks=(), **expected):
    """The broken promises, or their excuses."""
    expected = Expected(**{"kernel_resends": True, **expected})
    return [one.excuse or one.promise
            for one in checks.findings(operations, files, forks, expected)]


def restart(manner=Manner.KILL, **more):
    return {"only_pauses": True, "absences": [Absence("n1", manner, 0.4, 0.5, 2)], **more}


@pytest.mark.parametrize("problem, operations, files", [
    *(("acknowledged, but lost", [did(kind)], {}) for kind in ("rename", "append", "overwrite")),
    ("an increment under a lock was overwritten", [did("increment")], {"counter": "b\n"}),
    ("acknowledged, but not read back", [did("overwrite", result=WRONG)], {}),
    ("applied twice", [did("append")], {"n1-fuse/append": "a\na\n"}),
    ("applied twice", [did("increment")], {"counter": "a\na\n"}),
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
    overwrite = [did("in_place"), did("share", seconds=0.1, begin=0.4)]
    empty, padded = did("read", "", WRONG), did("read", body("a") + "\0", WRONG)
    assert found([*overwrite, empty], {}, **restart()) == [Excuse.SLOW_OVERWRITE]
    assert found([did("in_place"), empty], {}) == [Excuse.UNFINISHED_OVERWRITE]
    assert found([*overwrite, padded._replace(node="n2")], {}) == [Excuse.TORN_READ]
    for read in (empty, padded._replace(interface="nfs"), padded._replace(begin=0.6),
                 did("read", body("a") + body("b"), WRONG)):
        assert found([*overwrite, read], {}) == ["incomplete save read"]


def test_a_slow_overwrite_explains_no_empty_file_after_the_next_save():
    operations = [did("in_place"), did("share"), did("share", "b", begin=2),
                  did("read", "", WRONG, begin=4)]
    assert found(operations, {}) == ["incomplete save read"]


def test_only_a_retransmitted_call_may_find_its_own_effect():
    call = did("share", result="ENOENT")._replace(interface="nfs", retransmitted=True)
    assert found([call], {}, **restart()) == [Excuse.NFS_RETRANSMISSION]
    for other in (call._replace(retransmitted=False), call._replace(begin=0.6),
                  call._replace(node="n2")):
        assert found([other], {}, **restart()) == [FAILED]


def test_only_a_retransmitted_release_of_the_same_lock_may_remove_it():
    release = did("lock", node="n2", seconds=5)._replace(interface="nfs", retransmitted=True)
    hold = did("hold", "lock", node="n2")._replace(interface="nfs")
    call = did("lock", result="ENOENT", begin=3)._replace(last_error="rmdir /etc/pve/lock")
    assert found([hold, release, call], {}, **restart()) == [Excuse.LOCK_RELEASED_TWICE]
    for others in ([hold, release._replace(retransmitted=False)], [hold, release._replace(end=2)],
                   [hold._replace(token="other"), release]):
        assert found([*others, call], {}, **restart()) == [FAILED]


def test_only_nfs_may_wait_beyond_the_deadline():
    assert found([did("share", seconds=32)._replace(interface="nfs")], {}) == [Excuse.NFS_WAIT]


def test_a_write_may_be_stale_only_if_another_node_replaced_its_file_during_the_restart():
    write, other = did("share", result="ESTALE"), did("share", "b", node="n2")
    assert found([did("in_place"), write, other], {}, **restart()) == [Excuse.REPLACED_FILE]
    assert found([did("in_place"), write, other], {}, only_pauses=True) == [FAILED]
    for operations in ([write, other], [did("in_place"), write],
                       [did("in_place"), write, other._replace(node="n1")],
                       [did("in_place"), write, other._replace(result="EACCES")],
                       [did("in_place"), write, did("in_place", "b", node="n2"), other],
                       [did("in_place"), write, other._replace(begin=2, end=3)]):
        failed = sum(one.result != OK for one in operations)
        assert found(operations, {}, **restart()) == [FAILED] * failed


def test_a_restart_of_all_fails_no_call_on_a_mount_that_is_handed_over():
    calls = [did("rename", result="EIO")]
    handover = restart(Manner.HANDOVER, restarts_all=True)
    assert found(calls, {}, **handover) == [FAILED]
    assert found(calls, {}, **handover, kernel_resends=False) == [Excuse.OLD_KERNEL]
    assert found(calls, {}, **restart(restarts_all=True)) == [Excuse.UNKNOWN_OUTCOME]


def test_a_kill_fails_only_the_call_in_flight():
    call = did("rename", result="EIO")
    assert "a restart failed several calls" in found([call, call], {}, **restart())
    for other in (call._replace(begin=0.6), call._replace(node="n2")):
        assert found([other], {}, **restart()) == [FAILED]


def test_a_stop_fails_calls_only_on_its_node_and_until_the_daemon_is_back():
    call, stop = did("rename", result="ENOENT", begin=1), restart(Manner.STOP)
    assert found([call], {}, **stop) == [Excuse.UNMOUNTED]
    for other in (call._replace(node="n2"), call._replace(begin=3, end=4),
                  call._replace(begin=0, end=0.1)):
        assert found([other], {}, **stop) == [FAILED]
    assert found([did("keep_open", result=WRONG)] * 2, {}, **stop) == [
        Excuse.UNMOUNTED, "an open file lost its content or its lock"]


def test_an_outdated_input_explains_ebusy_only_for_an_open_of_the_process_that_reads_it():
    def results(call, read, before="b"):
        stop = Expected(kernel_resends=True, **restart(Manner.STOP))
        operations = [did("read", before), call, read]
        return [one.excuse or one.promise for one in availability.findings(operations, stop)]
    call = did("overwrite", result="EBUSY", begin=3)._replace(last_error="open /etc/pve/overwrite")
    read = did("read", begin=3.5)
    assert results(call, read) == [Excuse.OUTDATED_INPUT]
    assert results(call, read, before=read.token) == [FAILED]
    assert results(call._replace(last_error="close 3"), read) == [FAILED]
    for other in (read._replace(process="other"), read._replace(interface="nfs"),
                  read._replace(begin=4.1), read._replace(begin=2.1, end=2.9)):
        assert results(call, other) == [FAILED]


def test_a_restart_of_all_corosyncs_has_only_the_documented_errors():
    calls = [did("share", result=name) for name in ("EACCES", "EBUSY", "EIO", "ENOTCONN")]
    assert found(calls, {}, restarts_all=True) == [Excuse.UNKNOWN_OUTCOME, FAILED]


def test_a_restart_leaves_no_fork_at_all():
    assert found([], {}, [{}]) == [Excuse.UNACKNOWLEDGED]
    assert found([], {}, [{}], restarts_all=True) == ["a fork"]


@pytest.mark.parametrize("operations, fork", [
    ([did("rename")], SAVED),
    ([did("increment")], {"counter": "a\n"}),
    ([did("increment", node="n2", seconds=0.8), did("increment", "b")], {"counter": "b\n"}),
    ([did("overwrite", result=WRONG)], {"n1-fuse/overwrite": body("a")}),
    ([did("hold"), did("hold", node="n2")], {}),
    ([did("share", "a", node="n2"), did("share", "b"), *(did("read", one) for one in "aba")], {}),
])
def test_a_divergence_excuses_only_its_own_node_at_that_time(operations, fork):
    def results(*period_and_node):
        divergences = [Divergence(Excuse.LONE_DAEMON_DIED, *period_and_node)]
        return set(found(operations, {}, [fork], divergences=divergences))
    assert results(0.5, 2, "n1") == {Excuse.LONE_DAEMON_DIED}
    for other in ((0.5, 2, "n3"), (2, 3, "n1"), (-2, -1, "n1")):
        assert results(*other) != {Excuse.LONE_DAEMON_DIED}


def test_a_divergence_excuses_no_lost_save_and_no_order_without_a_fork():
    divergences = [Divergence(Excuse.FORCED_QUORUM, 0)]
    assert "acknowledged, but lost" in found([did("rename")], {}, [{}], divergences=divergences)
    operations = [did("share", "a"), did("share", "b"), *(did("read", one) for one in "aba")]
    assert found(operations, {}, divergences=divergences) == ["saves seen in different orders"]


def test_an_unacknowledged_save_may_be_read_and_discarded():
    operations = [did("share", "a"), *(did("read", one) for one in "aba")]
    assert found(operations, {}) == [Excuse.UNACKNOWLEDGED]


def absences(*periods):
    return [Absence(f"n{number}", Manner.HANDOVER, begin, begin + 0.5, end)
            for number, (begin, end) in enumerate(periods, 1)]


def test_a_daemon_is_late_only_after_ten_seconds():
    assert not after_late_daemon(absences((0, 10), (1, 11), (2, 12)))
    assert after_late_daemon(absences((0, 5), (1, 11.5), (2, 6))) == [
        Divergence(Excuse.LATE_DAEMON, 1, 11.5)]


def test_a_power_cut_excuses_a_lone_daemon_only_until_it_stopped_and_a_majority_saved():
    restarts = absences((0, 4), (1, 5), (2, 6))
    assert after_power_cut(restarts, [did("rename", begin=4)], cut=9) == [
        Divergence(Excuse.LONE_DAEMON_DIED, 1, 1.5, "n2"),
        Divergence(Excuse.LONE_DAEMON_DIED, 1, 2.5, "n3")]
    assert not after_power_cut(restarts, [did("rename", begin=7)], cut=9)


@pytest.mark.parametrize("operations, expected", [
    ([did("share", result="EACCES")], {"undisturbed": ["n1"]}),
    ([did("share", seconds=10)], {"undisturbed": ["n1"]}),
    ([did("keep_open", result="ENOTCONN")], {"only_pauses": True}),
])
def test_a_mild_fault_permits_less(operations, expected):
    assert found(operations, {}, **expected) and not found(operations, {})


def test_all_nodes_restart_only_after_a_rolling_upgrade():
    kinds = Plan(seed=1, faults=len(faults.KINDS), upgrade_from="old").kinds()
    first = min(map(kinds.index, faults.RESTARTS_OF_ALL))
    assert kinds[:first].count("upgrade") == 3


def test_the_report_counts_every_row_and_the_totals():
    operations = [did("increment"), did("rename", result="EIO")]
    series, total, expected = Tally(), Tally(), Expected(**restart(kernel_resends=True))
    series.add_fault(operations, {}, [], expected)
    assert len(series.add_findings(checks.findings(operations, {}, [], expected))) == 1
    total.add(series)
    total.add(series)
    lines = {line.strip() for line in total.report().splitlines()}
    assert {"0  forks", "2  lost increments", "2  failed FUSE calls", "2  broken promises"} <= lines
    assert {f"{2 * (row == Excuse.UNKNOWN_OUTCOME)}  {row.case}" for row in Excuse} <= lines
