// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/start_check.h"

#include "gateway/daemon/startup/inspection.h"
#include "gateway/daemon/startup/plan_text.h"
#include "gateway/daemon/startup/space_check.h"
#include "store/files/directory_lock.h"
#include "store/files/exchange.h"
#include "store/rescue/checker.h"

namespace cfsgate::gateway::daemon {

Result<std::string> check_startup(const StartupOptions& options,
                                  const std::function<bool()>& serves_standalone_tree) {
    const std::string& directory = options.store.directory;
    if (store::exchange_is_under_way(directory)) {
        CFSGATE_TRY(check_start_space(directory, false));
        return std::string("a start first completes an interrupted store replacement\n");
    }
    Inspection found = CFSGATE_TRY(inspect(options, [&]() -> Result<bool> {
        const auto lock = store::DirectoryLock::share(directory);
        return lock ? is_stored_tree_standalone(options.store) : serves_standalone_tree();
    }));
    // A start learns this by opening the store. A store that a daemon is serving is not corrupt,
    // but newer than this binary, and must not be set aside for it.
    if (found.facts.store == StoreCondition::Usable) {
        const Status formats = store::check_formats(directory);
        if (!formats) {
            if (formats.error().code != Errno::Corrupt || !store::DirectoryLock::share(directory)) {
                return tl::unexpected(formats.error());
            }
            found.facts.store = StoreCondition::Corrupt;
            found.store_error = formats.error();
        }
    }
    const StartupPlan plan = plan_startup(found.facts);
    if (plan.action == StartupAction::Refuse) {
        Error error = refusal_error(plan.refusal, found, {});
        if (plan.refusal == StartupRefusal::InvalidConfigDb) {
            error.detail +=
                "; a running daemon may hold the only intact copy: copy the files from its mount "
                "before stopping it";
        }
        return tl::unexpected(error);
    }
    CFSGATE_TRY(
        check_start_space(directory, found.config_db && plan.action != StartupAction::Serve));
    return "decision: " + describe_plan(plan, found) + "\n";
}

}  // namespace cfsgate::gateway::daemon
