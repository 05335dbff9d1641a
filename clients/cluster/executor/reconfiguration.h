// SPDX-License-Identifier: Apache-2.0
// The procedures that change corosync.conf in a running cluster and wait for the effect.
// model/action.h describes them.
#pragma once

#include <chrono>

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/action.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// The daemon requests a reload one second after a change.
inline constexpr std::chrono::seconds kAutomaticReloadTimeout{5};
inline constexpr std::chrono::seconds kReloadTimeout{30};

Status run_procedure(Environment& environment, const ChangeConfiguration& change);
Status run_procedure(Environment& environment, const RepairConfiguration& repair);
Status run_procedure(Environment& environment, const RestoreConfiguration& restore);
Status run_procedure(Environment& environment, const AwaitLinks& await);
Status run_procedure(Environment& environment, const AwaitRing& await);

}  // namespace cfsgate::clients
