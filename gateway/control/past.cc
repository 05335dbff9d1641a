// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/past.h"

#include <array>
#include <ctime>
#include <map>
#include <utility>
#include <vector>

#include "store/history/safe_restore.h"
#include "store/model/path.h"
#include "store/rescue/backup.h"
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

Result<TreeThen> tree_of(store::PastState state) {
    TreeThen tree;
    tree.past = std::move(state.tree);
    tree.view = CFSGATE_TRY(tree.past->read());
    tree.sequence = tree.past->at();
    tree.purged = std::move(state.purged);
    tree.omitted = std::move(state.omitted);
    return tree;
}

/// Whether reverting `edit` at `path` is what the administrator can have meant.
Status require_undoable(const store::Edit& edit, const std::string& path, bool force) {
    const auto refuse = [&](Errno code, const std::string& why) {
        return fail(code, "cannot undo '" + path + "': " + why);
    };
    if (!edit.before) {
        return refuse(Errno::Invalid,
                      edit.after->is_directory()
                          ? "it is a directory; undo a file in it, or use cfsgate restore"
                          : "it has not changed since it appeared at this path; to remove it, use "
                            "cfsgate rm");
    }
    if (edit.before->purged) return refuse(Errno::NotFound, "its earlier content has been purged");
    const auto guest = parse_guest_path(path);
    if (guest && edit.path != path &&
        (!edit.after || parse_guest_path(edit.path)->type != guest->type)) {
        return refuse(Errno::Invalid,
                      "the last edit of this VMID was to " + edit.path + "; undo that path");
    }
    if (edit.leaves_guest_locked() && !force) {
        return refuse(Errno::Busy,
                      "the guest is locked by an operation in progress, such as a backup; wait for "
                      "it, or add --force to revert that operation's changes");
    }
    return {};
}

/// A key and its certificate are replaced one after the other. Returns the state before both.
Result<Sequence> before_key_change(const store::SaveSource& source, const store::Edit& edit) {
    constexpr std::int64_t kKeyChangeSeconds = 60;
    Sequence first = edit.first;
    for (const std::string& partner : store::key_files_of(edit.path)) {
        if (partner == edit.path) continue;
        const auto found = CFSGATE_TRY(store::find_edits(source, {.path = partner, .most = 1}));
        if (found.edits.empty()) continue;
        const store::Edit& other = found.edits.front();
        if (other.before && std::int64_t{edit.first_time} - other.stamp.time <= kKeyChangeSeconds)
            first = std::min(first, other.first);
    }
    return Sequence(first.value() - 1);
}

}  // namespace

Status TreeThen::require_kept(const std::string& path) const {
    if (!omits(store::normalized_path(path))) return {};
    return fail(
        Errno::NotFound,
        "'" + path + "' is runtime state, which the history no longer has at that position");
}

Result<TreeThen> tree_at(const ControlContext& context, const store::Position& position) {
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

Result<TreeThen> tree_before_last_edit(const ControlContext& context, const std::string& path,
                                       std::optional<std::uint64_t> expected, bool force) {
    const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
    const store::SaveSource source = save_source(context, history);
    store::UndoTarget target = CFSGATE_TRY(store::find_undo_target(source, path));
    const store::Edit& edit = target.edit;
    if (expected && *expected != edit.sequence.value()) {
        return fail(Errno::Busy, "'" + path +
                                     "' was edited again just now; nothing was changed; check it "
                                     "with cfsgate history -p");
    }
    CFSGATE_TRY(require_undoable(edit, path, force));
    const std::uint64_t records = edit.sequence.value() - target.position.value();
    const store::HistoryPoint point{target.position, Version(edit.version.value() - records),
                                    edit.stamp.time};
    store::PastState state;
    if (store::key_files_of(path).empty()) {
        state = CFSGATE_TRY(
            store::build_past_state(history.source(), {point, std::move(target.tree), {}}));
    } else {
        const Sequence position = CFSGATE_TRY(before_key_change(source, edit));
        state = CFSGATE_TRY(history.state_at(position));
    }
    TreeThen tree = CFSGATE_TRY(tree_of(std::move(state)));
    tree.undone = edit;
    return tree;
}

Result<TreeThen> tree_in_backup(const ControlContext& context, const std::string& file,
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

store::SaveSource save_source(const ControlContext& context, const store::History& history) {
    const auto view = context.store.read();
    return {history.source(), context.store.past().ignored(),
            view ? (*view)->journal() : context.store.journal_status().appended};
}

Result<TreeThen> present_tree(const ControlContext& context) {
    TreeThen tree;
    tree.view = CFSGATE_TRY(context.store.read());
    return tree;
}

Status compare_trees(const TreeThen& before, const std::string& path, const TreeThen& after,
                     const std::string& other_path,
                     const std::function<Status(const Difference&)>& sink) {
    CFSGATE_TRY(before.require_kept(path));
    CFSGATE_TRY(after.require_kept(other_path));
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
        if (before.omits(store::normalized_path(join_path(path, below))) ||
            after.omits(store::normalized_path(join_path(other_path, below))))
            continue;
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
    json position{{"sequence", tree.sequence ? tree.sequence->value() : 0},
                  {"version", head.version.value()},
                  {"time", head.mtime}};
    if (tree.undone) {
        position["edit"] = tree.undone->sequence.value();
        position["edit_version"] = tree.undone->version.value();
    }
    return position;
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
