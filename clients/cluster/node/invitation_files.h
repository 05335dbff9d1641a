// SPDX-License-Identifier: Apache-2.0
// The invitations that lie in the tree: store/model/invitations.h.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/formats/invitation.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Removing this file revokes the invitation.
std::string path_of_invitation(const std::string& node);

/// Those that hold at that time, sorted by node. Errors, here and below: whatever the daemon says.
Result<std::vector<InvitationRecord>> list_invitations(const TreeFiles& tree, Moment now);
/// Removes those whose time is over, also for a join that has begun.
Status remove_old_invitations(const TreeFiles& tree, Moment now);

}  // namespace cfsgate::clients
