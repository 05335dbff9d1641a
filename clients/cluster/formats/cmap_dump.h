// SPDX-License-Identifier: Apache-2.0
// Compares a corosync.conf with the settings that a running corosync reports. No I/O.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::clients {

/// The command whose output the functions below take as `dump`.
std::vector<std::string> cmap_dump_command();

/// 0 if the dump has none, as when corosync does not run.
std::uint64_t config_version_in_dump(std::string_view dump);

/// Whether corosync has the nodes of `text`, and each value of its sections totem, nodelist and
/// quorum. The version alone does not show that, because a file can be edited without raising it.
bool is_loaded(std::string_view text, std::string_view dump);

}  // namespace cfsgate::clients
