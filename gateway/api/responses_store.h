// SPDX-License-Identifier: Apache-2.0
// The store's part of the status response. responses.h describes the conventions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/fields.h"

namespace cfsgate::responses {

enum class Durability : std::uint8_t { Unknown, Durable, Relaxed };

constexpr std::string_view identifier(Durability durability) {
    switch (durability) {
        case Durability::Unknown: return "unknown";
        case Durability::Durable: return "durable";
        case Durability::Relaxed: return "relaxed";
    }
    return {};
}

struct Histogram {
    std::vector<std::uint64_t> counts;  ///< one for each of kDurationBounds, and one for the rest
    double seconds = 0;                 ///< the sum

    CFSGATE_FIELDS(counts, seconds);
};

struct Tree {
    std::uint64_t version = 0;
    std::uint64_t entries = 0;
    std::uint64_t entries_max = 0;
    std::uint64_t bytes = 0;
    std::uint64_t bytes_max = 0;
    std::optional<std::string> checksum;  ///< only on request

    /// The share of the nearer limit, entries or bytes.
    std::uint64_t percent_full() const {
        return std::max(entries_max == 0 ? 0 : entries * 100 / entries_max,
                        bytes_max == 0 ? 0 : bytes * 100 / bytes_max);
    }

    CFSGATE_FIELDS(version, entries, entries_max, bytes, bytes_max, if_set(checksum));
};

struct Journal {
    std::uint64_t appended = 0;
    std::uint64_t synced = 0;
    std::uint64_t in_tree = 0;
    std::uint64_t segments = 0;
    std::uint64_t bytes = 0;
    std::optional<Histogram> flushes;

    CFSGATE_FIELDS(appended, synced, in_tree, segments, bytes, flushes);
};

/// The read transaction that keeps old pages of tree.mdb in use.
struct OldestReader {
    std::int64_t age_ms = 0;
    std::string purpose;

    CFSGATE_FIELDS(age_ms, purpose);
};

struct Store {
    std::string directory;
    Durability durability = Durability::Unknown;
    std::string start;                        ///< how the store was opened, for display
    std::optional<std::string> failure;       ///< set while the store refuses all changes
    std::optional<std::string> trouble;       ///< set if the last change could not be stored
    std::optional<std::uint64_t> free_bytes;  ///< in `directory`; empty: unknown
    std::optional<std::uint64_t> capacity_bytes;
    std::optional<OldestReader> oldest_reader;
    Journal journal;

    CFSGATE_FIELDS(as(directory, "state"), durability, start, failure, trouble, free_bytes,
                   capacity_bytes, oldest_reader, journal);
};

struct ConfigDb {
    std::optional<std::int64_t> written;
    std::optional<std::string> failure;  ///< set while config.db is out of date
    bool edited = false;                 ///< it has edits that the next start merges
    /// Why the edits that this start found are not applied yet, for display.
    std::optional<std::string> unmerged;

    CFSGATE_FIELDS(written, failure, edited, unmerged);
};

/// Data was replaced or set aside, and the administrator has not acknowledged it yet.
struct Notice {
    std::string id;
    std::string kind;
    std::int64_t time = 0;
    std::string location;  ///< a path, or "@" and a snapshot name; empty if there is no data
    std::string message;   ///< for display

    CFSGATE_FIELDS(id, kind, time, location, message);
};

/// The last successful backup job.
struct Backup {
    std::int64_t time = 0;

    CFSGATE_FIELDS(time);
};

struct MassRemoval {
    std::int64_t time = 0;
    std::uint64_t removed = 0;
    std::string path;                     ///< the common parent; empty for the root
    std::optional<std::string> snapshot;  ///< the tree before the removal

    CFSGATE_FIELDS(time, removed, path, snapshot);
};

struct Restore {
    bool running = false;
    std::uint64_t done = 0;
    std::uint64_t total = 0;

    CFSGATE_FIELDS(running, done, total);
};

struct Certificate {
    std::string path;
    std::int64_t end = 0;

    CFSGATE_FIELDS(path, end);
};

}  // namespace cfsgate::responses
