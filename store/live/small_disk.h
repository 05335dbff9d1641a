// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/base/log.h"
#include "store/store.h"

namespace cfsgate::store {

/// Scales segments, the snapshot interval and the default history limit to a small file system,
/// which the history would otherwise fill before any of it is pruned.
///
/// Depends on the capacity, so a temporarily full disk keeps its history. A configured limit stays
/// in force, and so does the default while history written under it remains; both get a warning.
void fit_history_to_disk(StoreOptions& options, const Logger& log);

}  // namespace cfsgate::store
