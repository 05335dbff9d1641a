// SPDX-License-Identifier: Apache-2.0
// The author of a change, as listings and previews report it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "store/base/fields.h"

namespace cfsgate::responses {

/// The author of a change with neither `user` nor `login`. A service runs as root for any of its users,
/// so its `uid` names nobody.
inline constexpr const char* kUnknownUser = "unknown user";

struct Author {
    std::string door;  ///< the front end
    std::uint32_t uid = 0;
    std::optional<std::string> program = {};
    std::optional<std::string> login = {};
    std::optional<std::string> user = {};
    std::optional<std::string> host = {};
    std::optional<std::string> task = {};

    CFSGATE_FIELDS(door, uid, if_set(program), if_set(login), if_set(user), if_set(host),
                   if_set(task));
};

}  // namespace cfsgate::responses
