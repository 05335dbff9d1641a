// SPDX-License-Identifier: Apache-2.0
// The responses that list journal records and edits, in the style of responses.h. A member that an
// earlier daemon does not send is optional, so that `--json` does not invent a value for it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/json.h"

namespace cfsgate::responses {

struct Author {
    std::string door;  ///< the front end
    std::uint32_t uid = 0;
    std::optional<std::string> program = {};
    std::optional<std::string> login = {};
    std::optional<std::string> user = {};
    std::optional<std::string> host = {};
    std::optional<std::string> task = {};

    static void fields(auto& self, auto&& field) {
        field("door", self.door);
        field("uid", self.uid);
        field.omit_if_empty("program", self.program);
        field.omit_if_empty("login", self.login);
        field.omit_if_empty("user", self.user);
        field.omit_if_empty("host", self.host);
        field.omit_if_empty("task", self.task);
    }
};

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

    static void fields(auto& self, auto&& field) {
        field("sequence", self.sequence);
        field("version", self.version);
        field("time", self.time);
        field("what", self.what);
        field.omit_if_empty("node", self.node);
        field.omit_if_empty("node_name", self.node_name);
        field.omit_if_empty("by", self.by);
    }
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

    static void fields(auto& self, auto&& field) {
        Occurrence::fields(self, field);
        field.omit_if_empty("path", self.path);
        field.omit_if_empty("target", self.target);
        field.omit_if_empty("mtime", self.mtime);
        field.omit_if_empty("offset", self.offset);
        field.omit_if_empty("bytes", self.bytes);
        field.omit_if_empty("truncate", self.truncate);
        field.omit_if_empty("from", self.from);
        field.omit_if_empty("removed", self.removed);
        field.omit_if_empty("entries", self.entries);
        field.omit_if_empty("unknown", self.unknown);
        field.omit_if_empty("cursor", self.cursor);
    }
};

/// Unreadable journal records. `first` is 0 if it is unknown.
struct RecordGap {
    std::uint64_t first = 0;
    std::uint64_t last = 0;

    friend bool operator==(const RecordGap&, const RecordGap&) = default;
    static void fields(auto& self, auto&& field) {
        field("first", self.first);
        field("last", self.last);
    }
};

struct Log {
    std::vector<Record> records;
    std::vector<RecordGap> gaps;

    static void fields(auto& self, auto&& field) {
        field("records", self.records);
        field("gaps", self.gaps);
    }
};

struct Feed {
    std::vector<Record> events;
    std::string cursor;
    bool more = false;

    static void fields(auto& self, auto&& field) {
        field("events", self.events);
        field("cursor", self.cursor);
        field("more", self.more);
    }
};

/// An entry on one side of a difference.
struct Side {
    std::string kind;  ///< "file" or "directory"
    std::uint64_t size = 0;
    std::optional<bool> purged = {};
    std::optional<std::string> data = {};  ///< in base64

    friend bool operator==(const Side&, const Side&) = default;
    static void fields(auto& self, auto&& field) {
        field("kind", self.kind);
        field("size", self.size);
        field.omit_if_empty("purged", self.purged);
        field.omit_if_empty("data", self.data);
    }
};

struct Difference {
    std::string path;
    bool is_private = false;
    std::optional<std::string> moved_from;  ///< the path of `before`
    std::optional<Side> before;
    std::optional<Side> after;

    static void fields(auto& self, auto&& field) {
        field("path", self.path);
        field("private", self.is_private);
        field.omit_if_empty("moved_from", self.moved_from);
        field("before", self.before);
        field("after", self.after);
    }
};

/// What clients read of the response to `diff`, whose sides have further attributes.
struct Differences {
    std::vector<Difference> changes;

    static void fields(auto& self, auto&& field) { field("changes", self.changes); }
};

/// What an edit did to one file. The files of an edit are adjacent.
struct EditedFile : Occurrence, Difference {
    /// Of the whole edit.
    bool transferred = false;
    std::optional<bool> inferred;
    std::optional<std::uint64_t> files;
    std::uint32_t open_seconds = 0;  ///< for this long, a further save is likely to continue it

    std::optional<std::string> moved_to;
    std::string previous;  ///< the position before the edit changed this file
    std::optional<std::uint64_t> previous_version;
    std::uint32_t saves = 0;
    bool locked = false;
    std::optional<bool> hidden;       ///< set if the contents are omitted as credentials
    std::optional<std::string> diff;  ///< added by `watch --saves -p`

    static void fields(auto& self, auto&& field) {
        Occurrence::fields(self, field);
        Difference::fields(self, field);
        field("transferred", self.transferred);
        field.omit_if_empty("inferred", self.inferred);
        field.omit_if_empty("files", self.files);
        field("open_seconds", self.open_seconds);
        field.omit_if_empty("moved_to", self.moved_to);
        field("previous", self.previous);
        field.omit_if_empty("previous_version", self.previous_version);
        field("saves", self.saves);
        field("locked", self.locked);
        field.omit_if_empty("hidden", self.hidden);
        field.omit_if_empty("diff", self.diff);
    }
};

struct Edits {
    std::vector<EditedFile> edits;  ///< newest first
    bool more = false;
    std::vector<std::string> gaps;  ///< for display

    static void fields(auto& self, auto&& field) {
        field("edits", self.edits);
        field("more", self.more);
        field("gaps", self.gaps);
    }
};

/// The state after a journal record.
struct Point {
    std::uint64_t sequence = 0;
    std::uint64_t version = 0;
    std::int64_t time = 0;

    static void fields(auto& self, auto&& field) {
        field("sequence", self.sequence);
        field("version", self.version);
        field("time", self.time);
    }
};

struct SavedFile {
    std::string path;
    std::optional<std::uint64_t> inode;  ///< missing if the path is no longer a file
    std::optional<std::string> data;     ///< in base64; also missing if it was purged

    static void fields(auto& self, auto&& field) {
        field("path", self.path);
        field.omit_if_empty("inode", self.inode);
        field.omit_if_empty("data", self.data);
    }
};

struct SavedState {
    std::uint64_t store = 0;    ///< its ID
    std::uint64_t durable = 0;  ///< the records up to this one survive a power failure
    Point point = {};
    std::vector<SavedFile> files = {};

    static void fields(auto& self, auto&& field) {
        field("store", self.store);
        field("durable", self.durable);
        Point::fields(self.point, field);
        field("files", self.files);
    }
};

struct Save {
    SavedFile file;
    Point point;
    bool was_credential = false;  ///< this record has renamed it from the path of one

    static void fields(auto& self, auto&& field) {
        SavedFile::fields(self.file, field);
        Point::fields(self.point, field);
        field("was_credential", self.was_credential);
    }
};

struct Saves {
    std::uint64_t store = 0;
    std::uint64_t end = 0;  ///< the record after which the next page begins
    bool more = false;
    std::vector<Save> saves = {};

    static void fields(auto& self, auto&& field) {
        field("store", self.store);
        field("end", self.end);
        field("more", self.more);
        field("saves", self.saves);
    }
};

nlohmann::json encode(const Record& record);
nlohmann::json encode(const std::vector<RecordGap>& gaps);
nlohmann::json encode(const Log& log);
nlohmann::json encode(const Feed& feed);
nlohmann::json encode(const EditedFile& file);
nlohmann::json encode(const Edits& edits);
nlohmann::json encode(const SavedState& state);
nlohmann::json encode(const Saves& saves);

/// These are as lenient as decode_status().
Log decode_log(const nlohmann::json& response);
Feed decode_feed(const nlohmann::json& response);
Differences decode_differences(const nlohmann::json& response);
EditedFile decode_edited_file(const nlohmann::json& value);
Edits decode_edits(const nlohmann::json& response);
SavedState decode_saved_state(const nlohmann::json& response);
Saves decode_saves(const nlohmann::json& response);

}  // namespace cfsgate::responses
