// SPDX-License-Identifier: Apache-2.0
#include "clients/history/edit_watch.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <memory>

#include "clients/terminal/json_fields.h"
#include "store/model/path_rules.h"

namespace cfsgate::clients {
namespace {

bool is_runtime_event(const nlohmann::json& event) {
    const auto is_runtime = [&](const char* key) {
        return classify_path(text_field(event, {key})) == PathClass::Runtime;
    };
    return is_runtime("path") && (!event.contains("target") || is_runtime("target"));
}

std::uint64_t sequence_of(const nlohmann::json& entry) {
    return number_field(entry, {"sequence"}).value_or(0);
}

}  // namespace

/// The daemon lists the newest edits first. This keeps the entries in a temporary file, so that a long
/// backlog can be reported in the opposite order.
class EditWatch::Spool {
public:
    bool add(const nlohmann::json& entry) {
        if (!file_) file_.reset(std::tmpfile());
        const std::vector<std::uint8_t> bytes = nlohmann::json::to_cbor(entry);
        places_.push_back({sequence_of(entry), end_, bytes.size()});
        end_ += static_cast<off_t>(bytes.size());
        return file_ && std::fwrite(bytes.data(), 1, bytes.size(), file_.get()) == bytes.size();
    }

    /// Oldest first, until `take` returns false. False if the file cannot be read.
    bool replay(const std::function<bool(nlohmann::json)>& take) {
        if (file_ && std::fflush(file_.get()) != 0) return false;
        std::ranges::stable_sort(places_, {}, &Place::sequence);
        for (const Place& place : places_) {
            std::vector<std::uint8_t> bytes(place.size);
            if (::pread(::fileno(file_.get()), bytes.data(), bytes.size(), place.offset) !=
                std::ssize(bytes)) {
                return false;
            }
            if (!take(nlohmann::json::from_cbor(bytes, true, false))) break;
        }
        return true;
    }

private:
    struct Place {
        std::uint64_t sequence;
        off_t offset;
        std::size_t size;
    };
    struct Closer {
        void operator()(std::FILE* file) const { std::fclose(file); }
    };

    std::unique_ptr<std::FILE, Closer> file_;
    std::vector<Place> places_;
    off_t end_ = 0;
};

void EditWatch::note(const nlohmann::json::array_t& events) {
    for (const nlohmann::json& event : events) {
        if (is_runtime_event(event)) continue;
        upto_ = std::max<std::uint64_t>(sequence_of(event), 1);
        if (!after_) after_ = upto_ - 1;
        is_stale_ = true;
    }
}

std::optional<AskError> EditWatch::fetch(Spool& spool) {
    std::set<EditKey> seen;  // paths can overlap
    for (const std::string& path : paths_.empty() ? std::vector<std::string>{""} : paths_) {
        requests::History request{.path = path, .after = after_.value_or(0)};
        for (bool more = true; more;) {
            const Answer answer = ask(control_, request);
            if (!answer.response) return answer.error;
            for (const nlohmann::json& entry : list_field(*answer.response, {"edits"})) {
                const EditKey key{sequence_of(entry), text_field(entry, {"path"})};
                request.before = key.first;
                if (key.first > upto_ || reported_.contains(key) ||
                    (paths_.size() > 1 && !seen.insert(key).second)) {
                    continue;
                }
                if (!spool.add(entry))
                    return AskError{kFailed, "cannot write a temporary file", "NoAccess"};
            }
            more = is_true(*answer.response, {"more"});
        }
    }
    return {};
}

bool EditWatch::must_wait(const EditKey& key, const nlohmann::json& entry,
                          std::map<EditKey, Clock::time_point>& held) const {
    const std::uint64_t open = number_field(entry, {"open_seconds"}).value_or(0);
    const std::uint64_t end = number_field(entry, {"time"}).value_or(0) + open;
    if (open == 0 || end < static_cast<std::uint64_t>(std::time(nullptr))) return false;
    const auto known = held_.find(key);
    const auto until =
        known != held_.end() ? known->second : Clock::now() + std::chrono::seconds(open + 1);
    return until > Clock::now() && held.emplace(key, until).second;
}

std::optional<AskError> EditWatch::report(const Sink& sink) {
    const bool is_due =
        std::ranges::any_of(held_, [](const auto& one) { return one.second <= Clock::now(); });
    if (!is_stale_ && !is_due) return {};
    Spool spool;
    if (auto error = fetch(spool)) return error;
    std::map<EditKey, Clock::time_point> held;
    std::map<EditKey, nlohmann::json> waiting;
    nlohmann::json::array_t batch;
    bool goes_on = true;
    const auto release = [&](const EditKey& key, nlohmann::json entry) {
        if (batch.size() >= requests::Watch::kCountMax && sequence_of(batch.back()) != key.first)
            goes_on = goes_on && sink(std::exchange(batch, {}));
        batch.push_back(std::move(entry));
        if (!held.empty()) reported_.insert(key);
    };
    const bool is_read = spool.replay([&](nlohmann::json entry) {
        const EditKey key{sequence_of(entry), text_field(entry, {"path"})};
        // A later edit of the same file shows that this one has ended.
        const auto earlier = std::ranges::find(waiting, key.second,
                                               [](const auto& one) { return one.first.second; });
        if (earlier != waiting.end()) {
            auto ended = waiting.extract(earlier);
            held.erase(ended.key());
            release(ended.key(), std::move(ended.mapped()));
        }
        if (must_wait(key, entry, held)) {
            waiting.emplace(key, std::move(entry));
        } else {
            release(key, std::move(entry));
        }
        return goes_on;
    });
    if (!is_read) return AskError{kFailed, "cannot read a temporary file", "NoAccess"};
    if (goes_on && !batch.empty()) sink(batch);
    is_stale_ = false;
    held_ = std::move(held);
    after_ = held_.empty() ? std::nullopt : std::optional(held_.begin()->first.first - 1);
    reported_.erase(reported_.begin(),
                    after_ ? reported_.lower_bound({*after_ + 1, ""}) : reported_.end());
    return {};
}

}  // namespace cfsgate::clients
