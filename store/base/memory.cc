// SPDX-License-Identifier: Apache-2.0
#include "store/base/memory.h"

#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <fstream>
#include <optional>

#include "store/base/mutex.h"

namespace cfsgate {
namespace {

/// Larger than the buffers of a 1 MiB save, which would otherwise fault in new pages each time.
constexpr int kOwnMappingBytes = 2 << 20;
constexpr int kFreeBytesKept = 4 << 20;
/// More than a small save needs, so that such saves do not alternate with releases.
constexpr int kGrowthBeforeRelease = 1 << 20;

std::atomic<bool> is_memory_locked{false};

std::optional<std::int64_t> anonymous_bytes() {
    std::int64_t size = 0;
    std::int64_t resident = 0;
    std::int64_t of_files = 0;
    if (!(std::ifstream("/proc/self/statm") >> size >> resident >> of_files)) return {};
    return (resident - of_files) * ::sysconf(_SC_PAGESIZE);
}

}  // namespace

/// Only another allocator, such as a sanitizer's, rejects these settings, and it does not need them.
void configure_allocator(bool will_lock) {
    // NOLINTBEGIN(concurrency-mt-unsafe): no other thread runs yet
    ::mallopt(M_MMAP_THRESHOLD, kOwnMappingBytes);
    ::mallopt(M_TRIM_THRESHOLD, kFreeBytesKept);
    if (will_lock) ::mallopt(M_ARENA_MAX, 1);
    // NOLINTEND(concurrency-mt-unsafe)
}

Status lock_memory() {
    if (::mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) != 0)
        return fail_posix(errno, "cannot lock memory");
    is_memory_locked = true;
    return {};
}

void release_free_memory(const Logger& log) {
    static Mutex mutex;
    static std::int64_t smallest = 0;  // since the last release
    const MutexLock lock(mutex);
    if (const auto bytes = anonymous_bytes()) {
        smallest = std::min(smallest, *bytes);
        if (*bytes < smallest + kGrowthBeforeRelease) return;
    }
    const bool has_unlocked = is_memory_locked && ::munlockall() == 0;
    ::malloc_trim(0);
    if (const Status locked = has_unlocked ? lock_memory() : Status(); !locked)
        log->warn("{}", locked.error().detail);
    smallest = anonymous_bytes().value_or(0);
}

}  // namespace cfsgate
