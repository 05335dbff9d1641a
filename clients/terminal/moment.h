// SPDX-License-Identifier: Apache-2.0
// Parses the times that `log` and `restore` accept.
#pragma once

#include <cstdint>
#include <ctime>
#include <string_view>

#include "store/base/result.h"

namespace cfsgate::clients {

/// Returns seconds since 1970 for an RFC 3339 time or a timestamp as in systemd.time(7). A time span
/// without a sign, such as "90m", is in the past. Fractions of a second are dropped.
/// Changes $TZ temporarily, so no other thread may be running.
/// Errors: Invalid, also for a local time that a daylight saving change skips or repeats.
Result<std::uint32_t> parse_moment(std::string_view text, std::time_t now);

/// Returns the seconds of a span such as "5m" or "1h 30min". Errors: Invalid.
Result<std::uint32_t> parse_duration(std::string_view text);

}  // namespace cfsgate::clients
