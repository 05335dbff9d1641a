// SPDX-License-Identifier: Apache-2.0
// ceph.conf. It is only read: Ceph's daemons are registered in Ceph's own maps as well, so editing
// this file alone would neither remove nor rename one.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::pve {

inline constexpr const char* kCephFile = "ceph.conf";

/// Values by section and key. Spaces in keys are normalized to underscores.
using CephSections = std::map<std::string, std::map<std::string, std::string>>;

/// Skips invalid lines, as Proxmox VE does.
CephSections parse_ceph_config(std::string_view text);

/// The daemons and settings that refer to the node, such as "[mon.n1]".
std::vector<std::string> ceph_references(const CephSections& config, std::string_view node);

}  // namespace cfsgate::pve
