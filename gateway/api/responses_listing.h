// SPDX-License-Identifier: Apache-2.0
// The response to `ls`, in the style of responses.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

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

}  // namespace cfsgate::responses
