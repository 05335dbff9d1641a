// SPDX-License-Identifier: Apache-2.0
// The meaning of storage.cfg.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::pve {

inline constexpr const char* kStorageFile = "storage.cfg";
/// Exists on every node, whatever storage.cfg says, and cannot be restricted to nodes.
inline constexpr const char* kLocalStorage = "local";

struct Storage {
    std::string name;
    std::string type;
    /// By its type or its flag. A storage of an unknown type is shared only if it has the flag.
    bool is_shared = false;
    bool is_disabled = false;
    /// Its section runs into the next one, so some properties may be meant for another storage.
    bool is_unclear = false;
    std::set<std::string> nodes;    ///< empty: all
    std::set<std::string> content;  ///< with the default of its type applied
    /// The other properties, normalized so that equivalent spellings compare equal.
    std::map<std::string, std::string> settings;

    bool is_available_on(const std::string& node) const;
    /// Empty if it is missing.
    std::string setting(const std::string& key) const;
    /// The storage that holds its volume group, for LVM on iSCSI. Empty if it has none.
    std::string base_storage() const;
    /// Whether it depends on the Ceph cluster that ceph.conf describes.
    bool uses_own_ceph() const;
    /// The files below priv/ in which Proxmox VE looks for its credentials.
    std::vector<std::string> credential_files() const;
};

using Storages = std::map<std::string, Storage, std::less<>>;

/// By name. Always includes kLocalStorage.
Storages parse_storages(std::string_view text);

/// The properties in which `other` differs from `own` in a way that affects a user of these
/// content types. Empty if `other` can replace `own`. Node restrictions are not compared.
std::vector<std::string> storage_differences(const Storage& own, const Storage& other,
                                             const std::set<std::string>& content);

/// The names of the enabled storages that the node shares with at least one other node.
std::vector<std::string> shared_storages_of(const std::string& node, std::string_view text);

}  // namespace cfsgate::pve
