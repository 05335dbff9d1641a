// SPDX-License-Identifier: Apache-2.0
// `watch --saves`: turns the stream of journal records into the edits that `history` lists.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "clients/history/spool.h"
#include "clients/instance/control_client.h"
#include "gateway/api/responses_edits.h"

namespace cfsgate::clients {

/// Holds an edit back while a further save is likely to continue it. One that continues later all the
/// same, like an editor's session, is reported again.
class EditWatch {
public:
    /// Gets the entries of whole edits, oldest first. Returns false to stop.
    using Sink = std::function<bool(std::vector<responses::EditedFile> entries)>;

    /// `paths`: as in the request `watch`. `with_diff` adds each entry's `diff`, without credentials.
    EditWatch(std::string control, std::vector<std::string> paths, bool with_diff)
        : control_(std::move(control)), paths_(std::move(paths)), with_diff_(with_diff) {}

    /// Takes the events of one response.
    void note(const std::vector<responses::Record>& events);
    /// Reports the edits that are complete. It reads all history since the oldest unreported event, so
    /// call it only after catching up. After an error, call it again; no edit is lost.
    std::optional<AskError> report(const Sink& sink);
    /// Whether every event so far has been reported, so that a cursor may be saved.
    bool is_settled() const { return !after_; }

private:
    using EditKey = std::pair<std::uint64_t, std::string>;  ///< last record and path
    using Clock = std::chrono::steady_clock;

    std::optional<AskError> fetch(Spool& spool);
    bool must_wait(const EditKey& key, const responses::EditedFile& entry,
                   std::map<EditKey, Clock::time_point>& held) const;

    std::string control_;
    std::vector<std::string> paths_;
    bool with_diff_;
    std::optional<std::uint64_t> after_;  ///< the record before the first unreported event
    std::uint64_t upto_ = 0;
    bool is_stale_ = false;
    std::map<EditKey, Clock::time_point> held_;  ///< until when
    std::set<EditKey> reported_;                 ///< those after the oldest held one
};

}  // namespace cfsgate::clients
