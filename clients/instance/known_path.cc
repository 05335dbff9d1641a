// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/known_path.h"

#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"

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
            const std::vector<responses::Record> records = query(request).decoded().records;
            for (const responses::Record& record : records) {
                // A state transfer has no path, and matches every query.
                if (record.path) return true;
            }
            if (records.size() < request.count) return false;
            request.from = records.back().sequence;
        }
    }

    bool is_in_saves() {
        return !query(requests::History{.path = path_, .count = 1}).decoded().edits.empty();
    }

    bool is_in_snapshot() {
        const responses::Snapshots list = query(requests::SnapshotList{}).decoded();
        for (const responses::Snapshot& snapshot : list.snapshots) {
            // Unlike `show`, `diff` also finds a file whose content was purged.
            const requests::Diff request{.path = path_, .at = snapshot.name, .names = true};
            if (query(request).response) return true;
        }
        return false;
    }

    /// Set if a part of the history could not be searched.
    const std::optional<AskError>& failure() const { return failure_; }

private:
    template <class Request>
    AnswerTo<Request> query(const Request& request) {
        auto answer = ask_store(arguments_, request);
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
