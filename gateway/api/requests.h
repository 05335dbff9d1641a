// SPDX-License-Identifier: Apache-2.0
// The requests of the control socket, for both ends of it: `cfsgate` fills in such a struct, and the
// daemon gets it back. So the name of a field is written once. docs/reference/api.md has them for others.
// `Response` is what the daemon returns: void if it only reports success.
//
// A missing field has the value that it has here, except that a string is required unless it is
// optional. A new field must be an optional, a boolean or a list; see request_codec.h.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "gateway/api/request_codec.h"
#include "gateway/api/responses_files.h"
#include "gateway/api/responses_maintenance.h"
#include "store/base/fields.h"

namespace cfsgate::requests {

struct Status {
    using Response = responses::Status;
    static constexpr const char* kCommand = "status";
    bool checksum = false;

    CFSGATE_FIELDS(checksum);
};

struct NoFields {
    static void fields(auto&, auto&&) {}
};
struct Check : NoFields {
    using Response = responses::Checked;
    static constexpr const char* kCommand = "check";
};
struct Metrics : NoFields {
    using Response = responses::Metrics;
    static constexpr const char* kCommand = "metrics";
};
struct NfsClients : NoFields {
    using Response = responses::NfsClients;
    static constexpr const char* kCommand = "nfs-clients";
};
struct Snapshot : NoFields {
    using Response = void;
    static constexpr const char* kCommand = "snapshot";
};
struct SnapshotList : NoFields {
    using Response = responses::Snapshots;
    static constexpr const char* kCommand = "snapshot-list";
};
struct Sync : NoFields {
    using Response = void;
    static constexpr const char* kCommand = "sync";
};
struct Tree : NoFields {
    using Response = responses::BackedUp;
    static constexpr const char* kCommand = "tree";
};
struct Verify : NoFields {
    using Response = void;
    static constexpr const char* kCommand = "verify";
};

// --- Files that the daemon writes. Paths are absolute. `cfsgate` uses Tree instead ---

struct Backup {
    using Response = responses::BackedUp;
    static constexpr const char* kCommand = "backup";
    std::string file;
    std::optional<std::string> temporary = {};  ///< in the directory of `file`
    bool force = false;                         ///< replace an existing `file`

    CFSGATE_FIELDS(file, temporary, force);
};
struct Export {
    using Response = responses::Exported;
    static constexpr const char* kCommand = "export";
    std::string file;

    CFSGATE_FIELDS(file);
};

// --- The tree as it is ---

struct Get {
    using Response = responses::Content;
    static constexpr const char* kCommand = "get";
    std::string path;

    CFSGATE_FIELDS(path);
};
/// A stored entry with its content or names, all of one version. A missing one is no error.
struct Fetch {
    using Response = responses::Fetched;
    static constexpr const char* kCommand = "fetch";
    std::string path;

    CFSGATE_FIELDS(path);
};
struct Ls {
    using Response = responses::Listing;
    static constexpr const char* kCommand = "ls";
    std::string path;
    std::uint64_t from = 0;  ///< leaves out so many of the first entries, by name
    std::uint64_t count = std::numeric_limits<std::uint64_t>::max();

    CFSGATE_FIELDS(path, from, count);
};
/// Names and contents, but nothing private. Without regard to the case of ASCII letters.
struct Search {
    using Response = responses::Matches;
    static constexpr const char* kCommand = "search";
    static constexpr std::uint64_t kCountMax = 1000;
    std::string text;
    std::optional<std::string> path = {};  ///< without it everywhere
    std::optional<std::string> at = {};    ///< a position in the past; without it as it is now
    std::uint64_t count = 200;

    CFSGATE_FIELDS(text, path, at, count);
};
struct FileChange {
    using Response = void;
    std::string path;
    /// The SHA-256 in hex that the file must have; empty if it must be missing. With it, the change
    /// is a step of the change-set engine. Daemons before 0.3.0 ignore it.
    std::optional<std::string> expected = {};
    bool locked = false;  ///< the caller holds the file's cluster lock
};
struct Put : FileChange {
    static constexpr const char* kCommand = "put";
    std::string data;  ///< in base64

    CFSGATE_FIELDS(path, data, expected, locked);
};
struct Rm : FileChange {
    static constexpr const char* kCommand = "rm";

    CFSGATE_FIELDS(path, expected, locked);
};
struct Mkdir {
    using Response = void;
    static constexpr const char* kCommand = "mkdir";
    std::string path;

    CFSGATE_FIELDS(path);
};
struct Mv : FileChange {
    static constexpr const char* kCommand = "mv";
    std::string target;  ///< with `expected`, it must be missing

    CFSGATE_FIELDS(path, target, expected, locked);
};

// --- The past. Positions are as store::parse_position() reads them ---

struct Log {
    using Response = responses::Log;
    static constexpr const char* kCommand = "log";
    static constexpr std::uint64_t kCountMax = 1000;
    std::optional<std::string> path = {};  ///< without it everything
    std::uint32_t since = 0;               ///< seconds since 1970
    std::uint32_t until = std::numeric_limits<std::uint32_t>::max();
    std::uint64_t count = kCountMax;
    bool oldest_first = false;
    std::optional<std::uint64_t> from = {};  ///< the last record of the page before

    CFSGATE_FIELDS(path, since, until, count, oldest_first, from);
};
/// Answers as soon as there is a change, or after `wait_ms` without one. Its cursor is the next one's
/// `since`. Without `since` it answers at once, with the cursor of the present.
struct Watch {
    using Response = responses::Feed;
    static constexpr const char* kCommand = "watch";
    static constexpr std::uint64_t kCountMax = 10000;
    static constexpr std::uint64_t kWaitMsMax = 30000;
    std::vector<std::string> paths = {};  ///< none: everything
    std::optional<std::string> since = {};
    std::uint64_t count = 1000;
    std::uint64_t wait_ms = kWaitMsMax;

    CFSGATE_FIELDS(paths, since, count, wait_ms);
};
struct Show {
    using Response = responses::Shown;
    static constexpr const char* kCommand = "show";
    std::string path;
    std::string at;
    bool hide_private = false;  ///< without the content of a private file
    bool change = false;  ///< also the change that made it so, which is searched in the whole past
    std::uint64_t from = 0;  ///< as for Ls
    std::uint64_t count = std::numeric_limits<std::uint64_t>::max();

    CFSGATE_FIELDS(path, at, hide_private, change, from, count);
};
struct Diff {
    using Response = responses::Differences;
    static constexpr const char* kCommand = "diff";
    std::string path;
    std::string at;
    std::optional<std::string> other_path = {};  ///< without it the same
    std::optional<std::string> other_at = {};    ///< without it as it is now
    bool names = false;                          ///< no contents

    CFSGATE_FIELDS(path, at, other_path, other_at, names);
};
/// Edits, newest first.
struct History {
    using Response = responses::Edits;
    static constexpr const char* kCommand = "history";
    static constexpr std::uint64_t kCountMax = 1000;
    std::optional<std::string> path = {};  ///< without it everything
    std::optional<std::uint32_t> guest = {};
    std::uint32_t since = 0;  ///< seconds since 1970
    std::uint32_t until = std::numeric_limits<std::uint32_t>::max();
    std::uint64_t after = 0;  ///< journal records, both excluded
    std::uint64_t before = std::numeric_limits<std::uint64_t>::max();
    std::uint64_t count = kCountMax;
    bool patch = false;             ///< with contents
    bool hide_credentials = false;  ///< omits their contents
    bool last = false;              ///< only the edit that an undo of `path` would revert

    CFSGATE_FIELDS(path, guest, since, until, after, before, count, patch, hide_credentials, last);
};
/// Edits once they have ended, oldest first. It waits and continues like Watch.
struct FollowEdits : Watch {
    using Response = responses::EditFeed;
    static constexpr const char* kCommand = "edits";
    bool patch = false;  ///< with the contents that may leave the host
    /// Reads only up to this journal record, and returns all edits in order, ended or not.
    std::optional<std::uint64_t> until = {};

    CFSGATE_FIELDS(base(Watch), patch, until);
};
/// The files after a journal record, or in the first later state that history has.
struct SavedState {
    using Response = responses::SavedState;
    static constexpr const char* kCommand = "saved-state";
    static constexpr bool kReturnsPaths = true;
    std::uint64_t from = 0;
    bool raw = false;  ///< the contents follow the response as its body

    CFSGATE_FIELDS(from, raw);
};
/// The next changes of those files, oldest first.
struct Saves {
    using Response = responses::Saves;
    static constexpr const char* kCommand = "saves";
    static constexpr bool kReturnsPaths = true;
    std::uint64_t after = 0;  ///< a journal record
    bool raw = false;         ///< as for SavedState

    CFSGATE_FIELDS(after, raw);
};
struct Checkout {
    using Response = responses::CheckedOut;
    static constexpr const char* kCommand = "checkout";
    std::string at;

    CFSGATE_FIELDS(at);
};
struct Try {
    using Response = responses::Trial;
    static constexpr const char* kCommand = "try";
    std::vector<std::string> paths = {};
    std::uint32_t seconds = 0;

    CFSGATE_FIELDS(paths, seconds);
};
struct Confirm {
    using Response = responses::Trial;
    static constexpr const char* kCommand = "confirm";
    std::optional<std::string> node = {};  ///< that started the trial

    CFSGATE_FIELDS(node);
};
struct Rollback : Confirm {
    static constexpr const char* kCommand = "rollback";
};
/// A position, a time, a file or `undo`; a path or all.
struct Restore {
    using Response = responses::Restored;
    static constexpr const char* kCommand = "restore";
    std::optional<std::string> path = {};
    bool all = false;
    std::optional<std::string> at = {};
    std::optional<std::uint32_t> time = {};  ///< seconds since 1970
    bool dry_run = false;
    bool move_guests = false;
    bool credentials = false;
    bool force = false;
    std::optional<std::string> file = {};  ///< an unencrypted backup, by its absolute path
    std::vector<std::string> purged = {};  ///< files in `file` whose content is unknown
    /// With `reviewed`, the restore may affect only these guests: each `key` from a dry run.
    std::vector<std::string> guests = {};
    bool reviewed = false;
    bool undo = false;                        ///< reverses the last edit at or below `path`
    std::optional<std::uint64_t> edit = {};   ///< refuses the undo unless that edit has this record
    std::optional<std::uint32_t> guest = {};  ///< undoes its last edit instead
    std::optional<std::uint64_t> edit_version = {};  ///< undoes this edit instead
    std::optional<std::string> plan = {};            ///< refuses unless a dry run has returned this
    std::vector<std::string> allow = {};             ///< the names of the refusals to override

    CFSGATE_FIELDS(path, all, at, time, dry_run, move_guests, credentials, force, file, purged,
                   guests, reviewed, undo, edit, guest, edit_version, plan, allow);
};
struct Merge {
    using Response = std::optional<responses::Merged>;  ///< empty with `rejoin`
    static constexpr const char* kCommand = "merge";
    std::optional<std::string> fork = {};  ///< its ID; by default the oldest
    bool dry_run = false;
    bool discard = false;
    bool rejoin = false;  ///< give up a state with another cluster ID
    bool credentials = false;
    bool force = false;
    std::vector<std::string> take = {};
    std::vector<std::string> keep = {};
    std::vector<std::string> guests = {};  ///< with `reviewed`, as for Restore
    bool reviewed = false;
    std::optional<std::string> plan = {};
    std::vector<std::string> allow = {};

    CFSGATE_FIELDS(fork, dry_run, discard, rejoin, credentials, force, take, keep, guests, reviewed,
                   plan, allow);
};
struct SnapshotCreate {
    using Response = responses::CreatedSnapshot;
    static constexpr const char* kCommand = "snapshot-create";
    std::optional<std::string> name = {};

    CFSGATE_FIELDS(name);
};
struct SnapshotDelete {
    using Response = void;
    static constexpr const char* kCommand = "snapshot-delete";
    std::string name;

    CFSGATE_FIELDS(name);
};
struct HistoryPurge {
    using Response = responses::Purged;
    static constexpr const char* kCommand = "history-purge";
    std::string path;
    bool all_nodes = false;

    CFSGATE_FIELDS(path, all_nodes);
};

// --- The cluster ---

/// Quorum without the missing nodes.
struct ForceQuorum {
    using Response = responses::QuorumForced;
    static constexpr const char* kCommand = "force-quorum";
    std::uint64_t minutes = 0;  ///< 0: it ends now

    CFSGATE_FIELDS(minutes);
};

// --- What programs tell other nodes ---

struct Values {
    using Response = responses::Values;
    static constexpr const char* kCommand = "values";
    std::optional<std::string> node = {};
    std::optional<std::string> key = {};

    CFSGATE_FIELDS(node, key);
};
struct ClusterLog {
    using Response = responses::ClusterLog;
    static constexpr const char* kCommand = "clusterlog";
    static constexpr std::uint64_t kCountMax = 10000;
    std::uint64_t count = 50;
    std::optional<std::string> user = {};

    CFSGATE_FIELDS(count, user);
};

}  // namespace cfsgate::requests
