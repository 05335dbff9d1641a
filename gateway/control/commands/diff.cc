// SPDX-License-Identifier: Apache-2.0
#include "store/changeset/diff.h"

#include <utility>

#include "gateway/changes/past_trees.h"
#include "gateway/control/command.h"
#include "gateway/control/records.h"
#include "gateway/file_system/by_path.h"
#include "store/base/base64.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

constexpr std::uint64_t kDiffBytesMax = 64ULL << 20;  ///< of contents in one answer

/// What `tree` has at or below `path`, as if it lay at `place`, without what either tree omits.
Result<store::PathListing> part_to_compare(const TreeThen& tree, const std::string& path,
                                           const TreeThen& other, const std::string& place) {
    CFSGATE_TRY(tree.require_kept(path));
    store::PathListing part;
    for (auto& [own, entry] : CFSGATE_TRY(tree.list())) {
        if (!is_within(own, path) || tree.omits(own)) continue;
        std::string moved = normalized_path(place + "/" + own.substr(path.size()));
        if (!other.omits(moved)) part.emplace(std::move(moved), std::move(entry));
    }
    return part;
}

}  // namespace

Result<json> respond(ControlContext& context, const requests::Diff& request,
                     const std::stop_token&) {
    const std::string path = context.tree.stored_path(request.path);
    const std::string other_path =
        request.other_path ? context.tree.stored_path(*request.other_path) : path;
    const MutexLock lock(context.past_mutex);
    const auto at = [&](const std::string& position) -> Result<TreeThen> {
        return tree_at(context, CFSGATE_TRY(store::parse_position(position)));
    };
    const TreeThen before = CFSGATE_TRY(at(request.at));
    const TreeThen after =
        CFSGATE_TRY(request.other_at ? at(*request.other_at) : present_tree(context));
    std::uint64_t bytes = 0;
    const auto side = [&](const store::ListedEntry* listed) {
        if (listed == nullptr) return json();
        const Inode* const inode = &listed->inode;
        json entry = to_json(*inode);
        if (inode->is_directory() || request.names) return entry;
        if (listed->is_purged) {
            entry["purged"] = true;
            return entry;
        }
        bytes += inode->size;
        if (bytes <= kDiffBytesMax) {
            entry["data"] = encode_base64(listed->content);
        }
        return entry;
    };
    json changes = json::array();
    const store::PathListing from = CFSGATE_TRY(part_to_compare(before, path, after, path));
    const store::PathListing to = CFSGATE_TRY(part_to_compare(after, other_path, before, path));
    if (from.empty() && to.empty() && !path.empty())
        return fail(Errno::NotFound, "'" + path + "' does not exist in either version");
    for (const std::string& one : store::differing_paths(from, to)) {
        json then = side(store::entry_at(from, one));
        changes.push_back({{"path", one},
                           {"private", is_private_path(one)},
                           {"before", std::move(then)},
                           {"after", side(store::entry_at(to, one))}});
    }
    return json{{"changes", std::move(changes)}};
}

}  // namespace cfsgate::gateway::daemon
