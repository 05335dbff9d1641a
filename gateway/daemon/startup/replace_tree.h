// SPDX-License-Identifier: Apache-2.0
// The two ways in which a start replaces data. Both post a notice first, keep what they replace,
// and can be repeated after a crash.
#pragma once

#include <memory>
#include <string>

#include "store/base/log.h"
#include "store/base/result.h"
#include "store/config_db/config_db.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

struct Replacement {
    store::ConfigDb tree;
    std::string source;   ///< for the log and the journal
    std::string kind;     ///< of the notice; replace_tree() posts none if it is empty
    std::string message;  ///< of the notice
};

/// Creates a store with this tree. An existing store moves to a directory `store-TIME`.
Status replace_store(const store::StoreOptions& options, const Replacement& replacement,
                     const Logger& log);

/// Gives the store this tree, and keeps its history and a snapshot. Returns the store, reopened.
Result<std::unique_ptr<store::Store>> replace_tree(std::unique_ptr<store::Store> store,
                                                   const store::StoreOptions& options,
                                                   Replacement replacement, const Logger& log);

}  // namespace cfsgate::gateway::daemon
