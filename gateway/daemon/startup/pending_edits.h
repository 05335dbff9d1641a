// SPDX-License-Identifier: Apache-2.0
// Edits of config.db between the start that finds them and their merge. Each edited database waits
// as `config.db.pending-STORE-TIME`, because a cluster member can merge only with quorum.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>

#include "replication/sequencer.h"
#include "store/base/clock.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/result.h"
#include "store/base/worker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Saves the edited config.db as a pending file, after which config.db may be overwritten.
Status queue_edits(const std::string& directory);

enum class Abandon : std::uint8_t { All, OfOtherStores };
/// Sets pending files aside with a notice, because the state that they modify is gone.
Status abandon_edits(const std::string& directory, Abandon which, const Logger& log);
/// The same for edits that are newer than an unpacked archive. Must precede a write of the record.
Status abandon_leftover_edits(const std::string& directory, const Logger& log);

/// Merges the pending files. Threads: obstacle() from any, the rest from the owner's.
class EditMerger {
public:
    /// Borrows the store.
    EditMerger(store::Store& store, std::string directory, Logger log);
    ~EditMerger() { stop(); }
    EditMerger(const EditMerger&) = delete;
    EditMerger& operator=(const EditMerger&) = delete;
    EditMerger(EditMerger&&) = delete;
    EditMerger& operator=(EditMerger&&) = delete;

    /// Call before the store has a sequencer. Merges now, unless this node is going to be a cluster
    /// member; edits of corosync.conf do not wait, because quorum may depend on them. What cannot
    /// be written now stays pending.
    Status merge_at_start(bool is_local, const WallClock& clock) CFSGATE_EXCLUDES(mutex_);
    /// Merges the rest in the background. Borrows `sequencer` until stop().
    void start(replication::Sequencer& sequencer) CFSGATE_EXCLUDES(mutex_);
    void stop();

    /// Why edits are still pending; empty if none are.
    std::optional<std::string> obstacle() const CFSGATE_EXCLUDES(mutex_);

private:
    enum class Reach : std::uint8_t { ThisNode, AllNodes };

    void try_merge(replication::Sequencer& sequencer, Reach reach) CFSGATE_EXCLUDES(mutex_);
    Status merge_file(const std::string& name, replication::Sequencer& sequencer, Reach reach);
    void set_obstacle(std::optional<std::string> text) CFSGATE_EXCLUDES(mutex_);

    store::Store& store_;
    const std::string directory_;
    Logger log_;
    std::stop_source stop_;
    mutable Mutex mutex_;
    std::optional<std::string> obstacle_ CFSGATE_GUARDED_BY(mutex_);
    Worker worker_;
};

}  // namespace cfsgate::gateway::daemon
