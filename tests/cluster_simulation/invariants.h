// SPDX-License-Identifier: Apache-2.0
// The invariants that hold when a command has ended. World::settle() checks those that always hold.
#pragma once

#include <string>
#include <vector>

#include "tests/cluster_simulation/use_cases.h"

namespace cfsgate::clients::simulation {

/// Names the files and services that differ; empty if there are none. Ignores config versions,
/// backups, and the status files of the HA services.
std::string differences(const World& before, const World& after);

/// Why the cluster does not work as it must after a successful command; empty if it does.
/// `is_qdevice_excused`: the command has warned that the QDevice does not vote.
std::string cluster_defect(const UseCase& use_case, const World& before, const World& after,
                           bool is_qdevice_excused);

/// One of `booted` that is not in the ring of a host which runs the text of a rollback, and which it can
/// reach over SSH; empty if there is none.
std::string stranded_member(const World& world, const std::vector<std::size_t>& booted);

/// Whether `host` has quorum by a new configuration, beside a partition that has it by the old one.
bool has_second_quorum(const World& before, const World& after, const Host& host);

/// Two characters for each member. The first is Q if it has quorum, r if its corosync only runs,
/// and - otherwise. The second is = if it runs the settings of `before`, and * otherwise.
std::string member_states(const World& before, const World& after, const Shape& shape);

/// The lines of the cluster's corosync.conf, without its version, and the paths of its files.
std::multiset<std::string> shared_state(const World& world);

}  // namespace cfsgate::clients::simulation
