// SPDX-License-Identifier: Apache-2.0
// The options with which this host mounts its exports. The mount units in etc/ define them, and the
// build copies them from there. docs/exports.md gives the reason for each.
#pragma once

#include <cstdint>
#include <string>

namespace cfsgate::gateway {

/// Those of srv-pve.mount, for this port.
std::string default_nfs_options(std::uint32_t number);
/// Those of srv-pve9p.mount.
std::string default_9p_options();

}  // namespace cfsgate::gateway
