// SPDX-License-Identifier: Apache-2.0
// Renames and removes the references to nodes, guests and storages in the files of file_table.h.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/pve/file_table.h"

namespace cfsgate::pve {

using NameSet = std::set<std::string, std::less<>>;

struct ReferenceEdit {
    Object object = Object::Node;
    NameSet names;
    std::string new_name = {};  ///< empty: remove the references
    /// Sections that must not be deleted even if they lose their last reference.
    NameSet keep = {};

    bool is_removal() const { return new_name.empty(); }
};

struct EditedFile {
    struct Entry {
        std::string name;         ///< of a section; empty for other entries
        std::string description;  ///< such as "dir: data" or "line 3"
    };

    std::string text;
    std::vector<Entry> deleted = {};    ///< entries that were deleted as a whole
    std::vector<Entry> remaining = {};  ///< entries that still refer to one of the names
};

/// A file without a rule is returned unchanged. Errors: Invalid, if a reference is in a part of the
/// file whose meaning is unclear. The message names the file, the line and the correction.
Result<EditedFile> edit_references(std::string_view path, std::string_view text,
                                   const ReferenceEdit& edit);

}  // namespace cfsgate::pve
