// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/instance/offline_store.h"
#include "clients/terminal/output.h"
#include "store/base/directories.h"
#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/live/create.h"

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

void print_done(const Arguments& arguments, const store::ConfigDb& database) {
    const auto version = database.head.version.value();
    if (arguments.json) {
        const nlohmann::json done = {
            {"ok", true}, {"version", version}, {"entries", database.entries.size()}};
        print_json(done);
        return;
    }
    std::printf("%s: imported version %llu, %zu entries\n", arguments.state.c_str(),
                static_cast<unsigned long long>(version), database.entries.size());
}

int run_import(const Arguments& arguments) {
    const std::string& file = arguments.operands[0];
    const auto database = store::read_config_db(file);
    if (!database) return report({kFailed, database.error().detail});
    if (const Status made = make_directory(arguments.state, 0750); !made) {
        return report({kFailed, made.error().detail});
    }
    const OfflineAccess access = lock_state(arguments);
    if (!access.lock) return report(access.error);
    if (const auto settled = store::settle_directory(arguments.state, null_logger()); !settled) {
        return report({kFailed, settled.error().detail});
    }
    if (store::Store::exists(arguments.state)) {
        return report({kFailed, arguments.state +
                                    ": a store already exists; import into a new directory, or "
                                    "start the daemon with --use=config.db"});
    }
    const Status done = import_into(arguments.state, *database);
    if (!done) return report({kFailed, done.error().detail});
    print_done(arguments, *database);
    return kOk;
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

}  // namespace cfsgate::clients
