// SPDX-License-Identifier: Apache-2.0
// Connects GroupMachine to its EpochProtocol. For group_machine.cc only.
#pragma once

#include <cstdint>
#include <string>

#include "replication/core/group_machine.h"

namespace cfsgate::replication {

struct GroupMachine::EpochSteps {
    GroupMachine& machine;
    std::uint32_t now;

    void carry_out(EpochProtocol::Output output) const;
    void on_aside(const Member& from, const SyncMessage& message) const;
    /// Sends the claim. The state follows as soon as this node knows whether to step back.
    void announce(const StateRead& state) const;
    void send_state_if_decided() const;
    void renew_if_outdated() const;

private:
    void send_aside(std::string body) const;
};

}  // namespace cfsgate::replication
