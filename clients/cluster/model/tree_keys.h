// SPDX-License-Identifier: Apache-2.0
// The keys and certificates that lie in the tree, for the management stack on all nodes.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/formats/certificates.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"

namespace cfsgate::clients {

namespace tree_keys {
inline constexpr const char* kLoginKey = "priv/authkey.key";
inline constexpr const char* kLoginPublic = "authkey.pub";
inline constexpr const char* kWebSecret = "pve-www.key";
inline constexpr const char* kAuthorityKey = "priv/pve-root-ca.key";
inline constexpr const char* kAuthority = "pve-root-ca.pem";
inline constexpr const char* kSerial = "priv/pve-root-ca.srl";
std::string node_key(const std::string& node);
std::string node_certificate(const std::string& node);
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

/// Reads and writes them.
class TreeKeyFiles {
public:
    explicit TreeKeyFiles(TreeFiles files) : files_(std::move(files)) {}

    /// Errors: whatever the daemon says. A key that cannot be read now is never taken for one that is
    /// missing, since a new one would take its place.
    Result<TreeKeys> look(const std::string& node) const;

    Status make_key(const std::string& path, int bits) const;
    Status publish(const std::string& key, const std::string& to) const;
    /// The authority's first certificate, or a new one for the same key.
    Status sign_authority() const;
    Status sign_node(const NodeNames& names) const;

private:
    Result<Authority> read_authority() const;

    TreeFiles files_;
};

}  // namespace cfsgate::clients
