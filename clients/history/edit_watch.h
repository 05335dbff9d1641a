// SPDX-License-Identifier: Apache-2.0
// `watch --saves`: turns the stream of journal records into the edits that `history` lists.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "clients/control_client.h"
#include "store/base/json.h"

namespace cfsgate::clients {

/// Holds an edit back while a further save could still continue it.
class EditWatch {
public:
    /// `paths`: as in the request `watch`.
    EditWatch(std::string control, std::vector<std::string> paths)
        : control_(std::move(control)), paths_(std::move(paths)) {}

    /// Takes the events of one response. Sets `edits` to those that are complete, oldest first.
    /// After an error, call it again; no edit is lost.
    std::optional<AskError> advance(const nlohmann::json::array_t& events,
                                    nlohmann::json::array_t& edits);
    /// Whether every event so far has been reported, so that a cursor may be saved.
    bool is_settled() const { return !after_; }

private:
    using EditKey = std::pair<std::uint64_t, std::string>;  ///< last record and path
    struct Held {
        nlohmann::json edit;
        std::chrono::steady_clock::time_point complete;
    };
    std::optional<AskError> fetch();

    std::string control_;
    std::vector<std::string> paths_;
    std::optional<std::uint64_t> after_;  ///< the record before the first unreported event
    std::uint64_t upto_ = 0;
    bool stale_ = false;
    std::map<EditKey, Held> held_;
    std::set<EditKey> reported_;
};

}  // namespace cfsgate::clients
