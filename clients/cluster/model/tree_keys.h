// SPDX-License-Identifier: Apache-2.0
// The keys and certificates that lie in the tree, for the management stack on all nodes.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/formats/certificates.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients {

namespace tree_keys {
inline constexpr const char* kLoginKey = "priv/authkey.key";
inline constexpr const char* kLoginPublic = "authkey.pub";
/// Proxmox VE accepts tickets of the previous key for a while.
inline constexpr const char* kPreviousLoginPublic = "authkey.pub.old";
inline constexpr const char* kWebSecret = "pve-www.key";
inline constexpr const char* kAuthorityKey = kAuthorityKeyFile;
inline constexpr const char* kAuthority = "pve-root-ca.pem";
inline constexpr const char* kSerial = "priv/pve-root-ca.srl";
inline std::string node_key(const std::string& node) { return "nodes/" + node + "/pve-ssl.key"; }
inline std::string node_certificate(const std::string& node) {
    return "nodes/" + node + "/pve-ssl.pem";
}
}  // namespace tree_keys

/// The keys and certificates of the tree. A text is empty if its file is missing.
struct TreeKeys {
    std::vector<std::string> missing_directories;  ///< parents first
    std::string login_key;  ///< signs the tickets of users who have logged in
    std::string login_public;
    std::string web_secret;  ///< against forged requests
    std::string node_key;
    std::string node_certificate;
    Authority authority;
};

}  // namespace cfsgate::clients
