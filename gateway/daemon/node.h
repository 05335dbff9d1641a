// SPDX-License-Identifier: Apache-2.0
// The identity of this machine.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>

#include "store/base/result.h"
#include "store/model/mode.h"

namespace cfsgate::gateway::daemon {

/// The entries of the tree belong to it.
inline constexpr const char* kTreeGroup = kOwningGroup;

/// `configured`, or where that is empty the machine's name up to the first dot. Errors: Invalid for
/// what is no node name.
Result<std::string> find_node_name(const std::string& configured);

/// The first address of `node` that is not a loopback address. Errors: NotFound.
Result<std::string> find_node_address(const std::string& node);

/// Errors: NotFound where there is no such group.
Result<gid_t> find_group(const std::string& name);

struct NodeIdentity {
    std::string name;
    /// Only a cluster member needs one. The error says so.
    Result<std::string> address = fail(Errno::NotFound);
    gid_t www_data = 0;
    std::uint32_t start_time = 0;  ///< of the daemon, in seconds since 1970
    bool is_handed_over = false;   ///< the daemon replaces one that was running, or had crashed
};

}  // namespace cfsgate::gateway::daemon
