// SPDX-License-Identifier: Apache-2.0
// Decides what the tree comes from, where a state directory may hold our store, the original's
// config.db, or both. docs/internals/daemon.md has the whole table.
#pragma once

#include <memory>
#include <optional>

#include "gateway/daemon/startup/startup_options.h"
#include "store/base/log.h"
#include "store/base/result.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

struct DatabaseOptions {
    store::StoreOptions store;
    ConfigDbUse use = ConfigDbUse::Import;
    DatabaseChoice choice = DatabaseChoice::Ask;
    /// Corosync's configuration of a cluster is there after a stop, and a new tree would take it in.
    bool joins_cluster = false;
};

struct OpenDatabase {
    std::unique_ptr<store::Store> store;
    /// config.db held the store's tree when this was the last journal record.
    std::optional<Sequence> copied;
};

/// Opens the store that is to be served. The caller holds the directory's lock.
///   no store, no config.db     a new, empty store
///   no store, a config.db      it is imported
///   a store, a config.db that it knows (known_config_db.h), or none     the store
///   a store, a config.db that it does not know
///       Import: `choice` decides; Ask: error Busy that names both versions; ConfigDb moves the old
///               store's files into a dated folder, then imports
///       Keep:   its tree takes the place of the one here, which is kept as a snapshot; Store puts
///               config.db aside instead
///   Keep, a store that was stopped cleanly with a copy of its tree in config.db, which is gone, and
///   joins_cluster     an empty tree takes the place of the one here, which is kept as a snapshot
///   The same, but the last stop has left no copy, and the tree belongs to no cluster
///       `choice` decides; Ask: error Busy; ConfigDb begins with an empty tree as above
/// Errors: as said, NotFound for a choice of what is not there, and those of import and store. A
/// config.db that is refused changes nothing.
Result<OpenDatabase> open_database(const DatabaseOptions& options, const Logger& log);

/// Whether corosync's file is there, and more than the example that its package brings.
bool has_cluster_configuration(const std::string& corosync_conf);

/// For a start that keeps config.db and finds none, beside the configuration of a cluster and a tree that belongs to none.
/// Error Busy, unless somebody has said that there is to be no config.db: nobody knows whether the node is to join.
Status check_reason_for_no_config_db(const std::string& directory);

}  // namespace cfsgate::gateway::daemon
