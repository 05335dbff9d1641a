// SPDX-License-Identifier: Apache-2.0
// Steps that several planners share.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/plan.h"

namespace cfsgate::clients {

/// A commit point; see Step::stays.
Step committed(Action action);
/// Distributes corosync.conf. The rollback restores that of `state`.
Step change_configuration(const ClusterState& state, const std::string& text);
/// The same for a text that adds the QDevice. Its rollback stops corosync-qdevice on `nodes` only after
/// the previous configuration is restored, because quorum may depend on the vote until then.
Step configure_qdevice(const ClusterState& state, const std::string& text,
                       const std::vector<Target>& nodes);
/// Completes an interrupted change, after which some members have not loaded corosync.conf.
std::vector<Step> steps_to_finish_change(const ClusterState& state);
/// Waits until the online members are connected on these links. None without other members or links.
std::optional<Step> await_links(const ClusterState& state, std::set<unsigned> links);
/// Creates or renews this node's keys and certificates.
Step make_certificates();
/// Restores this host's corosync.conf, or deletes it if there was none.
Action restore_own_configuration(const ClusterState& state);

/// `prefix` followed by the date and time, for a snapshot or a store backup.
std::string timestamped(const ClusterState& state, const std::string& prefix);

/// Implements --stop-ha: stops the HA services of the nodes that the plan puts at risk of fencing,
/// and starts them again at the end.
Plan with_ha_stopped(const ClusterState& state, Plan plan);
/// Adds a note for each offline member that will miss a change of corosync.conf.
void note_offline_members(const ClusterState& state, Plan& plan);

}  // namespace cfsgate::clients
