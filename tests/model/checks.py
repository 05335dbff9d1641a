# SPDX-License-Identifier: Apache-2.0
"""The properties that the rules must have. They read what the nodes really hold and do."""
from .rules import IDLE, REAL, Serving, further_changes, is_emptied


class Violation(Exception):
    pass


def check(condition, text):
    if not condition:
        raise Violation(text)


def check_replacements(world, present, decision, forks, busy):
    """`world` is the one before the sync, and `present` are the nodes that took part."""
    winner = world.nodes[decision.winner]
    was_awaited = any(decision.winner in world.nodes[i].waits for i in present)
    for i in present:
        node = world.nodes[i]
        is_replaced = i in decision.group
        lost = set(node.data) - set(winner.data)
        has_evidence = node.lineage == node.data and winner.lineage == winner.data
        check(not is_replaced or not lost or i in forks, "a change is lost silently")
        check(lost or not has_evidence or is_replaced and i not in forks,
              "a node that is only behind is reported")
        if is_replaced and node.authority == winner.authority:
            check(not any(change in lost & node.acked for change, _ in world.acked),
                  "an acknowledged change is displaced")
        if not is_replaced and busy == IDLE and not was_awaited:
            foundings = {world.nodes[j].rank.founding for j in present if world.nodes[j].rank}
            check(len(foundings) > 1, "a node stays out although no side is running")


def check_earlier_choice(world, present, decision, busy):
    """Under pmxcfs, the nodes that stay out would have the survivor's state by now."""
    winner = world.nodes[decision.winner]
    if busy != IDLE or not winner.waits:
        return
    for node in (world.nodes[i] for i in winner.waits & present):
        is_intact = node.rank and not node.waits and node.authority == winner.authority
        is_lacking = any(change in winner.acked and change not in node.data
                         for change, _ in world.acked)
        check(not (is_intact and is_lacking),
              "a node that stayed out displaces the state that it waited for")


def continued_service(nodes, winner):
    """How the winner's state really serves. It takes the place of any side that it continues."""
    if not winner.quorum:
        return IDLE
    continued = [node for node in nodes if not is_emptied(node) and any(
        change.basis == REAL for change in further_changes(winner.lineage, node.lineage))]
    return Serving(winner.busy.locks, max(node.busy.quorum for node in (winner, *continued)))


def check_running_side(nodes, busy):
    if not nodes[0].quorum or len({node.authority for node in nodes}) > 1:
        return
    for node in nodes:
        check(node.busy <= busy or is_emptied(node),
              "the running side loses its locks" if node.busy.locks
              else "a serving side loses to a weaker one")


def check_seal(world, authority, node, rank):
    check(all(change in node.data for change, key in world.acked
              if key == (authority, rank.founding)),
          "an established epoch lacks an acknowledged change")


def check_majority_is_regained(node, is_established):
    """For a member of a group that has quorum."""
    check(is_established or any(votes and i not in node.group
                                for i, votes in enumerate(node.voters)),
          "all voters are members, but no majority can ever acknowledge")
