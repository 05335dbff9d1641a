// SPDX-License-Identifier: Apache-2.0
// Root's SSH keys on a node, and the files in which the cluster keeps them.
#pragma once

#include <string>

namespace cfsgate::clients {

struct RootSsh {
    std::string public_keys;        ///< of the key pairs in ~/.ssh, one on each line
    std::string authorized_keys;    ///< empty if it is the shared file
    bool uses_shared_file = false;  ///< authorized_keys links to kSharedAuthorizedKeys
};

/// On Proxmox VE, every node's authorized_keys is a link to this file.
inline constexpr const char* kSharedAuthorizedKeys = "priv/authorized_keys";

/// A copy of RootSsh::public_keys, so that they can be revoked after the node is lost.
inline std::string root_keys_file(const std::string& node) {
    return "nodes/" + node + "/ssh_root_keys";
}

/// The host key with which Proxmox VE verifies the node.
inline std::string host_key_file(const std::string& node) {
    return "nodes/" + node + "/ssh_known_hosts";
}

}  // namespace cfsgate::clients
