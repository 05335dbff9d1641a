// SPDX-License-Identifier: Apache-2.0
// The one judgment of whether entries make a valid tree.
//
// It only finds faults. What follows from one is the caller's decision: `check` lists all of them, an
// import refuses the database, and a repair resolves them (rescue/mending.h). A state transfer
// refuses only what check() finds, because a node must accept every tree that pmxcfs can send.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include "store/base/result.h"
#include "store/model/inode.h"

namespace cfsgate {

struct TreeFault {
    /// Resolving a fault can resolve or cause those of a later kind, but not of an earlier one.
    enum class Kind : std::uint8_t {
        Number,            ///< a newer entry has it too
        Content,           ///< an unknown type, or a size that is wrong or too large
        DirectoryContent,  ///< a directory with a size or with bytes
        Name,              ///< see find_name_fault()
        Place,             ///< it is not connected to the root
        DuplicateName,     ///< of all but the newest entry with that name
        DuplicateGuest,    ///< of all but the newest configuration of a VMID
        AboveHead,         ///< new entries take the next version as their number, so it could recur
    };
    Kind kind = Kind::Number;
    std::size_t entry = 0;      ///< its position among those that were added
    std::string what;           ///< for display, after the entry's name
    bool is_inherited = false;  ///< it is only below the entry whose parent is wrong
};

class TreeShape {
public:
    /// Entries are added in any order. The root is skipped.
    void add(const Inode& inode, bool content_fits = true);

    /// Every entry is connected to the root through directories. Errors: BadMessage, with the first
    /// one that is not.
    Status check() const;
    /// All faults of a tree with this version, ordered by kind.
    std::vector<TreeFault> faults(Version head) const;

    const Inode& inode(std::size_t entry) const { return entries_[entry].inode; }
    /// It begins with "?" if the entry is not connected to the root.
    std::string path_of(const Inode& inode) const;

private:
    struct Added {
        Inode inode;
        bool content_fits = true;
    };
    void find_entry_faults(std::size_t entry, Version head, std::vector<TreeFault>& found) const;
    void find_place_faults(std::vector<TreeFault>& found) const;
    void find_duplicates(std::vector<TreeFault>& found) const;

    std::vector<Added> entries_;
    std::unordered_map<InodeNumber, std::size_t> positions_;  ///< the first entry of each number
};

}  // namespace cfsgate
