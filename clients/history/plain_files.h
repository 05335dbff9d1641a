// SPDX-License-Identifier: Apache-2.0
// A tree as ordinary files in a directory: `checkout` and `restore --from`.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::clients {

struct WrittenFiles {
    std::size_t files = 0;
    std::vector<std::string> purged;  ///< paths that were not written
};

/// Creates `directory`, or uses it if it is empty. Credentials are readable by the owner only, and
/// other files also by the group. Errors: NotEmpty; system errors, after which the directory stays
/// marked as incomplete.
Result<WrittenFiles> write_plain_files(const store::MemoryTree& tree,
                                       const std::set<InodeNumber>& purged,
                                       const std::string& directory);

struct PlainFiles {
    store::MemoryTree tree;
    /// The files that the checkout omitted, or whose values are hidden. Also "/" for a Git clone or a
    /// copy without priv, which may lack empty directories and credentials.
    std::vector<std::string> purged;
    std::vector<std::string> without_comments = {};  ///< their hidden comments were dropped
};

/// Skips the virtual files and links of a copy of the mount, and `.git`. Errors: Invalid for any
/// other link or special file, for an empty, incomplete or too deep directory, and for a file within
/// the path `wanted` whose values remain hidden; FileTooBig; system errors.
/// The files of the daemon at `control` supply hidden text; see ExportFilter::fill_in(). Without
/// `wanted`, the remaining marks stay in the files, so the result must only be displayed.
Result<PlainFiles> read_plain_files(const std::string& directory,
                                    const std::optional<std::string>& wanted,
                                    const std::string& control);

}  // namespace cfsgate::clients
