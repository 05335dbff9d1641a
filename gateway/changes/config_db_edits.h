// SPDX-License-Identifier: Apache-2.0
// The three-way merge of config.db edits. Each edit becomes ordinary changes, so a cluster
// replicates it and the history records it.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "gateway/changes/context.h"
#include "store/config_db/edits.h"

namespace cfsgate::gateway::daemon {

struct MergedEdits {
    bool has_changed = false;
    std::vector<std::string> conflicts;  ///< paths
    std::vector<std::string> refusals;   ///< why no edit was applied
};

/// Applies each edit whose file has not changed otherwise. Edits that are already in effect are
/// skipped, so the call can be repeated after any failure. In a cluster, it applies nothing that
/// would need --force. Otherwise no other process may be using the tree. Errors: those of execute().
Result<MergedEdits> merge_config_db_edits(ChangeContext& context, const store::CopyContents& copy,
                                          bool is_in_cluster, const std::stop_token& stop);

bool edits_path(const store::CopyContents& copy, std::string_view path);

}  // namespace cfsgate::gateway::daemon
