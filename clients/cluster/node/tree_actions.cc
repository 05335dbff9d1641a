// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/tree_actions.h"

#include <ctime>
#include <utility>

#include "clients/cluster/formats/node_names.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/plans/keep_guests.h"
#include "clients/cluster/plans/plans.h"
#include "store/files/layout.h"

namespace cfsgate::clients {

TreeActions::TreeActions(std::string control, std::string mount)
    : tree_(control), keys_(tree_), control_(std::move(control)), mount_(std::move(mount)) {}

Status TreeActions::operator()(const MakeTreeDirectory& make) const {
    return tree_.make_directory(make.path);
}

Status TreeActions::operator()(const WriteTreeFile& write) const {
    return tree_.write(write.path, write.content);
}

Status TreeActions::operator()(const MoveTreeFile& move) const {
    return tree_.move(move.from, move.to);
}

Status TreeActions::operator()(const MoveTreeDirectory& move) const {
    return tree_.move_all(move.from, move.to);
}

Status TreeActions::operator()(const RemoveTreeDirectory& remove) const {
    return tree_.remove_all(remove.path);
}

Status TreeActions::operator()(const KeepSnapshot& keep) const {
    return tree_.keep_snapshot(keep.name + "-" + store::folder_time(std::time(nullptr)));
}

Status TreeActions::operator()(const ForgetNode& forget) const {
    return change_file(forget.path, [&](const std::string& text) -> Result<std::string> {
        return without_node(forget.path, text, forget.node);
    });
}

Status TreeActions::operator()(const RenameInFile& rename) const {
    return change_file(rename.path, [&](const std::string& text) -> Result<std::string> {
        return with_node_renamed(rename.path, text, rename.from, rename.to);
    });
}

Status TreeActions::operator()(const ShareStorages& share) const {
    return change_file(kStorageFile, [&](const std::string& text) {
        return with_storages(share.node, share.own, text, share.names);
    });
}

Status TreeActions::operator()(const MakeTreeKey& make) const {
    return keys_.make_key(make.path, make.bits);
}

Status TreeActions::operator()(const PublishTreeKey& publish) const {
    return keys_.publish(publish.key, publish.to);
}

Status TreeActions::operator()(const SignAuthority&) const { return keys_.sign_authority(); }
Status TreeActions::operator()(const SignNode& sign) const { return keys_.sign_node(sign.names); }

Status TreeActions::change_file(
    const std::string& path,
    const std::function<Result<std::string>(const std::string&)>& change) const {
    const auto lock = CFSGATE_TRY(ClusterLock::take(control_, mount_, lock_of_file(path)));
    const std::string before = CFSGATE_TRY(tree_.read(path));
    const std::string after = CFSGATE_TRY(change(before));
    if (after == before) return {};
    return tree_.write(path, after);
}

}  // namespace cfsgate::clients
