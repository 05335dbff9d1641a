// SPDX-License-Identifier: Apache-2.0
// The invariants that hold when a command has ended. World::settle() checks those that always hold.
#pragma once

#include <string>

#include "tests/cluster_simulation/use_cases.h"

namespace cfsgate::clients::simulation {

/// Names the files and services that differ; empty if there are none. Ignores config versions,
/// backups, and the status files of the HA services.
std::string differences(const World& before, const World& after);

/// Why the cluster does not work as it must after a successful command; empty if it does.
/// `is_qdevice_excused`: the command has warned that the QDevice does not vote.
std::string cluster_defect(const UseCase& use_case, const World& before, const World& after,
                           bool is_qdevice_excused);

/// The lines of the cluster's corosync.conf, without its version, and the paths of its files.
std::multiset<std::string> shared_state(const World& world);

}  // namespace cfsgate::clients::simulation
