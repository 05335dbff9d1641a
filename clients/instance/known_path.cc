// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/known_path.h"

#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/json_fields.h"

namespace cfsgate::clients {
namespace {

/// Searches for one path. An older daemon has no condensed history.
class PathSearch {
public:
    PathSearch(const Arguments& arguments, const std::string& path)
        : arguments_(arguments), path_(path) {}

    bool exists_now() {
        return query(requests::Ls{.path = path_, .count = 0}).response.has_value();
    }

    bool is_in_journal() {
        requests::Log request{.path = path_};
        while (true) {
            const Answer answer = query(request);
            if (!answer.response) return false;
            const auto& records = list_field(*answer.response, {"records"});
            for (const nlohmann::json& record : records) {
                // A state transfer has no path, and matches every query.
                if (record.contains("path")) return true;
            }
            if (records.size() < request.count) return false;
            request.from = number_field(records.back(), {"sequence"}).value_or(0);
        }
    }

    bool is_in_saves() {
        const Answer answer = query(requests::History{.path = path_, .count = 1});
        return answer.response && !list_field(*answer.response, {"edits"}).empty();
    }

    bool is_in_snapshot() {
        const Answer list = query(requests::SnapshotList{});
        if (!list.response) return false;
        for (const nlohmann::json& snapshot : list_field(*list.response, {"snapshots"})) {
            // Unlike `show`, `diff` also finds a file whose content was purged.
            const requests::Diff request{
                .path = path_, .at = text_field(snapshot, {"name"}), .names = true};
            if (query(request).response) return true;
        }
        return false;
    }

    /// Set if a part of the history could not be searched.
    const std::optional<AskError>& failure() const { return failure_; }

private:
    template <class Request>
    Answer query(const Request& request) {
        Answer answer = ask_store(arguments_, request);
        const bool is_absent = answer.error.name == "NotFound" ||
                               answer.error.name == "NotDirectory" ||
                               answer.error.name == "NotImplemented";
        if (!answer.response && !is_absent && !failure_) failure_ = answer.error;
        return answer;
    }

    const Arguments& arguments_;
    const std::string& path_;
    std::optional<AskError> failure_;
};

}  // namespace

int require_known_path(const Arguments& arguments, const std::string& path,
                       const std::string& operand) {
    PathSearch search(arguments, path);
    if (search.exists_now() || search.is_in_journal() || search.is_in_saves() ||
        search.is_in_snapshot())
        return kOk;
    if (const auto& failure = search.failure()) return report(*failure);
    return report({kFailed, "cannot find '" + path +
                                "' in the current state or in this node's history; paths are "
                                "relative to " +
                                arguments.mount + relative_path_hint(arguments, operand)});
}

}  // namespace cfsgate::clients
