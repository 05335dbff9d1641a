// SPDX-License-Identifier: Apache-2.0
// An edit is the net effect of one operation, such as a command, a task or an editor's save.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "store/history/saves/grouping.h"

namespace cfsgate::store {

enum class EditKind : std::uint8_t { Create, Modify, Delete, Move };
std::string_view to_string(EditKind kind);

/// What an edit did to one file or directory.
struct FileEdit {
    std::string path;
    std::string moved_from = {};  ///< `before` was at this path, if it is not empty
    std::string moved_to = {};    ///< of a move whose target is listed by itself, or not at all
    std::optional<SavedEntry> before = {};
    std::optional<SavedEntry> after = {};
    /// The state before the first save. After a state transfer, its version is unknown.
    Sequence previous = {};
    Version previous_version = {};
    /// Of the last save.
    Sequence sequence = {};
    Version version = {};
    std::uint32_t time = 0;
    std::uint32_t saves = 0;
    std::string guest_lock = {};  ///< that the edit set, even if it removed it again
    bool is_in_place = true;      ///< no save used a temporary file, as Proxmox VE does
    bool was_credential = false;  ///< a credential was renamed to this path, even over another file
    ContentFacts before_facts = {};
    ContentFacts after_facts = {};

    EditKind kind() const;
    const std::string& earlier_path() const { return moved_from.empty() ? path : moved_from; }
    bool leaves_guest_locked() const { return !after_facts.lock.empty(); }
};

struct Edit {
    /// By their last save. A path occurs twice if another edit changed it in between.
    std::vector<FileEdit> files;
    /// Of the last save. In a listing, `sequence` is that of the last save that the query selects.
    Sequence sequence = {};
    Version version = {};
    std::uint32_t time = 0;
    std::uint32_t first_time = 0;
    /// Of whoever started the operation.
    NodeId node = {};
    Origin origin = {};
    bool transferred = false;  ///< it arrived in a state transfer, and may stand for many edits
    bool is_partial = false;   ///< a limit on memory may have cut off its beginning
    /// Only those of its files.
    std::vector<OtherBeginning> other_beginnings = {};
    std::size_t records = 0;  ///< the journal records of its saves, without folded writes
    std::vector<std::string> other_paths = {};  ///< of the files that select_files() has removed

    /// Whether its boundaries come from Proxmox VE's usual sequences instead of a record.
    bool is_inferred() const { return !origin.mark.is_known() && origin.door != Door::Command; }
};

/// It has no files if the operation changed nothing in the end, like the lock of a backup.
Edit make_edit(const std::vector<DigestedSave>& saves, const SaveGroup& group);

/// Keeps the files at the selected paths, and only names the others. The edit keeps its number.
void select_files(Edit& edit, const std::function<bool(const std::string& path)>& selects);

}  // namespace cfsgate::store
