// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/offline_store.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/startup_choice.h"
#include "store/files/exchange.h"
#include "store/recovery/leftovers.h"
#include "store/store.h"

namespace cfsgate::clients {
namespace {

/// Returns what the next start will do.
Result<std::string> check_startup_choice(const std::string& directory,
                                         store::StartupChoice choice) {
    const std::string file = store::config_db_path(directory);
    if (choice == store::StartupChoice::Store) {
        if (!store::Store::exists(directory)) {
            return fail(Errno::NotFound, "cannot choose the store: there is none in " + directory);
        }
        return std::string("the next start serves the store");
    }
    const store::ConfigDbSurvey survey = CFSGATE_TRY(store::survey_config_db(directory));
    if (choice == store::StartupChoice::ConfigDb) {
        const store::ConfigDb tree = CFSGATE_TRY(store::read_surveyed_config_db(directory, survey));
        return "the next start replaces the current state with " + file + " (version " +
               std::to_string(tree.head.version.value()) + ")";
    }
    if (survey.change != store::ConfigDbChange::Missing) {
        return fail(Errno::Exists,
                    "cannot choose an empty state: " + file + " exists; move it away first");
    }
    return std::string("the next start sets the current state aside and starts empty");
}

Result<std::string> choose_among_leftovers(const std::string& directory, store::Keep keep) {
    CFSGATE_TRY(store::finish_exchange(directory));
    if (CFSGATE_TRY(store::inspect_leftovers(directory)).action == store::LeftoverAction::None) {
        return fail(Errno::NotFound,
                    "nothing to choose: " + directory + " has no leftovers of an unpacked archive");
    }
    const std::string folder = CFSGATE_TRY(store::resolve_leftovers(directory, keep));
    return std::string(keep == store::Keep::Archive ? "kept the archive's state"
                                                    : "kept the newest state") +
           (folder.empty() ? "" : "; the other files are in " + folder + " and contain secrets");
}

Result<int> run_choose(const Arguments& arguments) {
    const std::string& word = arguments.operands[0];
    const store::StartupChoice choice = store::parse_startup_choice(word);
    const bool is_about_leftovers = word == "archive" || word == "newest";
    if (choice == store::StartupChoice::None && !is_about_leftovers) {
        return report({kUsage, "invalid choice '" + word +
                                   "': expected store, config.db, empty, archive or newest"});
    }
    const OfflineAccess access = lock_state(arguments);
    if (!access.lock) return report(access.error);
    const store::Keep keep = word == "archive" ? store::Keep::Archive : store::Keep::Newest;
    const auto effect =
        CFSGATE_TRY(is_about_leftovers ? choose_among_leftovers(arguments.state, keep)
                                       : check_startup_choice(arguments.state, choice));
    if (!is_about_leftovers) CFSGATE_TRY(store::record_choice(arguments.state, choice));
    return report_success(arguments, {{"ok", true}, {"choice", word}},
                          {arguments.state + ": " + effect});
}

}  // namespace

const DeclaredCommand kChooseCommand({
    .name = "choose",
    .operands = "CHOICE",
    .summary = "Choose which data the next start serves",
    .description =
        "Answers a refused start. 'store', 'config.db' and 'empty' apply to one start, and lapse "
        "if config.db changes. After an archive was unpacked over the state directory, 'archive' "
        "and 'newest' take effect at once. The data that is not chosen is kept. The daemon must "
        "be stopped.",
    .examples = {"cfsgate choose store"},
    .run = run_choose,
    .listed = {Section::Backup, 10},
    .use = {Reach::Files, InShadow::Refused},
});

}  // namespace cfsgate::clients
