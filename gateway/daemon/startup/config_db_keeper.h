// SPDX-License-Identifier: Apache-2.0
// Decides when the copy in config.db is updated, and reports why it is behind.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "gateway/api/responses_store.h"
#include "store/base/log.h"
#include "store/base/mutex.h"
#include "store/base/worker.h"
#include "store/config_db/copy.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Threads: any. Owns the thread "config.db", so no request waits for it.
class ConfigDbKeeper {
public:
    /// Borrows the store.
    ConfigDbKeeper(const store::Store& store, std::string directory, std::uint64_t store_id,
                   Logger log);
    ~ConfigDbKeeper() { stop(); }
    ConfigDbKeeper(const ConfigDbKeeper&) = delete;
    ConfigDbKeeper& operator=(const ConfigDbKeeper&) = delete;
    ConfigDbKeeper(ConfigDbKeeper&&) = delete;
    ConfigDbKeeper& operator=(ConfigDbKeeper&&) = delete;

    void start();
    /// Ends the thread, and abandons a full rewrite that is under way.
    void stop();

    /// One round of the thread's work. Writes only if more than runtime state has changed.
    Status update() CFSGATE_EXCLUDES(copy_mutex_, mutex_);
    /// Updates the copy and erases deleted content from it, after a purge.
    Status scrub() CFSGATE_EXCLUDES(copy_mutex_, mutex_);
    /// After stop(): whether the copy is intact and unedited. It can lack the last changes.
    bool can_hand_over() CFSGATE_EXCLUDES(copy_mutex_, mutex_);
    /// After stop() and a clean Store::close(): makes the copy exact, runtime state included, and
    /// notes that in the state file. `tree` is the store as it was closed.
    void finish(const store::ReadView& tree) CFSGATE_EXCLUDES(copy_mutex_, mutex_);

    /// Sets only `failure` and `edited`.
    responses::ConfigDb condition() const CFSGATE_EXCLUDES(mutex_);

private:
    enum class Purpose : std::uint8_t { Routine, Scrub, Stop, Handover };

    DirectoryWorker::Next poll() CFSGATE_EXCLUDES(copy_mutex_, mutex_);
    /// Reads the store unless `closed_tree` is given.
    Status run(Purpose purpose, const store::ReadView* closed_tree)
        CFSGATE_EXCLUDES(copy_mutex_, mutex_);
    Status catch_up(Purpose purpose, const store::ReadView* closed_tree)
        CFSGATE_REQUIRES(copy_mutex_);
    Status write_changes(Purpose purpose, const store::ReadView* closed_tree)
        CFSGATE_REQUIRES(copy_mutex_);
    Status rewrite(const store::ReadView& tree) CFSGATE_REQUIRES(copy_mutex_);
    void note(const Status& result, bool is_edited, Purpose purpose) CFSGATE_EXCLUDES(mutex_);

    const store::Store& store_;
    const std::string directory_;
    Logger log_;
    std::atomic<bool> is_stopping_{false};
    std::atomic<bool> had_changes_{false};  ///< to copy, in the last round

    Mutex copy_mutex_;
    store::ConfigDbCopy copy_ CFSGATE_GUARDED_BY(copy_mutex_);
    /// The journal record up to which the copy lacks nothing but runtime state.
    std::optional<Sequence> compared_ CFSGATE_GUARDED_BY(copy_mutex_);
    std::uint32_t takeovers_ CFSGATE_GUARDED_BY(copy_mutex_) = 0;

    mutable Mutex mutex_;
    responses::ConfigDb condition_ CFSGATE_GUARDED_BY(mutex_);
    std::optional<std::chrono::steady_clock::time_point> busy_since_ CFSGATE_GUARDED_BY(mutex_);
    DirectoryWorker worker_;
};

}  // namespace cfsgate::gateway::daemon
