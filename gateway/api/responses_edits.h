// SPDX-License-Identifier: Apache-2.0
// The responses that list journal records and edits, in the style of responses.h. A member that an
// earlier daemon does not send is optional, so that `--json` does not invent a value for it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "gateway/api/responses.h"
#include "gateway/api/responses_author.h"
#include "store/base/fields.h"

namespace cfsgate::responses {

/// What a journal record and an edit have in common. Those of an edit describe its last change.
struct Occurrence {
    std::uint64_t sequence = 0;
    std::uint64_t version = 0;
    std::int64_t time = 0;
    std::string what = {};
    /// Both are missing in the differences of a state transfer that `watch` reports.
    std::optional<std::uint32_t> node = {};
    std::optional<std::string> node_name = {};
    std::optional<Author> by = {};

    CFSGATE_FIELDS(sequence, version, time, what, if_set(node), if_set(node_name), if_set(by));
};

/// A journal record, or an event of the change feed.
struct Record : Occurrence {
    std::optional<std::string> path = {};  ///< missing in a state transfer
    std::optional<std::string> target = {};
    std::optional<std::int64_t> mtime = {};
    /// Of a write.
    std::optional<std::uint64_t> offset = {};
    std::optional<std::uint64_t> bytes = {};
    std::optional<bool> truncate = {};
    /// Of a state transfer.
    std::optional<std::string> from = {};
    std::optional<std::uint64_t> removed = {};
    std::optional<std::uint64_t> entries = {};
    std::optional<std::string> unknown = {};  ///< for display: why its differences are missing
    std::optional<std::string> cursor = {};

    CFSGATE_FIELDS(base(Occurrence), if_set(path), if_set(target), if_set(mtime), if_set(offset),
                   if_set(bytes), if_set(truncate), if_set(from), if_set(removed), if_set(entries),
                   if_set(unknown), if_set(cursor));
};

/// Unreadable journal records. `first` is 0 if it is unknown.
struct RecordGap {
    std::uint64_t first = 0;
    std::uint64_t last = 0;

    friend bool operator==(const RecordGap&, const RecordGap&) = default;
    CFSGATE_FIELDS(first, last);
};

struct Log {
    std::vector<Record> records;
    std::vector<RecordGap> gaps;

    CFSGATE_FIELDS(records, gaps);
};

struct Feed {
    std::vector<Record> events;
    std::string cursor;
    bool more = false;

    CFSGATE_FIELDS(events, cursor, more);
};

/// A file or directory of some state.
struct StoredEntry {
    std::string kind;  ///< "file" or "directory"
    std::uint64_t size = 0;
    std::optional<bool> purged = {};
    std::optional<std::string> data = {};  ///< in base64

    /// Missing in the sides of an edit.
    std::optional<std::string> name = {};
    std::optional<std::uint32_t> mtime = {};
    std::optional<std::uint64_t> version = {};
    std::optional<std::uint64_t> inode = {};
    std::optional<std::uint32_t> writer = {};

    friend bool operator==(const StoredEntry&, const StoredEntry&) = default;
    CFSGATE_FIELDS(kind, size, if_set(purged), if_set(data), if_set(name), if_set(mtime),
                   if_set(version), if_set(inode), if_set(writer));
};

/// An entry on one side of a difference.
using Side = StoredEntry;

struct Difference {
    std::string path;
    bool is_private = false;
    std::optional<std::string> moved_from;  ///< the path of `before`
    std::optional<Side> before;
    std::optional<Side> after;

    CFSGATE_FIELDS(path, as(is_private, "private"), if_set(moved_from), before, after);
};

struct Differences {
    std::vector<Difference> changes;

    CFSGATE_FIELDS(changes);
};

/// What an edit did to one file. The files of an edit are adjacent.
struct EditedFile : Occurrence, Difference {
    /// Of the whole edit.
    bool transferred = false;
    std::optional<bool> gap;  ///< set if it is `transferred` because history lacks the single edits
    std::optional<bool> inferred;
    std::optional<std::uint64_t> files;
    std::uint32_t open_seconds = 0;  ///< for this long, a further save is likely to continue it
    /// Set if the request selects only some of its files: the number of the others, and the first paths.
    std::optional<std::uint64_t> other_files;
    std::optional<std::vector<std::string>> other_paths;

    std::optional<std::string> moved_to;
    std::string previous;  ///< the position before the edit changed this file
    std::optional<std::uint64_t> previous_version;
    std::uint32_t saves = 0;
    bool locked = false;
    std::optional<bool> hidden;       ///< set if the contents are omitted as credentials
    std::optional<std::string> diff;  ///< added by `watch --saves -p`

    CFSGATE_FIELDS(base(Occurrence), base(Difference), transferred, if_set(gap), if_set(inferred),
                   if_set(files), open_seconds, if_set(other_files), if_set(other_paths),
                   if_set(moved_to), previous, if_set(previous_version), saves, locked,
                   if_set(hidden), if_set(diff));
};

struct Edits {
    std::vector<EditedFile> edits;  ///< newest first
    bool more = false;
    std::vector<std::string> gaps;  ///< for display

    CFSGATE_FIELDS(edits, more, gaps);
};

struct EditFeed : Edits {  // oldest first
    std::string cursor;

    CFSGATE_FIELDS(base(Edits), cursor);
};

/// The state after a journal record.
struct Point {
    std::uint64_t sequence = 0;
    std::uint64_t version = 0;
    std::int64_t time = 0;

    CFSGATE_FIELDS(sequence, version, time);
};

struct SavedFile {
    std::string path;
    std::optional<std::uint64_t> inode;  ///< missing if the path is no longer a file
    std::optional<std::string> data;     ///< in base64; also missing if it was purged
    /// With `raw`, in place of `data`: the content's part of the body.
    std::optional<std::uint64_t> offset;
    std::optional<std::uint64_t> size;

    CFSGATE_FIELDS(path, if_set(inode), if_set(data), if_set(offset), if_set(size));
};

struct SavedState {
    std::uint64_t store = 0;    ///< its ID
    std::uint64_t durable = 0;  ///< the records up to this one survive a power failure
    Point point = {};
    std::vector<SavedFile> files = {};
    std::optional<std::string> body = {};  ///< follows the response's line

    CFSGATE_FIELDS(store, durable, flat(point), files);
};

struct Save {
    SavedFile file;
    Point point;
    bool was_credential = false;  ///< this record has renamed it from the path of one

    CFSGATE_FIELDS(flat(file), flat(point), was_credential);
};

struct Saves {
    std::uint64_t store = 0;
    std::uint64_t end = 0;  ///< the record after which the next page begins
    bool more = false;
    std::vector<Save> saves = {};
    std::optional<std::string> body = {};  ///< follows the response's line

    CFSGATE_FIELDS(store, end, more, saves);
};

}  // namespace cfsgate::responses
