// SPDX-License-Identifier: Apache-2.0
// The two long polls: `watch` for journal records, and `edits` for the edits of an EditFollower. Each
// change is reported once and in order, when it is durable here. The client keeps the cursor, so the
// daemon waits for no client, and a kept reader only saves work.
//
// A cursor of `edits` is ANCHOR[+AFTER[+HELD...]]. ANCHOR is the cursor of `watch` for the newest record
// that was read, and shows whether history is still the same. The numbers are a FollowPosition; without
// them, everything after the anchor is due. The Git export compares the files instead, and omits the
// anchor.
#include <algorithm>
#include <chrono>
#include <ctime>
#include <thread>
#include <utility>

#include "gateway/control/command.h"
#include "gateway/control/purge_worker.h"
#include "gateway/file_system/activity.h"
#include "gateway/file_system/by_path.h"
#include "gateway/queries/queries.h"
#include "store/base/display.h"
#include "store/base/numbers.h"
#include "store/base/text.h"
#include "store/history/change_feed.h"
#include "store/history/saves/edit_follower.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

struct EditStream {
    std::vector<std::string> paths;
    bool patch = false;
    std::optional<store::Cursor> anchor;
    store::EditFollower follower;
    std::uint64_t purges = 0;

    std::string cursor() const {
        const store::FollowPosition due = follower.position();
        std::string text = anchor ? to_string(*anchor) : "";
        if (anchor && due == store::FollowPosition{anchor->record}) return text;
        text += "+" + std::to_string(due.after.value());
        for (const Sequence record : due.held) text += "+" + std::to_string(record.value());
        return text;
    }
};

namespace {

using store::HistoryRecord;
/// How long a poll may sleep unless the tree changes. None if it has found something to report.
using IdleTime = std::optional<std::chrono::seconds>;

constexpr std::size_t kFeedsKept = 32;
/// Each holds a copy of the tree.
constexpr std::size_t kStreamsKept = 4;
/// The least time between two reads of the journal, each of which flushes it.
constexpr std::chrono::milliseconds kBetweenFeedSteps{10};
/// Each step groups all held saves again.
constexpr std::chrono::milliseconds kBetweenEditSteps{100};

/// Also validates the request.
Result<std::vector<std::string>> watched_paths(const ControlContext& context,
                                               const requests::Watch& request) {
    if (request.count == 0 || request.count > requests::Watch::kCountMax) {
        return fail(Errno::Invalid, "\"count\" must be an integer from 1 to " +
                                        std::to_string(requests::Watch::kCountMax));
    }
    std::vector<std::string> paths = request.paths;
    for (std::string& path : paths) path = normalized_path(context.tree.stored_path(path));
    if (paths.empty()) paths.emplace_back();
    return paths;
}

/// Repeats `step` until it has found something, or the request has waited long enough.
Status long_poll(const requests::Watch& request, const std::stop_token& stop, ChangeSignal& changes,
                 std::chrono::milliseconds pause, const std::function<Result<IdleTime>()>& step) {
    const auto wait = request.since ? std::min(request.wait_ms, requests::Watch::kWaitMsMax) : 0;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(wait);
    while (true) {
        const std::uint64_t seen = changes.count();
        const IdleTime idle = CFSGATE_TRY(step());
        const auto now = std::chrono::steady_clock::now();
        if (!idle || stop.stop_requested() || now >= deadline) return {};
        if (idle->count() == 0) continue;
        changes.wait(seen, std::min(deadline, now + *idle), stop);
        std::this_thread::sleep_until(now + pause);
    }
}

/// At a cursor or a position, or else at the current state.
Result<store::ChangeFeed> open_feed(const ControlContext& context,
                                    const std::optional<std::string>& since) {
    const std::string& directory = context.state_directory;
    const store::SharedIndex index = context.store.journal_index();
    if (!since) {
        const Sequence present = CFSGATE_TRY(context.store.read())->journal();
        return store::ChangeFeed::behind(directory, present, index);
    }
    if (since->find('.') != std::string::npos)
        return store::ChangeFeed::from(directory, CFSGATE_TRY(store::parse_cursor(*since)), index);
    const auto history = CFSGATE_TRY(store::History::open(directory, index));
    const auto place = CFSGATE_TRY(store::parse_position(*since));
    return store::ChangeFeed::behind(directory, CFSGATE_TRY(history.locate(place)), index);
}

// --- Journal records ---

const char* action_of(const responses::Difference& change) {
    if (!change.after) return "delete";
    if (change.after->kind == "directory") return "mkdir";
    return change.before && change.before->kind == "file" ? "write" : "create";
}

/// `before`: the last record before this answer.
void add_events(ControlContext& context, const std::vector<std::string>& paths,
                const HistoryRecord& record, Sequence before,
                std::vector<responses::Record>& events) {
    const queries::Source source = query_source(context);
    events.push_back(queries::describe_change(source, record));
    if (record.kind == HistoryRecord::Kind::Takeover) {
        // The record of a state transfer has only the numbers of entries.
        const requests::Diff both{.path = "",
                                  .at = "#" + std::to_string(before.value()),
                                  .other_at = "#" + std::to_string(record.sequence.value()),
                                  .names = true};
        const MutexLock lock(context.past_mutex);
        const auto found = queries::answer(source, both);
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

// --- Edits ---

Result<std::shared_ptr<EditStream>> open_stream(ControlContext& context,
                                                const requests::FollowEdits& request) {
    const std::vector<std::string> paths = CFSGATE_TRY(watched_paths(context, request));
    auto kept = context.streams.take([&](const auto& one) {
        return one->paths == paths && one->patch == request.patch && one->cursor() == request.since;
    });
    if (kept) return kept;
    const std::string since = request.since.value_or("");
    const auto parts = split_fields(since, '+');
    std::optional<store::Cursor> anchor;
    if (!since.starts_with('+')) {
        const auto place = request.since ? std::optional(std::string(parts[0])) : std::nullopt;
        anchor = CFSGATE_TRY(open_feed(context, place)).cursor();
    }
    store::FollowPosition due{anchor ? anchor->record : Sequence()};
    for (std::size_t i = 1; i < parts.size(); ++i) {
        const auto record = parse_number(parts[i]);
        if (!record || (i > 1 && (*record == 0 || Sequence(*record) > due.after)))
            return fail(Errno::Invalid, "'" + since + "' is not a valid cursor");
        if (i == 1) due.after = Sequence(*record);
        if (i > 1) due.held.emplace(*record);
    }
    return std::make_shared<EditStream>(
        EditStream{paths,
                   request.patch,
                   anchor,
                   {context.state_directory, context.store.past().ignored(), due, paths,
                    context.store.journal_index(), request.patch}});
}

Status take_edits(ControlContext& context, const requests::FollowEdits& request, EditStream& stream,
                  responses::EditFeed& feed) {
    const MutexLock lock(context.past_mutex);
    const queries::Source source = query_source(context);
    store::EditFollower& follower = stream.follower;
    // The held saves can have content that was erased.
    if (std::exchange(stream.purges, context.purges.count()) != context.purges.count())
        follower = {source.directory, source.ignored, follower.position(),
                    stream.paths,     source.index,   stream.patch};
    const Sequence current = std::min(CFSGATE_TRY(context.store.read())->journal(),
                                      Sequence(request.until.value_or(UINT64_MAX)));
    CFSGATE_TRY(follower.read(current, std::time(nullptr)));
    const store::HistoryPoint& reached = follower.reached();
    if (stream.anchor && reached.sequence > stream.anchor->record)
        stream.anchor = {reached.version, reached.sequence, reached.time};
    if (const std::uint64_t lost = follower.take_lost(); lost > 0)
        feed.gaps.push_back("the history no longer has " + counted(lost, "change"));
    const auto release = request.until ? store::Release::InOrder : store::Release::None;
    for (const store::EndedEdit& ended : follower.take(request.count, release)) {
        queries::describe_edit(source, ended.edit,
                               {.patch = request.patch, .hide_credentials = true}, feed.edits);
    }
    feed.more = follower.is_behind();
    if (!request.patch || feed.edits.empty()) return {};
    const pve::ExportFilter filter = CFSGATE_TRY(export_filter(context));
    for (responses::EditedFile& file : feed.edits) {
        if (!queries::filter_difference(filter, file)) file.hidden = true;
    }
    return {};
}

}  // namespace

Result<responses::Feed> respond(ControlContext& context, const requests::Watch& request,
                                const std::stop_token& stop) {
    const std::vector<std::string> paths = CFSGATE_TRY(watched_paths(context, request));
    auto feed = context.feeds.take(
        [&](const auto& one) { return to_string(one->cursor()) == request.since; });
    if (!feed)
        feed = std::make_shared<store::ChangeFeed>(CFSGATE_TRY(open_feed(context, request.since)));
    responses::Feed response;
    const auto step = [&]() -> Result<IdleTime> {
        const Sequence present = CFSGATE_TRY(context.store.read())->journal();
        if (const Sequence before = feed->cursor().record; present > before) {
            CFSGATE_TRY(context.store.sync(present));
            for (const HistoryRecord& record : CFSGATE_TRY(feed->next(present, request.count))) {
                if (concerns(record, paths))
                    add_events(context, paths, record, before, response.events);
            }
        }
        response.more = present > feed->cursor().record;
        // A record that changes no entry raises no signal.
        return response.events.empty() ? IdleTime(response.more ? 0 : 1) : IdleTime();
    };
    CFSGATE_TRY(
        long_poll(request, stop, Activity(context.files).changes(), kBetweenFeedSteps, step));
    response.cursor = to_string(feed->cursor());
    context.feeds.keep(std::move(feed), kFeedsKept);
    return response;
}

Result<responses::EditFeed> respond(ControlContext& context, const requests::FollowEdits& request,
                                    const std::stop_token& stop) {
    std::shared_ptr<EditStream> stream = CFSGATE_TRY(open_stream(context, request));
    responses::EditFeed feed;
    const auto step = [&]() -> Result<IdleTime> {
        CFSGATE_TRY(take_edits(context, request, *stream, feed));
        if (!feed.edits.empty() || !feed.gaps.empty()) return IdleTime();
        return IdleTime(feed.more ? 0 : stream->follower.idle_seconds());
    };
    CFSGATE_TRY(long_poll(request, stop, Activity(context.files).edits(), kBetweenEditSteps, step));
    // After a power failure, the numbers of records that were not flushed are used again.
    CFSGATE_TRY(context.store.sync(stream->follower.reached().sequence));
    feed.cursor = stream->cursor();
    if (feed.more || !request.until) context.streams.keep(std::move(stream), kStreamsKept);
    return feed;
}

}  // namespace cfsgate::gateway::daemon
