// SPDX-License-Identifier: Apache-2.0
#include "replication/node/change_queue.h"

#include <algorithm>
#include <utility>

#include "store/model/path.h"

namespace cfsgate::replication {
namespace {

constexpr std::size_t kPathsLogged = 10;

/// The operation's path, if a log may name it.
std::string path_to_log(const GroupOperation& operation) {
    const auto* const change = std::get_if<Operation>(&operation);
    if (change == nullptr) return {};
    const std::string& path =
        std::visit([](const auto& one) -> const std::string& { return one.path; }, *change);
    return is_private_path(path) || path == kMarkerPath ? std::string() : path;
}

}  // namespace

void ChangeQueue::hold(HeldChange change) {
    if (held_.size() >= held_max_) {
        if (change.done)
            change.done(fail(Errno::Busy, "too many pending changes; nothing was sent"));
        return;
    }
    held_.push_back(std::move(change));
}

std::optional<HeldChange> ChangeQueue::take_next() {
    if (held_.empty() || in_flight_.size() >= in_flight_max_) return {};
    HeldChange next = std::move(held_.front());
    held_.pop_front();
    return next;
}

void ChangeQueue::sent(std::uint64_t count, HeldChange change, const GroupOperation& operation) {
    if (!change.done) return;
    in_flight_.emplace(count, InFlight{{std::move(change.submission.annotate),
                                        change.submission.need, std::move(change.done)},
                                       change.since,
                                       std::move(change.delivered),
                                       path_to_log(operation)});
}

std::optional<OwnChange> ChangeQueue::take_ordered(std::uint64_t count) {
    const auto found = in_flight_.find(count);
    if (found == in_flight_.end()) return {};
    if (found->second.delivered) found->second.delivered();
    std::optional<OwnChange> own(std::move(found->second.own));
    in_flight_.erase(found);
    return own;
}

void ChangeQueue::refuse_held(Errno code, const std::string& reason) {
    for (HeldChange& change : std::exchange(held_, {})) {
        if (change.done) change.done(fail(code, reason + "; nothing was sent"));
    }
}

void ChangeQueue::refuse_held_since(SteadyTime moment, const std::string& reason) {
    while (!held_.empty() && held_.front().since <= moment) {
        const HeldChange change = std::move(held_.front());
        held_.pop_front();
        if (change.done) change.done(fail(Errno::Busy, reason + "; nothing was sent"));
    }
}

void ChangeQueue::answer_sent(std::uint64_t count, const Error& error) {
    const auto found = in_flight_.find(count);
    if (found == in_flight_.end()) return;
    const Completion done = std::move(found->second.own.done);
    in_flight_.erase(found);
    done(tl::unexpected(error));
}

void ChangeQueue::give_up_sent(const std::string& reason) {
    auto sent = std::exchange(in_flight_, {});
    if (sent.empty()) return;
    std::string paths;
    std::size_t named = 0;
    for (const auto& [count, flying] : sent) {
        if (flying.path.empty() || ++named > kPathsLogged) continue;
        paths += (paths.empty() ? ": " : ", ") + flying.path;
    }
    log_->warn("outcome unknown for {} in-flight changes, which may still be applied{}",
               sent.size(), paths);
    for (auto& [count, flying] : sent) {
        flying.own.done(fail(Errno::TimedOut, reason + "; the change may still be applied"));
    }
}

std::optional<SteadyTime> ChangeQueue::oldest() const {
    std::optional<SteadyTime> oldest;
    if (!in_flight_.empty()) oldest = in_flight_.begin()->second.since;
    if (!held_.empty()) {
        oldest = std::min(oldest.value_or(held_.front().since), held_.front().since);
    }
    return oldest;
}

bool AppendTurns::keep(InodeNumber file, HeldChange& change) {
    const MutexLock lock(mutex_);
    const auto [place, first] = waiting_.try_emplace(file);
    if (first) return false;
    place->second.push_back(std::move(change));
    return true;
}

std::optional<HeldChange> AppendTurns::next(InodeNumber file) {
    const MutexLock lock(mutex_);
    const auto found = waiting_.find(file);
    if (found == waiting_.end()) return {};
    if (found->second.empty()) {
        waiting_.erase(found);
        return {};
    }
    HeldChange next = std::move(found->second.front());
    found->second.pop_front();
    return next;
}

}  // namespace cfsgate::replication
