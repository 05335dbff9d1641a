// SPDX-License-Identifier: Apache-2.0
#include <cstdio>
#include <filesystem>
#include <utility>

#include "clients/commands/command_table.h"
#include "clients/instance/offline_store.h"
#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/rescue/backup.h"

namespace cfsgate::clients {
namespace {

Result<responses::Exported> export_tree(const std::string& directory, const std::string& file,
                                        const store::Backup& state) {
    store::ConfigDb tree{.head = state.tree.head(), .entries = {}, .lineage = state.header.lineage};
    tree.entries = CFSGATE_TRY(store::copy_entries(state.tree));
    CFSGATE_TRY(store::write_config_db(file, tree));
    CFSGATE_TRY(store::mark_as_known(directory, file));
    return responses::Exported{tree.head.version.value(), tree.entries.size()};
}

int run_export(const Arguments& arguments) {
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
        auto backup = store::decode_backup(answer.body, "the daemon's response");
        if (!backup) return report({kFailed, backup.error().detail});
        state = std::move(*backup);
    }
    // A disk that hangs must not keep the store's lock.
    if (!is_own) offline.lock.reset();
    const auto written = export_tree(arguments.state, file, state);
    if (const int code = report(arguments, as_answer(written)); code != kOk) return code;
    if (!arguments.json) {
        std::printf("%s: wrote version %s, %s entries\n", file.c_str(),
                    std::to_string(written->version).c_str(),
                    std::to_string(written->entries).c_str());
    }
    return loses ? kLost : kOk;
}

}  // namespace

const DeclaredCommand kExportCommand({
    .name = "export",
    .operands = "FILE",
    .summary = "Write the current state as a pmxcfs config.db",
    .description =
        "FILE must not exist. Works whether or not the daemon is running. Exits with 5 if the "
        "store is corrupt and the file may be incomplete.",
    .examples = {"cfsgate export /root/config.db"},
    .run = run_export,
    .listed = {Section::Backup, 8},
    .use = {Reach::Store, InShadow::Reads},
});

}  // namespace cfsgate::clients
