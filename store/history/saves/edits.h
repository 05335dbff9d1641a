// SPDX-License-Identifier: Apache-2.0
// Edits: saves as a person sees them. The saves of one operation form one edit.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "store/history/saves/save.h"

namespace cfsgate::store {

enum class EditKind : std::uint8_t { Create, Modify, Delete, Move };
std::string_view to_string(EditKind kind);

struct Edit {
    std::string path;
    std::string moved_from = {};  ///< `before` was at this path, if it is not empty
    std::string moved_to = {};    ///< of a Delete whose counterpart was not among the saves
    std::optional<SavedEntry> before = {};
    std::optional<SavedEntry> after = {};
    Sequence first = {};  ///< the record of the first save
    std::uint32_t first_time = 0;
    /// Of the last save.
    Sequence sequence = {};
    Version version = {};
    Stamp stamp = {};
    Origin origin = {};
    std::uint32_t saves = 0;
    bool transferred = false;  ///< it arrived in a state transfer, so its author is unknown

    EditKind kind() const;
    /// False if only the location changed.
    bool changes_content() const;
    bool leaves_guest_locked() const;
};

/// For how many seconds a later save can continue the edit that left `entry` at `path`.
std::uint32_t continuation_seconds(const std::string& path, const std::optional<SavedEntry>& entry);

/// `saves` are oldest first, with content. The result is newest first, by the last save, and omits
/// edits that change nothing, such as a temporary file or a guest's lock during a backup.
std::vector<Edit> group_into_edits(const std::vector<Save>& saves);

}  // namespace cfsgate::store
