// SPDX-License-Identifier: Apache-2.0
// How GroupMachine sends and receives SubmitValues. For the machine's own files only.
#pragma once

#include <cstdint>

#include "replication/core/group_machine.h"

namespace cfsgate::replication {

struct GroupMachine::ValueBatches {
    GroupMachine& machine;

    void send(const SubmitValues& batch, std::uint32_t now) const;
    void receive(const Member& from, const SyncMessage& message) const;
};

}  // namespace cfsgate::replication
