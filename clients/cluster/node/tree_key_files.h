// SPDX-License-Identifier: Apache-2.0
// Reads and writes the keys and certificates in the cluster file system.
#pragma once

#include <string>
#include <utility>

#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"

namespace cfsgate::clients {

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
