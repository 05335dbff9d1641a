// SPDX-License-Identifier: Apache-2.0
// Shared by the commands about the past. Only root reaches them, so they show private entries too.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "gateway/control/command.h"
#include "store/base/json.h"
#include "store/history/history.h"
#include "store/history/saves/edit_search.h"

namespace cfsgate::gateway::daemon {

/// A tree that a command looks at; the present where `sequence` is not given. For those of the past
/// PurgeWorker::past_mutex() is held as long as the tree is in use.
struct TreeThen {
    std::unique_ptr<store::PastTree> past;
    std::unique_ptr<store::ReadView> view;
    std::optional<Sequence> sequence;
    store::Purged purged;
    /// Set for a tree from the condensed history, which says nothing about these paths.
    std::optional<store::IgnoredPaths> omitted;
    std::optional<store::Edit> undone;  ///< set by tree_before_last_edit()

    bool omits(const std::string& path) const { return omitted && omitted->contains(path); }
    /// Errors: NotFound if it omits the path.
    Status require_kept(const std::string& path) const;

    bool is_purged(const Inode& inode) const {
        return sequence && !inode.is_directory() && purged.has(inode.number, *sequence);
    }
};
Result<TreeThen> tree_at(const ControlContext& context, const store::Position& position);
Result<TreeThen> present_tree(const ControlContext& context);
/// Valid only for `path` and its key or certificate. `expected`: the record of the edit, if the
/// caller has seen it. Errors: NotFound; Invalid if the edit created the path; Busy if it is not the
/// expected one, or if a guest is locked and `force` is not set.
Result<TreeThen> tree_before_last_edit(const ControlContext& context, const std::string& path,
                                       std::optional<std::uint64_t> expected, bool force);
/// The tree in an unencrypted backup, in which the content of the files `purged` is unknown.
Result<TreeThen> tree_in_backup(const ControlContext& context, const std::string& file,
                                const std::vector<std::string>& purged);

/// Valid as long as `history` exists.
store::SaveSource save_source(const ControlContext& context, const store::History& history);

/// An entry that two trees do not have in the same way; null in the one that does not have it.
struct Difference {
    std::string path;
    const Inode* before = nullptr;
    const Inode* after = nullptr;
};
/// Tells of each entry at or below `path` whose kind or content differs from that at the same place
/// below `other_path`, parents first. Errors: NotFound where neither tree has the path; those of the sink.
Status compare_trees(const TreeThen& before, const std::string& path, const TreeThen& after,
                     const std::string& other_path,
                     const std::function<Status(const Difference&)>& sink);

/// For answers: where in the past a tree is.
nlohmann::json describe_position(const TreeThen& tree);
nlohmann::json to_json(const Inode& inode);
/// "20260131T134500Z", now.
std::string time_suffix();

}  // namespace cfsgate::gateway::daemon
