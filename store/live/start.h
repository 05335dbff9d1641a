// SPDX-License-Identifier: Apache-2.0
// From the files of a state directory to a store in service, in two halves. The first one only looks: a
// start that is refused leaves every file as it was, so that the next one, which systemd begins by
// itself, and a repair find the same. The second one changes files. recovery/plan.h decides.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "store/base/log.h"
#include "store/base/result.h"
#include "store/change/replay.h"
#include "store/files/journal.h"
#include "store/live/live_state.h"
#include "store/live/live_tree.h"
#include "store/recovery/plan.h"

namespace cfsgate::store {

/// Used once, on one thread.
class Start {
public:
    /// Borrows all.
    Start(const StoreOptions& options, LiveState& state, LiveTree& tree, Logger log)
        : options_(options), state_(state), tree_(tree), log_(std::move(log)) {}

    /// The first half. On an error every file is as it was. Errors: Corrupt, NoSpace, and what the system says.
    Status look();
    /// The second half: the tree is open, and the journal can be written.
    Status take_into_use();

    StartKind kind() const { return kind_; }
    /// Journal records that tree.mdb lacked.
    std::uint64_t replayed() const { return replayed_; }
    /// A snapshot was damaged, and needs one that takes its place.
    bool needs_snapshot() const { return !bad_snapshots_.empty(); }
    /// After take_into_use().
    std::unique_ptr<Journal> take_journal() { return std::move(journal_); }

private:
    /// Whether tree.mdb is worth a look, after the state file.
    StartKind judge() const;
    Status look_for_tree();
    Status trust_tree();
    bool can_do_without(const Error& journal) const;
    Status look_at_trusted_tree();
    JournalOptions journal_options();
    Result<Survey> survey_names() const;
    Error explain(const RecoveryPlan& plan, const Survey& survey) const;
    Status make_tree(const std::string& file);
    Status rebuild_tree();
    Status replay(const Survey& survey, const RecoveryPlan& plan, Replay::Commits commits);
    Status write_snapshot(const TreeReader& tree);
    Status begin_journal();
    Status write_journal_on();

    const StoreOptions& options_;
    LiveState& state_;
    LiveTree& tree_;
    Logger log_;
    std::unique_ptr<Journal> journal_;
    StartKind kind_ = StartKind::Rebuilt;
    std::uint64_t replayed_ = 0;
    bool tree_is_ahead_ = false;  ///< the journal has lost records that tree.mdb has
    std::vector<std::string> bad_snapshots_;
};

}  // namespace cfsgate::store
