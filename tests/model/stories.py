# SPDX-License-Identifier: Apache-2.0
"""Situations with a known outcome, and for each clause of the rules a story that needs it.

In a story, `12|3` partitions the nodes, and `*` marks the side with the QDevice's vote. Each other
step is a function of steps.py, followed by a node and its argument. The outcome names the node
whose state won the last step, the forks, and the nodes that stay out.
"""
from collections import namedtuple

from .checks import check
from .steps import perform
from .sync import Cluster
from .world import begin

Story = namedtuple("Story", "nodes mode steps outcome")

# Node 3 is forced, and lacks an acknowledged change.
STALE = "12|3, save 1, 1|2|3, force 3, lock 3, 13|2"
# Node 2 runs alone for a week.
WEEK = "1|2, force 2, save 2, beat 2 99"
# Node 3 has recovered the HA guests. The other nodes are back, but cannot reach it yet.
BACK = "12|3, 1|2|3, force 3, lock 3, 12|3"
# Node 2 stays out for node 1, and node 1 for node 3.
CHAIN = ("1|23, save 2, force 1, voters 1 311, lock 1, 12|3, 1|2|3, reboot 1, force 3, lock 3, "
         "13|2")

STORIES = {
    "only behind": Story(3, "plain", "12|3, save 1, 123", "1 wins"),
    "forced minority": Story(
        3, "plain", "12|3, save 1, force 3, save 3, beat 3 9, 123", "1 wins, fork 3"),
    "local minority": Story(
        3, "plain", "12|3, save 1, local 3, local 3, 1|2|3, 123", "1 wins, fork 3"),
    "local edits, running majority": Story(
        3, "plain", "12|3, lock 1, local 3, local 3, 123", "1 wins, fork 3"),
    "local edits, all reboot": Story(
        3, "plain", "12|3, local 3, local 3, beat 1 1, 1|2|3, 13|2", "3 wins"),
    "outage, then idle": Story(
        3, "plain", "12|3, force 3, save 3, beat 1 1, 1|2|3, 12|3, 123", "3 wins"),
    "outage, then a lock": Story(
        3, "plain", "12|3, force 3, save 3, beat 3 9, 1|2|3, 12|3, lock 1, 123", "1 wins, fork 3"),
    "survivor": Story(
        3, "plain", "12|3, beat 1 99, 1|2|3, force 3, lock 3, save 3, 13|2", "3 wins"),
    "survivor restarts": Story(
        3, "plain", "12|3, beat 1 99, 1|2|3, force 3, lock 3, stop 3, 13|2, start 3", "3 wins"),
    "stale survivor": Story(3, "plain", f"{STALE}, 123", "3 wins, out 1, out 2"),
    "stale survivor restarts": Story(3, "plain", f"{STALE}, stop 3, start 3", "3 wins, out 1"),
    "stale survivor reboots": Story(
        3, "plain", f"{STALE}, save 3, beat 3 9, reboot 3", "3 wins, out 1"),
    "stale survivor reboots before they meet": Story(
        3, "plain", "12|3, save 1, 1|2|3, force 3, save 3, beat 3 9, reboot 3, 13|2",
        "1 wins, fork 3"),
    "excluded nodes reboot": Story(
        3, "plain", f"{STALE}, 123, 1|2|3, reboot 1, reboot 2, 123", "3 wins, out 1, out 2"),
    "excluded nodes are cut off": Story(3, "plain", f"{STALE}, 123, 12|3", "3 wins, out 1, out 2"),
    "excluded node is forced": Story(3, "plain", f"{STALE}, 123, 1|2|3, force 1", "1 wins, out 2"),
    "a chain of waiting nodes": Story(3, "plain", f"{CHAIN}, 123", "3 wins, out 1"),
    "stale survivor is emptied": Story(3, "plain", f"{STALE}, 123, empty 3", "1 wins"),
    "rejoin": Story(3, "plain", f"{STALE}, rejoin 1", "3 wins, fork 1"),
    "rejoin hides voters": Story(
        3, "plain", "1|23, force 1, lock 1, voters 2 010, 1|2|3, 13|2, save 2, rejoin 3",
        "1 wins, fork 3"),
    "rank passes on": Story(
        3, "plain", "12|3, save 1, 1|2|3, restore 1 2, local 1, 12|3, force 3, beat 3 9, 1|23",
        "1 wins"),
    "repair in local mode": Story(3, "plain", "12|3, 1|2|3, local 3, 12|3, 123", "3 wins"),
    "repair under forced quorum": Story(
        3, "plain", "12|3, 1|2|3, force 3, save 3, 12|3, 123", "3 wins"),
    "replace dead nodes": Story(
        3, "plain", "1|2|3, force 1, voters 1 100, empty 2, empty 3, 123, voters 1 111, 1|23, "
        "save 2, force 1, save 1, beat 1 9, reboot 1, 123",
        "2 wins, fork 1"),
    "raised votes": Story(
        3, "plain", "12|3, save 1, beat 1 9, force 3, voters 3 113, 123", "1 wins, out 3"),
    "raised votes, then a save": Story(
        3, "plain", "12|3, save 1, beat 1 9, force 3, voters 3 113, save 3, 123", "1 wins, out 3"),
    "week alone": Story(2, "plain", f"{WEEK}, 12", "2 wins"),
    "week alone, reboot": Story(2, "plain", f"{WEEK}, reboot 2, 12", "2 wins"),
    "peer's daemon starts first": Story(
        2, "plain", f"{WEEK}, reboot 2, stop 2, 12, lock 1, start 2", "2 wins"),
    "peer boots first": Story(2, "device", "1|2*, save 2, beat 2 99, 1*|2, beat 1 1, 12", "2 wins"),
    "stale daemon starts first": Story(
        3, "plain", "12|3, save 1, 1|2|3, stop 1, stop 2, 123, lock 3, start 1", "1 wins"),
    "in turns": Story(2, "device", "1*|2, save 1, beat 1 9, 1|2*, lock 2, 12", "2 wins, fork 1"),
    "in turns, idle": Story(2, "device", "1*|2, save 1, 1|2*, beat 2 2, 12", "2 wins, fork 1"),
    "two_node split": Story(2, "two_node", "1|2, save 1, save 2, beat 2 1, 12", "2 wins, fork 1"),
    "lms": Story(3, "device", "12|3*, lock 3, save 3, 123", "3 wins"),
    "lms, local edit": Story(
        3, "device", "1|2|3*, lock 3, local 1, 12|3*, 123", "3 wins, fork 1, fork 2"),
    "tie breaker": Story(2, "device", "1*|2, save 1, local 2, local 2, 12", "1 wins, fork 2"),
    "emptied majority": Story(
        3, "plain", "save 1, 1|2|3, empty 1, empty 2, 12|3, save 1, beat 1 9, 123",
        "3 wins, fork 1, fork 2"),
    "lost lineage": Story(
        3, "plain", "12|3, save 1, force 3, beat 3 9, forget 3, 1|2|3, 123", "1 wins, fork 3"),
    "lost lineage, running": Story(2, "plain", f"{WEEK}, forget 2, lock 2, 12", "2 wins, out 1"),
    "emptied sole voter": Story(3, "plain", "1|23, voters 2 010, 1|2|3, empty 2, 12|3", "1 wins"),
    "old config.db": Story(3, "plain", "save 1, 12|3, restore 3 1, 123", "1 wins"),
    "old copy votes": Story(3, "plain", "12|3, save 1, 1|2|3, restore 1 1, 13|2, 123", "2 wins"),
    "survivor's config.db": Story(2, "plain", f"{WEEK}, restore 2 2, 12", "2 wins"),
    "lone daemon": Story(
        3, "plain", "stop 1, stop 2, save 3, 12|3, reboot 3, start 1, start 2, beat 1 9, 123",
        "1 wins, fork 3"),
    "authority": Story(3, "plain", "12|3, save 1, choose 3, 123", "3 wins, fork 1, fork 2"),
    "outage, then a minute": Story(
        3, "plain", "12|3, force 3, save 3, beat 3 9, 1|2|3, 12|3, minute 1, 123",
        "1 wins, fork 3"),
    "returning nodes idle": Story(3, "plain", f"{BACK}, minute 1, beat 1 9, 123", "3 wins"),
    "returning nodes save": Story(3, "plain", f"{BACK}, save 1, 123", "3 wins, out 1, out 2"),
    "both sides hold locks": Story(3, "plain", f"{BACK}, beat 3 9, lock 1, 123", "1 wins"),
    "the survivor's locks expire": Story(
        3, "plain", f"{BACK}, minute 3, beat 3 9, minute 1, 123", "1 wins"),
    "stale peer idles": Story(2, "device", "1|2*, save 2, beat 2 99, 1*|2, minute 1, 12", "2 wins"),
    "stale peer holds locks": Story(
        2, "device", "1|2*, save 2, beat 2 99, 1*|2, lock 1, 12", "1 wins, fork 2"),
    "stale peer saves": Story(
        2, "device", "1|2*, save 2, beat 2 99, 1*|2, save 1, 12", "1 wins, fork 2"),
    "stale peer, forced third node": Story(
        3, "device", "1|2|3*, save 3, beat 3 99, 1*|2|3, minute 1, force 2, save 2, 123",
        "3 wins, fork 2"),
    "majority lacks an unacknowledged change": Story(
        5, "plain", "1234|5, save 1, tail 4, 123|4|5, minute 1, beat 1 9, force 5, save 5, 12345",
        "1 wins, fork 4, fork 5"),
    "stale side is continued": Story(
        5, "device", "12|345*, save 3, 12*|345, save 1, 1*|2|345, save 1, beat 1 9, 1|2*|345, "
        "minute 2, stop 3, 123*|45, start 3", "1 wins, out 3"),
    "late QDevice vote": Story(
        3, "device", "12|3*, 12*|3, save 1, 1|2|3, local 3, local 3, 123", "1 wins, fork 3"),
    "promise without a seal": Story(3, "device", "12|3*, save 3, 1|2|3, 123", "3 wins"),
    "peer boots first, repair": Story(
        2, "device", "1|2, local 2, local 2, 1*|2, reboot 1, beat 1 1, 12", "2 wins"),
}

CLAUSES = {
    "missing evidence is a fork": "emptied majority",
    "protection": "stale survivor reboots before they meet",
    "containment": "repair in local mode",
    "inheritance": "rank passes on",
    "promise needed to vote": "emptied majority",
    "copies lose rank": "old copy votes",
    "a rejoin drops the promise": "rejoin hides voters",
    "promise per founding": "emptied sole voter",
    "foundings differ": "raised votes",
    "new founding": "replace dead nodes",
    "serving": "survivor",
    "real beats forced": "outage, then a minute",
    "serving needs use": "peer boots first, repair",
    "serving needs own votes": "peer's daemon starts first",
    "emptied stores do not serve": "emptied majority",
    "restart": "survivor restarts",
    "staying out": "stale survivor",
    "waiting": "stale survivor restarts",
    "waiting lasts": "excluded nodes are cut off",
    "the awaited state wins": "excluded nodes reboot",
    "safe before version": "local minority",
    "version": "week alone, reboot",
    "sealing needs quorum": "lms, local edit",
    "gaining quorum seals": "late QDevice vote",
    "locks before quorum": "returning nodes idle",
    "continuing": "stale peer idles",
    "continuing needs real quorum": "outage, then a minute",
    "the winner keeps lent serving": "stale side is continued",
    "locks are not lent": "stale peer holds locks",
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
    served = max((node for node in after.nodes if node.group), default=None,
                 key=lambda node: (node.quorum, len(node.ring)))
    winners = [i for i, node in enumerate(before.nodes)
               if served and (node.data, node.version) == (served.data, served.version)]
    return ", ".join([f"{i + 1} wins" for i in winners[:1]] + [f"fork {i + 1}" for i in forks]
                     + [f"out {i + 1}" for i, node in enumerate(after.nodes) if node.waits])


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
