// SPDX-License-Identifier: Apache-2.0
// Asks corosync on each member whether it would take a new corosync.conf, before anybody gets it. A reload tells
// only of the node where it was called.
#pragma once

#include <string>
#include <vector>

#include "clients/cluster/plans/plans.h"

namespace cfsgate::clients {

struct ReloadTrial {
    std::string node;
    std::string refusal;       ///< corosync's words; empty: it would take it
    std::string key;           ///< a digest of the ring's key there; empty: not known
    std::string address = {};  ///< at which ssh does not reach it; empty: it does
    std::string silence = {};  ///< ssh's words, then
};
/// Runs `corosync -t` with the text that the plan ends with, on all members that are there and stay. Those that
/// cannot be asked are left out, unless the plan changes links: that can part the ring, and a member outside of it gets
/// the old text by ssh alone.
std::vector<ReloadTrial> try_reload(const Host& host, const Plan& plan);

/// `host`: the name of this node, which is one of them. A reload parts the ring where keys differ.
std::vector<Problem> problems_of_reload(const std::vector<ReloadTrial>& trials,
                                        const std::string& host);

/// The cluster would have no quorum with the text that the plan ends with: the reload ends a forced quorum. Empty where
/// the plan has this problem already.
std::vector<Problem> problems_of_votes_after(const Host& host, const Plan& plan);

}  // namespace cfsgate::clients
