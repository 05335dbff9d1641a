// SPDX-License-Identifier: Apache-2.0
// What can go wrong after a join, found before it. No I/O.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/model/join_contact.h"
#include "clients/host/corosync_settings.h"
#include "gateway/api/responses_health.h"

namespace cfsgate::clients {

/// How long a lost member can stop all others, against a watchdog of 60 s. `doctor` also shows it.
responses::Finding check_timeouts(const CorosyncSettings& settings);

/// `cluster`: the corosync.conf that the cluster has with the new member.
std::vector<Problem> problems_after_join(const ClusterState& state, const std::string& cluster);

/// Links that carry other traffic too: migrations, or a storage that this host reaches by the link's address.
std::vector<std::string> notes_on_shared_links(const JoinContact& peer, const Links& links);

}  // namespace cfsgate::clients
