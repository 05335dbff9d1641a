// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/backup_source.h"

#include <utility>

#include "clients/instance/offline_store.h"
#include "store/base/base64.h"
#include "store/changeset/diff.h"
#include "store/model/cluster_id.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

/// Empty if the tree has none.
std::string cluster_id_in(const store::SavedTree& tree) {
    const auto number = store::resolve(tree, kClusterIdFile);
    const Entry* const entry = number ? store::find_entry(tree, *number) : nullptr;
    if (entry == nullptr || !is_cluster_id(entry->content)) return "";
    return entry->content.substr(0, kClusterIdCharacters);
}

/// Names are compared only if a side has no ID, as under an older pmxcfs: they are not unique.
std::string installation_of(const store::Backup& backup, bool by_id) {
    if (by_id) return "cluster ID " + cluster_id_in(backup.tree);
    const store::BackupHeader& header = backup.header;
    return header.cluster.empty() ? "standalone node " + header.node : "cluster " + header.cluster;
}

/// Borrows the contents.
store::PathListing list_backup(const store::Backup& backup) {
    store::EntriesByInode entries;
    for (const Entry& entry : backup.tree.entries) {
        entries.emplace(entry.inode.number, store::list_entry(entry.inode, entry.content));
    }
    return store::list_by_path(entries);
}

nlohmann::json describe_listed(const store::ListedEntry* entry, bool with_content) {
    if (entry == nullptr) return {};
    const Inode& inode = entry->inode;
    nlohmann::json described{{"name", inode.name},
                             {"kind", inode.is_directory() ? "directory" : "file"},
                             {"size", inode.size},
                             {"mtime", inode.mtime},
                             {"version", inode.version.value()},
                             {"inode", inode.number.value()},
                             {"writer", inode.writer.value()}};
    if (with_content && !inode.is_directory()) described["data"] = encode_base64(entry->content);
    return described;
}

}  // namespace

bool has_from(const Arguments& arguments) {
    return arguments.source(kFromBackup) == Source::CommandLine;
}

Result<PathAt> path_in_backup(const Arguments& arguments) {
    if (arguments.operands.size() > 1) return fail(Errno::Invalid, "--from takes only one PATH");
    const std::string path = tree_path(arguments, arguments.operands[0]);
    return PathAt{normalized_path(CFSGATE_TRY(follow_links_offline(arguments, path))), "backup"};
}

Result<store::Backup> open_source(const Arguments& arguments) {
    const std::string file = arguments.text(kFromBackup);
    if (file.empty()) return fail(Errno::Invalid, "--from needs a path");
    store::Backup backup = CFSGATE_TRY(open_backup(arguments, file));
    CFSGATE_TRY(require_consistent(backup, file));
    backup.host_files.clear();
    return backup;
}

std::variant<ComparedBackup, AskError> open_own_source(const Arguments& arguments) {
    auto backup = open_source(arguments);
    if (!backup) return AskError{kFailed, backup.error().detail};
    const Answer answer = ask(arguments.control, requests::Tree{});
    if (!answer.response) return answer.error;
    auto current = store::decode_backup(answer.body, "the daemon's response");
    if (!current) return AskError{kFailed, current.error().detail};
    const bool by_id =
        !cluster_id_in(backup->tree).empty() && !cluster_id_in(current->tree).empty();
    const std::string theirs = installation_of(*backup, by_id);
    const std::string ours = installation_of(*current, by_id);
    if (theirs != ours && !arguments.has(kForeignBackup)) {
        return AskError{kFailed, arguments.text(kFromBackup) +
                                     " is a backup of another installation: " + theirs +
                                     " instead of " + ours + "; use --foreign to accept it"};
    }
    return ComparedBackup{std::move(*backup), std::move(*current)};
}

Answer show_in_backup(const Arguments& arguments, const requests::Show& request) {
    const auto backup = open_source(arguments);
    if (!backup) return {{}, {kFailed, backup.error().detail}};
    const std::string& path = request.path;
    const store::PathListing listing = list_backup(*backup);
    const store::ListedEntry* const entry = store::entry_at(listing, path);
    if (entry == nullptr && !path.empty())
        return {{}, {kFailed, "'" + path + "' is not in the backup", "NotFound"}};
    nlohmann::json answer = describe_listed(entry, true);
    answer["ok"] = true;
    answer["private"] = is_private_path(path);
    if (entry != nullptr && !entry->is_directory()) return {std::move(answer), {}};
    answer["kind"] = "directory";
    answer["entries"] = nlohmann::json::array();
    for (const auto& [below, child] : store::below(listing, path)) {
        if (below == join_path(path, child.inode.name))
            answer["entries"].push_back(describe_listed(&child, false));
    }
    return {std::move(answer), {}};
}

Answer diff_with_backup(const Arguments& arguments, const requests::Diff& request) {
    const auto opened = open_own_source(arguments);
    if (const auto* error = std::get_if<AskError>(&opened)) return {{}, *error};
    const store::PathListing before = list_backup(std::get<ComparedBackup>(opened).backup);
    const store::PathListing after = list_backup(std::get<ComparedBackup>(opened).current);
    const std::string& top = request.path;
    if (!top.empty() && !before.contains(top) && !after.contains(top))
        return {{}, {kFailed, "'" + top + "' does not exist in either version", "NotFound"}};
    nlohmann::json changes = nlohmann::json::array();
    for (const std::string& path : store::differing_paths(before, after, top)) {
        changes.push_back(
            {{"path", path},
             {"private", is_private_path(path)},
             {"before", describe_listed(store::entry_at(before, path), !request.names)},
             {"after", describe_listed(store::entry_at(after, path), !request.names)}});
    }
    return {nlohmann::json{{"ok", true}, {"changes", std::move(changes)}}, {}};
}

}  // namespace cfsgate::clients
