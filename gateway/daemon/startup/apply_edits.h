// SPDX-License-Identifier: Apache-2.0
// The three-way merge of config.db edits. Each edit becomes ordinary changes, so a cluster
// replicates it and the history records it.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "replication/sequencer.h"
#include "store/base/result.h"
#include "store/config_db/edits.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Applies each edit whose file has not changed otherwise, and returns the paths of the others.
/// Edits that are already in effect are skipped, so the call can be repeated after any failure.
/// Everything is durable on success. Errors: those of the sequencer; Interrupted.
Result<std::vector<std::string>> apply_edits(const std::vector<store::PathEdit>& edits,
                                             const store::Store& store,
                                             replication::Sequencer& sequencer,
                                             const std::stop_token& stop);

}  // namespace cfsgate::gateway::daemon
