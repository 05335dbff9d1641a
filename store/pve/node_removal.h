// SPDX-License-Identifier: Apache-2.0
// What removing nodes means for the rest of /etc/pve.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "store/pve/guest_config.h"
#include "store/pve/references.h"

namespace cfsgate::pve {

/// By the name of the node whose directory holds them.
using GuestsByNode = std::map<std::string, std::vector<Guest>>;

struct FileEdit {
    std::string path;
    ReferenceEdit edit;
};

struct NodeRemoval {
    /// In order. An entry is deleted only after the references to it, so that the same edits
    /// follow from the state that an interruption leaves.
    std::vector<FileEdit> edits;
    std::vector<std::string> obsolete_files;  ///< firewall files of the deleted guests
    Files result;                             ///< the files after the edits
    std::vector<std::string> deleted;         ///< "PATH: ENTRY", for entries deleted as a whole
    std::vector<std::string> remaining;       ///< "PATH: ENTRY", for references that stay
    std::vector<std::string> errors;          ///< about files that cannot be edited
};

/// Removes the references to the nodes, to their guests, and to the storages and HA groups that had
/// no other node. A storage or mapping stays if a remaining guest, job or storage uses it.
/// `files`: those of referring_files(). `guests`: of all nodes.
NodeRemoval plan_node_removal(const NameSet& nodes, const Files& files, const GuestsByNode& guests);

}  // namespace cfsgate::pve
