// SPDX-License-Identifier: Apache-2.0
// The daemon's only interface to the startup decision and to config.db.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "gateway/api/responses.h"
#include "gateway/daemon/startup/startup_options.h"
#include "replication/sequencer.h"
#include "store/base/log.h"
#include "store/base/result.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

class ConfigDbKeeper;
class EditMerger;

/// The store that the daemon serves, and its copy in config.db. Needs no mount.
/// Call open(), start(), stop() and close() in this order, from one thread; start() is optional.
class Database {
public:
    /// Decides which data to serve and opens it. The caller holds the state directory's lock.
    static Result<std::unique_ptr<Database>> open(const StartupOptions& options,
                                                  const Logger& store_log,
                                                  const Logger& config_db_log);
    /// For a store that has nothing to do with a config.db in its directory. Do not call start().
    static std::unique_ptr<Database> without_config_db(std::unique_ptr<store::Store> store,
                                                       std::string directory);
    ~Database();
    Database(const Database&) = delete;
    Database& operator=(const Database&) = delete;
    Database(Database&&) = delete;
    Database& operator=(Database&&) = delete;

    store::Store& store() const { return *store_; }

    /// Starts the background work. Borrows `sequencer` until stop().
    void start(replication::Sequencer& sequencer);
    /// Call before the sequencer is destroyed.
    void stop();
    /// Lets close() leave the store and config.db as they are, if both are in order. The next process
    /// must get the descriptor of tree.mdb.
    void allow_handover() { may_hand_over_ = true; }
    bool may_hand_over() const { return may_hand_over_; }
    /// Closes the store, then brings config.db up to date. Passes `phase` the name of each step.
    Status close(const std::function<void(const char*)>& phase);

    /// Does one round of the background update of config.db, on the calling thread.
    Status update_copy();
    /// For PurgeWorker: removes purged content from config.db. Empty if no copy is maintained.
    std::function<Status()> renew_copy();
    /// Fills in this component's fields. Threads: any.
    void report(responses::Status& status) const;

private:
    explicit Database(std::string directory);
    Status prepare(const StartupOptions& options, const Logger& store_log,
                   const Logger& config_db_log);

    const std::string directory_;
    Logger log_ = null_logger();
    bool may_hand_over_ = false;
    std::unique_ptr<store::Store> store_;
    std::unique_ptr<EditMerger> merger_;
    std::unique_ptr<ConfigDbKeeper> keeper_;  ///< with ConfigDbUse::Keep
};

}  // namespace cfsgate::gateway::daemon
