# SPDX-License-Identifier: Apache-2.0
"""Each check of the clients with open files notices its violation, and accepts what is allowed."""
import pytest

from random_faults.client import OK
from random_faults.excuses import Excuse
from random_faults.expected import Absence, Divergence, Expected, Manner
from random_faults.open_files import checks
from random_faults.open_files.records import (ANY_CREATION, ENDLESS, GUESTS, VIEWS, Event,
                                              directory_view, header, written)

SLOT, OTHER_SLOT, BOUND = "n1/remote-write", "n1/local-write", "n1/bound/file"
OLD, NEW, CURRENT = header(SLOT, "old"), header(SLOT, "new"), header(BOUND, "current")
FOREIGN = "a descriptor returned another file's content"
LOST = "a write into a removed file succeeded"
OTHER_PATH = "a write landed under another path"
REPLACEMENT = "a write at an offset landed in its file's replacement"
SETTLED = 100


def did(kind, result=OK, node="n1", interface="fuse", begin=10, **fields):
    fields = {"path": SLOT, "creation": "old", "token": "token-1", **fields}
    return Event(node, interface, kind, result, begin, begin + 1, **fields)


def removed(node="n2", begin=0):
    return did("remove", node=node, begin=begin)


def found(events, files=(), **expected):
    """The broken promises, or their excuses."""
    files = {BOUND: CURRENT, **dict(files)}
    expected = Expected(**{"kernel_resends": True, **expected})
    return [one.excuse or one.promise for one in checks.findings(events, files, expected, SETTLED)]


@pytest.mark.parametrize("problem, events", [
    (FOREIGN, [did("read", text=NEW)]),
    (FOREIGN, [did("read", text="")]),
    (FOREIGN, [did("read", creation="", text=header(OTHER_SLOT, "old"))]),
    (FOREIGN, [did("open", text=header(OTHER_SLOT, "old"))]),
    (OTHER_PATH, [did("read", text=OLD + written(OTHER_SLOT, ANY_CREATION, "token-1"))]),
    (REPLACEMENT, [did("write"),
                   did("read", creation="new", text=NEW + written(SLOT, "old", "token-1"))]),
    (LOST, [removed(), did("write", text=NEW)]),
    (LOST, [removed(), did("append", text=NEW, is_slot_unchanged=True)]),
    (LOST, [removed("n1"), did("write", interface="nfs", text=NEW)]),
    ("a listing repeated a name", [did("list", text=" ".join(GUESTS + GUESTS[:1]))]),
    ("a listing omitted a name", [did("list", text=" ".join(GUESTS[1:]))]),
    ("a listing did not end", [did("list", ENDLESS)]),
    ("an open by name failed with ESTALE", [did("open", "ESTALE", last_error="open /etc/pve/a")]),
])
def test_a_violation_is_found(problem, events):
    assert found(events) == [problem]


@pytest.mark.parametrize("events", [
    [removed(), did("read", text=OLD + written(SLOT, "old", "token-1"))],
    [did("read", creation="", text=NEW + written(SLOT, ANY_CREATION, "token-1"))],
    [removed(), did("write", "ESTALE")],
    [removed("n1"), did("write", text=NEW)],
    [removed(begin=9.5), did("write", text=NEW)],
    [removed(), did("write", text=NEW), removed(begin=10)],
    [removed(), did("append", text=NEW + written(SLOT, ANY_CREATION, "token-1"),
                    is_slot_unchanged=True)],
    [removed(), did("append", text=NEW)],
    [did("list", text=" ".join(reversed(GUESTS))), did("list", "EACCES")],
])
def test_what_the_rules_allow_passes(events):
    assert not found(events)


@pytest.mark.parametrize("path, text, problems", [
    ("decoys/1", header("decoys/1", "first") + written(SLOT, "old", "token-1"), [OTHER_PATH]),
    (SLOT, NEW + written(SLOT, "old", "token-1"), [REPLACEMENT]),
    (f"{SLOT}.moved", OLD + written(SLOT, "old", "token-1"), []),
])
def test_stored_files_are_searched_for_stray_writes(path, text, problems):
    assert found([did("write")], {path: text}) == problems


def test_only_a_write_that_failed_may_have_crossed_a_replacement():
    files = {SLOT: NEW + written(SLOT, "old", "token-1")}
    assert found([did("write", "EIO")], files) == [Excuse.CROSSED_WRITE]


@pytest.mark.parametrize("begin, verdict", [(10, Excuse.FORCED_QUORUM), (SETTLED + 1, LOST)])
def test_a_split_brain_excuses_a_lost_write_only_until_it_has_healed(begin, verdict):
    assert found([removed(), did("write", begin=begin)],
                 divergences=[Divergence(Excuse.FORCED_QUORUM, 0)]) == [verdict]


@pytest.mark.parametrize("view", VIEWS)
def test_a_view_must_be_current_once_the_cluster_has_settled(view):
    def showing(text):
        return text if view == "bound file" else directory_view(["file"], text)
    problems = [f"a {view} does not show the current content"]
    assert not found([did("view", "ENOENT", path=view),
                      did("settled view", path=view, text=showing(CURRENT))])
    assert found([did("settled view", path=view, text=showing(header(BOUND, "old")))]) == problems
    assert found([did("settled view", "ESTALE", path=view)]) == problems


@pytest.mark.parametrize("manner, verdicts", [
    (Manner.HANDOVER, ["a handover made an open file unreadable", "a bound file was disconnected"]),
    (Manner.STOP, [Excuse.UNMOUNTED]),
])
def test_only_a_stop_disconnects_open_files_and_views(manner, verdicts):
    events = [did("read", "ENOTCONN"), did("view", "ENOTCONN", path="bound file")]
    assert found(events, only_pauses=True, absences=[Absence("n1", manner, 1, 2, 3)]) == verdicts
