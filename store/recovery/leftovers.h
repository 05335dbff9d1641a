// SPDX-License-Identifier: Apache-2.0
// The newer files that remain when an archive is unpacked over a state directory.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "store/base/result.h"
#include "store/recovery/leftover_plan.h"

namespace cfsgate::store {

/// Only reads, and is safe while a daemon runs. The action is None if there is no store.
Result<LeftoverPlan> inspect_leftovers(const std::string& directory);

/// The error for LeftoverAction::Refuse. It names the command that chooses. Its code is Busy, so that
/// no caller mistakes the store for a corrupt one and replaces it.
Error leftover_refusal(const std::string& directory, const LeftoverPlan& plan);

enum class Keep : std::uint8_t {
    Archive,  ///< moves the leftovers to a new directory
    Newest,   ///< makes them part of the store
};

/// Does nothing if the action is None. Returns the name of the directory with the moved files, or an
/// empty string. After an interruption, the next holder of the lock completes the move (exchange.h).
/// The caller holds the lock. `before_step`: see Exchange.
Result<std::string> resolve_leftovers(const std::string& directory, Keep keep,
                                      const std::function<Status()>& before_step = {});

/// The names of the directories that resolve_leftovers() has created.
Result<std::vector<std::string>> leftover_folders(const std::string& directory);

/// Moves a leftover that is not a file of the store into a leftover folder of its own.
Status set_leftover_aside(const std::string& directory, const std::string& name);

}  // namespace cfsgate::store
