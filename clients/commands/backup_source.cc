// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/backup_source.h"

#include <utility>

#include "clients/instance/offline_store.h"
#include "gateway/queries/queries.h"
#include "store/model/cluster_id.h"

namespace cfsgate::clients {
namespace {

/// Empty if the tree has none.
std::string cluster_id_in(const store::MemoryTree& tree) {
    const auto* const file = tree.find(kClusterIdFile);
    if (file == nullptr || !is_cluster_id(*file->content)) return "";
    return file->content->substr(0, kClusterIdCharacters);
}

/// Names are compared only if a side has no ID, as under an older pmxcfs: they are not unique.
std::string installation_of(const store::Backup& backup, bool by_id) {
    if (by_id) return "cluster ID " + cluster_id_in(backup.tree);
    const store::BackupHeader& header = backup.header;
    return header.cluster.empty() ? "standalone node " + header.node : "cluster " + header.cluster;
}

store::PastState state_in(store::Backup& backup) {
    return {std::make_unique<store::MemoryTree>(std::move(backup.tree))};
}

}  // namespace

bool has_from(const Arguments& arguments) {
    return arguments.source(kFromBackup) == Source::CommandLine;
}

Result<PathAt> path_in_backup(const Arguments& arguments) {
    if (arguments.operands.size() > 1) return fail(Errno::Invalid, "--from takes only one PATH");
    const std::string path = tree_path(arguments, arguments.operands[0]);
    return PathAt{CFSGATE_TRY(follow_links_offline(arguments, path)), "backup"};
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

AnswerTo<requests::Show> show_in_backup(const Arguments& arguments, const requests::Show& request) {
    auto backup = open_source(arguments);
    if (!backup) return {{{}, {kFailed, backup.error().detail}}};
    return {as_answer(queries::show(state_in(*backup), request))};
}

AnswerTo<requests::Diff> diff_with_backup(const Arguments& arguments,
                                          const requests::Diff& request) {
    auto opened = open_own_source(arguments);
    if (const auto* error = std::get_if<AskError>(&opened)) return {{{}, *error}};
    auto& [backup, current] = std::get<ComparedBackup>(opened);
    return {as_answer(queries::diff(state_in(backup), state_in(current), request))};
}

}  // namespace cfsgate::clients
