// SPDX-License-Identifier: Apache-2.0
// user.cfg: one record per line, with fields separated by colons.
#pragma once

#include <string_view>
#include <vector>

namespace cfsgate::pve {

inline constexpr const char* kUserFile = "user.cfg";

/// "acl:PROPAGATE:PATH:USERS:ROLES:"
struct AclRecord {
    std::string_view line;
    std::vector<std::string_view> path;  ///< its components
};

/// "pool:NAME:COMMENT:VMIDS:STORAGES:"
struct PoolRecord {
    std::string_view name;
    std::string_view guests;    ///< a list
    std::string_view storages;  ///< a list
};

/// The records that can refer to nodes, guests and storages.
struct UserConfig {
    std::vector<AclRecord> acls;
    std::vector<PoolRecord> pools;
    /// Lines of an unknown record type, which Proxmox VE skips with a warning.
    std::vector<std::string_view> ignored;
};

UserConfig parse_user_config(std::string_view text);

}  // namespace cfsgate::pve
