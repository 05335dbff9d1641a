// SPDX-License-Identifier: Apache-2.0
// Edits and differences as people read them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/terminal/table.h"
#include "gateway/api/responses_edits.h"

namespace cfsgate::clients {

/// "file", "directory" or "nothing".
std::string side_kind(const std::optional<responses::Side>& side);

/// The unified diff, or one line that says why there is none. `at` and `other_at` label the sides; an
/// empty `other_at` is the present.
std::string difference_text(const responses::Difference& change, const std::string& at,
                            const std::string& other_at);
/// The same for an edit of the request `history`; empty if no content changed.
std::string edit_patch(const responses::EditedFile& edit);

/// Version, time, node, author, action and path.
TableRow edit_row(const responses::EditedFile& edit);

/// "edit 13 also changed a, b", for the files that the request did not select; empty if there are none.
std::string other_files_text(const responses::EditedFile& edit);

/// Escapes control characters, which `patch` needs but a terminal would obey.
std::string patch_for_terminal(std::string_view patch, bool with_color);

/// In place of the difference of a credential.
std::string hidden_change_text(const responses::Difference& change);

}  // namespace cfsgate::clients
