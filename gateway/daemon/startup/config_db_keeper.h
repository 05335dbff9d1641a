// SPDX-License-Identifier: Apache-2.0
// Keeps config.db in the state directory a copy of the tree, for the original's tools and for people
// who copy that file every night. docs/migrate.md.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"
#include "store/config_db/known_config_db.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Threads: any. Owns "config.db", which writes the copies: no request waits for them.
class ConfigDbKeeper {
public:
    struct Options {
        std::string directory;
        std::chrono::milliseconds age_max{3'600'000};
        /// The copy that is there was made when this was the last journal record.
        std::optional<Sequence> copied;
    };

    /// Borrows the store.
    ConfigDbKeeper(const store::Store& store, Options options, Logger log);
    /// Gives up a copy that is being made; the old one stays.
    ~ConfigDbKeeper() { stop(); }
    ConfigDbKeeper(const ConfigDbKeeper&) = delete;
    ConfigDbKeeper& operator=(const ConfigDbKeeper&) = delete;

    /// From now on there are copies; one that is not up to date is made at once.
    void start();

    /// Makes a copy now, and overwrites the old one: something was purged. Waits for the disk.
    Status renew() CFSGATE_EXCLUDES(copy_mutex_, mutex_);

    /// Why the last copy could not be made.
    std::optional<std::string> failure() const CFSGATE_EXCLUDES(mutex_);

    /// Ends the thread, if it was started.
    void stop();
    /// After stop() and a clean Store::close(): makes the last copy, and notes in the store's state
    /// file that there is one. `tree` and `last`: the store as it was closed, and its last journal
    /// record.
    void finish(const store::ReadView& tree, Sequence last) CFSGATE_EXCLUDES(copy_mutex_, mutex_);

private:
    /// Returns the time until the next look.
    std::chrono::milliseconds look() CFSGATE_EXCLUDES(copy_mutex_, mutex_);
    Status copy_if_changed() CFSGATE_EXCLUDES(copy_mutex_);
    bool is_up_to_date(Sequence last) const CFSGATE_REQUIRES(copy_mutex_);
    Status copy(const store::ReadView& tree, Sequence last, store::OldCopy old)
        CFSGATE_REQUIRES(copy_mutex_);
    /// Logs an error once, and that it is over.
    void note(const Status& copied) CFSGATE_EXCLUDES(mutex_);

    const store::Store& store_;
    const Options options_;
    Logger log_;
    std::atomic<bool> giving_up_{false};

    Mutex copy_mutex_;  ///< one copy at a time
    /// The last journal record when the copy was made; the copy may be newer.
    std::optional<Sequence> copied_ CFSGATE_GUARDED_BY(copy_mutex_);

    mutable Mutex mutex_;
    std::optional<std::string> failure_ CFSGATE_GUARDED_BY(mutex_);
    Worker worker_;
};

}  // namespace cfsgate::gateway::daemon
