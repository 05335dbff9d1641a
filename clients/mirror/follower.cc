// SPDX-License-Identifier: Apache-2.0
#include "clients/mirror/follower.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "clients/instance/control_client.h"
#include "store/model/path.h"

namespace cfsgate::clients::mirror {
namespace {

constexpr std::chrono::seconds kAfterFailure{2};
/// In a comparison, a file this old needs no second look.
constexpr std::int64_t kSettledAgeSeconds = 5;

}  // namespace

Follower::Follower(std::string control, const Declaration& declaration, Target& target)
    : control_(std::move(control)), declaration_(declaration), target_(target) {}

template <class T>
bool Follower::succeeded(const Result<T>& result) {
    if (result || failure_) return result.has_value();
    failure_ = result.error().detail;
    failed_at_ = Clock::now();
    return false;
}

Result<Follower::Fetched> Follower::fetch(const std::string& source) const {
    auto answer = ask(control_, requests::Fetch{.path = source});
    if (!answer.response) return fail(Errno::InputOutput, answer.error.text);
    Fetched entry = answer.decoded();
    entry.body = std::move(answer.body);
    return entry;
}

Status Follower::advance(std::chrono::milliseconds wait) {
    if (failure_ && Clock::now() >= failed_at_ + kAfterFailure) cursor_.reset();
    if (failure_) wait = std::min<std::chrono::milliseconds>(wait, kAfterFailure);
    if (!unsettled_.empty()) wait = std::min(wait, kSettleTime / 2);
    Status result = cursor_ ? follow(wait) : compare_all();
    if (!result) {
        cursor_.reset();
        // After a restart, the same version can be another content.
        unsettled_.clear();
    }
    return result;
}

Status Follower::compare_all() {
    // First, so that the feed repeats whatever changes during the comparison.
    const auto present = ask(control_, requests::Watch{});
    if (!present.response) return fail(Errno::InputOutput, present.error.text);
    std::vector<SelectedPath> paths;
    missing_.clear();
    for (const std::string& path : declaration_.paths) {
        const Fetched entry = CFSGATE_TRY(fetch(join_path(declaration_.base, path)));
        if (entry.kind == "virtual") {
            return fail(Errno::Invalid, declaration_.file + ": cannot mirror " + entry.path +
                                            ": changes of virtual files are not reported");
        }
        if (entry.kind == "missing") missing_.push_back(entry.path);
        paths.push_back({path, entry.path});
    }
    selection_ = Selection(std::move(paths));
    failure_.reset();
    CFSGATE_TRY(update("", {.is_comparison = true}));
    cursor_ = present.decoded().cursor;
    return {};
}

std::map<std::string, Follower::Cause> Follower::affected_copies(
    const std::vector<responses::Record>& events) const {
    std::map<std::string, Cause> copies;
    for (const responses::Record& event : events) {
        if (event.what == "mtime") continue;
        for (const std::string& copy : selection_.copies_of(event.path.value_or(""))) {
            copies.try_emplace(copy);
        }
        if (event.what != "rename") continue;
        for (const std::string& copy : selection_.copies_of(event.target.value_or(""))) {
            copies[copy].renames.insert(event.version);
        }
    }
    return copies;
}

Status Follower::follow(std::chrono::milliseconds wait) {
    const auto answer =
        ask(control_, requests::Watch{.paths = selection_.sources(),
                                      .since = cursor_,
                                      .wait_ms = static_cast<std::uint64_t>(wait.count())});
    // The change at the cursor is no longer in the journal.
    if (answer.error.name == "NotFound") return compare_all();
    if (!answer.response) return fail(Errno::InputOutput, answer.error.text);
    const responses::Feed feed = answer.decoded();
    if (std::ranges::count(feed.events, "replaced", &responses::Record::what) > 0) {
        unsettled_.clear();
        return compare_all();
    }
    auto copies = affected_copies(feed.events);
    for (const auto& [copy, state] : unsettled_) {
        if (Clock::now() >= state.seen + kSettleTime) copies.try_emplace(copy);
    }
    for (const auto& [copy, cause] : copies) CFSGATE_TRY(update(copy, cause));
    cursor_ = feed.cursor;
    return {};
}

/// Returns only errors of the daemon.
Status Follower::update(const std::string& copy, const Cause& cause) {
    std::set<std::string> names = selection_.names_toward_paths(copy);
    // These directories always exist, so that bind mounts and inotify watches on them stay valid.
    const bool is_permanent = copy.empty() || !names.empty();
    const auto source = selection_.source_of(copy);
    Fetched entry = source ? CFSGATE_TRY(fetch(*source)) : Fetched();
    // A link could lead to private files.
    if (entry.path != source) entry = {};
    if (entry.kind == "file" && names.empty()) return update_file(copy, std::move(entry), cause);
    if (entry.kind != "directory" && !is_permanent) {
        const auto exists = target_.has(copy);
        if (succeeded(exists) && *exists) {
            if (source && !has_settled(copy, 0)) return {};
            succeeded(target_.remove(copy));
        }
        unsettled_.erase(copy);
        return {};
    }
    unsettled_.erase(copy);
    auto present = target_.make_directory(copy);
    if (!succeeded(present)) return {};
    if (entry.names) names.insert(entry.names->begin(), entry.names->end());
    names.merge(*present);
    for (const std::string& name : names) {
        CFSGATE_TRY(update(join_path(copy, name), {.is_comparison = cause.is_comparison}));
    }
    return {};
}

Status Follower::update_file(const std::string& copy, Fetched file, const Cause& cause) {
    std::string content = std::move(file.body).value_or("");
    const std::uint64_t version = file.version.value_or(0);
    const auto is_current = target_.holds(copy, content);
    if (!succeeded(is_current) || *is_current) {
        unsettled_.erase(copy);
        return {};
    }
    const bool is_old =
        cause.is_comparison && file.mtime.value_or(0) + kSettledAgeSeconds < std::time(nullptr);
    if (!cause.renames.contains(version)) {
        const auto earlier = unsettled_.find(copy);
        if (earlier != unsettled_.end() && earlier->second.content &&
            cause.renames.contains(earlier->second.version)) {
            succeeded(target_.write(copy, *earlier->second.content));
            unsettled_.erase(earlier);
        }
        const bool is_quiet = has_settled(copy, version) || is_old;
        if (!is_quiet || file.open_for_writing.value_or(false)) {
            if (!cause.renames.empty()) unsettled_.at(copy).content = std::move(content);
            return {};
        }
    }
    succeeded(target_.write(copy, content));
    unsettled_.erase(copy);
    return {};
}

bool Follower::has_settled(const std::string& copy, std::uint64_t version) {
    const Clock::time_point now = Clock::now();
    Unsettled& state = unsettled_.try_emplace(copy, Unsettled{version, now, now, {}}).first->second;
    if (state.version != version) state = {version, now, state.since, {}};
    return now >= state.seen + kSettleTime;
}

std::optional<std::string> Follower::unsettled_for(Clock::duration time) const {
    const auto oldest = std::min_element(
        unsettled_.begin(), unsettled_.end(),
        [](const auto& one, const auto& other) { return one.second.since < other.second.since; });
    if (oldest == unsettled_.end() || Clock::now() < oldest->second.since + time) return {};
    return selection_.source_of(oldest->first);
}

}  // namespace cfsgate::clients::mirror
