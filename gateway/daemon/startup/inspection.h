// SPDX-License-Identifier: Apache-2.0
// Collects the facts for the startup decision. Writes nothing.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "gateway/daemon/startup/startup_options.h"
#include "gateway/daemon/startup/startup_plan.h"
#include "store/base/result.h"
#include "store/config_db/known_config_db.h"

namespace cfsgate::gateway::daemon {

struct Inspection {
    std::string directory;
    StartupFacts facts;
    store::ConfigDbSurvey survey;
    std::optional<store::ConfigDb> config_db;  ///< if the plan can need it, and it is valid
    Error config_db_error{};                   ///< if it is invalid
    Error store_error{};                       ///< if the store is corrupt or ambiguous
};

/// Returns StartupFacts::is_tree_standalone. Called only if the plan depends on it.
using StandaloneProbe = std::function<Result<bool>()>;

Result<Inspection> inspect(const StartupOptions& options, const StandaloneProbe& is_standalone);

/// The probe for a state directory that no daemon uses.
Result<bool> is_stored_tree_standalone(const store::StoreOptions& options);

/// Whether the tree has a corosync.conf.
Result<bool> is_member_store(const store::Store& store);

/// Whether corosync's file exists and is more than the example from its package.
bool has_cluster_configuration(const std::string& corosync_conf);

}  // namespace cfsgate::gateway::daemon
