// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/past_trees.h"

#include <array>
#include <ctime>
#include <utility>
#include <vector>

#include "store/model/path.h"
#include "store/rescue/backup.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

namespace {

Result<TreeThen> tree_of(store::PastState state) {
    TreeThen tree;
    tree.past = std::move(state.tree);
    tree.view = CFSGATE_TRY(tree.past->read());
    tree.sequence = tree.past->at();
    tree.purged = std::move(state.purged);
    tree.omitted = std::move(state.omitted);
    return tree;
}

}  // namespace

Status TreeThen::require_kept(const std::string& path) const {
    if (!omits(normalized_path(path))) return {};
    return fail(
        Errno::NotFound,
        "'" + path + "' is runtime state, which the history no longer has at that position");
}

Result<store::PathListing> TreeThen::list() const {
    store::PathListing listing = CFSGATE_TRY(store::list_tree(*view));
    for (auto& [path, entry] : listing) entry.is_purged = is_purged(entry.inode);
    return listing;
}

store::HistoryPoint TreeThen::point() const {
    return {sequence.value_or(Sequence()), view->head().version, view->head().mtime};
}

Result<TreeThen> tree_at(const ChangeContext& context, const store::Position& position) {
    const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
    store::Position wanted = position;
    if (auto* at = std::get_if<store::At>(&wanted)) at->now = system_wall_clock()();
    const Sequence sequence = CFSGATE_TRY(history.locate(wanted));
    if (sequence > context.store.journal_status().appended) {
        return fail(Errno::NotFound,
                    "journal record " + std::to_string(sequence.value()) + " does not exist");
    }
    return tree_of(CFSGATE_TRY(history.state_at(sequence)));
}

Result<TreeThen> tree_in_backup(const ChangeContext& context, const std::string& file,
                                const std::vector<std::string>& purged) {
    if (!file.starts_with('/')) return fail(Errno::Invalid, "\"file\" must be an absolute path");
    const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
    const store::Backup backup = CFSGATE_TRY(store::read_backup(file));
    store::PastState state;
    state.tree = CFSGATE_TRY(store::PastTree::from_entries(history.source(), backup.tree.head,
                                                           Sequence(), backup.tree.entries));
    for (const std::string& path : purged) {
        state.purged.add(CFSGATE_TRY(store::resolve(backup.tree, path)), {Sequence(), Sequence(1)});
    }
    return tree_of(std::move(state));
}

store::SaveSource save_source(const ChangeContext& context, const store::History& history) {
    const auto view = context.store.read();
    return {history.source(), context.store.past().ignored(),
            view ? (*view)->journal() : context.store.journal_status().appended};
}

Result<TreeThen> present_tree(const ChangeContext& context) {
    TreeThen tree;
    tree.view = CFSGATE_TRY(context.store.read());
    return tree;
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
