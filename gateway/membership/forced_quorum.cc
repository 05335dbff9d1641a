// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/forced_quorum.h"

#include <thread>
#include <utility>

#include "store/base/files.h"
#include "store/base/json.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

constexpr std::size_t kForcedFileMax = 4096;
constexpr std::chrono::seconds kBetweenVoteLooks{5};
constexpr std::chrono::seconds kForForcedQuorum{15};
constexpr std::chrono::seconds kForExpectedVotes{2};

std::optional<ForcedPeriod> read_period(const std::string& file) {
    const json object = parse_json(read_small_file(file, kForcedFileMax).value_or(""));
    if (!object.is_object()) return {};
    auto period = responses::decode<ForcedPeriod>(object);
    if (period.ended <= 0) period.ended.reset();  // the file has 0 while the period lasts
    return period;
}

/// For single questions: changes are not of interest.
auto connect_to_votes() {
    return replication::QuorumSource::connect([](bool, const std::vector<NodeId>&) {});
}

}  // namespace

ForcedQuorum::ForcedQuorum(std::string file, Ring ring, WallClock clock, Logger log,
                           BootClock boot_clock)
    : file_(std::move(file)),
      ring_(std::move(ring)),
      clock_(std::move(clock)),
      boot_clock_(std::move(boot_clock)),
      log_(std::move(log)),
      last_(read_period(file_)),
      end_(last_ ? end_of(*last_) : 0) {
    worker_.start("forced quorum", "monitoring forced quorum", [this] { watch(); });
    worker_.wake();
}

std::optional<ForcedPeriod> ForcedQuorum::last() const {
    const MutexLock lock(mutex_);
    return last_;
}

std::uint64_t ForcedQuorum::end_of(const ForcedPeriod& period) const {
    const std::uint32_t now = clock_();
    const bool lasts = now >= period.since && now < period.until;
    return boot_clock_() + (lasts ? static_cast<std::uint64_t>(period.until - now) : 0);
}

bool ForcedQuorum::is_time_over() const {
    const MutexLock lock(mutex_);
    return boot_clock_() >= end_;
}

void ForcedQuorum::set(const ForcedPeriod& period) {
    {
        const std::uint64_t end = end_of(period);
        const MutexLock lock(mutex_);
        last_ = period;
        end_ = end;
    }
    json object = responses::encode(period);
    object["ended"] = period.ended.value_or(0);
    if (const Status written = write_file_atomically(file_, object.dump(), 0600, Flush::Yes);
        !written) {
        log_->error(
            "cannot record forced quorum: {}; if the daemon restarts, end it manually with "
            "corosync-cfgtool -R",
            written.error().detail);
    }
}

Status ForcedQuorum::begin(std::chrono::minutes time, const std::string& snapshot) {
    const auto votes = CFSGATE_TRY(ring_.votes());
    if (votes.quorate) return fail(Errno::Exists, "this node already has quorum");
    if (votes.total == 0) return fail(Errno::Invalid, "none of the online nodes has a vote");
    const std::uint32_t now = clock_();
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time).count();
    // First of all on disk: a daemon that is killed from here on still ends it.
    const MutexLock beginning(beginning_);
    set({now, now + seconds, {}, snapshot});
    const Status forced = force(votes.total);
    if (!forced) {
        set({now, now, now, snapshot});
        return forced;
    }
    log_->warn(
        "quorum forced for {} minutes: expected votes lowered to {}; previous state saved as "
        "snapshot {}",
        time.count(), votes.total, snapshot);
    worker_.wake();
    return {};
}

Status ForcedQuorum::force(std::uint32_t votes) const {
    using std::chrono::steady_clock;
    CFSGATE_TRY(ring_.expect(votes));
    const auto end = steady_clock::now() + kForForcedQuorum;
    auto next_step = steady_clock::now() + kForExpectedVotes;
    while (true) {
        const auto now = CFSGATE_TRY(ring_.votes());
        if (now.quorate) return {};
        if (steady_clock::now() > end) break;
        if (steady_clock::now() > next_step && now.needed > now.total) {
            CFSGATE_TRY(ring_.weigh(now.own + now.needed - now.total));
            next_step = steady_clock::now() + kForExpectedVotes;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    ring_.reload();
    return fail(Errno::TimedOut, "corosync accepted the expected votes but did not gain quorum");
}

Status ForcedQuorum::end() {
    auto period = last();
    if (!period || period->ended) return end_that_of_another();
    period->until = clock_();
    set(*period);
    worker_.wake();
    return {};
}

bool ForcedQuorum::is_over(const replication::Votes& votes) const {
    const auto configured = ring_.configured();
    return votes.expected >= configured.all && votes.own <= configured.own;
}

/// No thread here watches over that one, so this waits.
Status ForcedQuorum::end_that_of_another() const {
    const auto votes = CFSGATE_TRY(ring_.votes());
    if (votes.last_man_standing || is_over(votes))
        return fail(Errno::NotFound, "quorum is not being forced");
    ring_.reload();
    const auto end = std::chrono::steady_clock::now() + kForForcedQuorum;
    while (!is_over(CFSGATE_TRY(ring_.votes()))) {
        if (std::chrono::steady_clock::now() > end) {
            return fail(Errno::TimedOut,
                        "corosync did not restore the expected votes; check its log for why it did "
                        "not reload corosync.conf");
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    return {};
}

void ForcedQuorum::watch() {
    while (look() && worker_.pause(kBetweenVoteLooks)) continue;
}

bool ForcedQuorum::look() {
    const MutexLock beginning(beginning_);
    auto period = last();
    if (!period || period->ended) return false;
    const auto votes = ring_.votes();
    const auto configured = ring_.configured();
    if (!votes || configured.all == 0) return true;
    if (is_over(*votes)) {
        period->ended = clock_();
        set(*period);
        log_->warn(
            "forced quorum ended: expected votes restored to {}; review the changes with cfsgate "
            "diff @{}",
            votes->expected, period->snapshot);
        return false;
    }
    // The votes that this node has got it keeps until then.
    const bool all_are_back = votes->total + configured.own >= configured.all + votes->own;
    if (is_time_over() || all_are_back) {
        log_->warn("{}", all_are_back ? "ending forced quorum: all nodes are online"
                                      : "ending forced quorum: the time limit has expired");
        ring_.reload();
    }
    return true;
}

Result<replication::Votes> ask_corosync_for_votes() {
    const auto source = CFSGATE_TRY(connect_to_votes());
    return source->votes();
}

Status tell_corosync_to_expect(std::uint32_t votes) {
    const auto source = CFSGATE_TRY(connect_to_votes());
    return source->expect(votes);
}

Status tell_corosync_own_votes(std::uint32_t votes) {
    const auto source = CFSGATE_TRY(connect_to_votes());
    return source->weigh(votes);
}

}  // namespace cfsgate::gateway::daemon
