// SPDX-License-Identifier: Apache-2.0
// Plans the renaming of this host, as a cluster member or standalone.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "clients/cluster/formats/guests.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"
#include "store/pve/file_table.h"

namespace cfsgate::clients {

inline constexpr const char* kHostNameFile = "/etc/hostname";

struct Renaming {
    std::string from;
    std::string to;
    bool may_stop_ha = false;

    std::string saved_name;  ///< in /etc/hostname
    /// `to` resolves to this host, or will once /etc/hosts is edited.
    bool resolves = false;
    /// The local addresses of each host name that the node has as a link address.
    std::map<std::string, std::vector<std::string>> link_names;

    pve::Files files;                ///< those of pve::referring_files()
    bool has_old_directory = false;  ///< nodes/FROM
    bool has_new_directory = false;
    std::vector<Guest> old_guests;  ///< in nodes/FROM
    std::vector<Guest> new_guests;
    /// Files in both directories that differ and cannot be regenerated.
    std::vector<std::string> conflicts;
    bool has_certificate = false;  ///< for the new name
};

/// Also completes a rename that was interrupted, or that was begun by changing the host name.
Plan plan_rename_node(const ClusterState& state, const Renaming& wanted);

}  // namespace cfsgate::clients
