// SPDX-License-Identifier: Apache-2.0
// Edits and differences as people read them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "clients/terminal/table.h"
#include "store/base/json.h"

namespace cfsgate::clients {

/// The unified diff of an object with "path", "before" and "after", or one line that says why there
/// is none. `at` and `other_at` label the sides; an empty `other_at` is the present.
std::string difference_text(const nlohmann::json& change, const std::string& at,
                            const std::string& other_at);
/// The same for an edit of the request `history`; empty if no content changed.
std::string edit_patch(const nlohmann::json& edit);

/// Version, time, node, author, action and path.
TableRow edit_row(const nlohmann::json& edit);

/// Whether two entries of a listing are files of the same edit.
bool is_same_edit(const nlohmann::json& one, const nlohmann::json& other);
/// Keeps the entries of the first `count` edits, and subtracts their number. True if it dropped any.
bool cut_to_edits(nlohmann::json::array_t& entries, std::uint64_t& count);

/// Escapes control characters, which `patch` needs but a terminal would obey.
std::string patch_for_terminal(std::string_view patch, bool with_color);

}  // namespace cfsgate::clients
