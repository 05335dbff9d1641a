// SPDX-License-Identifier: Apache-2.0
// Every change in its order, each once, told when it is durable here. The daemon remembers nobody: who watches asks
// again with the cursor of the last answer, also after a restart. So nobody is ever waited for.
#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "gateway/changes/past_trees.h"
#include "gateway/control/command.h"
#include "gateway/file_system/activity.h"
#include "gateway/file_system/by_path.h"
#include "gateway/queries/queries.h"
#include "store/history/change_feed.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

using store::HistoryRecord;

KeptFeeds::KeptFeeds() = default;
KeptFeeds::~KeptFeeds() = default;

std::unique_ptr<store::ChangeFeed> KeptFeeds::take(const store::Cursor& cursor) {
    const MutexLock lock(mutex_);
    const auto found = std::find_if(feeds_.begin(), feeds_.end(),
                                    [&](const auto& feed) { return feed->cursor() == cursor; });
    if (found == feeds_.end()) return nullptr;
    auto feed = std::move(*found);
    feeds_.erase(found);
    return feed;
}

void KeptFeeds::keep(std::unique_ptr<store::ChangeFeed> feed) {
    const MutexLock lock(mutex_);
    feeds_.push_front(std::move(feed));
    if (feeds_.size() > kMost) feeds_.pop_back();
}

Result<std::unique_ptr<store::ChangeFeed>> open_feed(ControlContext& context,
                                                     const std::optional<std::string>& since) {
    const auto own = [](store::ChangeFeed feed) {
        return std::make_unique<store::ChangeFeed>(std::move(feed));
    };
    const std::string& directory = context.state_directory;
    if (!since) {
        const Sequence present = CFSGATE_TRY(context.store.read())->journal();
        return own(CFSGATE_TRY(store::ChangeFeed::behind(directory, present)));
    }
    if (since->find('.') == std::string::npos) {
        const auto history = CFSGATE_TRY(store::History::open(directory));
        const auto place = CFSGATE_TRY(store::parse_position(*since));
        const Sequence record = CFSGATE_TRY(history.locate(place));
        return own(CFSGATE_TRY(store::ChangeFeed::behind(directory, record)));
    }
    const store::Cursor cursor = CFSGATE_TRY(store::parse_cursor(*since));
    if (auto kept = context.feeds.take(cursor)) return kept;
    return own(CFSGATE_TRY(store::ChangeFeed::from(directory, cursor)));
}

Status check_count(const requests::Watch& request) {
    if (request.count > 0 && request.count <= requests::Watch::kCountMax) return {};
    return fail(Errno::Invalid, "\"count\" must be an integer from 1 to " +
                                    std::to_string(requests::Watch::kCountMax));
}

namespace {

/// The least time between two reads of the journal, each of which flushes it.
constexpr std::chrono::milliseconds kPause{10};
/// For records that change no entry, and so wake nobody.
constexpr std::chrono::seconds kSleepMax{1};

/// What a state sync has changed, since its record has only the numbers of entries.
Result<responses::Differences> net_differences(ControlContext& context, Sequence before,
                                               Sequence takeover) {
    const MutexLock lock(context.past_mutex);
    const store::PastState from = CFSGATE_TRY(tree_at(context, store::Position(before)));
    const store::PastState to = CFSGATE_TRY(tree_at(context, store::Position(takeover)));
    return queries::diff(from, to, {.path = "", .at = "", .names = true});
}

const char* action_of(const responses::Difference& change) {
    if (!change.after) return "delete";
    if (change.after->kind == "directory") return "mkdir";
    return change.before && change.before->kind == "file" ? "write" : "create";
}

/// `before`: the last record before this answer.
void add_events(ControlContext& context, const std::vector<std::string>& paths,
                const HistoryRecord& record, Sequence before,
                std::vector<responses::Record>& events) {
    events.push_back(queries::describe_change(query_source(context), record));
    if (record.kind == HistoryRecord::Kind::Takeover) {
        const auto found = net_differences(context, before, record.sequence);
        events.back().what = "replaced";
        if (!found) events.back().unknown = found.error().detail;
        for (std::size_t i = 0; found && i < found->changes.size(); ++i) {
            HistoryRecord one;
            one.path = found->changes[i].path;
            if (!concerns(one, paths)) continue;
            events.push_back({{record.sequence.value(), record.version.value(), record.stamp.time,
                               action_of(found->changes[i])},
                              one.path});
        }
    }
    // The events of one record belong together: only the last one says where to go on.
    events.back().cursor =
        to_string(store::Cursor{record.version, record.sequence, record.stamp.time});
}

}  // namespace

Result<responses::Feed> respond(ControlContext& context, const requests::Watch& request,
                                const std::stop_token& stop) {
    using Clock = std::chrono::steady_clock;
    CFSGATE_TRY(check_count(request));
    auto feed = CFSGATE_TRY(open_feed(context, request.since));
    std::vector<std::string> paths = request.paths;
    for (std::string& path : paths) path = context.tree.stored_path(path);
    if (paths.empty()) paths.emplace_back();
    std::vector<responses::Record> events;
    const auto wait = std::min(request.wait_ms, requests::Watch::kWaitMsMax);
    const auto deadline = Clock::now() + std::chrono::milliseconds(request.since ? wait : 0);
    ChangeSignal& changes = Activity(context.files).changes();
    bool is_behind = false;
    while (true) {
        const std::uint64_t seen = changes.count();
        const auto looked = Clock::now();
        const Sequence present = CFSGATE_TRY(context.store.read())->journal();
        if (present > feed->cursor().record) {
            CFSGATE_TRY(context.store.sync(present));
            const Sequence before = feed->cursor().record;
            for (const HistoryRecord& record : CFSGATE_TRY(feed->next(present, request.count))) {
                if (concerns(record, paths)) add_events(context, paths, record, before, events);
            }
        }
        is_behind = present > feed->cursor().record;
        if (!events.empty() || stop.stop_requested() || Clock::now() >= deadline) break;
        if (is_behind) continue;
        changes.wait(seen, std::min(deadline, looked + kSleepMax), stop);
        std::this_thread::sleep_until(looked + kPause);
    }
    const std::string cursor = to_string(feed->cursor());
    context.feeds.keep(std::move(feed));
    return responses::Feed{std::move(events), cursor, is_behind};
}

}  // namespace cfsgate::gateway::daemon
