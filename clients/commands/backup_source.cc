// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/backup_source.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "clients/instance/offline_store.h"
#include "clients/terminal/output.h"
#include "gateway/queries/queries.h"
#include "store/base/display.h"
#include "store/config_db/config_db.h"
#include "store/config_db/live_database.h"
#include "store/files/file_io.h"
#include "store/model/cluster_id.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients {
namespace {

/// Empty if the tree has none.
std::string cluster_id_in(const store::MemoryTree& tree) {
    const auto* const file = tree.find(kClusterIdFile);
    if (file == nullptr || !is_cluster_id(*file->content)) return "";
    return file->content->substr(0, kClusterIdCharacters);
}

std::string installation_named(const std::string& cluster, const std::string& node) {
    if (!cluster.empty()) return "cluster " + cluster;
    return node.empty() ? "an unknown standalone node" : "standalone node " + node;
}

/// Names are compared only if a side has no ID, as under an older pmxcfs: they are not unique.
Status require_same_installation(const SourceTree& source, const store::Backup& current,
                                 const std::string& file) {
    const store::MemoryTree& tree = source.files.tree;
    std::string theirs = "cluster ID " + cluster_id_in(tree);
    std::string ours = "cluster ID " + cluster_id_in(current.tree);
    if (cluster_id_in(tree).empty() || cluster_id_in(current.tree).empty()) {
        const std::string& node = current.header.node;
        ours = installation_named(current.header.cluster, node);
        // A database does not record its node, but has a directory for it.
        theirs = source.header ? installation_named(source.header->cluster, source.header->node)
                               : installation_named(store::cluster_of(tree),
                                                    tree.resolve("nodes/" + node) ? node : "");
    }
    if (theirs == ours) return {};
    return fail(Errno::Invalid, file + " is a backup of another installation: " + theirs +
                                    " instead of " + ours + "; use --foreign to accept it");
}

Result<SourceTree> open_database_source(const std::string& file) {
    const auto note = CFSGATE_TRY(store::check_copied_wal(file));
    store::ConfigDb database = CFSGATE_TRY(store::read_config_db(file));
    if (database.entries.empty()) {
        return fail(Errno::Invalid, file +
                                        ": the database is empty; if it was copied while in use, "
                                        "its write-ahead log must be in " +
                                        file + "-wal");
    }
    if (note) report({kOk, "note: " + *note});
    store::MemoryTree tree(database.head);
    std::uint32_t newest = 0;
    for (Entry& entry : database.entries) {
        newest = std::max(newest, entry.inode.mtime);
        tree.put(entry.inode, std::move(entry.content));
    }
    // A copy without its write-ahead log is older than the file's own time suggests.
    return SourceTree{{std::move(tree), {}}, "the database of " + time_text(newest)};
}

std::variant<store::Backup, AskError> ask_current_tree(const Arguments& arguments) {
    const Answer answer = ask(arguments.control, requests::Tree{});
    if (!answer.response) return answer.error;
    auto current = store::decode_backup(answer.body, "the daemon's response");
    if (!current) return AskError{kFailed, current.error().detail};
    return std::move(*current);
}

store::PastState state_in(PlainFiles files) {
    store::PastState state{nullptr};
    for (const std::string& path : files.purged) {
        if (const auto* const file = files.tree.find(path))
            state.purged.add(file->inode.number, {Sequence(), Sequence(1)});
    }
    state.tree = std::make_unique<store::MemoryTree>(std::move(files.tree));
    return state;
}

/// A restore leaves these alone too.
void drop_what_a_clone_lacks(responses::Differences& found) {
    const auto dropped = std::erase_if(found.changes, [](const responses::Difference& change) {
        return !change.before &&
               (is_secret_path(change.path) || (change.after && change.after->kind == "directory"));
    });
    if (dropped == 0) return;
    report({kOk, "note: credentials and empty directories that the source lacks are not compared"});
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

bool SourceTree::is_partial() const { return std::ranges::count(files.purged, "/") > 0; }

Result<SourceTree> open_source(const Arguments& arguments) {
    constexpr std::string_view kSqliteMagic = "SQLite format 3";
    const std::string file = arguments.text(kFromBackup);
    if (file.empty()) return fail(Errno::Invalid, "--from needs a path");
    if (CFSGATE_TRY(store::read_file(file, kSqliteMagic.size())) == kSqliteMagic)
        return open_database_source(file);
    store::Backup backup = CFSGATE_TRY(open_backup(arguments, file));
    CFSGATE_TRY(require_consistent(backup, file));
    return SourceTree{{std::move(backup.tree), {}},
                      "the backup of " + time_text(backup.header.time),
                      backup.header};
}

std::variant<SourceTree, AskError> open_own_source(const Arguments& arguments,
                                                   const std::optional<std::string>& wanted) {
    const std::string name = arguments.text(kFromSource);
    std::error_code unknown;  // then opening it as a file reports the cause
    if (std::filesystem::is_directory(name, unknown)) {
        auto files = read_plain_files(name, wanted, arguments.control);
        if (!files)
            return AskError{kFailed, "cannot " + arguments.command + ": " + files.error().detail};
        return SourceTree{std::move(*files), "the directory"};
    }
    auto source = open_source(arguments);
    if (!source) return AskError{kFailed, source.error().detail};
    if (arguments.has(kForeignBackup)) return std::move(*source);
    const auto current = ask_current_tree(arguments);
    if (const auto* error = std::get_if<AskError>(&current)) return *error;
    const Status same = require_same_installation(*source, std::get<store::Backup>(current), name);
    if (!same) return AskError{kFailed, same.error().detail};
    return std::move(*source);
}

AnswerTo<requests::Show> show_in_backup(const Arguments& arguments, const requests::Show& request) {
    auto source = open_source(arguments);
    if (!source) return {{{}, {kFailed, source.error().detail}}};
    return {as_answer(queries::show(state_in(std::move(source->files)), request))};
}

AnswerTo<requests::Diff> diff_with_backup(const Arguments& arguments,
                                          const requests::Diff& request) {
    auto opened = open_own_source(arguments, std::nullopt);
    if (const auto* error = std::get_if<AskError>(&opened)) return {{{}, *error}};
    auto current = ask_current_tree(arguments);
    if (const auto* error = std::get_if<AskError>(&current)) return {{{}, *error}};
    auto& source = std::get<SourceTree>(opened);
    const bool is_partial = source.is_partial();
    auto found =
        queries::diff(state_in(std::move(source.files)),
                      state_in({std::move(std::get<store::Backup>(current).tree), {}}), request);
    if (found && is_partial && !is_secret_path(request.path)) drop_what_a_clone_lacks(*found);
    return {as_answer(found)};
}

}  // namespace cfsgate::clients
