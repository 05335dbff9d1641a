// SPDX-License-Identifier: Apache-2.0
// Whether corosync could talk over a network, tried with packets like its own: UDP in its range of ports, as large,
// and both ways, since a firewall lets answers through where it stops questions.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "clients/cluster/model/join.h"
#include "clients/cluster/model/plan.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// The last port of corosync's links, which is free unless there are eight.
inline constexpr std::uint16_t kProbePort = 5412;

using NetworkTrial = LinkReport;

/// True while the other side may still start, for example after a slow SSH login. Extends a timeout.
using IsPending = std::function<bool()>;

/// Sends for so long, and some seconds more until the first answer: the other side may only be starting.
/// Errors: Invalid for the address; what the system says.
Result<NetworkTrial> try_network(const std::string& address, std::chrono::milliseconds time,
                                 const IsPending& is_pending = {});
/// How many trials are answered.
enum class Trials : std::uint8_t { One, All };
/// Sends back what comes to this address, until the time is over or the only trial has ended.
Status answer_trials(const std::string& address, std::chrono::milliseconds time, Trials trials,
                     const IsPending& is_pending = {});

/// `way`: as people read it, "from n2 to 10.0.0.1 (link 0)".
std::vector<Problem> problems_of_network(const NetworkTrial& trial, const std::string& way);

}  // namespace cfsgate::clients
