# SPDX-License-Identifier: Apache-2.0
"""Situations with a known outcome, and for each clause of the rules a story that needs it.

In a story, `12|3` partitions the nodes, and `*` marks the side with the QDevice's vote. Each other
step is a function of steps.py, followed by a node and its argument. The outcome names the node
whose state won the last step, and the forks.
"""
from collections import namedtuple

from .checks import check
from .steps import perform
from .sync import Cluster
from .world import begin

Story = namedtuple("Story", "nodes mode steps outcome")

# Node 3 recovers the HA guests after the other nodes have lost power.
OUTAGE = "1|2|3, force 3, lock 3, save 3, beat 3 50"
# Node 3 misses an acknowledged change.
STALE = "12|3, save 1, beat 1 9"
# Node 3 runs alone for a week.
WEEK = "1|2|3, force 3, save 3, beat 3 99"
# So does node 2 of two.
ALONE = "1|2, force 2, save 2, beat 2 99"
# Node 3 holds the HA locks. The other nodes are back, but cannot reach it yet.
BACK = "12|3, 1|2|3, force 3, lock 3, 12|3"
# Node 3 has a save that nodes 1 and 2 have undone. Node 4 has neither, and holds the HA locks.
UNDONE = "1235|4, save 1, 125|3|4, revert 1, 1|2|3|4|5, force 4, lock 4, beat 4 9"

STORIES = {
    "only behind": Story(3, "plain", "12|3, save 1, 123", "1 wins"),
    "forced minority": Story(
        3, "plain", "1|2|3, 123, 12|3, save 1, force 3, save 3, beat 3 9, 123", "1 wins, fork 3"),
    "local minority": Story(
        3, "plain", "12|3, save 1, local 3, local 3, 1|2|3, 123", "3 wins, fork 1, fork 2"),
    "local edits, running majority": Story(
        3, "plain", "12|3, lock 1, save 1, local 3, local 3, local 3, 123", "1 wins, fork 3"),
    "local edits, all reboot": Story(
        3, "plain", "12|3, local 3, local 3, beat 1 1, 1|2|3, 13|2", "3 wins"),
    "repair in local mode": Story(3, "plain", "12|3, 1|2|3, local 3, 12|3, 123", "3 wins"),
    "repair under forced quorum": Story(
        3, "plain", "12|3, 1|2|3, force 3, save 3, 12|3, 123", "3 wins"),
    "repair with the lower version": Story(
        3, "plain", "12|3, beat 1 9, 1|2|3, local 3, 12|3, 123", "3 wins"),
    "forced edits, idle majority runs": Story(
        3, "plain", "12|3, idle 1, beat 1 99, force 3, save 3, 123", "1 wins, fork 3"),

    "outage, back at once": Story(3, "plain", f"{OUTAGE}, 123", "3 wins"),
    "outage, back after 10 or 45 s": Story(3, "plain", f"{OUTAGE}, 12|3, beat 1 9, 123", "3 wins"),
    "outage, they save meanwhile": Story(
        3, "plain", f"{OUTAGE}, 12|3, save 1, 123", "3 wins, fork 1, fork 2"),
    "outage, back after 150 s": Story(
        3, "plain", f"{OUTAGE}, 12|3, lock 1, beat 1 30, 123", "3 wins"),
    "outage, survivor is lower": Story(3, "plain", f"12|3, beat 1 99, {OUTAGE}, 123", "3 wins"),
    "survivor restarts": Story(
        3, "plain", "12|3, beat 1 99, 1|2|3, force 3, lock 3, stop 3, 13|2, start 3", "3 wins"),
    "returning nodes idle": Story(3, "plain", f"{BACK}, idle 1, beat 1 9, 123", "3 wins"),
    "both sides hold locks": Story(3, "plain", f"{BACK}, beat 3 9, lock 1, 123", "1 wins"),
    "the survivor's locks expire": Story(
        3, "plain", f"{BACK}, idle 3, beat 3 9, idle 1, 123", "1 wins"),

    "clean shutdowns, they save at boot": Story(
        3, "plain", "shutdown 1, shutdown 2, force 3, save 3, beat 3 99, 12|3, save 1, 123",
        "3 wins, fork 1, fork 2"),
    "stale HA survivor, higher": Story(
        3, "plain", f"{STALE}, {OUTAGE}, 123", "3 wins, fork 1, fork 2"),
    "stale HA survivor, lower": Story(
        3, "plain", f"{STALE}, beat 1 99, {OUTAGE}, 123", "1 wins, fork 3"),
    "stale HA survivor, 150 s": Story(
        3, "plain", f"{STALE}, {OUTAGE}, 12|3, lock 1, 123", "1 wins, fork 3"),
    "stale HA node, majority without HA": Story(
        3, "plain", f"{STALE}, force 3, lock 3, beat 3 99, 123", "1 wins"),
    "stale survivor, a week": Story(3, "plain", f"{STALE}, {WEEK}, 123", "3 wins, fork 1, fork 2"),
    "stale survivor, a week, reboot": Story(
        3, "plain", f"{STALE}, {WEEK}, reboot 3, 123", "3 wins, fork 1, fork 2"),
    "stale survivor, idle majority runs": Story(
        3, "plain", f"{STALE}, {WEEK}, 12|3, idle 1, 123", "1 wins, fork 3"),
    "stale node only idles": Story(
        3, "plain", f"{STALE}, 1|2|3, force 3, idle 3, beat 3 99, 123", "1 wins"),
    "stale daemon starts first": Story(
        3, "plain", "12|3, save 1, 1|2|3, stop 1, stop 2, 123, lock 3, beat 3 9, start 1",
        "1 wins"),
    "lone daemon": Story(
        3, "plain", "stop 1, stop 2, save 3, beat 3 9, 12|3, reboot 3, start 1, start 2, save 1, "
        "1|2|3, 123", "1 wins, fork 3"),
    "a week, the others lock first": Story(
        3, "plain", f"{WEEK}, reboot 3, 12|3, lock 1, 123", "3 wins"),
    "a week, the others save once": Story(
        3, "plain", f"{WEEK}, 12|3, save 1, 123", "3 wins, fork 1, fork 2"),
    "a forced node returns late": Story(
        5, "plain", "123|45, save 1, force 4, save 4, beat 4 99, 1234|5, save 1, 1|2|3|4|5, 12345",
        "1 wins, fork 5"),
    "majority lacks an unacknowledged change": Story(
        5, "plain", "1234|5, save 1, tail 4, 123|4|5, idle 1, beat 1 9, force 5, save 5, 12345",
        "1 wins, fork 4, fork 5"),

    "a week, the others run a backup": Story(
        3, "plain", f"{WEEK}, 12|3, idle 1, save 1, revert 1, 123", "3 wins"),
    "equal configurations": Story(
        3, "plain", "12|3, save 1, revert 1, 1|2|3, force 3, save 3, revert 3, beat 3 9, 123",
        "3 wins"),
    "a confirmed revert": Story(
        3, "plain", "save 1, 12|3, revert 1, 1|2|3, force 3, beat 3 9, 123", "1 wins"),
    "an undone save returns late": Story(
        5, "plain", f"{UNDONE}, 1245|3, 1|2|3|4|5, 12345", "1 wins, fork 3"),
    "an undone save and its revert return together": Story(
        5, "plain", f"{UNDONE}, force 3, lock 3, 12345", "4 wins, fork 3"),

    "week alone": Story(2, "plain", f"{ALONE}, 12", "2 wins"),
    "week alone, reboot": Story(2, "plain", f"{ALONE}, reboot 2, 12", "2 wins"),
    "peer's daemon starts first": Story(
        2, "plain", f"{ALONE}, reboot 2, stop 2, 12, lock 1, start 2", "2 wins"),
    "in turns, the idle node is lower": Story(
        2, "plain", f"{ALONE}, reboot 2, force 1, idle 1, 12", "2 wins"),
    "in turns, the idle node is higher": Story(
        2, "plain", "1|2, force 2, save 2, reboot 2, force 1, idle 1, beat 1 99, 12", "2 wins"),
    "in turns, both save": Story(
        2, "plain", f"{ALONE}, reboot 2, force 1, save 1, 12", "2 wins, fork 1"),
    "two_node split": Story(2, "two_node", "1|2, save 1, save 2, beat 2 1, 12", "2 wins, fork 1"),

    "peer boots first": Story(2, "device", "1|2*, save 2, beat 2 99, 1*|2, beat 1 1, 12", "2 wins"),
    "peer boots first, repair": Story(
        2, "device", "1|2, local 2, local 2, 1*|2, reboot 1, beat 1 9, 12", "2 wins"),
    "stale peer holds locks": Story(
        2, "device", "1|2*, save 2, beat 2 99, 1*|2, lock 1, 12", "2 wins"),
    "QDevice, stale node saves": Story(
        2, "device", "1|2*, save 2, beat 2 99, 1*|2, save 1, 12", "2 wins, fork 1"),
    "QDevice, idle node is higher": Story(
        2, "device", "1|2*, save 2, 1*|2, idle 1, beat 1 99, 12", "1 wins, fork 2"),
    "QDevice was down for a week": Story(
        2, "device", f"{ALONE}, reboot 2, 1*|2, save 1, 12", "2 wins, fork 1"),
    "QDevice, stale last node, a week": Story(
        3, "device", "12*|3, save 1, 1|2|3*, save 3, beat 3 99, reboot 3, 123",
        "3 wins, fork 1, fork 2"),
    "stale peer, forced third node": Story(
        3, "device", "1|2|3*, save 3, beat 3 99, 1*|2|3, idle 1, force 2, save 2, 123",
        "3 wins, fork 2"),
    "lms": Story(3, "device", "12|3*, lock 3, save 3, 123", "3 wins"),
    "lms, local edit": Story(
        3, "device", "1|2|3*, lock 3, save 3, local 1, 12|3*, 123", "3 wins, fork 1, fork 2"),
    "lms, local edit against an unacknowledged change": Story(
        3, "device", "tail 3, 1|2|3*, beat 3 9, local 1, 12|3*, reboot 3, 123",
        "3 wins, fork 1, fork 2"),
    "late QDevice vote": Story(
        3, "device", "12|3*, 12*|3, save 1, idle 1, local 3, local 3, local 3, 123",
        "1 wins, fork 3"),
    "promise without a seal": Story(3, "device", "12|3*, save 3, 1|2|3, 123", "3 wins"),

    "rank passes on": Story(
        3, "plain", "12|3, save 1, 1|2|3, restore 1 2, local 1, 12|3, idle 1, force 3, save 3, "
        "beat 3 9, 123", "1 wins, fork 3"),
    "replace dead nodes": Story(
        3, "plain", "1|2|3, force 1, voters 1 100, empty 2, empty 3, 123, voters 1 111, 1|23, "
        "save 2, force 1, save 1, beat 1 9, reboot 1, 123", "2 wins, fork 1"),
    "raised votes": Story(
        3, "plain", "12|3, save 1, beat 1 9, force 3, voters 3 113, save 3, reboot 3, lock 3, "
        "123", "1 wins, fork 3"),
    "emptied majority": Story(
        3, "plain", "save 1, 1|2|3, empty 1, empty 2, 12|3, save 1, idle 1, beat 1 99, 123",
        "3 wins, fork 1, fork 2"),
    "emptied sole voter": Story(3, "plain", "1|23, voters 2 010, 1|2|3, empty 2, 12|3", "1 wins"),
    "lost lineage": Story(
        3, "plain", "12|3, save 1, force 3, beat 3 9, forget 3, 123", "1 wins, fork 3"),
    "lost lineage, running": Story(
        2, "plain", f"{ALONE}, force 1, save 1, forget 2, lock 2, 12", "2 wins, fork 1"),
    "old config.db": Story(3, "plain", "save 1, 12|3, restore 3 1, 123", "1 wins"),
    "old copy votes": Story(3, "plain", "12|3, save 1, 1|2|3, restore 1 1, 13|2, 123", "2 wins"),
    "survivor's config.db": Story(2, "plain", f"{ALONE}, restore 2 2, 12", "2 wins"),
    "authority": Story(3, "plain", "12|3, save 1, choose 3, 123", "3 wins, fork 1, fork 2"),
}

CLAUSES = {
    "missing evidence is a fork": "emptied majority",
    "digests": "a week, the others run a backup",
    "protection": "forced minority",
    "containment": "repair with the lower version",
    "inheritance": "rank passes on",
    "version": "in turns, both save",
    "the highest version is kept": "a forced node returns late",
    "a running majority wins": "stale survivor, idle majority runs",
    "at least as active": "forced edits, idle majority runs",
    "only behind": "in turns, the idle node is higher",
    "unconfirmed saves lose": "lone daemon",
    "a minority's saves count": "stale survivor, a week",
    "a save lowers the label": "clean shutdowns, they save at boot",
    "superseded saves": "an undone save returns late",
    "equal states count": "an undone save and its revert return together",
    "locks count": "returning nodes idle",
    "witnesses": "forced minority",
    "a save is no activity": "a week, the others save once",
    "activity needs own votes": "stale daemon starts first",
    "emptied stores are idle": "emptied majority",
    "restart": "survivor restarts",
    "promise needed to vote": "old copy votes",
    "copies lose rank": "old copy votes",
    "promise per founding": "emptied sole voter",
    "foundings differ": "raised votes",
    "new founding": "replace dead nodes",
    "sealing needs quorum": "lms, local edit against an unacknowledged change",
    "gaining quorum seals": "late QDevice vote",
}


def parse(text):
    """The arguments of steps.perform() for one step of a story."""
    word, *rest = text.split()
    if not rest:
        rings = tuple(frozenset(int(digit) - 1 for digit in ring.strip("*"))
                      for ring in word.split("|"))
        return "net", int(word[word.index("*") - 1]) - 1 if "*" in word else None, rings
    node, *arguments = rest
    convert = (lambda votes: tuple(map(int, votes))) if word == "voters" else int
    return word, int(node) - 1, *map(convert, arguments)


def describe(word, i, argument):
    """The reverse of parse()."""
    if word == "net":
        return "|".join("".join(str(j + 1) for j in sorted(ring)) + "*" * (i in ring)
                        for ring in argument)
    if word == "voters":
        argument = "".join(map(str, argument))
    return f"{word} {i + 1}" + (f" {argument}" if argument else "")


def outcome_of(before, after, forks):
    """Of the nodes that had the winning changes, it names the most active, then the highest."""
    served = max((node for node in after.nodes if node.group),
                 key=lambda node: (node.quorum, len(node.ring)))
    keys = {i: (node.busy.locks == served.busy.locks, node.busy.running, node.version)
            for i, node in enumerate(before.nodes) if node.data == served.data}
    return ", ".join([f"{max(keys, key=keys.get) + 1} wins"] + [f"fork {i + 1}" for i in forks])


def play(rules, story):
    """Raises a Violation if a property fails or the story ends differently."""
    cluster, results = Cluster(rules, story.mode), [(begin(story.nodes), [])]
    for text in story.steps.split(", "):
        before = results[0][0]
        results = perform(cluster, before, *parse(text))
        check(results, f"cannot {text}")
    for after, forks in results:
        outcome = outcome_of(before, after, forks)
        check(outcome == story.outcome, f"'{outcome}' instead of '{story.outcome}'")
