// SPDX-License-Identifier: Apache-2.0
// The locks that Proxmox VE takes on a guest's own node while it changes the configuration.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "clients/cli/arguments.h"
#include "clients/cluster/node/ssh.h"
#include "gateway/api/responses.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"

namespace cfsgate::clients {

/// A lock on another node ends by itself after three minutes, in case this process is killed.
class GuestLocks {
public:
    /// Borrows `arguments`.
    explicit GuestLocks(const Arguments& arguments) : arguments_(arguments) {}
    ~GuestLocks();
    GuestLocks(const GuestLocks&) = delete;
    GuestLocks& operator=(const GuestLocks&) = delete;

    /// Errors: Busy if a lock stays taken for ten seconds.
    Status take(const responses::Changes& changes);
    /// For each node whose locks were not taken: its guests and the reason.
    const std::vector<std::string>& not_taken() const { return not_taken_; }

private:
    /// What each lock file guards: "guest 100", or a path.
    using Wanted = std::map<std::string, std::string>;
    Status take_here(const Wanted& wanted);
    Status take_on(const std::string& node, const Wanted& wanted);
    void skip(const std::string& node, const Wanted& wanted, const std::string& why);

    const Arguments& arguments_;
    std::optional<SshClient> ssh_;
    std::vector<UniqueFd> local_;
    std::map<std::string, std::string> holders_;  ///< process IDs by node
    std::vector<std::string> not_taken_;
};

}  // namespace cfsgate::clients
