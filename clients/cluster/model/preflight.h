// SPDX-License-Identifier: Apache-2.0
// What can go wrong after a join, found before it. No I/O.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/join_contact.h"

namespace cfsgate::clients {

/// `cluster`: the corosync.conf that the cluster has with the new member.
std::vector<Problem> problems_after_join(const ClusterState& state, const std::string& cluster);

/// Links that carry other traffic too: migrations, or a storage that this host reaches by the link's address.
std::vector<std::string> notes_on_shared_links(const JoinContact& peer, const Links& links);

}  // namespace cfsgate::clients
