// SPDX-License-Identifier: Apache-2.0
// Makes glibc's allocator return the daemon's temporary memory to the system.
//
// By default, each of its arenas keeps up to twice the largest buffer that the process has ever freed.
// It also returns pages with madvise(), which fails for locked memory. All of this is state of the
// process, so these are free functions.
#pragma once

#include "store/base/log.h"
#include "store/base/result.h"

namespace cfsgate {

/// Call before starting a thread. If lock_memory() will follow, all threads share the main arena,
/// because the others cannot shrink while they are locked.
void configure_allocator(bool will_lock);

/// Keeps each page of the process resident from its first use on.
Status lock_memory();

/// Returns the heap's free pages if the process has grown by 1 MiB since the last time. Otherwise
/// it only reads the size. Locked memory is unlocked meanwhile. Threads: any.
void release_free_memory(const Logger& log);

}  // namespace cfsgate
