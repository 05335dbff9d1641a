// SPDX-License-Identifier: Apache-2.0
#include "replication/node/rotation_gate.h"

#include <utility>

namespace cfsgate::replication {
namespace {

constexpr const char* kUnknown =
    "; the change was applied on this node, but other nodes may not have received it";

void answer_all(std::vector<RotationGate::Answer> answers, const Status& status) {
    for (const auto& answer : answers) answer(status);
}

}  // namespace

void RotationGate::add(Sequence record, Answer answer) {
    if (record <= overwritten_) {
        return answer(fail(Errno::TimedOut,
                           std::string("this node resynced from another member") + kUnknown));
    }
    waiting_.push_back(std::move(answer));
}

void RotationGate::marker_sent() {
    marker_is_out_ = true;
    riding_ = std::exchange(waiting_, {});
}

void RotationGate::marker_back(const Status& back) {
    marker_is_out_ = false;
    auto riders = std::exchange(riding_, {});
    if (back) {
        ++markers_back_;
        return answer_all(std::move(riders), {});
    }
    answer_all(std::move(riders), fail(Errno::TimedOut, back.error().detail + kUnknown));
}

void RotationGate::overwritten(Sequence upto) {
    overwritten_ = upto;
    release("this node resynced from another member");
}

void RotationGate::release(const std::string& reason) {
    const Status status = fail(Errno::TimedOut, reason + kUnknown);
    answer_all(std::exchange(riding_, {}), status);
    answer_all(std::exchange(waiting_, {}), status);
}

SyncCompletion RotationAnswers::keep_back(Sequence record, SyncCompletion done) {
    return [this, record, done = std::move(done)](Status status) {
        if (!status) return done(std::move(status));
        ports_.post([this, record, done] {
            gate_.add(record, done);
            send_marker();
        });
    };
}

Completion RotationAnswers::keep_back(Completion done) {
    return [this, done = std::move(done)](Result<Outcome> outcome) {
        if (!outcome) return done(std::move(outcome));
        const auto answer = [done, outcome](Status status) {
            status ? done(outcome) : done(tl::unexpected(std::move(status).error()));
        };
        keep_back(outcome->sequence, answer)({});
    };
}

void RotationAnswers::send_marker() {
    if (!gate_.wants_marker()) return;
    gate_.marker_sent();
    send_marker_([this](const Status& back) {
        ports_.post([this, back] {
            gate_.marker_back(back);
            send_marker();
        });
    });
}

}  // namespace cfsgate::replication
