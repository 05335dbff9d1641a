// SPDX-License-Identifier: Apache-2.0
#include "replication/node/activity_record.h"

#include <algorithm>
#include <chrono>

namespace cfsgate::replication {
namespace {

/// Longer than nodes need to boot and find each other.
constexpr std::chrono::minutes kIdleUntilRunning{10};
constexpr std::chrono::seconds kActivityRestartMax{60};
constexpr std::chrono::seconds kHaLockLease{120};

}  // namespace

void ActivityRecord::on_quorum(Basis basis, const std::vector<NodeId>& ring, SteadyTime now) {
    if (quorum_ < Basis::Quorum) real_quorum_since_ = now;
    quorum_ = basis;
    ring_ = {ring.begin(), ring.end()};
    apply_quorum();
    if (basis != Basis::None || ring_.empty() || std::ranges::includes(ring_, members_)) return;
    is_cut_off_ = true;
    concluded_.reset();
}

/// None for a loser, until it has the winner's state. The sync may start again before then.
Basis ActivityRecord::basis_of_service() const {
    return concluded_ == epoch_ ? basis_of_use() : Basis::None;
}

void ActivityRecord::apply_quorum() {
    if (quorum_ < Basis::Quorum) activity_ = {activity_.holds_locks && quorum_ != Basis::None};
    if (basis_of_service() >= Basis::Quorum)
        activity_.witnesses.insert(members_.begin(), members_.end());
}

void ActivityRecord::tick(SteadyTime now) {
    if (basis_of_service() >= Basis::Quorum && now - real_quorum_since_ >= kIdleUntilRunning)
        activity_.is_running = true;
}

void ActivityRecord::on_concluded(const EpochStart& start) {
    members_ = start.nodes();
    concluded_ = start.id;
    is_syncing_ = is_established_ = false;
}

void ActivityRecord::on_established() {
    is_established_ = true;
    apply_quorum();
}

void ActivityRecord::on_view() {
    is_syncing_ = true;
    is_established_ = false;
}

void ActivityRecord::on_left() {
    on_view();
    if (members_.size() > 1) activity_ = {};
}

void ActivityRecord::on_begun(const EpochBegun& begun, SteadyTime now) {
    epoch_ = begun.id;
    if (concluded_ == begun.id) is_cut_off_ = false;
    if (begun.activity) set(is_cut_off_ ? Activity() : *begun.activity, now);
    apply_quorum();
}

/// Quorum can rest on the votes of nodes whose daemons have yet to start. Those may have a newer state.
Basis ActivityRecord::basis_of_use() const {
    return is_established_ || (!is_syncing_ && members_ == ring_) ? quorum_ : Basis::None;
}

void ActivityRecord::on_lock(Basis use, SteadyTime now) {
    if (is_cut_off_ || (use == Basis::None && !current(now).holds_locks)) return;
    activity_.holds_locks = true;
    activity_.is_running = activity_.is_running || use >= Basis::Quorum;
    locked_at_ = now;
    apply_quorum();
}

void ActivityRecord::set(const Activity& activity, SteadyTime now) {
    if (!current(now).holds_locks) locked_at_ = now;
    activity_ = activity;
}

Activity ActivityRecord::current(SteadyTime now) const {
    Activity activity = activity_;
    activity.holds_locks = activity.holds_locks && now - locked_at_ < kHaLockLease;
    return activity;
}

Activity ActivityRecord::claim(const Lineage& lineage, SteadyTime now) const {
    const bool is_same_state = !lineage.epochs.empty() && lineage.epochs.back().id == epoch_;
    return is_same_state && quorum_ != Basis::None ? current(now) : Activity();
}

std::optional<KeptActivity> ActivityRecord::to_keep(SteadyTime now) const {
    if (members_.size() > 1 || quorum_ == Basis::None) return {};
    return KeptActivity{current(now), epoch_, now};
}

void ActivityRecord::restore(const KeptActivity& kept, SteadyTime now) {
    if (kept.at > now || now - kept.at > kActivityRestartMax) return;
    epoch_ = kept.epoch;
    set({kept.activity.holds_locks, kept.activity.is_running}, kept.at);
}

}  // namespace cfsgate::replication
