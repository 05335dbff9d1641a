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
#include "store/base/reading.h"
#include "store/files/notices.h"
#include "store/history/reports.h"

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

using Notice = store::Notice;
using MassRemoval = store::RemovalBurst;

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

struct Store {
    std::string directory;
    Durability durability = Durability::Unknown;
    std::string start;                        ///< how the store was opened, for display
    std::optional<std::string> failure;       ///< set while the store refuses all changes
    std::optional<std::string> trouble;       ///< set if the last change could not be stored
    std::optional<std::uint64_t> free_bytes;  ///< in `directory`; empty: unknown
    std::optional<std::uint64_t> capacity_bytes;
    std::optional<OldestReader> oldest_reader;
    store::JournalStatus journal;
    bool in_memory = false;  ///< `directory` is on tmpfs or ramfs, whatever `durability` asks for

    CFSGATE_FIELDS(as(directory, "state"), durability, start, failure, trouble, free_bytes,
                   capacity_bytes, oldest_reader, journal, in_memory);
};

struct ConfigDb {
    std::optional<std::int64_t> written;
    std::optional<std::string> failure;  ///< set while config.db is out of date
    bool edited = false;                 ///< it has edits that the next start merges
    /// Why the edits that this start found are not applied yet, for display.
    std::optional<std::string> unmerged;

    CFSGATE_FIELDS(written, failure, edited, unmerged);
};

/// The last successful backup job.
struct Backup {
    std::int64_t time = 0;

    CFSGATE_FIELDS(time);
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
