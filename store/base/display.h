// SPDX-License-Identifier: Apache-2.0
// Lists, counts and times in messages.
#pragma once

#include <cstdint>
#include <ctime>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate {

std::string joined(const std::vector<std::string>& words, std::string_view between = ", ");

/// "1 vote", "2 votes".
std::string counted(std::uint64_t count, std::string_view noun);

/// Local time, such as "2026-01-31 13:45:00".
std::string time_text(std::time_t seconds);

/// UTC, for names of files and snapshots, such as "20260131T124500Z".
std::string time_name(std::time_t seconds);

}  // namespace cfsgate
