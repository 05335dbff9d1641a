// SPDX-License-Identifier: Apache-2.0
#include "clients/history/edit_watch.h"

#include <ctime>

#include "clients/text/json_fields.h"
#include "store/model/path_class.h"

namespace cfsgate::clients {
namespace {

bool is_runtime_event(const nlohmann::json& event) {
    const auto is_runtime = [&](const char* key) {
        return classify_path(text_field(event, {key})) == PathClass::Runtime;
    };
    return is_runtime("path") && (!event.contains("target") || is_runtime("target"));
}

}  // namespace

std::optional<AskError> EditWatch::advance(const nlohmann::json::array_t& events,
                                           nlohmann::json::array_t& edits) {
    for (const nlohmann::json& event : events) {
        if (is_runtime_event(event)) continue;
        upto_ = number_field(event, {"sequence"}).value_or(1);
        if (!after_) after_ = upto_ - 1;
        stale_ = true;
    }
    if (stale_) {
        if (auto error = fetch()) return error;
        stale_ = false;
    }
    edits.clear();
    for (auto held = held_.begin(); held != held_.end();) {
        if (held->second.complete > std::chrono::steady_clock::now()) {
            ++held;
            continue;
        }
        reported_.insert(held->first);
        edits.push_back(std::move(held->second.edit));
        held = held_.erase(held);
    }
    if (held_.empty()) {
        after_.reset();
        reported_.clear();
    }
    return {};
}

std::optional<AskError> EditWatch::fetch() {
    std::map<EditKey, Held> found;
    for (const std::string& path : paths_.empty() ? std::vector<std::string>{""} : paths_) {
        requests::History request{.path = path, .after = *after_};
        std::set<std::string> continued;  // the newest edit of these paths has been seen
        for (bool more = true; more;) {
            const Answer answer = ask(control_, request);
            if (!answer.response) return answer.error;
            for (const nlohmann::json& edit : list_field(*answer.response, {"edits"})) {
                const EditKey key{number_field(edit, {"sequence"}).value_or(0),
                                  text_field(edit, {"path"})};
                request.before = key.first;
                const bool is_newest = continued.insert(key.second).second;
                if (key.first > upto_ || reported_.contains(key)) continue;
                const std::uint64_t open = number_field(edit, {"open_seconds"}).value_or(0);
                const bool is_old = number_field(edit, {"time"}).value_or(0) + open <
                                    static_cast<std::uint64_t>(std::time(nullptr));
                const std::chrono::seconds wait(is_newest && !is_old && open > 0 ? open + 1 : 0);
                const auto known = held_.find(key);
                const bool keeps_waiting = known != held_.end() && wait.count() > 0;
                found[key] = {edit, keeps_waiting ? known->second.complete
                                                  : std::chrono::steady_clock::now() + wait};
            }
            more = is_true(*answer.response, {"more"});
        }
    }
    held_ = std::move(found);
    return {};
}

}  // namespace cfsgate::clients
