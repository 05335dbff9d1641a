// SPDX-License-Identifier: Apache-2.0
// Finds the state at a time, although timestamps come from several clocks that may be wrong.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "store/base/ids.h"
#include "store/base/result.h"

namespace cfsgate::store {

/// Sees every record in order. A state matches if the last change before it is not later than the
/// wanted time and the next change is. Runtime state never makes a result ambiguous. A timestamp in
/// the future, or from before cfsgate existed, is known to be wrong and says nothing. Between a state
/// transfer and the record before it, the cluster had states that this node has never seen.
class TimeLookup {
public:
    /// `start` is the oldest state, and `start_matches` whether it can have existed at `time`.
    TimeLookup(std::uint32_t time, std::uint32_t now, Sequence start, bool start_matches);

    /// A Bridge is the net result of a gap (store/model/gap.h).
    enum class Record : std::uint8_t { Change, Runtime, Transfer, Bridge };
    void add(Sequence sequence, std::uint32_t time, Record record);
    /// Records from `first` on are missing, up to the next one that is added.
    void add_gap(Sequence first);

    /// What records with timestamps in a range would do next, whatever their kind.
    enum class Effect : std::uint8_t {
        Extend,  ///< each becomes the matching state, so adding the last one is enough
        Follow,  ///< they can only end the match, which matters if an earlier time follows them
        DependsOnKind,
    };
    Effect effect_of(std::uint32_t earliest, std::uint32_t latest) const;
    /// Whether a state matches that no later change has ended.
    bool has_open_match() const { return open_.has_value(); }

    /// Errors: NotFound if the time precedes the history, or a transfer or a bridge has skipped it;
    /// Invalid if several states match, naming them; Corrupt if the state may lie in a gap.
    Result<Sequence> finish();

private:
    bool is_plausible(std::uint32_t time) const;
    void close();

    std::uint32_t time_;
    std::uint32_t now_;
    /// The last state that matches so far; none after a change with a later timestamp.
    std::optional<Sequence> open_;
    bool passed_ = false;  ///< runtime state with a later timestamp follows `open_`
    /// The state before a change of unknown time that `open_` includes.
    std::optional<Sequence> doubtful_;
    std::optional<Sequence> gap_;  ///< directly after `open_`
    std::optional<Sequence> unreadable_;
    std::optional<Sequence> before_transfer_;
    std::optional<Sequence> before_bridge_;
    std::vector<Sequence> matches_;
};

}  // namespace cfsgate::store
