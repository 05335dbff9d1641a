// SPDX-License-Identifier: Apache-2.0
// libcmap keeps its handles in a table without a lock, so two threads that open or close one at the
// same time can get the same slot, or CS_ERR_BAD_HANDLE.
#pragma once

#include "store/base/mutex.h"

namespace cfsgate::replication {

inline Mutex cmap_table_mutex;

/// Calls cmap_initialize(), cmap_initialize_map() or cmap_finalize().
auto change_cmap_handles(auto* function, auto... arguments) {
    const MutexLock lock(cmap_table_mutex);
    return function(arguments...);
}

}  // namespace cfsgate::replication
