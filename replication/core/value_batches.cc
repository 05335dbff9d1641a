// SPDX-License-Identifier: Apache-2.0
#include "replication/core/value_batches.h"

#include <string>
#include <string_view>

#include "replication/core/packing.h"
#include "store/base/check.h"

namespace cfsgate::replication {

void GroupMachine::ValueBatches::send(const SubmitValues& batch, std::uint32_t now) const {
    CFSGATE_CHECK(machine.kind_ == GroupKind::Values && machine.can_send());
    if (machine.packs_values_) {
        return machine.send(MessageType::PackedUpdates, pack(batch.bodies), now);
    }
    for (const std::string& body : batch.bodies) {
        machine.multicast_normal(kSetValueSubtype, body, now);
    }
}

void GroupMachine::ValueBatches::receive(const Member& from, const SyncMessage& message) const {
    const Status unpacked = unpack(message.body, [&](std::string_view body) -> Status {
        machine.apply(from, {kSetValueSubtype, message.time, 0, std::string(body)});
        return {};
    });
    // An empty body is counted as malformed.
    if (!unpacked) machine.apply(from, {kSetValueSubtype, message.time, 0, {}});
}

}  // namespace cfsgate::replication
