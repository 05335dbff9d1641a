// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/startup_plan.h"

namespace cfsgate::gateway::daemon {
namespace {

using store::ConfigDbChange;
using store::StartupChoice;

StartupPlan plan_refusal(StartupRefusal reason) { return {StartupAction::Refuse, reason}; }

StartupPlan plan_serving(const StartupFacts& facts, bool overrides_config_db = false) {
    if (facts.store == StoreCondition::Corrupt) return plan_refusal(StartupRefusal::CorruptStore);
    return {StartupAction::Serve, StartupRefusal::None, overrides_config_db};
}

/// With `keep`, an intact store keeps its history.
StartupPlan plan_from_config_db(const StartupFacts& facts) {
    if (facts.is_config_db_invalid) return plan_refusal(StartupRefusal::InvalidConfigDb);
    const bool keeps_store =
        facts.use == ConfigDbUse::Keep && facts.store == StoreCondition::Usable;
    return {keeps_store ? StartupAction::Replace : StartupAction::Import};
}

StartupPlan plan_empty_tree(const StartupFacts& facts) {
    const bool joins = facts.has_corosync_conf || facts.is_join_interrupted;
    return {joins && facts.store == StoreCondition::Usable ? StartupAction::ResetForJoin
                                                           : StartupAction::StartEmpty};
}

StartupPlan plan_without_store(const StartupFacts& facts) {
    if (facts.choice == StartupChoice::Store) return plan_refusal(StartupRefusal::NoStore);
    if (facts.config_db != ConfigDbChange::Missing) return plan_from_config_db(facts);
    if (facts.choice == StartupChoice::ConfigDb) return plan_refusal(StartupRefusal::NoConfigDb);
    return {StartupAction::StartEmpty};
}

StartupPlan plan_without_config_db(const StartupFacts& facts) {
    if (facts.choice == StartupChoice::Empty) return plan_empty_tree(facts);
    const bool keeps = facts.use == ConfigDbUse::Keep;
    const bool could_be_deleted = keeps && !facts.expects_no_config_db;
    const bool was_deleted = (keeps && facts.is_join_interrupted) ||
                             (could_be_deleted && (facts.has_written_copy || facts.has_exact_copy));
    // `pvecm add` stops the daemon, which ends the mount, and deletes config.db.
    const bool could_join = keeps && facts.has_corosync_conf && !facts.inherits_mount;
    const bool is_ambiguous = could_join && could_be_deleted && facts.is_tree_standalone;
    if (facts.choice == StartupChoice::ConfigDb) {
        if (could_join && (was_deleted || is_ambiguous)) return plan_empty_tree(facts);
        return plan_refusal(StartupRefusal::NoConfigDb);
    }
    if (was_deleted) return plan_empty_tree(facts);
    // Serving this tree would put a writable standalone node on a cluster host.
    return is_ambiguous ? plan_refusal(StartupRefusal::AmbiguousJoin) : plan_serving(facts);
}

StartupPlan plan_with_unchanged_config_db(const StartupFacts& facts) {
    const bool is_wanted = facts.choice == StartupChoice::ConfigDb &&
                           (facts.is_choice_recorded || facts.store == StoreCondition::Corrupt);
    return is_wanted ? plan_from_config_db(facts) : plan_serving(facts);
}

StartupPlan plan_with_changed_config_db(const StartupFacts& facts) {
    if (facts.choice == StartupChoice::ConfigDb) return plan_from_config_db(facts);
    if (facts.use == ConfigDbUse::Import) return plan_refusal(StartupRefusal::Conflict);
    if (facts.config_db == ConfigDbChange::Corrupt) {
        // After a clean stop pmxcfs may have continued from the copy, and may hold the only whole tree.
        return facts.has_exact_copy ? plan_refusal(StartupRefusal::InvalidConfigDb)
                                    : plan_serving(facts, true);
    }
    // If pmxcfs continued from an exact copy, its versions must stay: the other nodes have them too.
    const bool is_successor = facts.config_db == ConfigDbChange::Advanced && facts.has_exact_copy;
    const bool merges = facts.config_db != ConfigDbChange::Replaced && !is_successor &&
                        facts.store == StoreCondition::Usable && !facts.is_config_db_invalid;
    return merges ? StartupPlan{StartupAction::Merge} : plan_from_config_db(facts);
}

bool is_config_db_changed(const StartupFacts& facts) {
    return facts.config_db != ConfigDbChange::Missing && facts.config_db != ConfigDbChange::None;
}

}  // namespace

StartupPlan plan_startup(const StartupFacts& facts) {
    if (facts.store == StoreCondition::Missing) return plan_without_store(facts);
    if (facts.store == StoreCondition::Ambiguous) {
        return plan_refusal(StartupRefusal::AmbiguousStore);
    }
    const bool is_missing = facts.config_db == ConfigDbChange::Missing;
    if (facts.choice == StartupChoice::Store) {
        return plan_serving(
            facts, is_config_db_changed(facts) || (is_missing && facts.use == ConfigDbUse::Keep));
    }
    if (is_missing) return plan_without_config_db(facts);
    return is_config_db_changed(facts) ? plan_with_changed_config_db(facts)
                                       : plan_with_unchanged_config_db(facts);
}

bool needs_tree_fact(StartupFacts facts) {
    facts.is_tree_standalone = true;
    const StartupPlan standalone = plan_startup(facts);
    facts.is_tree_standalone = false;
    return plan_startup(facts) != standalone;
}

bool needs_config_db_content(const StartupFacts& facts) {
    if (facts.config_db == ConfigDbChange::Missing || facts.choice == StartupChoice::Store) {
        return false;
    }
    return is_config_db_changed(facts) || facts.store == StoreCondition::Missing ||
           facts.choice == StartupChoice::ConfigDb;
}

}  // namespace cfsgate::gateway::daemon
