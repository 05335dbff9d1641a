// SPDX-License-Identifier: Apache-2.0
// The responses about backups, snapshots, purges and the daemon's other data, in the style of
// responses.h. A `body` is not part of the JSON: its bytes follow the response's line.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "gateway/api/responses_changes.h"
#include "store/base/fields.h"
#include "store/recovery/finding.h"

namespace cfsgate::responses {

// --- Copies of the tree ---

struct BackedUp {
    std::string node;
    std::string cluster;
    std::string program;
    std::uint32_t time = 0;
    std::uint64_t version = 0;
    std::uint64_t entries = 0;
    std::uint64_t bytes = 0;
    std::optional<std::string> file = {};
    std::optional<std::string> body = {};  ///< the backup, unless it was written to `file`

    CFSGATE_FIELDS(node, cluster, program, time, version, entries, bytes, if_set(file));
};

struct Exported {
    std::uint64_t version = 0;
    std::uint64_t entries = 0;

    CFSGATE_FIELDS(version, entries);
};

struct CheckedOut {
    Position position;
    std::vector<std::uint64_t> purged = {};  ///< the inodes without content
    std::optional<std::string> body = {};    ///< the state in the format of a backup

    CFSGATE_FIELDS(position, purged);
};

// --- Snapshots and purges ---

struct Snapshot {
    std::string name;
    std::string kind;
    std::uint64_t sequence = 0;
    std::uint64_t bytes = 0;
    std::int64_t written = 0;
    /// Both are empty if its header is unreadable.
    std::optional<std::uint64_t> version = {};
    std::optional<std::uint64_t> entries = {};

    CFSGATE_FIELDS(name, kind, sequence, bytes, written, version, entries);
};

struct Snapshots {
    std::vector<Snapshot> snapshots;

    CFSGATE_FIELDS(snapshots);
};

struct CreatedSnapshot {
    std::string name;

    CFSGATE_FIELDS(name);
};

/// Content that a purge has spared, because it awaits a merge.
struct UnmergedFile {
    std::string path;
    std::string snapshot;

    CFSGATE_FIELDS(path, snapshot);
};

struct PurgedNodes {
    std::vector<std::string> asked;
    std::vector<std::string> missed;
    std::optional<std::vector<std::string>> unmerged;

    CFSGATE_FIELDS(asked, missed, if_set(unmerged));
};

/// The first members are those of store::PurgeReport.
struct Purged {
    std::uint64_t records = 0;
    std::vector<std::string> snapshots;
    std::vector<std::string> saves;
    std::vector<std::string> still_there;
    std::vector<std::string> unreadable;
    std::vector<UnmergedFile> unmerged = {};
    bool config_db = false;                    ///< a config.db was not purged
    std::vector<std::string> not_purged = {};  ///< other entries of the state directory
    std::optional<PurgedNodes> nodes = {};

    CFSGATE_FIELDS(records, snapshots, saves, still_there, unreadable, unmerged, config_db,
                   not_purged, if_set(nodes));
};

// --- Diagnostics ---

struct Checked {
    std::string scope;  ///< "tree", or "directory" if `cfsgate` has checked a stopped store
    std::uint64_t entries = 0;
    std::uint64_t bytes = 0;
    std::uint64_t version = 0;
    std::string checksum;
    std::vector<store::Finding> findings = {};
    std::vector<store::Finding> notes = {};  ///< they need no repair of the store

    CFSGATE_FIELDS(scope, entries, bytes, version, checksum, findings, notes);
};

struct Metrics {
    std::string text;

    CFSGATE_FIELDS(text);
};

// --- The cluster ---

struct QuorumForced {
    std::optional<std::string> snapshot;  ///< missing if the request has ended forced quorum

    CFSGATE_FIELDS(if_set(snapshot));
};

struct Value {
    std::string node;
    std::string key;
    std::uint32_t version = 0;
    std::string value;

    CFSGATE_FIELDS(node, key, version, value);
};

struct Values {
    std::vector<Value> values;

    CFSGATE_FIELDS(values);
};

/// With the keys of .clusterlog.
struct LogMessage {
    std::uint64_t uid = 0;  ///< counts the messages of its node
    std::int64_t time = 0;
    std::int64_t pri = 0;
    std::int64_t pid = 0;
    std::string tag;
    std::string node;
    std::string user;
    std::string msg;

    CFSGATE_FIELDS(uid, time, pri, pid, tag, node, user, msg);
};

struct ClusterLog {
    std::vector<LogMessage> entries;  ///< newest first

    CFSGATE_FIELDS(entries);
};

}  // namespace cfsgate::responses
