// SPDX-License-Identifier: Apache-2.0
// Converts between a store and pmxcfs's config.db.
#include "store/config_db/config_db.h"

#include <cstdio>
#include <filesystem>
#include <utility>

#include "clients/commands/command_table.h"
#include "clients/instance/offline_store.h"
#include "clients/terminal/output.h"
#include "store/base/directories.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/live_database.h"
#include "store/live/create.h"
#include "store/rescue/backup.h"
#include "store/rescue/checker.h"

namespace cfsgate::clients {
namespace {

Status import_into(const std::string& directory, const store::ConfigDb& database) {
    store::StoreOptions options;
    options.directory = directory;
    store::StoreContent content;
    content.head = database.head;
    content.entries = database.entries;
    content.lineage = database.lineage;
    // A config.db that lies in the directory counts as known, or the next start would prefer it.
    content.files.push_back(CFSGATE_TRY(store::mark_of_config_db(directory)));
    CFSGATE_TRY(store::create_store(options, content));
    return {};
}

/// `done`: what happened to `place`, such as "imported".
void print_converted(const Arguments& arguments, const std::string& place, const char* done,
                     const responses::Exported& tree) {
    if (arguments.json) {
        print_json({{"ok", true}, {"version", tree.version}, {"entries", tree.entries}});
        return;
    }
    std::printf("%s: %s version %s, %s entries\n", place.c_str(), done,
                std::to_string(tree.version).c_str(), std::to_string(tree.entries).c_str());
}

Result<int> run_import(const Arguments& arguments) {
    const std::string& file = arguments.operands[0];
    // A stopped pmxcfs and an export leave no WAL, so a missing one needs no note here.
    CFSGATE_TRY(store::check_copied_wal(file));
    const auto database = CFSGATE_TRY(store::read_config_db(file));
    CFSGATE_TRY(make_directory(arguments.state, 0700));
    const OfflineAccess access = lock_state(arguments);
    if (!access.lock) return report(access.error);
    CFSGATE_TRY(store::settle_directory(arguments.state, null_logger()));
    if (store::Store::exists(arguments.state)) {
        return report({kFailed, arguments.state +
                                    ": a store already exists; import into a new directory, or "
                                    "start the daemon with --use=config.db"});
    }
    CFSGATE_TRY(import_into(arguments.state, database));
    print_converted(arguments, arguments.state, "imported",
                    {database.head.version.value(), database.entries.size()});
    return kOk;
}

Result<responses::Exported> export_tree(const std::string& directory, const std::string& file,
                                        const store::Backup& state) {
    store::ConfigDb tree{.head = state.tree.head(), .entries = {}, .lineage = state.header.lineage};
    tree.entries = CFSGATE_TRY(store::copy_entries(state.tree));
    CFSGATE_TRY(store::write_config_db(file, tree));
    CFSGATE_TRY(store::mark_as_known(directory, file));
    return responses::Exported{tree.head.version.value(), tree.entries.size()};
}

Result<int> run_export(const Arguments& arguments) {
    std::error_code error;
    const std::string file = std::filesystem::absolute(arguments.operands[0], error).string();
    const bool is_own = std::filesystem::equivalent(std::filesystem::path(file).parent_path(),
                                                    arguments.state, error) &&
                        std::filesystem::path(file).filename() == "config.db";
    OfflineTree offline = read_state(arguments, store::Loss::Accept);
    const bool loses = offline.store && offline.store->loses_something();
    store::Backup state;
    if (offline.store) {
        state.header.lineage = stopped_lineage(arguments, *offline.store);
        state.tree = std::move(offline.store->tree);
    } else if (offline.error.code != kInUse) {
        return report(offline.error);
    } else if (is_own) {
        return report({kFailed, "cannot export to " + file +
                                    " while the daemon is running: it would take precedence over "
                                    "the store at the next start; choose another file"});
    } else {
        const Answer answer = ask_holder(arguments, encode(requests::Tree{}), offline.error);
        if (!answer.response) return report(answer.error);
        state = CFSGATE_TRY(store::decode_backup(answer.body, "the daemon's response"));
    }
    // A disk that hangs must not keep the store's lock.
    if (!is_own) offline.lock.reset();
    const auto obstacles = CFSGATE_TRY(store::find_pmxcfs_obstacles(state.tree));
    const auto written = CFSGATE_TRY(export_tree(arguments.state, file, state));
    print_converted(arguments, file, "wrote", written);
    for (const store::Finding& obstacle : obstacles)
        report({kLost, "warning: " + obstacle.where + ": " + obstacle.what + ", and export again"});
    return loses || !obstacles.empty() ? kLost : kOk;
}

}  // namespace

const DeclaredCommand kImportCommand({
    .name = "import",
    .operands = "FILE",
    .summary = "Create a store from a pmxcfs config.db",
    .description = "The daemon must be stopped, and the state directory must not contain a store.",
    .examples = {"cfsgate import /root/config.db"},
    .run = run_import,
    .listed = {Section::Backup, 7},
    .use = {Reach::Files, InShadow::Refused},
});

const DeclaredCommand kExportCommand({
    .name = "export",
    .operands = "FILE",
    .summary = "Write the current state as a pmxcfs config.db",
    .description =
        "FILE must not exist. Works whether or not the daemon is running. Exits with 5 if the "
        "store is corrupt and the file may be incomplete, or if pmxcfs cannot start with it.",
    .examples = {"cfsgate export /root/config.db"},
    .run = run_export,
    .listed = {Section::Backup, 8},
    .use = {Reach::Store, InShadow::Reads},
});

}  // namespace cfsgate::clients
