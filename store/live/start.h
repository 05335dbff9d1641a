// SPDX-License-Identifier: Apache-2.0
// From the files of a state directory to a store in service, in two halves. The first one only looks: a
// start that is refused leaves every file as it was, so that the next one, which systemd begins by
// itself, and a repair find the same. The second one changes files. recovery/plan.h decides.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "store/base/log.h"
#include "store/base/result.h"
#include "store/base/unique_fd.h"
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
    /// After take_into_use() has failed for lack of space: the tree is complete and can be read.
    bool can_serve_reads() const;
    /// There was no space for tree.mdb.
    bool tree_is_in_memory() const { return memory_.valid(); }
    /// Repeats take_into_use() while readers use the tree. If the tree is in memory, `store_tree`
    /// first replaces it by a tree.mdb.
    Status resume(const std::function<Status()>& store_tree);

    StartKind kind() const { return kind_; }
    /// Journal records that tree.mdb lacked.
    std::uint64_t replayed() const { return replayed_; }
    /// A snapshot was damaged, and needs one that takes its place.
    bool needs_snapshot() const { return !bad_snapshots_.empty(); }
    /// After look(). The journal must outlive this object's use.
    std::unique_ptr<Journal> take_journal() { return std::move(owned_journal_); }

private:
    enum class Commits : std::uint8_t {
        Once,   ///< at the end: until then the tree in the file is unchanged
        Often,  ///< a transaction does not reuse the pages that it has freed itself
    };

    /// Whether tree.mdb is worth a look, after the state file.
    StartKind judge() const;
    Status look_for_tree();
    void adopt(std::unique_ptr<Journal> journal);
    Status make_tree_in_memory();
    Status place_tree();
    Status trust_tree();
    bool can_do_without(const Error& journal) const;
    Status look_at_trusted_tree();
    JournalOptions journal_options();
    Result<Survey> survey_names() const;
    Error explain(const RecoveryPlan& plan, const Survey& survey) const;
    Status make_tree(const std::string& file);
    Status rebuild_tree();
    Status replay(const Survey& survey, const RecoveryPlan& plan, Commits commits);
    Status write_snapshot(const TreeReader& tree);
    Status begin_journal();
    Status write_journal_on();

    const StoreOptions& options_;
    LiveState& state_;
    LiveTree& tree_;
    Logger log_;
    std::unique_ptr<Journal> owned_journal_;
    Journal* journal_ = nullptr;
    UniqueFd memory_;
    bool tree_is_placed_ = false;
    bool journal_is_begun_ = false;
    StartKind kind_ = StartKind::Rebuilt;
    std::uint64_t replayed_ = 0;
    bool tree_is_ahead_ = false;  ///< the journal has lost records that tree.mdb has
    std::vector<std::string> bad_snapshots_;
    std::size_t snapshots_set_aside_ = 0;
};

}  // namespace cfsgate::store
