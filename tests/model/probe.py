# SPDX-License-Identifier: Apache-2.0
"""Compares each decision of the model with that of the daemon's rules, through winner_probe.cc.

A request is a list of members. A list is its length, followed by its entries.

  member    node, version, time, lineage, 0 or 1 and a rank, promise, activity, voters
  lineage   authority, emptied, a list of (epoch ID, by a majority, digest before it), digest
  rank      founding, number, sealed version, protected change, voters
  activity  locks, running, a list of witnesses

The response is: winner | forks | inherited rank | next rank | version | activity.
"""
import subprocess

from .checks import check
from .rules import NO_CHANGE, Rules, configuration, is_emptied, newest

NEW_FOUNDING = 9999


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

    def digest(self, data):
        return self.id_of(("digest", *configuration(data)))

    def member(self, i, claim, is_newest):
        unrecorded = len(claim.data) - len(claim.lineage)
        epochs = [(self.id_of(change), int(change.by_majority),
                   self.digest(claim.data[:unrecorded + at]) if at else 0)
                  for at, change in enumerate(claim.lineage)]
        activity = claim.activity
        return [i + 1, claim.version + 1, int(is_newest), claim.authority,
                int(is_emptied(claim._replace(rank=None))), *listed(epochs),
                self.digest(claim.data), int(bool(claim.rank)),
                *self.rank(claim.rank, claim.lineage), self.id_of(claim.promise.founding),
                claim.promise.number, int(activity.locks), int(activity.running),
                *listed([[j + 1] for j in activity.witnesses]), len(claim.voters), *claim.voters]

    def response(self, claims, decision):
        lineage, new = claims[decision.winner].lineage, decision.next_rank
        next_rank = self.rank(new and new._replace(protected=NO_CHANGE), lineage)
        if new and not (decision.rank and decision.rank.founding == new.founding):
            next_rank[0] = NEW_FOUNDING
        activity = decision.activity
        return [[decision.winner + 1], [i + 1 for i in decision.uncontained],
                self.rank(decision.rank, lineage), next_rank, [decision.version + 1],
                [int(activity.locks), int(activity.running),
                 *(i + 1 for i in sorted(activity.witnesses))]]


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
        """The time breaks a tie, so each member with the highest version gets the newest once."""
        for first in newest(claims):
            encoder = Encoder()
            response = self.ask(listed([encoder.member(i, claim, i == first)
                                        for i, claim in sorted(claims.items())]))
            winner = response[0][0] - 1
            check(winner in self.choose(claims, first),
                  f"the daemon's rules differ: node {winner + 1} wins")
            expected = encoder.response(claims, self.follow(first, winner, claims))
            check(response == expected, f"the daemon's rules differ: {response}, not {expected}")
        return super().decide(claims)
