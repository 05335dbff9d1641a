// SPDX-License-Identifier: Apache-2.0
// Performs the actions of plans that are about the tree alone.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "clients/cluster/model/operations.h"
#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/node/tree_files.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Errors: those of the daemon. A key that cannot be read now is never taken for one that is
/// missing, since a new one would take its place.
Result<TreeKeys> read_tree_keys(const TreeFiles& tree, const std::string& node);

/// Errors: those of the daemon.
class TreeActions {
public:
    using TakeLock = std::function<Result<std::unique_ptr<HeldLock>>(const std::string& name)>;

    TreeActions(TreeFiles tree, TakeLock take_lock);

    Status operator()(const StoreConfiguration&) const;
    Status operator()(const DropConfiguration&) const;
    Status operator()(const RemoveTreeFile&) const;
    Status operator()(const RotateTicketKey&) const;
    Status operator()(const MakeTreeDirectory&) const;
    Status operator()(const WriteTreeFile&) const;
    Status operator()(const MoveTreeFile&) const;
    Status operator()(const MoveTreeDirectory&) const;
    Status operator()(const RemoveTreeDirectory&) const;
    Status operator()(const KeepSnapshot&) const;
    Status operator()(const EditReferences&) const;
    Status operator()(const ImportEntries&) const;
    Status operator()(const AuthorizeSshKey&) const;
    Status operator()(const RevokeSharedSshKey&) const;
    Status operator()(const MakeTreeKey&) const;
    Status operator()(const PublishTreeKey&) const;
    Status operator()(const SignAuthority&) const;
    Status operator()(const SignNode&) const;

private:
    /// The lock under which Proxmox VE changes this file.
    Result<std::unique_ptr<HeldLock>> lock_for(const std::string& path) const;
    /// Nobody else changes the file between reading and writing it, neither here nor on other nodes.
    Status change_file(const std::string& path, const TreeFiles::Edit& change) const;

    TreeFiles tree_;
    TakeLock take_lock_;
};

}  // namespace cfsgate::clients
