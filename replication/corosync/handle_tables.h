// SPDX-License-Identifier: Apache-2.0
// corosync's client libraries keep their handles in process-wide tables without a lock. Two threads
// that create or destroy a handle at the same time can get the same slot. One handle is then
// invalid: a connection fails with CS_ERR_BAD_HANDLE, and libcmap silently drops the notifications
// of a tracked key. Using an existing handle needs no lock. Neither does libcpg, which only the
// cluster's thread calls.
#pragma once

#include <mutex>

namespace cfsgate::replication {

inline std::mutex cmap_table_mutex;
inline std::mutex quorum_table_mutex;

/// Calls cmap_initialize(), cmap_initialize_map(), cmap_track_add() or cmap_finalize().
auto change_cmap_handles(auto* function, auto... arguments) {
    const std::lock_guard lock(cmap_table_mutex);
    return function(arguments...);
}

/// Calls the initialize or finalize function of libquorum or libvotequorum.
auto change_quorum_handles(auto* function, auto... arguments) {
    const std::lock_guard lock(quorum_table_mutex);
    return function(arguments...);
}

}  // namespace cfsgate::replication
