// SPDX-License-Identifier: Apache-2.0
// The invitations that lie in the tree: store/model/invitations.h.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/formats/invitation.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Errors: whatever the daemon says.
class InvitationFiles {
public:
    explicit InvitationFiles(TreeFiles files) : files_(std::move(files)) {}

    /// Those that hold at that time, sorted by node.
    Result<std::vector<InvitationRecord>> list(Moment now) const;
    /// Replaces one for the same node.
    Status write(const InvitationRecord& record) const;
    /// Does nothing if there is none.
    Status remove(const std::string& node) const;
    /// Removes those whose time is over, also for a join that has begun.
    Status remove_old(Moment now) const;

private:
    Result<std::vector<InvitationRecord>> read_all() const;

    TreeFiles files_;
};

}  // namespace cfsgate::clients
