// SPDX-License-Identifier: Apache-2.0
// The commands that inspect or change a cluster through an Environment. The simulator calls them
// with arguments from parse_arguments(). Each prints its result and returns the exit code, or
// returns an Error for run_in().
#pragma once

#include "clients/cli/arguments.h"
#include "clients/cluster/executor/environment.h"

namespace cfsgate::clients {

Result<int> run_catch_up(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_addnode(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_clean(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_create(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_delnode(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_edit(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_expected(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_join(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_keygen(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_leave(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_rekey(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_remove(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_rename_node(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_rotate_ca(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_updatecerts(const Arguments& arguments, Environment& environment);
Result<int> run_cluster_votes(const Arguments& arguments, Environment& environment);
Result<int> run_doctor_fix(const Arguments& arguments, Environment& environment);
Result<int> run_force_quorum(const Arguments& arguments, Environment& environment);
Result<int> run_guests_take(const Arguments& arguments, Environment& environment);
Result<int> run_link_add(const Arguments& arguments, Environment& environment);
Result<int> run_link_address(const Arguments& arguments, Environment& environment);
Result<int> run_link_priority(const Arguments& arguments, Environment& environment);
Result<int> run_link_remove(const Arguments& arguments, Environment& environment);
Result<int> run_qdevice_remove(const Arguments& arguments, Environment& environment);
Result<int> run_qdevice_setup(const Arguments& arguments, Environment& environment);
Result<int> run_qdevice_status(const Arguments& arguments, Environment& environment);

}  // namespace cfsgate::clients
