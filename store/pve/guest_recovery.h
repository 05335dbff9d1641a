// SPDX-License-Identifier: Apache-2.0
// Whether a guest of a failed node can run on another node.
#pragma once

#include <string>
#include <vector>

#include "store/pve/file_table.h"
#include "store/pve/guest_config.h"

namespace cfsgate::pve {

struct RecoveryCheck {
    /// Why the guest cannot run on the target. Anything that is not known to be there is one.
    std::vector<std::string> obstacles;
    /// What it loses or needs there, although it can be moved.
    std::vector<std::string> warnings;
    /// Other nodes to which it is replicated.
    std::vector<std::string> other_replicas;
};

/// `files`: storage.cfg, replication.cfg and the resource mappings.
RecoveryCheck check_recovery(const Guest& guest, const std::string& target, const Files& files);

}  // namespace cfsgate::pve
