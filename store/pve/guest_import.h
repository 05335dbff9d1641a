// SPDX-License-Identifier: Apache-2.0
// What the guests of a standalone host need when it joins a cluster, whose files replace its own.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"
#include "store/pve/file_table.h"
#include "store/pve/guest_config.h"

namespace cfsgate::pve {

/// The host's files that plan_guest_import() reads. `storages`: the text of its storage.cfg.
std::vector<std::string> files_for_import(std::string_view storages);

/// Entries to add to one of the cluster's files, in that file's format.
struct Addition {
    std::string path;
    std::string text;
};

struct GuestImport {
    /// For merge_addition(), in order: each depends only on those before it.
    std::vector<Addition> additions;
    std::vector<std::string> conflicts;  ///< storages that cannot be imported
    std::vector<std::string> missing;    ///< what the guests need but cannot take along
    std::vector<std::string> warnings;   ///< settings that the guests lose but can run without
};

/// Selects the storages, credentials, resource mappings and backup jobs of the guests, restricted
/// to `node`. `new_vmids` maps the VMIDs that change to their replacements.
GuestImport plan_guest_import(const std::string& node, const std::vector<Guest>& guests,
                              const std::map<std::string, std::string>& new_vmids, const Files& own,
                              std::string_view cluster_storages);

/// The cluster's file with the addition. Merging it again changes nothing. Errors: Exists, if the
/// cluster has a different storage with the same name; Invalid, if its definition is unclear.
Result<std::string> merge_addition(const Addition& addition, const std::string& node,
                                   std::string_view cluster);

}  // namespace cfsgate::pve
