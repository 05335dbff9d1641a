# SPDX-License-Identifier: Apache-2.0
"""Everything that the fault test accepts despite a promise, and the limit that each case rests on.

A check reports every broken promise as a Finding. The finding fails the test unless it names a row
of Excuse, and each run prints how often each row applied. A wrong result that no accepted limit
explains is a defect of cfsgate, and gets no row.
"""
import enum
import typing

SPLIT_BRAIN = ("Saves become a fork after forced quorum, two_node, local mode, a QDevice's "
               "deciding vote, or a restored or rolled-back store")
LONE_DAEMON = ("The saves of a lone daemon can become a fork if it dies, or if another daemon is "
               "more than 10 s late")
IN_FLIGHT = "EIO for a write in flight on a node that is cut off or must catch up"
REJOIN = "EBUSY for sed -i and cp across a rejoin; ESTALE for a write into a replaced file"
IN_PLACE = "A torn read during an overwrite in place; an empty file during a slow redirection"
HANDOVER = ("The documented limits of a handover: a stop unmounts, and requests in flight fail "
            "before Linux 6.9")
CROSSING = "A write that crosses its file's replacement fails with EIO, and changes the new file"
NFS = "NFSv3 has no open or close, and retransmits calls"


class Excuse(enum.Enum):
    """Each row has the case that is accepted, and its limit."""
    # In these four cases, each side also has its own locks and its own order of saves.
    FORCED_QUORUM = "two states after forced quorum", SPLIT_BRAIN
    QDEVICE_VOTE = "two states after a QDevice's deciding vote", SPLIT_BRAIN
    LONE_DAEMON_DIED = "two states after a lone daemon lost power", LONE_DAEMON
    LATE_DAEMON = "two states after a daemon was away for over 10 s", LONE_DAEMON

    UNKNOWN_OUTCOME = "EIO on a node that was cut off or had to catch up", IN_FLIGHT
    UNACKNOWLEDGED = "an unacknowledged save was read and then discarded, or forked", IN_FLIGHT
    OUTDATED_INPUT = "EBUSY for an overwrite of a file that was read before a rejoin", REJOIN
    REPLACED_FILE = "ESTALE for a write into a file that a state sync replaced", REJOIN
    CROSSED_WRITE = "a write that did not succeed landed in its file's replacement", CROSSING
    TORN_READ = "a read during an overwrite in place was cut or padded", IN_PLACE
    SLOW_OVERWRITE = "a file was empty during a slow overwrite in place", IN_PLACE
    UNFINISHED_OVERWRITE = "a file was empty because its overwrite in place failed", IN_PLACE
    UNMOUNTED = "a call or an open file failed because the service was stopped", HANDOVER
    OLD_KERNEL = "EIO for a request in flight before Linux 6.9", HANDOVER
    NFS_RETRANSMISSION = "a retransmitted NFS call found its own or a later effect", NFS
    LOCK_RELEASED_TWICE = "a retransmitted NFS RMDIR removed the next holder's lock", NFS
    NFS_WAIT = "an NFS call waited beyond the deadline", NFS

    def __init__(self, case, limit):
        self.case, self.limit = case, limit


class Finding(typing.NamedTuple):
    promise: str  # how it was broken
    evidence: object
    excuse: Excuse | None = None

    def __str__(self):
        return f"{self.promise}: {self.evidence}"
