// SPDX-License-Identifier: Apache-2.0
// Guest configurations: nodes/NODE/qemu-server/VMID.conf and nodes/NODE/lxc/VMID.conf.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::pve {

inline constexpr const char* kVmDirectory = "qemu-server";
inline constexpr const char* kContainerDirectory = "lxc";

struct Guest {
    std::string id;
    std::string folder;  ///< kVmDirectory or kContainerDirectory
    std::string configuration;
    std::string firewall = {};  ///< the text of its firewall file; empty if it has none
    bool runs = false;          ///< on this host

    bool is_container() const { return folder == kContainerDirectory; }
    /// The path of its configuration if it were on this node.
    std::string path_on(std::string_view node) const;
};

struct GuestSection {
    enum class Kind : std::uint8_t { Current, Pending, Snapshot, Special, Unknown };
    struct Setting {
        std::string_view key;
        std::string_view value;
    };

    Kind kind = Kind::Current;
    std::string_view name;  ///< the text between the brackets
    /// In file order, including duplicates. Proxmox VE uses the last valid one.
    std::vector<Setting> settings;
};

struct GuestConfig {
    std::vector<GuestSection> sections;  ///< the current configuration comes first
    /// Lines that Proxmox VE skips with a warning.
    std::vector<std::string_view> ignored;
};

/// The result refers to `guest.configuration`.
GuestConfig parse_guest_config(const Guest& guest);

}  // namespace cfsgate::pve
