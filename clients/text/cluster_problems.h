// SPDX-License-Identifier: Apache-2.0
// Faults that leave a node working, or whose cause its symptoms hide. `status` and `doctor` both
// report them. No I/O.
#pragma once

#include <string>
#include <vector>

#include "gateway/control/responses.h"

namespace cfsgate::clients {

struct Trouble {
    std::string what;         ///< a sentence without its full stop
    std::string advice;       ///< the next step, or what happens automatically
    bool is_warning = false;  ///< does not affect the exit code
};

/// Links that are down while another link to the same node works.
std::vector<Trouble> link_troubles(const responses::Status& status);
/// A QDevice that is configured but does not vote for this quorate node.
std::vector<Trouble> qdevice_troubles(const responses::Status& status);
/// A corosync that does not run the cluster's corosync.conf.
std::vector<Trouble> reload_troubles(const responses::Status& status);
/// `fault`: why corosync would not start with the copy in /etc/pve; empty if that is not known.
Trouble conf_mismatch_trouble(const ConfMismatch& mismatch, const std::string& fault = "");
/// Copies of corosync.conf that differ, unless the daemon is about to update the local one.
std::vector<Trouble> conf_troubles(const responses::Status& status);
/// This node is not in the node list.
std::vector<Trouble> membership_troubles(const responses::Status& status);
/// Guests stored under a name that is neither this host's nor a member's.
std::vector<Trouble> guest_troubles(const responses::Status& status);

}  // namespace cfsgate::clients
