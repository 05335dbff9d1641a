// SPDX-License-Identifier: Apache-2.0
// Rules between the rows of the old database.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/config_db/config_db.h"

namespace cfsgate::store {

/// Collects what is wrong with a database, so that all of it can be repaired in one go.
class Problems {
public:
    /// `row` names the row, see row_name().
    void add(std::string_view row, std::string_view why);

    /// Corrupt with everything that was added, up to a limit; good if nothing was.
    Status finish(const std::string& file) const;

private:
    std::string listed_;
    std::size_t count_ = 0;
};

/// Escapes bytes that cannot be printed, and cuts long texts.
std::string printable(std::string_view text);

/// "inode 12 'name'"
std::string row_name(InodeNumber inode, std::string_view name);

/// Adds the faults of `tree` (tree_shape.h), as if its version were `head`.
void check_tree(const ConfigDb& tree, Version head, Problems& problems);

}  // namespace cfsgate::store
