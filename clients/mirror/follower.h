// SPDX-License-Identifier: Apache-2.0
// Keeps a target equal to the selected part of the tree.
//
// The change feed only says where to look; what is copied is always read from the current tree. A file
// that was renamed into place is complete, and is copied at once. Any other change, a deletion too, may
// be one step of several, so it is copied once it has stayed the same for kSettleTime.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "clients/mirror/declaration.h"
#include "clients/mirror/selection.h"
#include "clients/mirror/target.h"
#include "gateway/api/responses_files.h"

namespace cfsgate::clients::mirror {

inline constexpr std::chrono::milliseconds kSettleTime{200};

/// Threads: one.
class Follower {
public:
    using Clock = std::chrono::steady_clock;

    /// Borrows the declaration and the target.
    Follower(std::string control, const Declaration& declaration, Target& target);

    /// Waits at most `wait` for changes, and copies them. The first call compares everything, as does
    /// the one after an error. Errors: the daemon's; Invalid if a virtual file is selected.
    Status advance(std::chrono::milliseconds wait);

    /// Whether the target has everything up to cursor().
    bool is_complete() const { return cursor_ && unsettled_.empty() && !failure_; }
    const std::optional<std::string>& cursor() const { return cursor_; }
    const Selection& selection() const { return selection_; }
    /// The first entry that could not be written. The others are still updated.
    const std::optional<std::string>& failure() const { return failure_; }
    /// The source that has been changing or open for writing the longest, if longer than `time`.
    std::optional<std::string> unsettled_for(Clock::duration time) const;
    /// The selected paths that did not exist at the last comparison.
    const std::vector<std::string>& missing() const { return missing_; }

private:
    using Fetched = responses::Fetched;
    /// Why a copy is looked at.
    struct Cause {
        std::set<std::uint64_t> renames = {};  ///< the versions that were renamed into place
        bool is_comparison = false;            ///< of everything
    };
    struct Unsettled {
        std::uint64_t version = 0;  ///< 0: deleted
        Clock::time_point seen;     ///< when that version was first read
        Clock::time_point since;
        /// Set while saves follow each other so fast that the feed lags behind what is read.
        std::optional<std::string> content;
    };

    Result<Fetched> fetch(const std::string& source) const;
    Status compare_all();
    Status follow(std::chrono::milliseconds wait);
    std::map<std::string, Cause> affected_copies(
        const std::vector<responses::Record>& events) const;
    Status update(const std::string& copy, const Cause& cause);
    Status update_file(const std::string& copy, Fetched file, const Cause& cause);
    bool has_settled(const std::string& copy, std::uint64_t version);
    /// Records a failure of the target. False in that case.
    template <class T>
    bool succeeded(const Result<T>& result);

    std::string control_;
    const Declaration& declaration_;
    Target& target_;
    Selection selection_;
    std::optional<std::string> cursor_;
    std::map<std::string, Unsettled> unsettled_;
    std::vector<std::string> missing_;
    std::optional<std::string> failure_;
    Clock::time_point failed_at_;
};

}  // namespace cfsgate::clients::mirror
