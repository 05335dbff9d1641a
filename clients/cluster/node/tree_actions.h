// SPDX-License-Identifier: Apache-2.0
// Performs the actions of plans that are about the tree alone.
#pragma once

#include <functional>
#include <string>

#include "clients/cluster/model/plan.h"
#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Errors: those of the daemon.
class TreeActions {
public:
    /// `control`: the daemon's socket. `mount`: of the tree, for locks.
    TreeActions(std::string control, std::string mount);

    Status operator()(const MakeTreeDirectory&) const;
    Status operator()(const WriteTreeFile&) const;
    Status operator()(const MoveTreeFile&) const;
    Status operator()(const MoveTreeDirectory&) const;
    Status operator()(const RemoveTreeDirectory&) const;
    Status operator()(const KeepSnapshot&) const;
    Status operator()(const ForgetNode&) const;
    Status operator()(const RenameInFile&) const;
    Status operator()(const ShareStorages&) const;
    Status operator()(const MakeTreeKey&) const;
    Status operator()(const PublishTreeKey&) const;
    Status operator()(const SignAuthority&) const;
    Status operator()(const SignNode&) const;

private:
    /// Nobody else changes the file between reading and writing it, neither here nor on other nodes.
    Status change_file(const std::string& path,
                       const std::function<Result<std::string>(const std::string&)>& change) const;

    TreeFiles tree_;
    TreeKeyFiles keys_;
    std::string control_;
    std::string mount_;
};

}  // namespace cfsgate::clients
