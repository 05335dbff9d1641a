// SPDX-License-Identifier: Apache-2.0
// What a guest's configuration refers to outside itself.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/pve/guest_config.h"

namespace cfsgate::pve {

struct Resource {
    enum class Kind : std::uint8_t {
        Volume,      ///< `name` is a volume ID, "STORAGE:VOLUME"
        Storage,     ///< a storage without a particular volume, such as `vmstatestorage`
        HostPath,    ///< a block device, an image file or a bind mount
        HostDevice,  ///< a passed-through device
        Mapping,     ///< a resource mapping, which `mapping_file` defines
        Bridge,      ///< a bridge or an SDN VNet
        CpuModel,    ///< a custom model, without the prefix "custom-"
        Unknown,     ///< a line or value that cannot be parsed
    };

    Kind kind = Kind::Unknown;
    std::string key;  ///< such as "scsi0"
    std::string name;
    std::string storage = {};  ///< of a Volume or Storage
    /// The storage content type that it needs: images, rootdir, iso or snippets.
    std::string content = {};
    std::string mapping_file = {};
    /// False if the guest starts without it: an unused volume, one that only a snapshot has, or an
    /// optional mount.
    bool is_active = true;
    bool is_marked_shared = false;  ///< it exists on every node, as with `shared=1`
    bool is_replicable = true;      ///< false with `replicate=0`

    bool is_disk() const { return content == "images" || content == "rootdir"; }
    bool is_cloud_init() const;
};

/// Covers the current configuration, pending changes, snapshots and special sections.
std::vector<Resource> resources_of(const Guest& guest);

/// The volumes that are tied to the guest's VMID, sorted.
std::vector<std::string> owned_volumes(const Guest& guest);

}  // namespace cfsgate::pve
