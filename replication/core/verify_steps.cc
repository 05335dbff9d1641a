// SPDX-License-Identifier: Apache-2.0
#include "replication/core/verify_steps.h"

#include <algorithm>

#include "store/base/bytes.h"

namespace cfsgate::replication {

bool GroupMachine::VerifySteps::takes_part() const {
    return machine.kind_ == GroupKind::Configuration && machine.is_synced();
}

GroupMachine::Verification* GroupMachine::VerifySteps::find(std::uint64_t number,
                                                            const SyncRound& round) const {
    auto& current = machine.verification_;
    return current && current->number == number && current->round == round ? &*current : nullptr;
}

void GroupMachine::VerifySteps::request() const {
    if (!takes_part() || !machine.is_first() || machine.verifications_ != machine.verification_id_)
        return;
    ByteWriter body;
    body.put(++machine.verifications_);
    machine.send(MessageType::VerifyRequest, body.take(), now);
}

void GroupMachine::VerifySteps::on_request(const Member& from, const SyncMessage& message) const {
    if (!takes_part()) return;
    ByteReader in(message.body);
    const auto number = in.take<std::uint64_t>();
    if (!in.finish("verify request")) return machine.leave("received a malformed verify request");
    machine.verification_ = Verification{number, message.round, {}, from == machine.self_, {}};
    machine.verification_id_ = number;
    machine.effects_.emplace_back(ComputeChecksum{message.round, number});
}

void GroupMachine::VerifySteps::on_own_checksum(const ChecksumComputed& event) const {
    Verification* const verification = find(event.number, event.round);
    if (verification == nullptr || !takes_part()) return;
    verification->own = event.digest;
    if (verification->ours) {
        ByteWriter body;
        body.put(event.number);
        for (const std::uint8_t byte : event.digest) body.put(byte);
        machine.send(MessageType::Verify, body.take(), now);
    }
    compare(*verification);
}

void GroupMachine::VerifySteps::on_requesters_checksum(const SyncMessage& message) const {
    if (!takes_part()) return;
    ByteReader in(message.body);
    const auto number = in.take<std::uint64_t>();
    Digest digest{};
    const auto bytes = in.take_bytes(digest.size());
    if (!in.finish("verify")) return machine.leave("received a malformed verify message");
    Verification* const verification = find(number, message.round);
    if (verification == nullptr) return;
    std::ranges::copy(bytes, digest.begin());
    verification->requester = digest;
    compare(*verification);
}

void GroupMachine::VerifySteps::compare(const Verification& verification) const {
    if (!verification.own || !verification.requester) return;
    const bool is_equal = verification.own == verification.requester;
    machine.effects_.emplace_back(VerifyFinished{verification.number, is_equal});
    machine.verification_.reset();
    if (is_equal) return;
    machine.leave("this node's checksum does not match that of the member with the lowest node ID");
}

}  // namespace cfsgate::replication
