// SPDX-License-Identifier: Apache-2.0
// How a quorum device stands for one node. corosync's tools show it as flags: "A,V,NMW".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "gateway/api/responses.h"

namespace cfsgate::clients {

/// Empty if corosync-qdevice has not registered with corosync on that node.
using DeviceState = std::optional<responses::QDeviceFlags>;

/// By node ID, from the output of `corosync-quorumtool -l`.
std::map<std::uint32_t, DeviceState> device_states_in(const std::string& listing);

/// NR, or A or NA, V or NV, MW or NMW.
std::string flags_of(const DeviceState& state);
std::string describe_device(const DeviceState& state);

}  // namespace cfsgate::clients
