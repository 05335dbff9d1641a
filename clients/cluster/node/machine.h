// SPDX-License-Identifier: Apache-2.0
// This host and those that it reaches by ssh: looks at what is, and performs the actions of plans.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "clients/arguments.h"
#include "clients/cluster/model/plan.h"
#include "clients/cluster/node/remote_hosts.h"
#include "clients/cluster/node/tree_files.h"
#include "clients/cluster/plans/plans.h"
#include "clients/control_client.h"
#include "clients/status_client.h"
#include "store/base/json.h"
#include "store/base/result.h"

namespace cfsgate::clients {

class Machine {
public:
    /// Borrows the arguments. Loads the members' SSH host keys from the daemon.
    explicit Machine(const Arguments& arguments);
    Machine(const Arguments& arguments, SshClient ssh)
        : arguments_(arguments), remote_(std::move(ssh)) {}

    Host look() const;
    /// The tree of this host's daemon.
    TreeFiles tree() const;
    /// `host`: a member of the cluster.
    Peer look_at(const std::string& host) const;
    /// Sends packets over each link that `wanted` and the peer have, both ways. Adds the problems to the peer.
    void try_links(const NewMember& wanted, Peer& peer) const;
    /// Replaces the SSH host keys and member addresses.
    void use(SshClient ssh) { remote_.use(std::move(ssh)); }
    /// The cluster that the invitation names is reached with it, and not by ssh.
    void use(Invitation invitation) { remote_.use(std::move(invitation)); }
    /// The same for a member whose web API is asked.
    void use(WebMember member) { remote_.use(std::move(member)); }

    /// Errors: what the program or the system says, for the administrator.
    Status perform(const Action& action);

private:
    struct Performer;

    StatusAnswer status() const;
    std::uint64_t version_on(const responses::Status& status, const std::string& node) const;
    /// A member that runs with an older corosync.conf than this version, and not with `before`; empty: none.
    std::string who_lacks(const responses::Status& status, std::uint64_t version,
                          std::uint64_t before) const;
    /// Files that are missing count as empty.
    Status look_at_world(const std::string& host, GuestWorld& world) const;
    Result<std::string> output_on(const std::string& host,
                                  const std::vector<std::string>& words) const;

    const Arguments& arguments_;
    RemoteHosts remote_;
    std::optional<std::string>
        kept_store_;  // name of the folder, after EmptyStore and SeparateStore
};

}  // namespace cfsgate::clients
