// SPDX-License-Identifier: Apache-2.0
// Keeps a store equal to the database of a running pmxcfs. docs/internals/daemon.md.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "gateway/shadow/replay.h"
#include "gateway/shadow/tally.h"
#include "replication/sequencer.h"
#include "store/base/worker.h"
#include "store/config_db/live_database.h"
#include "store/store.h"

namespace cfsgate::gateway::shadow {

struct Directories {
    std::string source;  ///< pmxcfs's
    std::string store;   ///< the shadow's
};

/// Creates the shadow's store from the present database, unless it exists.
/// Errors: NoSpace if the disk is low; those of read_config_db().
Status create_shadow_store(const Directories& directories, const store::StoreOptions& options);

/// Owns the thread "shadow". Threads: any.
class Follower {
public:
    /// Borrows the store.
    Follower(Directories directories, store::Store& store, Logger log);

    /// Before start(). The observer must not block.
    void observe_changes(replication::ChangeObserver observer) { observer_ = std::move(observer); }
    /// Errors: those of Tally::load().
    Status start();
    /// Records what has been committed until now, and then nothing more.
    void stop() CFSGATE_EXCLUDES(mutex_);

    /// Returns when the store has everything that pmxcfs committed before the call.
    /// Errors: why the shadow is not recording.
    Status catch_up() CFSGATE_EXCLUDES(mutex_);
    /// Counts a gap that the caller has noticed, and makes the next catch_up() attach again.
    void report_gap(const std::string& evidence) CFSGATE_EXCLUDES(mutex_);
    /// The change that the shadow is about to make, or none once it is recorded.
    void announce(std::optional<AnnouncedChange> change) CFSGATE_EXCLUDES(mutex_);
    responses::Shadow status() const { return tally_.read(); }

private:
    using Clock = std::chrono::steady_clock;

    Status follow() CFSGATE_REQUIRES(mutex_);
    Status attach() CFSGATE_REQUIRES(mutex_);
    Status record(const std::set<InodeNumber>& candidates) CFSGATE_REQUIRES(mutex_);
    Status adopt(store::ConfigDb tree, const std::string& from) CFSGATE_REQUIRES(mutex_);

    const Directories directories_;
    store::Store& store_;
    const Logger log_;
    replication::ChangeObserver observer_;
    Tally tally_;
    Mutex mutex_;
    std::unique_ptr<store::LiveDatabase> database_ CFSGATE_GUARDED_BY(mutex_);  ///< null: detached
    std::string detached_because_ CFSGATE_GUARDED_BY(mutex_) = "the shadow was not running";
    std::optional<AnnouncedChange> own_change_ CFSGATE_GUARDED_BY(mutex_);
    Status last_result_ CFSGATE_GUARDED_BY(mutex_);
    Clock::time_point next_attempt_ CFSGATE_GUARDED_BY(mutex_);
    Clock::time_point next_save_ CFSGATE_GUARDED_BY(mutex_);
    bool is_started_ = false;
    DirectoryWorker worker_;  ///< last: its thread uses the other members
};

}  // namespace cfsgate::gateway::shadow
