// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/plan_text.h"

#include "store/base/default_paths.h"

namespace cfsgate::gateway::daemon {
namespace {

std::string choose_command(const Inspection& found, const std::string& choice) {
    const bool is_default = found.directory == default_paths::kState;
    return "'cfsgate choose " + choice + (is_default ? "" : " --state " + found.directory) + "'";
}

std::string config_db_version(const Inspection& found) {
    return found.config_db ? "version " + std::to_string(found.config_db->head.version.value())
                           : "an unknown version (" + found.config_db_error.detail + ")";
}

std::string conflict_text(const Inspection& found, const std::string& store_version) {
    return found.directory +
           " contains both a store and a config.db that was modified externally: " +
           (store_version.empty() ? "" : "the store is at version " + store_version + ", ") +
           "config.db is at " + config_db_version(found) + ". Run " +
           choose_command(found, "store") + " to ignore config.db, or " +
           choose_command(found, "config.db") +
           " to import it and move the store aside (or start once with --use=store or "
           "--use=config.db)";
}

std::string ambiguous_join_text(const Inspection& found) {
    return store::config_db_path(found.directory) +
           ": does not exist and corosync is configured, but the store belongs to a standalone "
           "node. To join a cluster, run " +
           choose_command(found, "empty") +
           ", which saves the current state as a snapshot and reinitializes the node. Otherwise, "
           "run " +
           choose_command(found, "store") +
           " (or start once with --config-db=keep and --use=config.db or --use=store)";
}

Error corrupt_store_error(const Inspection& found) {
    Error error = found.store_error;
    if (found.facts.config_db == store::ConfigDbChange::None) {
        error.detail += "; " + store::config_db_path(found.directory) +
                        " contains an older state: " + choose_command(found, "config.db") +
                        " or --use=config.db imports it and moves the corrupt store aside";
    }
    return error;
}

Error invalid_config_db_error(const Inspection& found) {
    Error error = found.config_db_error;
    if (found.facts.store == StoreCondition::Usable) {
        error.detail += ". Correct the file, or run " + choose_command(found, "store") +
                        " to serve the store without it";
    }
    return error;
}

}  // namespace

std::string describe_plan(const StartupPlan& plan, const Inspection& found) {
    const std::string file = store::config_db_path(found.directory);
    const bool has_store = found.facts.store != StoreCondition::Missing;
    const std::string aside = has_store ? ", and set the existing store aside" : "";
    switch (plan.action) {
        case StartupAction::Serve:
            return "serve: serve the store in " + found.directory +
                   (plan.overrides_config_db ? " and disregard config.db" : "");
        case StartupAction::Import:
            return "import: create a store from " + file + " (" + config_db_version(found) + ")" +
                   aside;
        case StartupAction::Merge: return "merge: apply the edits in " + file + " to the store";
        case StartupAction::Replace:
            return "replace: save a snapshot, then replace the current state with " + file + " (" +
                   config_db_version(found) + ")";
        case StartupAction::StartEmpty:
            return "start empty: create an empty store in " + found.directory + aside;
        case StartupAction::ResetForJoin:
            return "reset for join: save a snapshot, then receive the cluster's state";
        case StartupAction::Refuse: break;
    }
    return "refuse: " + refusal_error(plan.refusal, found, {}).detail;
}

Error refusal_error(StartupRefusal refusal, const Inspection& found,
                    const std::string& store_version) {
    switch (refusal) {
        case StartupRefusal::NoStore:
            return {Errno::NotFound,
                    found.directory + ": no store exists, but --use=store was given"};
        case StartupRefusal::NoConfigDb:
            return {Errno::NotFound, store::config_db_path(found.directory) +
                                         ": does not exist, but --use=config.db was given"};
        case StartupRefusal::CorruptStore: return corrupt_store_error(found);
        case StartupRefusal::InvalidConfigDb: return invalid_config_db_error(found);
        case StartupRefusal::Conflict: return {Errno::Busy, conflict_text(found, store_version)};
        case StartupRefusal::AmbiguousJoin: return {Errno::Busy, ambiguous_join_text(found)};
        case StartupRefusal::AmbiguousStore:
        case StartupRefusal::None: break;
    }
    return found.store_error;
}

}  // namespace cfsgate::gateway::daemon
