// SPDX-License-Identifier: Apache-2.0
#include "replication/node/majority_answers.h"

#include <utility>

#include "store/model/path_rules.h"

namespace cfsgate::replication {

Completion MajorityAnswers::keep_back(const Submission& submission, Completion done) {
    if (!is_enabled() || !changes_configuration(submission.operation)) return done;
    return [this, waits = submission.need == Need::Durable,
            done = std::move(done)](Result<Outcome> outcome) {
        if (!outcome) return done(std::move(outcome));
        if (!waits) {
            ports_.post([this, applied = *outcome] {
                gate_.add(applied.sequence, applied.version, conditions());
            });
            return done(std::move(outcome));
        }
        ports_.post([this, applied = *outcome, done] {
            const auto answer = [applied, done](const Status& status) {
                status ? done(applied) : done(tl::unexpected(status.error()));
            };
            gate_.add(applied.sequence, applied.version, conditions());
            gate_.wait(applied.sequence, applied.sequence, answer, ports_.now());
            advance();
        });
    };
}

SyncCompletion MajorityAnswers::keep_back(Sequence own, Sequence upto, SyncCompletion done) {
    if (!is_enabled()) return done;
    return [this, own, upto, done = std::move(done)](Status status) {
        if (!status) return done(std::move(status));
        ports_.post([this, own, upto, done] {
            gate_.wait(own, upto, done, ports_.now());
            advance();
        });
    };
}

SyncCompletion MajorityAnswers::keep_back(Version version, SyncCompletion done) {
    if (!is_enabled()) return done;
    return [this, version, done = std::move(done)](Status status) {
        if (!status) return done(std::move(status));
        ports_.post([this, version, done] {
            gate_.wait(version, done, ports_.now());
            advance();
        });
    };
}

void MajorityAnswers::expect(const EpochStart& start) {
    gate_.expect(start);
    if (start.is_mixed && !start.is_legacy) {
        epoch_limit_ = AckLimit::OlderMembers;
    } else if (!start.is_majority()) {
        const bool is_complete = is_majority_of(start.electorate.voters, start.nodes());
        epoch_limit_ = is_complete ? AckLimit::NewStores : AckLimit::TooFewDaemons;
    } else {
        epoch_limit_ = start.is_durable ? AckLimit::None : AckLimit::RelaxedMember;
    }
}

MajorityGate::Conditions MajorityAnswers::conditions() const {
    const bool is_quorate = quorum_.basis() != Basis::None;
    return {ports_.now(), is_quorate, ack_ == Ack::Auto || (is_quorate && !quorum_.has_majority())};
}

void MajorityAnswers::advance() {
    for (EpochEvent& event : gate_.advance(conditions())) link_.feed(std::move(event));
}

AckLimit MajorityAnswers::limit() const {
    if (!is_enabled()) return AckLimit::Configured;
    if (epoch_limit_ != AckLimit::None && !quorum_.has_majority()) return AckLimit::MinorityOfNodes;
    return gate_.is_stalled() ? AckLimit::StalledMembers : epoch_limit_;
}

bool MajorityAnswers::refuses(const Operation& operation) const {
    return ack_ == Ack::Majority && epoch_limit_ != AckLimit::None && quorum_.has_majority() &&
           changes_configuration(operation);
}

}  // namespace cfsgate::replication
