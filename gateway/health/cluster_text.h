// SPDX-License-Identifier: Apache-2.0
// Phrases about the cluster that findings and the status tables share.
#pragma once

#include <cstdint>
#include <string>

#include "gateway/api/responses.h"

namespace cfsgate::health {

/// Such as "node2 (2)"; only the number if the name is unknown.
std::string member_text(const responses::Cluster& cluster, std::uint32_t id);
std::string group_state_text(responses::GroupState state);
/// Such as "registered, alive, voting".
std::string qdevice_text(const responses::QDeviceFlags& flags);
/// Why saves are not confirmed by a majority.
std::string ack_limit_text(replication::AckLimit limit);

}  // namespace cfsgate::health
