// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/past.h"

#include <array>
#include <ctime>
#include <map>
#include <utility>
#include <vector>

#include "store/model/path.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

namespace {

/// Every entry at or below a path; by their paths below it.
Result<std::map<std::string, Inode>> subtree(const store::ReadView& view, const std::string& path) {
    std::map<std::string, Inode> found;
    const auto top = view.resolve(path);
    if (!top && top.error().code == Errno::NotFound) return found;
    if (!top) return tl::unexpected(top.error());
    std::vector<std::pair<std::string, InodeNumber>> waiting{{"", *top}};
    found.emplace("", CFSGATE_TRY(view.inode(waiting[0].second)));
    while (!waiting.empty()) {
        const std::string directory = std::move(waiting.back().first);
        const InodeNumber number = waiting.back().second;
        waiting.pop_back();
        if (!CFSGATE_TRY(view.inode(number)).is_directory()) continue;
        CFSGATE_TRY(view.headers(number, kRootInode, [&](const Inode& inode) {
            std::string below = join_path(directory, inode.name);
            if (inode.is_directory()) waiting.emplace_back(below, inode.number);
            found.emplace(std::move(below), inode);
            return true;
        }));
    }
    return found;
}

}  // namespace

Result<TreeThen> tree_at(const ControlContext& context, const store::Position& position) {
    const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
    TreeThen tree;
    tree.sequence = CFSGATE_TRY(history.locate(position));
    if (*tree.sequence > context.store.journal_status().appended) {
        return fail(Errno::NotFound,
                    "journal record " + std::to_string(tree.sequence->value()) + " does not exist");
    }
    tree.past = CFSGATE_TRY(history.tree_at(*tree.sequence));
    tree.view = CFSGATE_TRY(tree.past->read());
    tree.purged = CFSGATE_TRY(history.purged());
    return tree;
}

Result<TreeThen> present_tree(const ControlContext& context) {
    TreeThen tree;
    tree.view = CFSGATE_TRY(context.store.read());
    return tree;
}

Status compare_trees(const TreeThen& before, const std::string& path, const TreeThen& after,
                     const std::string& other_path,
                     const std::function<Status(const Difference&)>& sink) {
    const auto entries_before = CFSGATE_TRY(subtree(*before.view, path));
    const auto entries_after = CFSGATE_TRY(subtree(*after.view, other_path));
    if (entries_before.empty() && entries_after.empty()) {
        return fail(Errno::NotFound, "'" + path + "' does not exist in either version");
    }
    std::map<std::string, std::pair<const Inode*, const Inode*>> all;
    for (const auto& [below, inode] : entries_before) all[below].first = &inode;
    for (const auto& [below, inode] : entries_after) all[below].second = &inode;
    for (const auto& [below, pair] : all) {
        const auto [was, is] = pair;
        const bool same_kind = was != nullptr && is != nullptr && was->type == is->type;
        if (same_kind && was->is_directory()) continue;
        if (same_kind && !before.is_purged(*was) && !after.is_purged(*is) &&
            CFSGATE_TRY(before.view->content(*was)) == CFSGATE_TRY(after.view->content(*is))) {
            continue;
        }
        CFSGATE_TRY(sink({below.empty() ? path : join_path(path, below), was, is}));
    }
    return {};
}

json describe_position(const TreeThen& tree) {
    const TreeHead head = tree.view->head();
    return {{"sequence", tree.sequence ? tree.sequence->value() : 0},
            {"version", head.version.value()},
            {"time", head.mtime}};
}

json to_json(const Inode& inode) {
    return {{"name", inode.name},
            {"kind", inode.is_directory() ? "directory" : "file"},
            {"size", inode.size},
            {"mtime", inode.mtime},
            {"version", inode.version.value()},
            {"inode", inode.number.value()},
            {"writer", inode.writer.value()}};
}

std::string time_suffix() {
    const std::time_t now = std::time(nullptr);
    std::tm parts{};
    ::gmtime_r(&now, &parts);
    std::array<char, 32> text{};
    std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%SZ", &parts);
    return text.data();
}

}  // namespace cfsgate::gateway::daemon
