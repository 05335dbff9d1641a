// SPDX-License-Identifier: Apache-2.0
#include "store/history/time_lookup.h"

#include <string>

namespace cfsgate::store {
namespace {

constexpr std::uint32_t kStartOf2020 = 1577836800;
/// Other nodes' clocks may be ahead by this much without being wrong.
constexpr std::uint64_t kClockSkewSeconds = 300;
constexpr std::size_t kMatchesListed = 5;

}  // namespace

TimeLookup::TimeLookup(std::uint32_t time, std::uint32_t now, Sequence start, bool start_matches)
    : time_(time), now_(now) {
    if (start_matches) open_ = start;
}

bool TimeLookup::is_plausible(std::uint32_t time) const {
    return time <= now_ + kClockSkewSeconds && (time >= kStartOf2020 || time_ < kStartOf2020);
}

void TimeLookup::add(Sequence sequence, std::uint32_t time, Record record) {
    const bool is_change = record != Record::Runtime;
    if (time_ >= now_) {
        // Every record was written by now, whatever its timestamp says.
        open_ = sequence;
        gap_.reset();
    } else if (!is_plausible(time)) {
        if (!open_ || passed_) return;
        if (is_change && !doubtful_) doubtful_ = open_;
        open_ = sequence;
    } else if (time > time_) {
        if (record == Record::Transfer && open_ && !passed_) before_transfer_ = open_;
        if (record == Record::Bridge && open_ && !passed_) before_bridge_ = open_;
        passed_ = true;
        if (is_change) close();
    } else if (is_change || (open_ ? !passed_ : matches_.empty() && !passed_)) {
        open_ = sequence;
        passed_ = false;
        doubtful_.reset();
        gap_.reset();
    }
}

TimeLookup::Effect TimeLookup::effect_of(std::uint32_t earliest, std::uint32_t latest) const {
    if (time_ >= now_) return Effect::Extend;
    if (passed_) return earliest > time_ ? Effect::Follow : Effect::DependsOnKind;
    return open_ && latest <= time_ && is_plausible(earliest) ? Effect::Extend
                                                              : Effect::DependsOnKind;
}

void TimeLookup::add_gap(Sequence first) {
    if (open_ && !passed_ && !gap_) gap_ = first;
}

void TimeLookup::close() {
    if (!open_) return;
    if (gap_) unreadable_ = gap_;
    if (doubtful_) matches_.push_back(*doubtful_);
    matches_.push_back(*open_);
    open_.reset();
}

Result<Sequence> TimeLookup::finish() {
    close();
    if (unreadable_) {
        return fail(Errno::Corrupt,
                    "journal record " + std::to_string(unreadable_->value()) +
                        " cannot be read, so the state at that time is unknown; list the available "
                        "versions with cfsgate log or cfsgate snapshot list");
    }
    if (before_bridge_) {
        return fail(Errno::NotFound,
                    "that time may lie in a gap in the history; select the last state before the "
                    "gap with the position #" +
                        std::to_string(before_bridge_->value()));
    }
    if (before_transfer_) {
        return fail(Errno::NotFound,
                    "this node may have been offline at that time, and received the changes later "
                    "in a state transfer; use a node that was online, or select this node's last "
                    "state before the transfer with the position #" +
                        std::to_string(before_transfer_->value()));
    }
    if (matches_.empty()) {
        return fail(Errno::NotFound, "that time is before the start of this node's history");
    }
    if (matches_.size() == 1) return matches_.front();
    std::string listed;
    for (std::size_t i = 0; i < matches_.size() && i < kMatchesListed; ++i) {
        listed += (i == 0 ? "#" : ", #") + std::to_string(matches_[i].value());
    }
    if (matches_.size() > kMatchesListed) listed += " and more";
    return fail(Errno::Invalid,
                "that time is ambiguous because a clock was wrong or has jumped; it could mean the "
                "state at " +
                    listed + "; compare them with cfsgate history, and give one as the position");
}

}  // namespace cfsgate::store
