// SPDX-License-Identifier: Apache-2.0
// The threads whose open was refused with ESTALE, and which the kernel is about to try once more.
//
// Nothing in a request tells that second try from a first one, and it must not be refused again,
// because the kernel makes no third. If the caller came by a name, the kernel looks the name up before
// the second try. A bind mount comes back without a look-up.
//
// A record ends with the thread's next open or create, or when the look-up finds nothing. The kernel
// can also give up silently, as after a failed permission check, so records expire too. They are in the
// handover state, because the daemon can be replaced between the two tries.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <optional>
#include <unordered_map>

#include "gateway/fuse/name_table.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway::fuse {

struct OpenRetry {
    KernelNode found;  ///< by the thread's last look-up since the refusal; 0: there was none
    bool is_outdated = false;  ///< the open has waited for a state sync since that look-up
};

/// Threads: any.
class OpenRetries {
public:
    /// Borrows it, and restores the records of the previous process.
    explicit OpenRetries(NameTable& table);

    void begin(pid_t thread) CFSGATE_EXCLUDES(mutex_);
    std::optional<OpenRetry> of(pid_t thread) const CFSGATE_EXCLUDES(mutex_);
    /// The same, and ends the record.
    std::optional<OpenRetry> take(pid_t thread) CFSGATE_EXCLUDES(mutex_);
    void looked_up(pid_t thread, KernelNode node) CFSGATE_EXCLUDES(mutex_);
    /// The kernel repeats the first look-up that fails, so only the second ends the record.
    void found_nothing(pid_t thread) CFSGATE_EXCLUDES(mutex_);

private:
    using Clock = std::chrono::steady_clock;
    struct Record {
        Clock::time_point until;
        KernelNode found;
        NameSlot* slot = nullptr;  ///< null if the table is full

        void set_found(KernelNode node);
    };
    using Records = std::unordered_map<pid_t, Record>;
    Records::iterator erase(Records::iterator record) CFSGATE_REQUIRES(mutex_);

    NameTable& table_;
    mutable Mutex mutex_;
    Records records_ CFSGATE_GUARDED_BY(mutex_);
    std::atomic<std::size_t> count_{0};  ///< of the records: mostly 0, read unlocked
};

}  // namespace cfsgate::gateway::fuse
