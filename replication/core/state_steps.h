// SPDX-License-Identifier: Apache-2.0
// How GroupMachine makes its state known with Conduct::Ranked: by reconciliation, or else in full.
// For the machine's own files only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replication/core/group_machine.h"

namespace cfsgate::replication {

/// Requires the mode CollectingIndexes.
struct GroupMachine::StateSteps {
    GroupMachine& machine;
    CollectingIndexes& round;
    std::uint32_t now;

    void announce(const StateRead& state) const;
    void on_message(const Member& from, std::string_view message) const;
    /// A full state has been delivered, or the reconciliation has failed. All members send theirs.
    void abandon_reconciliation(std::string why) const;
    void send_state_if_due() const;

    bool is_ghost(const Member& member) const;
    /// How long this round waits for the member without progress.
    Patience::Milliseconds patience_with(const Member& member) const;

private:
    void send(std::string_view message) const;
    bool is_waiting_in_vain() const;
    void conclude() const;
};

}  // namespace cfsgate::replication
