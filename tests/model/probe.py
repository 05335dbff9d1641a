# SPDX-License-Identifier: Apache-2.0
"""Compares each decision of the model with that of the daemon's rules, through winner_probe.cc.

A request is a list of members. A list is its length, followed by its entries.

  member    node, version, time, lineage, 0 or 1 and a rank, promise, serving, voters,
            a list of the nodes that it waits for
  lineage   authority, emptied, a list of (epoch ID, basis)
  rank      founding, number, sealed version, protected change, voters

The response is: winner | staying out | forks | inherited rank | next rank | serving.
"""
import subprocess

from .checks import check
from .rules import FORCED, NO_CHANGE, NONE, REAL, Rules, is_emptied

NEW_FOUNDING = 9999
SERVING_BASIS = {NONE: 0, FORCED: 2, REAL: 3}  # replication::Basis
CHANGE_BASIS = {**SERVING_BASIS, NONE: 1}


def listed(entries):
    return [len(entries), *(number for entry in entries for number in entry)]


class Encoder:
    """Gives the changes and foundings of one sync their IDs."""

    def __init__(self):
        self.ids = {}

    def id_of(self, thing):
        return self.ids.setdefault(thing, len(self.ids) + 1)

    def rank(self, rank, lineage):
        if not rank:
            return []
        return [self.id_of(rank.founding), rank.number, rank.sealed,
                (NO_CHANGE, *lineage).index(rank.protected), len(rank.voters), *rank.voters]

    def member(self, i, claim, is_newest):
        epochs = [(self.id_of(change), CHANGE_BASIS[change.basis]) for change in claim.lineage]
        return [i + 1, claim.version + 1, int(is_newest), claim.authority,
                int(is_emptied(claim._replace(rank=None))), *listed(epochs),
                int(bool(claim.rank)), *self.rank(claim.rank, claim.lineage),
                self.id_of(claim.promise.founding), claim.promise.number,
                SERVING_BASIS[claim.serving.quorum], int(claim.serving.locks),
                len(claim.voters), *claim.voters, *listed([[j + 1] for j in claim.waits])]

    def response(self, claims, decision):
        lineage, new = claims[decision.winner].lineage, decision.next_rank
        next_rank = self.rank(new and new._replace(protected=NO_CHANGE), lineage)
        if new and not (decision.rank and decision.rank.founding == new.founding):
            next_rank[0] = NEW_FOUNDING
        return [[decision.winner + 1], [i + 1 for i in sorted(set(claims) - decision.group)],
                [i + 1 for i in decision.uncontained], self.rank(decision.rank, lineage), next_rank,
                [SERVING_BASIS[decision.serving.quorum], int(decision.serving.locks)]]


class ComparedRules(Rules):
    """Raises a Violation if the program decides differently. It runs until this process ends."""

    def __init__(self, program):
        super().__init__()
        self.probe = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                      text=True, bufsize=1)

    def ask(self, numbers):
        print(*numbers, file=self.probe.stdin)
        line = self.probe.stdout.readline()
        if not line:
            raise ChildProcessError(f"winner_probe exited with code {self.probe.wait()}")
        return [[int(word) for word in field.split()] for field in line.split("|")]

    def decide(self, claims):
        """The time breaks a tie, so each member must win with the newest one iff it can win."""
        strongest = self.strongest(claims)
        for newest in claims:
            encoder = Encoder()
            response = self.ask(listed([encoder.member(i, claim, i == newest)
                                        for i, claim in sorted(claims.items())]))
            winner = response[0][0] - 1
            check(winner == newest if newest in strongest else winner in strongest,
                  f"the daemon's rules differ: node {winner + 1} wins")
            expected = encoder.response(claims, self.follow(winner, claims))
            check(response == expected, f"the daemon's rules differ: {response}, not {expected}")
        return super().decide(claims)
