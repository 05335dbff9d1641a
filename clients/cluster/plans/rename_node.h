// SPDX-License-Identifier: Apache-2.0
// Plans the renaming of this node while the others keep running.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

inline constexpr const char* kHostNameFile = "/etc/hostname";

/// Another name for a node, and where the old and the new one are.
struct Renaming {
    std::string from;
    std::string to;
    std::string saved_name;  ///< the host's, at its next start
    /// `to` leads to this host, or will when /etc/hosts has it in the place of `from`.
    bool resolves = false;
    std::map<std::string, std::string> files;  ///< texts of files_calling(), by path
    bool has_old_directory = false;            ///< nodes/FROM
    bool has_new_directory = false;
    bool has_certificate = false;  ///< for the new name
    bool has_ceph = false;         ///< ceph.conf has the old name
    std::vector<Guest> running;    ///< here
};
Plan plan_rename_node(const ClusterState& state, const Renaming& wanted);

}  // namespace cfsgate::clients
