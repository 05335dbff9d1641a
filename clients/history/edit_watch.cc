// SPDX-License-Identifier: Apache-2.0
#include "clients/history/edit_watch.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <memory>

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

}  // namespace

/// The daemon lists the newest edits first. This keeps the entries in a temporary file, so that a long
/// backlog can be reported in the opposite order.
class EditWatch::Spool {
public:
    bool add(const EditedFile& entry) {
        if (!file_) file_.reset(std::tmpfile());
        const std::vector<std::uint8_t> bytes = nlohmann::json::to_cbor(responses::encode(entry));
        places_.push_back({entry.sequence, end_, bytes.size()});
        end_ += static_cast<off_t>(bytes.size());
        return file_ && std::fwrite(bytes.data(), 1, bytes.size(), file_.get()) == bytes.size();
    }

    /// Oldest first, until `take` returns false. False if the file cannot be read.
    bool replay(const std::function<bool(EditedFile)>& take) {
        if (file_ && std::fflush(file_.get()) != 0) return false;
        std::ranges::stable_sort(places_, {}, &Place::sequence);
        for (const Place& place : places_) {
            std::vector<std::uint8_t> bytes(place.size);
            if (::pread(::fileno(file_.get()), bytes.data(), bytes.size(), place.offset) !=
                std::ssize(bytes)) {
                return false;
            }
            if (!take(responses::decode_edited_file(nlohmann::json::from_cbor(bytes, true, false))))
                break;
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
        requests::History request{.path = path, .after = after_.value_or(0)};
        for (bool more = true; more;) {
            const Answer answer = ask(control_, request);
            if (!answer.response) return answer.error;
            const responses::Edits page = responses::decode_edits(*answer.response);
            for (const EditedFile& entry : page.edits) {
                const EditKey key{entry.sequence, entry.path};
                request.before = key.first;
                if (key.first > upto_ || reported_.contains(key) ||
                    (paths_.size() > 1 && !seen.insert(key).second)) {
                    continue;
                }
                if (!spool.add(entry))
                    return AskError{kFailed, "cannot write a temporary file", "NoAccess"};
            }
            more = page.more;
        }
    }
    return {};
}

bool EditWatch::must_wait(const EditKey& key, const EditedFile& entry,
                          std::map<EditKey, Clock::time_point>& held) const {
    const std::int64_t open = entry.open_seconds;
    if (open == 0 || entry.time + open < std::time(nullptr)) return false;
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
    std::map<EditKey, EditedFile> waiting;
    std::vector<EditedFile> batch;
    bool goes_on = true;
    const auto release = [&](const EditKey& key, EditedFile entry) {
        if (batch.size() >= requests::Watch::kCountMax && batch.back().sequence != key.first)
            goes_on = goes_on && sink(std::exchange(batch, {}));
        batch.push_back(std::move(entry));
        if (!held.empty()) reported_.insert(key);
    };
    const bool is_read = spool.replay([&](EditedFile entry) {
        const EditKey key{entry.sequence, entry.path};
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
    if (goes_on && !batch.empty()) sink(std::move(batch));
    is_stale_ = false;
    held_ = std::move(held);
    after_ = held_.empty() ? std::nullopt : std::optional(held_.begin()->first.first - 1);
    reported_.erase(reported_.begin(),
                    after_ ? reported_.lower_bound({*after_ + 1, ""}) : reported_.end());
    return {};
}

}  // namespace cfsgate::clients
