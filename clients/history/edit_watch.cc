// SPDX-License-Identifier: Apache-2.0
#include "clients/history/edit_watch.h"

#include <algorithm>
#include <cstdio>
#include <ctime>

#include "clients/history/edit_text.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients {
namespace {

using responses::EditedFile;

bool is_runtime_event(const responses::Record& event) {
    const auto is_runtime = [](const std::string& path) {
        return classify_path(path) == PathClass::Runtime;
    };
    return event.path && is_runtime(*event.path) && (!event.target || is_runtime(*event.target));
}

/// Replaces the contents. An earlier daemon sends those of credentials too.
void add_diff(EditedFile& entry) {
    if (hide_secrets(entry)) entry.hidden = true;
    entry.diff = entry.hidden ? hidden_change_text(entry) : edit_patch(entry);
    if (entry.before) entry.before->data.reset();
    if (entry.after) entry.after->data.reset();
}

}  // namespace

void EditWatch::note(const std::vector<responses::Record>& events) {
    for (const responses::Record& event : events) {
        if (is_runtime_event(event)) continue;
        upto_ = std::max<std::uint64_t>(event.sequence, 1);
        if (!after_) after_ = upto_ - 1;
        is_stale_ = true;
    }
}

std::optional<AskError> EditWatch::fetch(Spool& spool) {
    std::set<EditKey> seen;  // paths can overlap
    for (const std::string& path : paths_.empty() ? std::vector<std::string>{""} : paths_) {
        requests::History request{.path = path,
                                  .after = after_.value_or(0),
                                  .patch = with_diff_,
                                  .hide_credentials = true};
        for (bool more = true; more;) {
            const Answer answer = ask(control_, request);
            if (!answer.response) return answer.error;
            responses::Edits page = responses::decode<responses::Edits>(*answer.response);
            for (EditedFile& entry : page.edits) {
                const EditKey key{entry.sequence, entry.path};
                request.before = key.first;
                if (key.first > upto_ || reported_.contains(key) ||
                    (paths_.size() > 1 && !seen.insert(key).second)) {
                    continue;
                }
                if (with_diff_) add_diff(entry);
                if (const Status added = spool.add(key.first, responses::encode(entry)); !added)
                    return AskError{kFailed, added.error().detail, "NoAccess"};
            }
            more = page.more;
        }
    }
    return {};
}

bool EditWatch::must_wait(const EditKey& key, const EditedFile& entry,
                          std::map<EditKey, Clock::time_point>& held) const {
    const std::int64_t open = entry.open_seconds;
    const auto known = held_.find(key);
    const auto until =
        known != held_.end() ? known->second : Clock::now() + std::chrono::seconds(open + 1);
    return until > Clock::now() && held.emplace(key, until).second;
}

std::optional<AskError> EditWatch::report(const Sink& sink) {
    const bool is_due =
        std::ranges::any_of(held_, [](const auto& one) { return one.second <= Clock::now(); });
    if (!is_stale_ && !is_due) return {};
    Spool spool(P_tmpdir);
    if (auto error = fetch(spool)) return error;
    std::map<EditKey, Clock::time_point> held;
    std::map<EditKey, EditedFile> waiting;
    std::vector<EditedFile> batch;
    bool goes_on = true;
    // Read once, or an edit could overtake an earlier one when the second changes.
    const std::time_t now = std::time(nullptr);
    const auto release = [&](const EditKey& key, EditedFile entry) {
        if (batch.size() >= requests::Watch::kCountMax && batch.back().sequence != key.first)
            goes_on = goes_on && sink(std::exchange(batch, {}));
        batch.push_back(std::move(entry));
        if (!held.empty()) reported_.insert(key);
    };
    const Status read = spool.replay([&](const nlohmann::json& value) -> Result<bool> {
        EditedFile entry = responses::decode<responses::EditedFile>(value);
        const EditKey key{entry.sequence, entry.path};
        // A later edit of the same file shows that this one has ended.
        const auto earlier = std::ranges::find(waiting, key.second,
                                               [](const auto& one) { return one.first.second; });
        if (earlier != waiting.end()) {
            auto ended = waiting.extract(earlier);
            held.erase(ended.key());
            release(ended.key(), std::move(ended.mapped()));
        }
        const std::int64_t open = entry.open_seconds;
        if (open > 0 && entry.time + open >= now && must_wait(key, entry, held)) {
            waiting.emplace(key, std::move(entry));
        } else {
            release(key, std::move(entry));
        }
        return goes_on;
    });
    if (!read) return AskError{kFailed, read.error().detail, "NoAccess"};
    if (goes_on && !batch.empty()) sink(std::move(batch));
    is_stale_ = false;
    held_ = std::move(held);
    after_ = held_.empty() ? std::nullopt : std::optional(held_.begin()->first.first - 1);
    reported_.erase(reported_.begin(),
                    after_ ? reported_.lower_bound({*after_ + 1, ""}) : reported_.end());
    return {};
}

}  // namespace cfsgate::clients
