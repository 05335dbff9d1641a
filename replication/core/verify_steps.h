// SPDX-License-Identifier: Apache-2.0
// How GroupMachine compares the members' checksums at one point of the order. For the machine's own
// files only.
#pragma once

#include <cstdint>

#include "replication/core/group_machine.h"

namespace cfsgate::replication {

struct GroupMachine::VerifySteps {
    GroupMachine& machine;
    std::uint32_t now;

    /// Only the first member asks, and not while its previous request is on its way.
    void request() const;
    void on_request(const Member& from, const SyncMessage& message) const;
    void on_own_checksum(const ChecksumComputed& event) const;
    void on_requesters_checksum(const SyncMessage& message) const;

private:
    bool takes_part() const;
    /// Null unless this verification is in progress.
    Verification* find(std::uint64_t number, const SyncRound& round) const;
    /// Ends the verification once both checksums are known.
    void compare(const Verification& verification) const;
};

}  // namespace cfsgate::replication
