// SPDX-License-Identifier: Apache-2.0
// Runs the real commands as processes on simulated hosts, and injects one fault.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "clients/cluster/node/lock.h"
#include "tests/cluster_simulation/world.h"

namespace cfsgate::clients::simulation {

enum class FaultKind : std::uint8_t {
    FailBefore,  ///< the change fails without an effect
    FailAfter,   ///< it takes effect, and is reported as failed
    Interrupt,   ///< SIGINT arrives during it
    Kill,        ///< SIGKILL arrives before it
    Concurrent,  ///< another command or a loss precedes it
    Aborted,     ///< a loss follows it, and then SIGINT
};

struct Fault {
    FaultKind kind = FaultKind::Kill;
    std::size_t change = 0;            ///< counted from 0, including the changes of nested commands
    std::function<void()> event = {};  ///< the other command or the loss
};

struct Outcome {
    int code = 0;
    std::string output;

    bool says(const std::string& text) const { return output.find(text) != std::string::npos; }
};

struct Process;

/// A defect that the simulator must find.
enum class Sabotage : std::uint8_t {
    None,
    IgnoreQDevice,  ///< members add a node without suspending the QDevice, as version 56b277a did
    KeepMember,     ///< the rollback of a join leaves the node in the node list
    VoteAtOnce,     ///< a joining node has its vote before it is online
};

class Session {
public:
    explicit Session(World& simulated) : world(simulated) {}

    /// `line`: the words after `cfsgate`, separated by spaces.
    Outcome run(Host& host, const std::string& line);
    /// The same for a command that another one starts. Errors: its output.
    Status run_nested(Host& host, const std::string& line);
    /// Every change to a host or the tree passes through here, and may be hit by the fault.
    Status change(Process& process, const std::string& what, const std::function<Status()>& effect);
    /// An empty name stands for the lock of the host.
    Result<std::unique_ptr<HeldLock>> lock(Process& process, const std::string& name);

    World& world;
    std::optional<Fault> fault;  ///< reset when it is injected
    std::size_t changes = 0;
    std::string transcript;
    Sabotage sabotage = Sabotage::None;

private:
    class Lock;
    struct Holder {
        const Host* host = nullptr;
        std::optional<Duration> expiry = {};  ///< set if the holder was killed
    };

    void note(const std::string& text);

    std::map<std::string, Holder> locks_;
    std::size_t depth_ = 0;
};

struct Process {
    Session& session;
    Host& host;
    bool defers_signals = false;
    bool is_interrupted = false;
    bool is_killed = false;
};

/// Whether the command of this line accepts the option.
bool accepts_option(const std::string& line, const std::string& option);

}  // namespace cfsgate::clients::simulation
