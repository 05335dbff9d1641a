// SPDX-License-Identifier: Apache-2.0
// /etc/hosts, as hosts(5) describes it. Names are compared without regard to case.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::pve {

inline constexpr const char* kHostsFile = "/etc/hosts";

struct HostsEntry {
    std::string_view address;
    std::vector<std::string_view> names;

    bool has_name(std::string_view name) const;
};

std::vector<HostsEntry> parse_hosts(std::string_view text);

/// Replaces `from` and `from.DOMAIN` in the entries of that node: those that have the name `from`
/// itself or one of the node's `addresses`. Another host with the same first label keeps its name.
std::string rename_in_hosts(std::string_view text, std::string_view from, std::string_view to,
                            const std::vector<std::string>& addresses);

/// Whether `name` is `node` or `node.DOMAIN`.
bool is_name_of_node(std::string_view name, std::string_view node);

}  // namespace cfsgate::pve
