// SPDX-License-Identifier: Apache-2.0
// The files in the tree through which the nodes know of each other's trials.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "gateway/changes/tree_writer.h"
#include "gateway/changes/trial_file.h"

namespace cfsgate::gateway::daemon {

/// By the name of the owner. Files that cannot be parsed are omitted.
Result<std::map<std::string, TrialNotice>> read_trial_notices(const store::Store& store);
/// Durable on return. Without a notice, it removes the node's.
Status write_trial_notice(const store::Store& store, TreeWriter& writer, const std::string& node,
                          const std::optional<TrialNotice>& notice);

}  // namespace cfsgate::gateway::daemon
