// SPDX-License-Identifier: Apache-2.0
// Sets up and checks root's SSH access to other hosts.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/model/root_ssh.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/node/tree_files.h"
#include "clients/cluster/plans/ssh_revocation.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Root's home directory with "/.ssh".
std::string root_ssh_directory();
/// Whether root's authorized_keys is the cluster's shared file, as on Proxmox VE.
bool shares_authorized_keys();

/// A file that is missing or unreadable counts as empty. Does not access /etc/pve.
RootSsh read_root_ssh();

/// Does nothing if root can already log in to `host`. Otherwise runs ssh-copy-id, which prompts on
/// the terminal; a key is generated first if root has none.
Status copy_ssh_key(const SshClient& ssh, const std::string& host);

struct MemberSshCheck {
    std::string node;
    std::string error;  ///< empty if SSH works
    std::string next_step;
};
/// Connects to all `members` in parallel. With shares_authorized_keys(), only the call that
/// Proxmox VE makes for a migration counts.
std::vector<MemberSshCheck> check_member_ssh(const SshClient& ssh,
                                             const std::vector<ListedNode>& members);

/// The recorded keys of `nodes` and of all members. Errors: those of the daemon.
Result<SshKeyRecords> read_ssh_key_records(const TreeFiles& tree, const ClusterState& state,
                                           std::vector<std::string> nodes);

}  // namespace cfsgate::clients
