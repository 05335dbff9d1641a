// SPDX-License-Identifier: Apache-2.0
#include "replication/node/majority_gate.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace cfsgate::replication {
namespace {

/// The wait for the last member, after which a majority is asked to seal. That costs another flush.
constexpr std::chrono::milliseconds kWaitForAll{100};
/// The shortest such wait once a majority has flushed.
constexpr std::chrono::milliseconds kWaitAfterMajority{5};
/// A seal takes a round for the request and one for the reports, so asking sooner would gain little.
constexpr int kRoundsOfSeal = 2;
constexpr std::chrono::seconds kWaitForMajority{2};
/// The first can return to a node that was cut off after sending it. The second cannot.
constexpr unsigned kProbesOfTheRing = 2;
constexpr std::size_t kLostRecordsMax = 4096;
constexpr const char* kReplacedState = "this node resynced from another member";

Status unconfirmed_change(const std::string& reason) {
    return fail(Errno::TimedOut,
                reason + "; a majority has not confirmed the change, so it may be lost");
}

}  // namespace

void MajorityGate::add(Sequence record, Version version, const Conditions& conditions) {
    if (record <= forgotten_ || (record <= replaced_ && version > kept_)) return note_lost(record);
    const bool has_no_majority = !has_majority_ || is_stalled();
    if (record > begun_.sequence && has_no_majority && conditions.may_fall_back) return;
    unconfirmed_[record] = std::max(unconfirmed_[record], version);
}

void MajorityGate::note_lost(Sequence record) {
    lost_.insert(record);
    if (lost_.size() > kLostRecordsMax) lost_.erase(lost_.begin());
}

void MajorityGate::wait(Sequence own, Sequence upto, Answer answer, SteadyTime now) {
    if (lost_.contains(own)) return answer(unconfirmed_change(kReplacedState));
    const auto later = unconfirmed_.upper_bound(upto);
    if (later == unconfirmed_.begin()) return answer({});
    wait(std::prev(later)->second, std::move(answer), now);
}

void MajorityGate::wait(Version version, Answer answer, SteadyTime now) {
    waiters_.push_back({version, now, now + kWaitForAll, std::move(answer)});
}

void MajorityGate::expect(const EpochStart& start) {
    suspend();
    current_ = start.id;
    expected_[start.id] = start.guarantees_majority();
}

void MajorityGate::suspend() {
    current_.reset();
    reported_ = seal_asked_ = {};
    echoes_due_ = probes_ = 0;
    stalled_at_.reset();
    sealed_.reset();
    has_slow_member_ = is_recorded_ = false;
}

void MajorityGate::begin(const EpochBegun& begun) {
    begun_ = begun;
    has_majority_ = expected_[begun.id];
    if (current_ == begun.id) expected_.clear();
    if (!begun.kept) return;
    forgotten_ = std::exchange(replaced_, begun.sequence);
    kept_ = *begun.kept;
    std::erase_if(unconfirmed_, [this](const auto& change) {
        if (change.second > kept_) note_lost(change.first);
        return change.second > kept_;
    });
    fail_waiters([this](const Waiter& waiter) { return waiter.version > kept_; }, kReplacedState);
}

void MajorityGate::note_report(const Flushed& own) {
    is_recorded_ = is_recorded_ || current_ == own.id;
}

void MajorityGate::confirm(const Confirmed& confirmed) {
    confirmed_ = confirmed;
    if (stalled_at_ && confirmed.version >= *stalled_at_) stalled_at_.reset();
}

void MajorityGate::note_echo() {
    if (echoes_due_ > 0) --echoes_due_;
}

void MajorityGate::release(Version upto) {
    std::erase_if(unconfirmed_, [upto](const auto& change) { return change.second <= upto; });
    for (Waiter& waiter : std::exchange(waiters_, {})) {
        if (waiter.version > upto) {
            waiters_.push_back(std::move(waiter));
        } else {
            probes_ = 0;
            const bool is_sealed = waiter.version > confirmed_.by_all;
            has_slow_member_ = has_slow_member_ && is_sealed;
            if (is_sealed && !sealed_) sealed_ = {waiter.version, waiter.since, waiter.seal_at, {}};
            waiter.answer({});
        }
    }
}

void MajorityGate::fail_waiters(const std::function<bool(const Waiter&)>& which,
                                const std::string& reason) {
    for (Waiter& waiter : std::exchange(waiters_, {})) {
        which(waiter) ? waiter.answer(unconfirmed_change(reason))
                      : waiters_.push_back(std::move(waiter));
    }
    if (waiters_.empty()) probes_ = 0;
}

void MajorityGate::fail_all(const std::string& reason) {
    fail_waiters([](const Waiter&) { return true; }, reason);
}

/// This decides only when a seal is requested, never whether a change is confirmed.
void MajorityGate::time_reports(SteadyTime now) {
    if (confirmed_.id != begun_.id) return;
    for (Waiter& waiter : waiters_) {
        if (waiter.version > confirmed_.by_majority) continue;
        const auto wait = std::max<SteadyTime::duration>(kWaitAfterMajority,
                                                         kRoundsOfSeal * (now - waiter.since));
        waiter.seal_at = std::min(waiter.seal_at, now + wait);
    }
    if (sealed_ && now >= sealed_->seal_at) sealed_.reset();
    if (!sealed_ || confirmed_.by_all < sealed_->version) return;
    sealed_.reset();
    has_slow_member_ = false;
}

std::vector<EpochEvent> MajorityGate::advance(const Conditions& conditions) {
    time_reports(conditions.now);
    if (unconfirmed_.empty() && waiters_.empty()) return {};
    const bool is_current = current_ == begun_.id;
    if (is_current && has_majority_ && confirmed_.id == begun_.id) release(confirmed_.version);
    if (!conditions.is_quorate) fail_all("this node has lost quorum");
    if (!waiters_.empty() && conditions.now >= waiters_.front().since + deadline_) {
        fail_waiters(
            [&](const Waiter& waiter) { return conditions.now >= waiter.since + deadline_; },
            "timeout");
    }
    if (!is_current || waiters_.empty()) return {};
    if (has_majority_ && probes_ == kProbesOfTheRing && echoes_due_ == 0) stalled_at_ = seal_asked_;
    if (has_majority_ && !is_stalled()) return ask_group(conditions);
    if (conditions.may_fall_back) release(Version(UINT64_MAX));
    fail_all("too few members store changes durably");
    return {};
}

std::vector<EpochEvent> MajorityGate::ask_group(const Conditions& conditions) {
    std::vector<EpochEvent> events;
    const Version newest = std::ranges::max(waiters_, {}, &Waiter::version).version;
    if (newest > reported_ && is_recorded_)
        events.emplace_back(
            Flushed{.id = begun_.id, .version = newest, .confirmed = {}, .is_own_change = true});
    reported_ = std::max(reported_, newest);

    const auto waited = conditions.now - waiters_.front().since;
    const auto due = next_due();
    if (due && conditions.now >= *due) has_slow_member_ = true;
    const bool must_seal = due && has_slow_member_;
    const bool must_probe =
        conditions.may_fall_back && waited >= kWaitForMajority && echoes_due_ == 0;
    if (!must_seal && !must_probe) return events;
    if (must_probe) ++probes_;
    ++echoes_due_;
    seal_asked_ = std::max(seal_asked_, newest);
    events.emplace_back(SealWanted{begun_.id, newest});
    return events;
}

/// The longer timeouts are left to the node's tick.
std::optional<SteadyTime> MajorityGate::next_due() const {
    std::optional<SteadyTime> due;
    if (current_ != begun_.id) return due;
    for (const Waiter& waiter : waiters_) {
        if (waiter.version > seal_asked_)
            due = std::min(due.value_or(waiter.seal_at), waiter.seal_at);
    }
    return due;
}

}  // namespace cfsgate::replication
