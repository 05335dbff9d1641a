// SPDX-License-Identifier: Apache-2.0
// The files in the tree through which the nodes know of each other's trials.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "gateway/changes/tree_writer.h"
#include "gateway/changes/trial_file.h"
#include "store/changeset/listing.h"

namespace cfsgate::gateway::daemon {

/// By the name of the owner. Files that cannot be parsed are omitted.
Result<std::map<std::string, TrialNotice>> read_trial_notices(const store::Store& store);
/// Durable on return. Without a notice, it removes the node's.
Status write_trial_notice(const store::Store& store, TreeWriter& writer, const std::string& node,
                          const std::optional<TrialNotice>& notice);

/// The paths of the fork's pending and rolled-back trials that the cluster knows differently or not at all.
std::vector<std::string> paths_on_trial(const store::PathListing& fork,
                                        const store::PathListing& cluster);

}  // namespace cfsgate::gateway::daemon
