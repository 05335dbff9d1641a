// SPDX-License-Identifier: Apache-2.0
#include "clients/instance/known_path.h"

#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"

namespace cfsgate::clients {

int require_known_path(const Arguments& arguments, const std::string& path,
                       const std::string& operand) {
    std::optional<AskError> failure;  // set if a part of the history could not be searched
    const auto query = [&](const auto& request) {
        auto answer = ask_store(arguments, request);
        // An older daemon has no condensed history.
        const bool is_absent = answer.error.name == "NotFound" ||
                               answer.error.name == "NotDirectory" ||
                               answer.error.name == "NotImplemented";
        if (!answer.response && !is_absent && !failure) failure = answer.error;
        return answer;
    };

    if (query(requests::Ls{.path = path, .count = 0}).response) return kOk;

    for (requests::Log request{.path = path};;) {
        const std::vector<responses::Record> records = query(request).decoded().records;
        for (const responses::Record& record : records) {
            // A state transfer has no path, and matches every query.
            if (record.path) return kOk;
        }
        if (records.size() < request.count) break;
        request.from = records.back().sequence;
    }

    if (!query(requests::History{.path = path, .count = 1}).decoded().edits.empty()) return kOk;

    const responses::Snapshots list = query(requests::SnapshotList{}).decoded();
    for (const responses::Snapshot& snapshot : list.snapshots) {
        // Unlike `show`, `diff` also finds a file whose content was purged.
        const requests::Diff request{.path = path, .at = snapshot.name, .names = true};
        if (query(request).response) return kOk;
    }

    if (failure) return report(*failure);
    return report({kFailed, "cannot find '" + path +
                                "' in the current state or in this node's history; paths are "
                                "relative to " +
                                arguments.mount + relative_path_hint(arguments, operand)});
}

}  // namespace cfsgate::clients
