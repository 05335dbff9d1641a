// SPDX-License-Identifier: Apache-2.0
// A new store from a backup.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "store/rescue/backup.h"
#include "store/rescue/mending.h"

namespace cfsgate::store {

struct RecoverOptions {
    std::string directory;
    std::string aside;       ///< name of the folder for a store that is there; empty: there is none
    std::string node_name;   ///< the name of the host that takes the node's place; empty: the tree
                             ///< stays as it is
    std::uint32_t time = 0;  ///< seconds since 1970
    /// Name and bytes of other files that come with the new store.
    std::vector<std::pair<std::string, std::string>> files;
    std::vector<std::string> also_aside = {};  ///< other files that move to `aside`
};

struct RecoverReport {
    TreeHead head;
    std::uint64_t entries = 0;
    std::uint64_t content_bytes = 0;
    Mending mending;
    std::string moved_from;  ///< nodes/NAME that was renamed; empty where nothing was
    std::string moved_to;
    std::string why_not_moved;           ///< although it was asked for
    std::vector<std::string> still_old;  ///< paths of files that still name the old node
    std::string cluster;                 ///< of the tree's corosync.conf
    std::string aside;                   ///< folder with the former store; empty without one
};

/// Renames nodes/FROM to nodes/TO. Errors: NotFound without the first; Exists where the second has
/// something in it.
Status rename_node(MemoryTree& tree, const std::string& from, const std::string& to,
                   std::uint32_t time);

/// Files outside of nodes/ in which `node` is a word; private ones left out. Errors: Corrupt.
Result<std::vector<std::string>> files_that_name(const MemoryTree& tree, const std::string& node);

/// Whether recover() would refuse it. Errors: Invalid, and those of rename_node().
Status can_recover(const RecoverOptions& options, const Backup& backup);

/// New ids, but file handles of the backup's time stay good. Where the tree is no cluster's its
/// version jumps ahead, so that no number is given to an entry that a handle from after the backup
/// still means. Errors: those of create_store() and rename_node().
Result<RecoverReport> recover(const RecoverOptions& options, Backup backup);

}  // namespace cfsgate::store
