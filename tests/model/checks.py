# SPDX-License-Identifier: Apache-2.0
"""The properties that the rules must have. They read what the nodes really hold and do."""
from .rules import beyond, configuration


class Violation(Exception):
    pass


def check(condition, text):
    if not condition:
        raise Violation(text)


def lacks(node, change):
    if change.undoes:
        return any(save.number == change.undoes for save in configuration(node.data))
    return change not in node.data and all(one.undoes != change.number for one in node.reverts)


def lost(node, winner):
    """What no longer holds if the winner's state replaces the node's."""
    return [change for change in (*configuration(node.data), *node.reverts)
            if lacks(winner, change)]


def has_lineage(node):
    return node.lineage == node.data


def check_reports(members, winner, forks):
    """comparison.py judges the loss of a revert that no lineage has."""
    for i, node in members.items():
        check(i in forks or not set(lost(node, winner)) & set(node.data),
              "a change is lost silently")
        ancestor = beyond(node.data, beyond(node.data, winner.data))
        check(i not in forks or configuration(node.data) != configuration(ancestor)
              or not has_lineage(node) or not has_lineage(winner),
              "a node that is only behind is reported")


def check_seal(world, authority, node, rank):
    check(not any(lacks(node, change) for change, key in world.acked
                  if key == (authority, rank.founding)),
          "an established epoch lacks an acknowledged change")


def check_majority_is_regained(node, is_established):
    """For a member of a group that has quorum."""
    check(is_established or any(votes and i not in node.group
                                for i, votes in enumerate(node.voters)),
          "all voters are members, but no majority can ever acknowledge")
