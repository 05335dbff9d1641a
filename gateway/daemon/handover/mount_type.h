// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace cfsgate::gateway::daemon {

/// How the daemon mounts the tree. With None, it serves only the exports and the control socket.
enum class MountType : std::uint8_t { Fuse, Nfs, None };

}  // namespace cfsgate::gateway::daemon
