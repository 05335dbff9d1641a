// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/ha_locks.h"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

Result<std::vector<Inode>> list_ha_locks(const MemoryTree& tree) {
    const auto* const directory = tree.find(kLockDirectory);
    if (directory == nullptr) return std::vector<Inode>();
    auto locks = CFSGATE_TRY(tree.children_by_name(directory->inode.number));
    std::erase_if(locks, [](const Inode& lock) {
        return !lock.is_directory() || !lock.name.starts_with("ha_");
    });
    return locks;
}

/// An inode number is the version that created its entry. Higher ones belong to future entries, and
/// lower ones can be in handles of deleted files. A version that modified an entry created none.
std::set<InodeNumber> numbers_never_used(const MemoryTree& tree) {
    std::set<InodeNumber> numbers;
    for (const auto& [number, node] : tree.nodes()) {
        const InodeNumber modified(node.inode.version.value());
        if (modified > number && !tree.nodes().contains(modified)) numbers.insert(modified);
    }
    return numbers;
}

/// Returns the number of the directory, which gets the holder and time of `model`.
Result<InodeNumber> put_directory(MemoryTree& tree, InodeNumber parent, Inode model,
                                  std::set<InodeNumber>& unused) {
    if (const auto existing = tree.lookup(parent, model.name)) {
        model.number = *existing;
        model.version = CFSGATE_TRY(tree.inode(*existing)).version;
    } else if (unused.empty()) {
        return fail(Errno::NoSpace, "the backup has too few files to take the HA locks");
    } else {
        model.number = unused.extract(unused.begin()).value();
        model.version = Version(model.number.value());
    }
    model.parent = parent;
    tree.put(model, std::string());
    return model.number;
}

}  // namespace

Status carry_over_ha_locks(const MemoryTree& present, MemoryTree& tree) {
    MemoryTree result = tree;
    std::set<InodeNumber> unused = numbers_never_used(tree);
    for (const Inode& lock : CFSGATE_TRY(list_ha_locks(tree))) {
        const bool is_held = present.find(join_path(kLockDirectory, lock.name)) != nullptr;
        if (!is_held && !CFSGATE_TRY(tree.has_children(lock.number))) result.erase(lock.number);
    }
    for (const Inode& lock : CFSGATE_TRY(list_ha_locks(present))) {
        InodeNumber parent = kRootInode;
        for (const char* const path : {"priv", kLockDirectory}) {
            const auto* const existing = result.find(path);
            parent =
                existing != nullptr
                    ? existing->inode.number
                    : CFSGATE_TRY(put_directory(result, parent, present.find(path)->inode, unused));
        }
        CFSGATE_TRY(put_directory(result, parent, lock, unused));
    }
    tree = std::move(result);
    return {};
}

}  // namespace cfsgate::store
