// SPDX-License-Identifier: Apache-2.0
// Everything outside the process that a cluster command uses. A command performs no other I/O
// between reading its options and printing its result, so the simulator can run it unchanged.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "clients/cluster/formats/invitation.h"
#include "clients/cluster/model/action.h"
#include "clients/cluster/model/plan.h"
#include "clients/cluster/node/join_endpoint.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/node/node.h"
#include "store/base/result.h"

namespace cfsgate::clients {

struct SshAddress {
    std::string host;
};
struct ApiAddress {
    std::string host;
    std::string fingerprint;  ///< of its certificate; empty: the administrator confirms it
};
using JoinAddress = std::variant<SshAddress, Invitation, ApiAddress>;

class CommandClock {
public:
    virtual ~CommandClock() = default;

    /// Monotonic, from an arbitrary origin.
    virtual std::chrono::milliseconds elapsed() = 0;
    virtual Moment wall_time() = 0;
    virtual void sleep(std::chrono::milliseconds duration) = 0;
};

class Environment {
public:
    virtual ~Environment() = default;

    virtual LocalNode& local() = 0;
    /// An SSH target. Does not connect yet. Any task of run_parallel() may call it.
    virtual std::unique_ptr<Node> remote(const Target& target) = 0;
    /// Loads the members' SSH host keys again, for the node list of `configuration`.
    virtual void reload_host_keys(const std::string& configuration) = 0;
    /// Only the API is contacted at once, and asks for a password. Errors: those of log_in_to_api().
    virtual Result<std::unique_ptr<JoinEndpoint>> connect(const JoinAddress& address) = 0;
    /// Sends probe packets in both directions on each link that `wanted` shares with the member.
    virtual std::vector<Problem> probe_network(JoinEndpoint& endpoint, const JoinInfo& member,
                                               const NewMember& wanted) = 0;

    virtual CommandClock& clock() = 0;
    /// Calls `task` with 0 to `count` - 1, concurrently or in any order.
    virtual void run_parallel(std::size_t count, const std::function<void(std::size_t)>& task) = 0;

    /// Serializes create, join, leave and clean on this host. Errors: TimedOut.
    virtual Result<std::unique_ptr<HeldLock>> lock_host() = 0;
    /// A lock under priv/lock, such as kConfigurationLock. Needs quorum. Errors: TimedOut.
    virtual Result<std::unique_ptr<HeldLock>> lock_cluster(const std::string& name) = 0;

    /// From now on, termination signals only set is_interrupted().
    virtual void defer_signals() = 0;
    /// While this is false, is_interrupted() is false. A signal is not forgotten.
    virtual void allow_interruption(bool is_allowed) = 0;
    virtual bool is_interrupted() = 0;
    /// Prints a line of progress.
    virtual void report(const std::string& line) = 0;
};

}  // namespace cfsgate::clients
