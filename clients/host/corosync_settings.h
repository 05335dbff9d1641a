// SPDX-License-Identifier: Apache-2.0
// The settings that corosync runs with when it has read its corosync.conf. No I/O.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/model/corosync_conf.h"

namespace cfsgate::clients {

/// The ring's key, unless corosync.conf names another one.
inline constexpr const char* kRingKey = "/etc/corosync/authkey";

struct CorosyncSettings {
    std::string cluster_name;
    std::uint64_t config_version = 0;
    std::vector<std::string> node_names;  ///< one for each node, empty for one without a name
    std::uint64_t token_ms = 0;           ///< as it counts for this number of nodes
    std::uint64_t consensus_ms = 0;
    bool encrypted = false;
    bool key_in_text = false;  ///< `key`, in place of a file
    std::string key_file;
};

/// With corosync's own defaults for what is not there.
CorosyncSettings corosync_settings(const ConfSection& conf);

}  // namespace cfsgate::clients
