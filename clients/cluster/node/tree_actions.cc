// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/tree_actions.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <utility>

#include "clients/cluster/formats/ssh_keys.h"
#include "clients/cluster/model/root_ssh.h"
#include "clients/cluster/node/guest_files.h"
#include "clients/cluster/node/lock.h"
#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/guest_import.h"
#include "store/pve/references.h"

namespace cfsgate::clients {

namespace {

/// Random, in the form of a UUID of version 4.
Result<std::string> random_uuid() {
    constexpr std::size_t kUuidLetters = 36;
    return read_small_file("/proc/sys/kernel/random/uuid", kUuidLetters);
}

/// As OpenSSL writes its serial files: whole bytes in capital hex digits, and an end of line.
std::string serial_text(std::uint64_t serial) {
    std::array<char, 17> digits{};
    const int length = std::snprintf(digits.data(), digits.size(), "%llX",
                                     static_cast<unsigned long long>(serial));
    return std::string(length % 2 == 0 ? "" : "0") + digits.data() + "\n";
}

Result<Authority> read_authority(const TreeFiles& tree) {
    Authority authority;
    authority.key = CFSGATE_TRY(tree.read(tree_keys::kAuthorityKey));
    authority.certificate = CFSGATE_TRY(tree.read(tree_keys::kAuthority));
    return authority;
}

}  // namespace

Result<TreeKeys> read_tree_keys(const TreeFiles& tree, const std::string& node) {
    TreeKeys keys;
    const std::string own = "nodes/" + node;
    for (const std::string& path : {std::string("priv"), std::string("nodes"), own, own + "/lxc",
                                    own + "/qemu-server", own + "/openvz", own + "/priv"}) {
        const auto there = tree.list(path);
        if (there) continue;
        if (there.error().code != Errno::NotFound) return tl::unexpected(there.error());
        keys.missing_directories.push_back(path);
    }
    keys.login_key = CFSGATE_TRY(tree.read(tree_keys::kLoginKey));
    keys.login_public = CFSGATE_TRY(tree.read(tree_keys::kLoginPublic));
    keys.web_secret = CFSGATE_TRY(tree.read(tree_keys::kWebSecret));
    keys.authority = CFSGATE_TRY(read_authority(tree));
    keys.node_key = CFSGATE_TRY(tree.read(tree_keys::node_key(node)));
    keys.node_certificate = CFSGATE_TRY(tree.read(tree_keys::node_certificate(node)));
    return keys;
}

TreeActions::TreeActions(TreeFiles tree, TakeLock take_lock)
    : tree_(std::move(tree)), take_lock_(std::move(take_lock)) {}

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
    const TreeActions locked(tree_.locked(), take_lock_);
    CFSGATE_TRY(locked(RemoveTreeFile{tree_keys::kPreviousLoginPublic}));
    CFSGATE_TRY(locked(MakeTreeKey{.path = tree_keys::kLoginKey, .bits = kTicketKeyBits}));
    return locked(PublishTreeKey{.key = tree_keys::kLoginKey, .to = tree_keys::kLoginPublic});
}

Status TreeActions::operator()(const MakeTreeDirectory& make) const {
    return tree_.make_directory(make.path);
}

Status TreeActions::operator()(const WriteTreeFile& write) const {
    if (parse_guest_path(write.path) && !CFSGATE_TRY(tree_.read(write.path)).empty())
        return fail(Errno::Exists, "a guest with this VMID has been created meanwhile");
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
    return tree_.write(make.path, CFSGATE_TRY(make_rsa_key(make.bits)));
}

Status TreeActions::operator()(const PublishTreeKey& publish) const {
    const std::string key = CFSGATE_TRY(tree_.read(publish.key));
    return tree_.write(publish.to, CFSGATE_TRY(public_key_of(key)));
}

Status TreeActions::operator()(const SignAuthority&) const {
    const Authority old = CFSGATE_TRY(read_authority(tree_));
    const Moment now = std::time(nullptr);
    if (!old.certificate.empty()) {
        // A certificate of another key is of no use. The authority gets a new subject then.
        if (auto renewed = renew_authority(old, now))
            return tree_.write(tree_keys::kAuthority, *renewed);
    }
    return tree_.write(tree_keys::kAuthority,
                       CFSGATE_TRY(make_authority(old.key, CFSGATE_TRY(random_uuid()), now)));
}

Status TreeActions::operator()(const SignNode& sign) const {
    std::string last = CFSGATE_TRY(tree_.read(tree_keys::kSerial));
    last.erase(std::min(last.find('\n'), last.size()));
    const std::uint64_t serial = parse_number(last, 16).value_or(0) + 1;
    // Before the certificate: a number that is lost does no harm, one that is used twice does.
    CFSGATE_TRY(tree_.write(tree_keys::kSerial, serial_text(serial)));
    const Authority authority = CFSGATE_TRY(read_authority(tree_));
    const std::string key = CFSGATE_TRY(tree_.read(tree_keys::node_key(sign.names.name)));
    return tree_.write(
        tree_keys::node_certificate(sign.names.name),
        CFSGATE_TRY(make_node_certificate(authority, key, sign.names, serial, std::time(nullptr))));
}

Result<std::unique_ptr<HeldLock>> TreeActions::lock_for(const std::string& path) const {
    const PathLock lock = lock_of(path);
    return take_lock_(lock.local.empty() ? lock.cluster : lock.local);
}

Status TreeActions::change_file(const std::string& path, const TreeFiles::Edit& change) const {
    const auto lock = CFSGATE_TRY(lock_for(path));
    return tree_.locked().update(path, change);
}

}  // namespace cfsgate::clients
