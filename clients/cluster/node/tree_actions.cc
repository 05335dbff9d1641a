// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/tree_actions.h"

#include <utility>

#include "clients/cluster/formats/ssh_keys.h"
#include "clients/cluster/model/root_ssh.h"
#include "clients/cluster/node/guest_files.h"
#include "clients/cluster/node/lock.h"
#include "store/model/path_rules.h"
#include "store/pve/guest_import.h"
#include "store/pve/references.h"

namespace cfsgate::clients {

TreeActions::TreeActions(TreeFiles tree, TakeLock take_lock)
    : tree_(std::move(tree)), keys_(tree_), take_lock_(std::move(take_lock)) {}

Status TreeActions::operator()(const StoreConfiguration& store) const {
    return tree_.locked().write("corosync.conf", store.text);
}

Status TreeActions::operator()(const DropConfiguration&) const {
    return tree_.locked().remove_file("corosync.conf");
}

Status TreeActions::operator()(const RemoveTreeFile& remove) const {
    return tree_.remove_file(remove.path);
}

Status TreeActions::operator()(const RotateTicketKey&) const {
    constexpr int kTicketKeyBits = 2048;
    // pvestatd rotates the key daily under this lock, and would save the old public key again.
    const auto lock = CFSGATE_TRY(take_lock_("authkey"));
    const TreeKeyFiles keys(tree_.locked());
    CFSGATE_TRY(tree_.locked().remove_file(tree_keys::kPreviousLoginPublic));
    CFSGATE_TRY(keys.make_key(tree_keys::kLoginKey, kTicketKeyBits));
    return keys.publish(tree_keys::kLoginKey, tree_keys::kLoginPublic);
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
    // A task that holds a guest's lock would save its configuration under the old path.
    for (const char* const folder : {pve::kVmDirectory, pve::kContainerDirectory}) {
        const std::string from = move.from + "/" + folder + "/";
        const std::string to = move.to + "/" + folder + "/";
        for (const std::string& name :
             CFSGATE_TRY(file_names_in(tree_, move.from + "/" + folder))) {
            if (lock_of(from + name).local.empty()) continue;
            const auto lock = CFSGATE_TRY(lock_for(from + name));
            CFSGATE_TRY(tree_.make_parents(move.to + "/" + folder));
            CFSGATE_TRY(tree_.move(from + name, to + name));
        }
    }
    // An idle LRM saves its status in the node's directory every five seconds.
    constexpr int kAttempts = 3;
    Status moved = tree_.move_all(move.from, move.to);
    for (int attempt = 1; !moved && attempt < kAttempts; ++attempt) {
        moved = tree_.move_all(move.from, move.to);
    }
    return moved;
}

Status TreeActions::operator()(const RemoveTreeDirectory& remove) const {
    const std::string& node = remove.guestless_node;
    if (!node.empty() && !CFSGATE_TRY(look_at_guests(tree_, node)).empty())
        return fail(Errno::Busy, "a guest has been moved to " + node + " meanwhile");
    return tree_.remove_all(remove.path);
}

Status TreeActions::operator()(const KeepSnapshot& keep) const {
    return tree_.keep_snapshot(keep.name);
}

Status TreeActions::operator()(const EditReferences& change) const {
    return change_file(change.path, [&](const std::string& text) -> Result<std::string> {
        return CFSGATE_TRY(pve::edit_references(change.path, text, change.edit)).text;
    });
}

Status TreeActions::operator()(const ImportEntries& entries) const {
    return change_file(entries.path, [&](const std::string& text) {
        return pve::merge_addition({entries.path, entries.text}, entries.node, text);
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

Result<std::unique_ptr<HeldLock>> TreeActions::lock_for(const std::string& path) const {
    const PathLock lock = lock_of(path);
    return take_lock_(lock.local.empty() ? lock.cluster : lock.local);
}

Status TreeActions::change_file(const std::string& path, const TreeFiles::Edit& change) const {
    const auto lock = CFSGATE_TRY(lock_for(path));
    return tree_.locked().update(path, change);
}

}  // namespace cfsgate::clients
