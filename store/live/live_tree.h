// SPDX-License-Identifier: Apache-2.0
// tree.mdb in use, and what memory holds of it.
#pragma once

#include <memory>
#include <string>

#include "store/base/log.h"
#include "store/base/result.h"
#include "store/live/tree_watch.h"
#include "store/lmdb/environment.h"
#include "store/store.h"
#include "store/tree/digest_cache.h"
#include "store/tree/tables.h"

namespace cfsgate::store {

/// Guests, locks and digests follow the published tree; what a batch prepares of them is its own. Threads: any
/// may read, one writes.
class LiveTree {
public:
    /// Borrows the options.
    LiveTree(const StoreOptions& options, Logger log);

    /// The path of tree.mdb.
    const std::string& file() const { return file_; }
    /// Reads and writes the tree in this file from now on. `alone`: as EnvironmentOptions.
    Status open(const std::string& file, bool alone = false);
    void close() { environment_.reset(); }
    /// tree.mdb is open, and about to be used: damage is seen from now on. `on_damage`: as
    /// Environment::observe_damage(), once until settle().
    Status begin_watch(bool has_file, std::function<void(const std::string&)> on_damage);

    Result<std::unique_ptr<TreeReader>> read() const;
    /// A change of the file, however large. What is in memory is brought there first.
    Result<std::unique_ptr<TreeWriter>> write();
    /// A change in memory where it has room, else of the file.
    Result<std::unique_ptr<TreeWriter>> write_small();

    /// Another tree is published: reads anew what memory holds of it.
    Status learn();
    Status learn_guests();
    /// The tree in this file takes the place of tree.mdb. Who reads the old one ends as he began.
    Status replace(const std::string& file);
    /// Reads every record, every name in both directions, and whether all hang together. The error is the
    /// first that is found.
    Status read_whole() const;

    /// Borrowed while the tree is open.
    lmdb::Environment& environment() const { return *environment_; }
    TreeWatch& watch() { return watch_; }
    GuestRegistry& guests() { return guests_; }
    const GuestRegistry& guests() const { return guests_; }
    ChangeCounters& counters() { return counters_; }
    const ChangeCounters& counters() const { return counters_; }
    LockLeases& leases() { return leases_; }
    DigestCache& digests() { return digests_; }
    /// For what others will believe. Errors: those of TreeWatch::check().
    Result<DigestCache*> trusted_digests() const {
        CFSGATE_TRY(watch_.check());
        return &digests_;
    }

private:
    const StoreOptions& options_;
    const std::string file_;
    Logger log_;
    std::unique_ptr<lmdb::Environment> environment_;
    TreeWatch watch_;
    GuestRegistry guests_;
    ChangeCounters counters_;
    LockLeases leases_;
    mutable DigestCache digests_;
};

}  // namespace cfsgate::store
