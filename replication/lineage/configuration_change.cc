// SPDX-License-Identifier: Apache-2.0
#include "replication/lineage/configuration_change.h"

#include <optional>
#include <string_view>

#include "replication/core/epoch_protocol.h"
#include "store/changeset/listing.h"
#include "store/model/digest.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::replication {
namespace {

constexpr std::string_view kHaLockPrefix = "priv/lock/ha_";

/// None unless it is a file that can be read.
std::optional<std::string_view> stored_content(const store::ReadView& tree,
                                               const std::string& path) {
    const auto content = [&]() -> Result<std::string_view> {
        const Inode inode = CFSGATE_TRY(tree.inode(CFSGATE_TRY(tree.resolve(path))));
        if (inode.is_directory() || inode.unbacked) return fail(Errno::Invalid);
        return tree.content(inode);
    }();
    return content ? std::optional(*content) : std::nullopt;
}

struct ChangeClassifier {
    const store::ReadView& tree;

    static ChangeClass by_path(const std::string& path) {
        return is_routine_path(path) ? ChangeClass::Routine : ChangeClass::Configuration;
    }
    ChangeClass operator()(const CreateFile& create) const { return by_path(create.path); }
    ChangeClass operator()(const Delete& remove) const {
        return parse_guest_path(remove.path) ? ChangeClass::GuestMove : by_path(remove.path);
    }
    ChangeClass operator()(const Unlock& /*unlock*/) const { return ChangeClass::Routine; }
    ChangeClass operator()(const MakeDirectory& make) const { return by_path(make.path); }
    ChangeClass operator()(const SetMtime& /*touch*/) const { return ChangeClass::Routine; }
    ChangeClass operator()(const WriteFile& write) const {
        if (is_routine_path(write.path)) return ChangeClass::Routine;
        const bool is_same = write.offset == 0 && stored_content(tree, write.path) == write.data;
        return is_same ? ChangeClass::Routine : ChangeClass::Configuration;
    }
    ChangeClass operator()(const Rename& rename) const {
        if (parse_guest_path(rename.path)) return ChangeClass::GuestMove;
        if (!is_routine_path(rename.path)) return ChangeClass::Configuration;
        if (is_routine_path(rename.target)) return ChangeClass::Routine;
        const auto saved = stored_content(tree, rename.path);
        const bool is_same = saved && saved == stored_content(tree, rename.target);
        return is_same ? ChangeClass::Routine : ChangeClass::Configuration;
    }
};

}  // namespace

bool writes_ha_lock(const Operation& operation) {
    if (const auto* const make = std::get_if<MakeDirectory>(&operation))
        return make->path.starts_with(kHaLockPrefix);
    const auto* const touch = std::get_if<SetMtime>(&operation);
    // The time 0 asks to break a lock.
    return touch != nullptr && touch->mtime != 0 && touch->path.starts_with(kHaLockPrefix);
}

ChangeClass classify_change(const store::ReadView& tree, const Operation& operation) {
    if (writes_ha_lock(operation)) return ChangeClass::HaLock;
    return std::visit(ChangeClassifier{tree}, operation);
}

Result<std::uint64_t> configuration_digest(const store::ReadView& tree) {
    ByteWriter out;
    for (const auto& [path, entry] : CFSGATE_TRY(store::list_tree(tree))) {
        if (is_routine_path(path)) continue;
        out.put_sized(path);
        out.put(entry.is_directory() ? std::uint64_t{0} : hash_to_id(entry.content));
    }
    return hash_to_id(out.bytes());
}

}  // namespace cfsgate::replication
