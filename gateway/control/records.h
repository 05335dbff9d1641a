// SPDX-License-Identifier: Apache-2.0
// Records of the history as the answers of the control socket tell them.
#pragma once

#include "gateway/api/responses_edits.h"
#include "gateway/control/command.h"
#include "store/base/json.h"
#include "store/history/history.h"

namespace cfsgate::gateway::daemon {

/// In shadow mode, only the replicated corosync.conf has the names.
Result<std::string> configured_node_name(const store::Store& store, NodeId id);
/// By the cluster's node list. Local mode stamps changes with 0.
std::string node_name(const ControlContext& context, NodeId id);
nlohmann::json to_json(const Inode& inode);
/// None if it was not recorded.
std::optional<responses::Author> describe_author(const store::Origin& origin);
responses::Record describe_change(const ControlContext& context,
                                  const store::HistoryRecord& record);

}  // namespace cfsgate::gateway::daemon
