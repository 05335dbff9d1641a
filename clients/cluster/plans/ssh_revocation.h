// SPDX-License-Identifier: Apache-2.0
// Plans revoking root's SSH keys of removed nodes. With them, a node could read the new authkey.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// What the cluster file system has about root's keys.
struct SshKeyRecords {
    std::string shared_authorized_keys;
    std::map<std::string, std::string> root_keys;  ///< root_keys_file() by node; empty if missing
};

/// A node's keys are those in its record and those with the comment root@NODE. They are revoked by
/// value in the shared file and on each member that `state` has facts for, before every step of
/// `plan` except a snapshot. A key that a remaining member uses or might use is kept. Notes name
/// the access that remains.
void add_ssh_revocation(const ClusterState& state, const std::vector<std::string>& removed,
                        const SshKeyRecords& records, Plan& plan);

/// The same for the keys that this node no longer has, as after a reinstallation.
void add_former_ssh_revocation(const ClusterState& state, const SshKeyRecords& records, Plan& plan);

}  // namespace cfsgate::clients
