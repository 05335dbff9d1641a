# SPDX-License-Identifier: Apache-2.0
"""What `history` and `undo` must make of each recorded operation, wherever they run."""
import json

from harness import recordings, replay

# The operations that files alone cannot reverse, with a part of the reason.
REFUSED = {
    "qm-create": "would stay behind; use qm destroy 100",
    "web-guest-add-disk": "guest 100 had other volumes or sizes before it",
    "qm-snapshot": "guest 100 had other snapshots before it",
    "web-guest-rollback": "disks of guest 100 were rolled back too",
    "web-guest-delete-snapshot": "guest 100 had other snapshots before it",
    "qm-clone": "would stay behind; use qm destroy 101",
    "qm-destroy": "disks of guest 101 were deleted with it",
    "qm-migrate-online": "on n2: qm migrate 100 n1 --online",
    "web-guest-migrate-offline": "on n2: qm migrate 102 n1",
    "pct-create": "would stay behind; use pct destroy 200",
    "web-sdn-apply": "records the running system",
    "qm-disk-rescan": "had other volumes or sizes before it",
    "web-unused-disk-delete": "guest 100 had other volumes or sizes before it",
    "qm-import-disks": "guest 100 had other volumes or sizes before it",
    "web-container-clone": "would stay behind; use pct destroy 202",
}
# Without its mark, nothing shows that the task of this guest without volumes was a backup.
REFUSED_IF_MARKED = {"vzdump-vm": "the task vzdump may have changed more"}
# These write only HA status, or leave every file as it was.
WITHOUT_EDIT = {"qm-start", "vzdump-container", "boot", "ha-heartbeats"}


def output_of(done):
    return done.stdout + (done.stderr or "")


def listed_edits(run):
    """The entries of the newest edits, with one list for each edit."""
    done = run("history", "--json", "-n", "3")
    assert done.returncode == 0, output_of(done)
    edits = {}
    for entry in json.loads(done.stdout)["edits"]:
        edits.setdefault(entry["sequence"], []).append(entry)
    return edits


def check_is_one_edit(recording, before, after):
    """`before` and `after` come from listed_edits(). Returns the edit's entries."""
    new = [entries for sequence, entries in after.items() if sequence > max(before, default=0)]
    if recording.name in WITHOUT_EDIT:
        assert not new, recording.name
        return []
    assert len(new) == 1, f"{recording.name}: {new}"
    paths = {entry[key] for entry in new[0] for key in ("path", "moved_from") if key in entry}
    assert paths == recordings.differences(recording.before, recording.after).keys(), recording.name
    return new[0]


def check_undo(recording, entries, run, *options):
    """Returns whether the edit was undone. An uncertain one is undone by choosing it."""
    done = run("undo", entries[0]["path"], *options)
    if "choose one" in output_of(done):
        assert entries[0]["inferred"] and done.returncode == 1, recording.name
        done = run("undo", "--edit", str(entries[0]["version"]), *options)
    said = output_of(done)
    refused = REFUSED if entries[0]["inferred"] else REFUSED | REFUSED_IF_MARKED
    if recording.name in refused:
        assert refused[recording.name] in said, f"{recording.name}: {said}"
        assert done.returncode == 1 or "would refuse" in said, f"{recording.name}: {said}"
        return False
    assert done.returncode == 0 and "--force" not in said, f"{recording.name}: {said}"
    return True


def check_all(mount, run, settle=lambda: None, pid_namespace=None, location=recordings.LOCATION,
              ipc_service=None):
    """Replays each recording on `mount`, and undoes it with `run`, which may be another node's
    cfsgate. Returns the entries of each edit by name."""
    edits = {}
    with replay.Player(mount, pid_namespace, ipc_service) as player:
        for recording in recordings.series(location).values():
            replay.prepare(mount, recording.before)
            settle()
            before = listed_edits(run)
            player.play(recording)
            settle()
            entries = check_is_one_edit(recording, before, listed_edits(run))
            edits[recording.name] = entries
            if not entries:
                continue
            is_undone = check_undo(recording, entries, run)
            settle()
            state = recording.before if is_undone else recording.after
            assert replay.differences(mount, state) == {}, recording.name
    return edits
