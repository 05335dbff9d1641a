// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/tree_actions.h"

#include <utility>

#include "clients/cluster/formats/node_names.h"
#include "clients/cluster/formats/ssh_keys.h"
#include "clients/cluster/model/root_ssh.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/plans/keep_guests.h"
#include "clients/cluster/plans/remove.h"

namespace cfsgate::clients {

TreeActions::TreeActions(TreeFiles tree, TakeLock take_lock)
    : tree_(std::move(tree)), keys_(tree_), take_lock_(std::move(take_lock)) {}

Status TreeActions::operator()(const StoreConfiguration& store) const {
    CFSGATE_TRY(tree_.write("corosync.conf.new", store.text));
    return tree_.move("corosync.conf.new", "corosync.conf");
}

Status TreeActions::operator()(const DropConfiguration&) const {
    return tree_.remove_file("corosync.conf");
}

Status TreeActions::operator()(const RemoveTreeFile& remove) const {
    return tree_.remove_file(remove.path);
}

Status TreeActions::operator()(const RotateTicketKey&) const {
    constexpr int kTicketKeyBits = 2048;
    // pvestatd rotates the key daily under this lock, and would save the old public key again.
    const auto lock = CFSGATE_TRY(take_lock_("authkey"));
    CFSGATE_TRY(tree_.remove_file(tree_keys::kPreviousLoginPublic));
    CFSGATE_TRY(keys_.make_key(tree_keys::kLoginKey, kTicketKeyBits));
    return keys_.publish(tree_keys::kLoginKey, tree_keys::kLoginPublic);
}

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
    return tree_.keep_snapshot(keep.name);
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

Status TreeActions::operator()(const AuthorizeSshKey& authorize) const {
    return change_file(kSharedAuthorizedKeys, [&](const std::string& text) -> Result<std::string> {
        return with_ssh_keys(text, authorize.line);
    });
}

Status TreeActions::operator()(const RevokeSharedSshKey& revoke) const {
    return change_file(kSharedAuthorizedKeys, [&](const std::string& text) -> Result<std::string> {
        return without_ssh_key(text, revoke.key);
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
    const auto lock = CFSGATE_TRY(take_lock_(lock_of_file(path)));
    const std::string before = CFSGATE_TRY(tree_.read(path));
    const std::string after = CFSGATE_TRY(change(before));
    if (after == before) return {};
    return tree_.write(path, after);
}

}  // namespace cfsgate::clients
