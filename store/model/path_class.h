// SPDX-License-Identifier: Apache-2.0
// What a path holds on a Proxmox VE host. The rules are built in, so that all nodes decide alike.
#pragma once

#include <cstdint>
#include <string_view>

namespace cfsgate {

enum class PathClass : std::uint8_t {
    /// Everything that is in no other class.
    Configuration,
    /// The private directories, and the keys and certificates outside them.
    Credentials,
    /// State that the running services rewrite by themselves: HA status and its command queue,
    /// locks, and the temporary file of a save. An old copy of it is of no use.
    Runtime,
};

/// `path` is relative to the root of the tree; extra slashes are ignored. Runtime takes precedence:
/// `priv/lock/x` and `priv/token.cfg.tmp.7` are runtime state. Access rights do not depend on the
/// class; see is_private_path().
PathClass classify_path(std::string_view path);

}  // namespace cfsgate
