// SPDX-License-Identifier: Apache-2.0
// Serves an EditFollower. As with `watch`, the client keeps the cursor, and a kept follower only saves work.
//
// A cursor is ANCHOR[+AFTER[+HELD...]]. ANCHOR is the cursor of `watch` for the newest record that was
// read, and shows whether history is still the same. The numbers are a FollowPosition; without them,
// everything after the anchor is due. The Git export compares the files instead, and omits the anchor.
#include <algorithm>
#include <chrono>
#include <ctime>
#include <thread>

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

/// Each holds a copy of the tree.
constexpr std::size_t kStreamsKept = 4;
/// Each step groups all held saves again.
constexpr std::chrono::milliseconds kBetweenEditSteps{100};

Result<std::shared_ptr<EditStream>> open_stream(ControlContext& context,
                                                const requests::FollowEdits& request) {
    std::vector<std::string> paths = request.paths;
    for (std::string& path : paths) path = normalized_path(context.tree.stored_path(path));
    if (paths.empty()) paths.emplace_back();
    {
        const MutexLock lock(context.past_mutex);
        for (auto kept = context.streams.begin(); kept != context.streams.end(); ++kept) {
            if ((*kept)->paths != paths || (*kept)->cursor() != request.since) continue;
            std::shared_ptr<EditStream> stream = std::move(*kept);
            context.streams.erase(kept);
            return stream;
        }
    }
    const std::string since = request.since.value_or("");
    const auto parts = split_fields(since, '+');
    std::optional<store::Cursor> anchor;
    if (!since.starts_with('+')) {
        const auto place = request.since ? std::optional(std::string(parts[0])) : std::nullopt;
        anchor = CFSGATE_TRY(open_feed(context, place))->cursor();
    }
    store::FollowPosition due{anchor ? anchor->record : Sequence()};
    for (std::size_t i = 1; i < parts.size(); ++i) {
        const auto record = parse_number(parts[i]);
        if (!record || (i > 1 && (*record == 0 || Sequence(*record) > due.after)))
            return fail(Errno::Invalid, "'" + since + "' is not a valid cursor");
        if (i == 1) due.after = Sequence(*record);
        if (i > 1) due.held.emplace(*record);
    }
    return std::make_shared<EditStream>(EditStream{
        paths, anchor, {context.state_directory, context.store.past().ignored(), due, paths}});
}

Status take_edits(ControlContext& context, const requests::FollowEdits& request, EditStream& stream,
                  responses::EditFeed& feed) {
    const MutexLock lock(context.past_mutex);
    const queries::Source source = query_source(context);
    store::EditFollower& follower = stream.follower;
    // The held saves can have content that was erased.
    if (std::exchange(stream.purges, context.purges.count()) != context.purges.count())
        follower = {source.directory, source.ignored, follower.position(), stream.paths};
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

Result<responses::EditFeed> respond(ControlContext& context, const requests::FollowEdits& request,
                                    const std::stop_token& stop) {
    using Clock = std::chrono::steady_clock;
    CFSGATE_TRY(check_count(request));
    std::shared_ptr<EditStream> stream = CFSGATE_TRY(open_stream(context, request));
    const auto wait = request.since ? std::min(request.wait_ms, requests::Watch::kWaitMsMax) : 0;
    const auto deadline = Clock::now() + std::chrono::milliseconds(wait);
    ChangeSignal& edits = Activity(context.files).edits();
    responses::EditFeed feed;
    while (true) {
        const std::uint64_t seen = edits.count();
        CFSGATE_TRY(take_edits(context, request, *stream, feed));
        const auto now = Clock::now();
        if (!feed.edits.empty() || !feed.gaps.empty() || stop.stop_requested() || now >= deadline)
            break;
        if (feed.more) continue;
        const std::chrono::seconds idle(stream->follower.idle_seconds());
        edits.wait(seen, std::min(deadline, now + idle), stop);
        std::this_thread::sleep_until(now + kBetweenEditSteps);
    }
    // After a power failure, the numbers of records that were not flushed are used again.
    CFSGATE_TRY(context.store.sync(stream->follower.reached().sequence));
    feed.cursor = stream->cursor();
    const MutexLock lock(context.past_mutex);
    if (feed.more || !request.until) context.streams.push_front(std::move(stream));
    if (context.streams.size() > kStreamsKept) context.streams.pop_back();
    return feed;
}

}  // namespace cfsgate::gateway::daemon
