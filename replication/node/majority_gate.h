// SPDX-License-Identifier: Apache-2.0
// `--ack=majority` and `auto`: holds the answers to this node's configuration changes until the group
// has confirmed them. No I/O and no clock.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replication/core/epoch_types.h"
#include "replication/node/ports.h"

namespace cfsgate::replication {

/// Every error that it answers is TimedOut: the outcome is unknown. Threads: one at a time.
class MajorityGate {
public:
    using Answer = std::function<void(Status)>;

    struct Conditions {
        SteadyTime now;
        bool is_quorate = false;
        bool may_fall_back = false;  ///< to acknowledging without a majority
    };

    explicit MajorityGate(std::chrono::milliseconds deadline) : deadline_(deadline) {}

    /// A configuration change of this node has been applied here.
    void add(Sequence record, Version version, const Conditions& conditions);
    /// The journal is flushed up to `upto`. Answers when the changes up to there are confirmed, or at
    /// once if the caller's change, with record `own`, has been lost.
    void wait(Sequence own, Sequence upto, Answer answer, SteadyTime now);
    /// Answers when the changes up to this version, which are flushed here, are confirmed.
    void wait(Version version, Answer answer, SteadyTime now);

    /// The applier has been told to begin this epoch.
    void expect(const EpochStart& start);
    void begin(const EpochBegun& begun);
    /// The epoch has ended. The next one confirms its changes, if it has them.
    void suspend();
    /// The applier reports nothing before the epoch is on disk, and neither may the gate.
    void note_report(const Flushed& own);
    void confirm(const Confirmed& confirmed);
    void note_echo();

    /// Answers whom it can. Call it after each of the above, and at next_due().
    std::vector<EpochEvent> advance(const Conditions& conditions);
    std::optional<SteadyTime> next_due() const;
    void fail_all(const std::string& reason);

    std::size_t size() const { return waiters_.size(); }
    /// It has fallen back, because a majority is in the group but does not flush.
    bool is_stalled() const { return stalled_at_.has_value(); }

private:
    struct Waiter {
        Version version;
        SteadyTime since;
        SteadyTime seal_at;  ///< when it stops waiting for all members
        Answer answer;
    };

    void time_reports(SteadyTime now);
    void release(Version upto);
    void fail_waiters(const std::function<bool(const Waiter&)>& which, const std::string& reason);
    void note_lost(Sequence record);
    std::vector<EpochEvent> ask_group(const Conditions& conditions);

    const std::chrono::milliseconds deadline_;
    std::map<Sequence, Version> unconfirmed_;
    std::vector<Waiter> waiters_;  ///< oldest first
    std::set<Sequence> lost_;
    /// The last takeover kept only the versions up to `kept_` of the records up to `replaced_`.
    Sequence replaced_;
    Version kept_;
    Sequence forgotten_;  ///< nothing is known of the records up to here

    /// Whether each epoch that the applier has yet to begin has a majority.
    std::map<std::uint64_t, bool> expected_;
    std::optional<std::uint64_t> current_;  ///< the group's; it may not have begun here
    bool is_recorded_ = false;              ///< the current epoch
    EpochBegun begun_;
    bool has_majority_ = false;  ///< of the epoch that has begun

    Confirmed confirmed_;
    Version reported_;
    Version seal_asked_;
    /// A member has reported too late, so changes do not wait for all until one shows that it is in time.
    bool has_slow_member_ = false;
    std::optional<Waiter> sealed_;  ///< already answered; its last report may still come in time
    unsigned echoes_due_ = 0;
    unsigned probes_ = 0;
    std::optional<Version> stalled_at_;
};

}  // namespace cfsgate::replication
