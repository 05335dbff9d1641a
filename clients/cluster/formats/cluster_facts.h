// SPDX-License-Identifier: Apache-2.0
// Single facts that a join reads from a cluster's files. No I/O.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "store/pve/firewall.h"

namespace cfsgate::clients {

using pve::kClusterFirewallFile;

/// Whether this cluster.fw enables the Proxmox VE firewall.
bool enables_firewall(std::string_view cluster_fw);

/// How to open a port, as the end of a sentence. `protocol` is "tcp" or "udp".
std::string firewall_advice(const std::string& protocol, const std::string& port);

/// The guests in the virtual file `.vmlist`.
std::set<std::uint64_t> vmids_in_vmlist(std::string_view vmlist);

/// The online nodes in the virtual file `.members`.
std::set<std::string> online_in_members(std::string_view members);

/// Whether corosync.conf has a node with this name.
bool has_member(std::string_view configuration, std::string_view name);
/// Whether corosync.conf has a node with this name and, on any link, this address.
bool lists_member(std::string_view configuration, std::string_view name, std::string_view address);

}  // namespace cfsgate::clients
