// SPDX-License-Identifier: Apache-2.0
// Firewall files: firewall/cluster.fw and firewall/VMID.fw. They are only read.
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace cfsgate::pve {

inline constexpr const char* kClusterFirewallFile = "firewall/cluster.fw";

/// Objects are named "security group NAME", "IP set NAME" or "alias NAME", with NAME in lower case.
struct FirewallConfig {
    bool is_enabled = false;
    std::set<std::string> defined;
    /// Objects that its active rules and IP sets expect to find outside this file.
    std::set<std::string> external;
};

FirewallConfig parse_firewall_config(std::string_view text);

/// "firewall/100.fw"
std::string firewall_file_of(std::string_view vmid);

}  // namespace cfsgate::pve
