// SPDX-License-Identifier: Apache-2.0
// Notices about data that was replaced or set aside. `cfsgate status` reports each one until the
// administrator acknowledges it. Each is a file `notice.ID` in the state directory, so no lock is
// needed and the notices outlast a replacement of the store.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/base/fields.h"
#include "store/base/result.h"

namespace cfsgate::store {

inline constexpr const char* kMassDeletionNotice = "mass-deletion";

struct Notice {
    std::string id;         ///< letters, digits, '-' and '.'
    std::string kind;       ///< a stable identifier for programs, such as "state-replaced"
    std::int64_t time = 0;  ///< seconds since 1970
    /// Where the data is now: an absolute path, or "@" and a snapshot name. Empty if there is none.
    std::string location;
    std::string message;                   ///< what happened: one sentence without a final period
    std::optional<std::string> path = {};  ///< the directory of a mass deletion; "" is the root

    friend bool operator==(const Notice&, const Notice&) = default;
    CFSGATE_FIELDS(id, kind, time, location, message, if_set(path));
};

/// Durable on return; replaces a notice with the same ID. Post before moving the data, so that a
/// crash cannot hide the move.
Status post_notice(const std::string& directory, const Notice& notice);

/// Oldest first. A file that cannot be read yields a notice of kind "unreadable".
Result<std::vector<Notice>> list_notices(const std::string& directory);

/// Removes the notice, not the data. Errors: NotFound, Invalid for a malformed ID, system errors.
Status acknowledge_notice(const std::string& directory, const std::string& id);

}  // namespace cfsgate::store
