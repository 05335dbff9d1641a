// SPDX-License-Identifier: Apache-2.0
// Connects GroupMachine to its EpochProtocol. For the machine's own files only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "replication/core/group_machine.h"

namespace cfsgate::replication {

struct GroupMachine::EpochSteps {
    GroupMachine& machine;
    std::uint32_t now;

    void carry_out(EpochProtocol::Output output) const;
    void on_aside(const Member& from, const SyncMessage& message) const;
    void send_aside(const Aside& aside) const;
    void send_claim(const Claim& claim) const;
    /// Whether this node's full state is to lose. Empty while that depends on missing states.
    std::optional<bool> steps_back(const CollectingIndexes& round) const;
    /// Whether the members whose states have arrived can establish an epoch.
    bool has_majority(const CollectingIndexes& round, const SyncDecision& decision) const;
    /// Leaves the group if the decision says so.
    bool stays_out(const CollectingIndexes& round, const SyncDecision& decision) const;
    void renew_if_outdated() const;

private:
    void send_aside(std::string body) const;
};

}  // namespace cfsgate::replication
