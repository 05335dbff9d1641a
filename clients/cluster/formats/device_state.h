// SPDX-License-Identifier: Apache-2.0
// How a quorum device stands for one node. corosync's tools show it as flags: "A,V,NMW".
#pragma once

#include <optional>
#include <string>

#include "gateway/api/responses.h"

namespace cfsgate::clients {

/// Empty if corosync-qdevice has not registered with corosync on that node.
using DeviceState = std::optional<responses::QDeviceFlags>;

/// NR, or A or NA, V or NV, MW or NMW.
std::string flags_of(const DeviceState& state);
std::string describe_device(const DeviceState& state);

}  // namespace cfsgate::clients
