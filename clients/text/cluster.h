// SPDX-License-Identifier: Apache-2.0
// The cluster's part of `status`, for people. No I/O.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "gateway/control/responses.h"

namespace cfsgate::clients {

/// Empty in local mode.
std::vector<std::string> cluster_lines(const responses::Status& status);

/// Such as "node2 (2)"; the number alone where nobody knows the name.
std::string member_text(const responses::Cluster& cluster, std::uint32_t id);

/// Such as "yes, since 2026-01-31 13:45:00", or "no, since ...: why".
std::string quorum_text(const responses::Cluster& cluster);

/// Such as "2 of 3 votes", for a cluster with has_lowered_expected_votes().
std::string forced_votes_text(const responses::Cluster& cluster);

std::string group_state_text(responses::GroupState state);

/// Such as "registered, alive, voting".
std::string qdevice_text(const responses::QDeviceFlags& flags);

}  // namespace cfsgate::clients
