// SPDX-License-Identifier: Apache-2.0
#include "replication/node/serving_record.h"

#include <algorithm>
#include <chrono>

namespace cfsgate::replication {
namespace {

constexpr std::chrono::seconds kIdleUntilServing{60};
constexpr std::chrono::seconds kServingRestartMax{60};
constexpr std::chrono::seconds kHaLockLease{120};

}  // namespace

void ServingRecord::on_quorum(Basis basis, const std::vector<NodeId>& ring, SteadyTime now) {
    if (quorum_ == Basis::None) quorate_since_ = now;
    quorum_ = basis;
    ring_ = {ring.begin(), ring.end()};
    if (basis != Basis::None) return;
    set({}, now);
    if (ring_.empty() || std::ranges::includes(ring_, members_)) return;
    is_cut_off_ = true;
    concluded_.reset();
}

void ServingRecord::tick(SteadyTime now) {
    if (now - quorate_since_ >= kIdleUntilServing) on_use({basis_of_use(), false}, now);
}

void ServingRecord::on_concluded(const EpochStart& start) {
    members_ = start.nodes();
    concluded_ = start.id;
    is_syncing_ = false;
    is_established_ = false;
    is_alone_ = members_.size() == 1;
}

void ServingRecord::on_view() {
    is_syncing_ = true;
    is_established_ = false;
}

void ServingRecord::on_left() {
    on_view();
    if (!is_alone_) set({}, {});
}

void ServingRecord::on_begun(const EpochBegun& begun, SteadyTime now) {
    epoch_ = begun.id;
    if (concluded_ == begun.id) is_cut_off_ = false;
    if (begun.serving) set(quorum_ == Basis::None || is_cut_off_ ? Serving() : *begun.serving, now);
}

/// Quorum can rest on the votes of nodes whose daemons have yet to start. Those may have a newer state.
Basis ServingRecord::basis_of_use() const {
    return is_established_ || (!is_syncing_ && members_ == ring_) ? quorum_ : Basis::None;
}

void ServingRecord::on_use(const Serving& use, SteadyTime now) {
    if (quorum_ == Basis::None || is_cut_off_) return;
    if (use.basis != Basis::None) basis_ = use.basis;
    if (use.holds_locks && (use.basis != Basis::None || current(now).holds_locks)) locked_at_ = now;
}

void ServingRecord::set(const Serving& serving, SteadyTime now) {
    basis_ = serving.basis;
    if (!serving.holds_locks) {
        locked_at_.reset();
    } else if (!current(now).holds_locks) {
        locked_at_ = now;
    }
}

Serving ServingRecord::current(SteadyTime now) const {
    return {basis_, locked_at_ && now - *locked_at_ < kHaLockLease};
}

Serving ServingRecord::claim(const Lineage& lineage, SteadyTime now) const {
    const bool is_same_state = !lineage.epochs.empty() && lineage.epochs.back().id == epoch_;
    return is_same_state && quorum_ != Basis::None ? current(now) : Serving();
}

std::optional<KeptServing> ServingRecord::to_keep(SteadyTime now) const {
    if (!is_alone_ || basis_ == Basis::None || quorum_ == Basis::None) return {};
    return KeptServing{current(now), epoch_, now};
}

void ServingRecord::restore(const KeptServing& kept, SteadyTime now) {
    if (kept.at > now || now - kept.at > kServingRestartMax) return;
    epoch_ = kept.epoch;
    is_alone_ = true;
    set(kept.serving, kept.at);
}

}  // namespace cfsgate::replication
