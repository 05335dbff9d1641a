// SPDX-License-Identifier: Apache-2.0
// The responses that return or list files, in the style of responses.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "gateway/api/responses_edits.h"
#include "store/base/fields.h"

namespace cfsgate::responses {

struct ListedName {
    std::string name;
    bool is_private = false;
    std::string kind;  ///< "file", "directory" or "symlink"
    std::uint32_t mode = 0;
    std::uint32_t gid = 0;
    std::uint64_t size = 0;
    std::uint32_t mtime = 0;
    std::uint64_t version = 0;
    std::optional<std::string> target = {};  ///< of a link

    CFSGATE_FIELDS(name, as(is_private, "private"), kind, mode, gid, size, mtime, version,
                   if_set(target));
};

struct Listing {
    std::string kind;  ///< of the requested path; a file is listed as its only entry
    std::uint64_t total = 0;
    std::vector<ListedName> entries = {};

    CFSGATE_FIELDS(kind, total, entries);
};

struct Content {
    std::string data;  ///< in base64

    CFSGATE_FIELDS(data);
};

struct Fetched {
    std::string path;  ///< with links resolved
    std::string kind;  ///< "file", "directory", "virtual" or "missing"
    std::optional<std::uint64_t> version = {};
    std::optional<std::uint32_t> mtime = {};
    std::optional<std::vector<std::string>> names = {};
    std::optional<bool> open_for_writing = {};
    std::optional<std::string> body = {};  ///< the content; follows the response's line

    CFSGATE_FIELDS(path, kind, if_set(version), if_set(mtime), if_set(names),
                   if_set(open_for_writing));
};

struct ShownEntry : StoredEntry {
    bool is_private = false;

    CFSGATE_FIELDS(base(StoredEntry), as(is_private, "private"));
};

struct Shown : ShownEntry {
    Position position = {};
    /// Of a directory.
    std::optional<std::vector<ShownEntry>> entries = {};
    std::optional<std::uint64_t> total = {};
    /// Sent only on request, and as null if history does not have it.
    std::optional<std::optional<Record>> change = {};

    CFSGATE_FIELDS(base(ShownEntry), position, if_set(entries), if_set(total), if_set(change));
};

struct MatchedLine {
    std::uint64_t number = 0;
    std::string text;

    CFSGATE_FIELDS(number, text);
};

struct Match : StoredEntry {
    std::string path;
    std::optional<MatchedLine> line = {};  ///< missing if only the name matches

    CFSGATE_FIELDS(base(StoredEntry), path, if_set(line));
};

struct Matches {
    std::vector<Match> found;
    bool more = false;

    CFSGATE_FIELDS(found, more);
};

}  // namespace cfsgate::responses
