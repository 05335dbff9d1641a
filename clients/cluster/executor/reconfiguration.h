// SPDX-License-Identifier: Apache-2.0
// The procedures that change corosync.conf in a running cluster and wait for the effect.
// model/action.h describes them.
#pragma once

#include "clients/cluster/executor/environment.h"
#include "clients/cluster/model/action.h"
#include "store/base/result.h"

namespace cfsgate::clients {

Status run_procedure(Environment& environment, const ChangeConfiguration& change);
Status run_procedure(Environment& environment, const RepairConfiguration& repair);
Status run_procedure(Environment& environment, const RestoreConfiguration& restore);
Status run_procedure(Environment& environment, const AwaitLinks& await);
Status run_procedure(Environment& environment, const AwaitRing& await);

}  // namespace cfsgate::clients
