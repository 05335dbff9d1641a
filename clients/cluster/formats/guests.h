// SPDX-License-Identifier: Apache-2.0
// Guests by their configurations: nodes/NODE/{qemu-server,lxc}/VMID.conf. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/result.h"

namespace cfsgate::store {
struct SavedTree;
}

namespace cfsgate::clients {

/// The management stack's storages.
inline constexpr const char* kStorageFile = "storage.cfg";

struct Guest {
    std::string id;
    std::string folder;  ///< qemu-server or lxc
    std::string configuration;
    std::string firewall = {};  ///< its rules; empty: none
    bool runs = false;          ///< on this host, now
};
/// Its path in the tree.
std::string firewall_file_of(const std::string& id);
/// The guests of a node in a tree that no daemon serves.
std::vector<Guest> guests_in(const store::SavedTree& tree, const std::string& node);
/// A file of such a tree; empty if it is missing.
std::string text_in(const store::SavedTree& tree, const std::string& path);

/// Volumes that are tied to the guest's VMID, including unused and pending ones, those of snapshots,
/// saved VM state and cloud-init drives.
std::vector<std::string> volumes_of(const Guest& guest);
/// Names of the storages with the guest's disks.
std::vector<std::string> storages_of(const Guest& guest);
/// Those that only the node itself can reach. `storages`: the text of
/// storage.cfg.
std::vector<std::string> local_storages_of(const Guest& guest, const std::string& storages);

/// Names of the storages that the node shares with others. `storages`: as before.
std::vector<std::string> shared_storages_of(const std::string& node, const std::string& storages);

/// The ids that new guests may get: from `lower`, and below `upper`.
struct IdRange {
    std::uint64_t lower = 100;
    std::uint64_t upper = 1'000'000;
};
/// By the line `next-id` of datacenter.cfg.
IdRange id_range_in(std::string_view datacenter);
std::optional<std::uint64_t> next_free_id(const std::set<std::uint64_t>& taken, IdRange range);

/// "100, 101".
std::string ids_of(const std::vector<Guest>& guests);

}  // namespace cfsgate::clients
