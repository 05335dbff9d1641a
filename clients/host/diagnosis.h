// SPDX-License-Identifier: Apache-2.0
// The result of one check of this host.
#pragma once

#include <cstdint>
#include <string>

#include "clients/host/corosync_settings.h"

namespace cfsgate::clients {

enum class Level : std::uint8_t { Ok, NotChecked, Warning, Problem };

/// "ok", "not checked", "warning", "problem".
const char* to_string(Level level);

struct Diagnosis {
    Level level = Level::Ok;
    std::string check;    ///< what was looked at, in a word or two
    std::string text;     ///< what is there and, where it is not well, what to do
    std::string id = {};  ///< of the finding, for a warning or a problem
};

/// How long a lost member can stop all others, against a watchdog of 60 s.
Diagnosis check_timeouts(const CorosyncSettings& settings);

}  // namespace cfsgate::clients
