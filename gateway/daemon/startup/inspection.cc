// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/inspection.h"

#include <algorithm>
#include <utility>

#include "store/base/files.h"
#include "store/config_db/record.h"
#include "store/files/state_file.h"
#include "store/model/corosync_conf.h"
#include "store/model/limits.h"
#include "store/recovery/leftovers.h"
#include "store/rescue/salvage.h"

namespace cfsgate::gateway::daemon {
namespace {

Status inspect_store(Inspection& found) {
    if (!store::Store::exists(found.directory)) return {};
    found.facts.store = StoreCondition::Usable;
    const store::LeftoverPlan leftovers = CFSGATE_TRY(store::inspect_leftovers(found.directory));
    if (leftovers.action == store::LeftoverAction::Refuse) {
        found.facts.store = StoreCondition::Ambiguous;
        found.store_error = store::leftover_refusal(found.directory, leftovers);
    }
    // Opening the store reports a state file that cannot be read.
    if (const auto state = store::read_state_file(found.directory)) {
        found.facts.has_exact_copy = state->has_copy;
        found.facts.has_written_copy =
            CFSGATE_TRY(store::was_config_db_written(found.directory, state->ids.store));
    }
    return {};
}

Status inspect_config_db(Inspection& found) {
    const store::ConfigDbRecord record = CFSGATE_TRY(store::read_config_db_record(found.directory));
    found.facts.expects_no_config_db = record.expects_none;
    found.facts.is_join_interrupted = record.is_joining;
    found.survey = CFSGATE_TRY(store::survey_config_db(found.directory));
    found.facts.config_db = found.survey.change;
    if (!needs_config_db_content(found.facts)) return {};
    auto tree = store::read_surveyed_config_db(found.directory, found.survey);
    if (tree) {
        found.config_db = std::move(*tree);
    } else if (tree.error().code == Errno::Busy) {
        return tl::unexpected(tree.error());
    } else {
        found.facts.is_config_db_invalid = true;
        found.config_db_error = tree.error();
    }
    return {};
}

}  // namespace

Result<Inspection> inspect(const StartupOptions& options, const StandaloneProbe& is_standalone) {
    Inspection found;
    found.directory = options.store.directory;
    StartupFacts& facts = found.facts;
    facts.use = options.use;
    facts.inherits_mount = options.inherits_mount;
    facts.has_corosync_conf = !options.local && has_cluster_configuration(options.corosync_conf);
    facts.choice = options.choice;
    if (facts.choice == store::StartupChoice::None) {
        facts.choice = CFSGATE_TRY(store::read_recorded_choice(found.directory));
        facts.is_choice_recorded = facts.choice != store::StartupChoice::None;
    }
    CFSGATE_TRY(inspect_store(found));
    CFSGATE_TRY(inspect_config_db(found));
    if (needs_tree_fact(facts)) facts.is_tree_standalone = CFSGATE_TRY(is_standalone());
    return found;
}

Result<bool> is_stored_tree_standalone(const store::StoreOptions& options) {
    const auto found =
        store::salvage(options.directory, {.thorough = false, .boot_id = options.boot_id});
    if (!found && found.error().code == Errno::Corrupt) return false;  // opening it says why
    if (!found) return tl::unexpected(found.error());
    // A tree that was never changed imports corosync's configuration.
    return found->tree.head().version != Version(1) &&
           found->tree.find(kCorosyncConfFile) == nullptr;
}

Result<bool> is_member_store(const store::Store& store) {
    const auto found = CFSGATE_TRY(store.read())->resolve(kCorosyncConfFile);
    if (!found && found.error().code != Errno::NotFound) return tl::unexpected(found.error());
    return found.has_value();
}

bool has_cluster_configuration(const std::string& corosync_conf) {
    const auto text = read_small_file(corosync_conf, limits::kFileBytesMax);
    return text ? !is_example(*text) : text.error().code != Errno::NotFound;
}

}  // namespace cfsgate::gateway::daemon
