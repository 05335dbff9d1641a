// SPDX-License-Identifier: Apache-2.0
// Limits what callers other than this host's root can make the daemon hold by opening files.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "gateway/file_system/types.h"
#include "store/base/mutex.h"

namespace cfsgate::gateway {

/// Whether the caller is root without the restrictions of an export. No quota applies to it.
inline bool is_unrestricted(const Caller& caller) {
    return caller.uid == 0 && caller.restriction == nullptr;
}

/// Counts the open files of each user, over all front ends, and the texts of virtual files that
/// they hold. A text that a user has open several times counts once. All users together get half
/// of the open files that a handover preserves, so the rest is reserved for root. Threads: any.
class OpenQuota {
public:
    /// A user ID, and the address of a remote client.
    using Account = std::pair<uid_t, std::string>;
    static Account account_of(const Caller& caller);

    /// Counts one open file. `text` is null for a stored file, and must outlive the release.
    /// Errors: TryAgain if a limit has been reached.
    Status charge(const Account& account, const std::string* text) CFSGATE_EXCLUDES(mutex_);
    void release(const Account& account, const std::string* text) CFSGATE_EXCLUDES(mutex_);

private:
    struct Usage {
        std::size_t files = 0;
        std::size_t bytes = 0;
        std::map<const std::string*, std::size_t> texts;  ///< how often each is open
    };

    Mutex mutex_;
    std::map<Account, Usage> usage_ CFSGATE_GUARDED_BY(mutex_);
    std::size_t files_ CFSGATE_GUARDED_BY(mutex_) = 0;
    std::size_t bytes_ CFSGATE_GUARDED_BY(mutex_) = 0;
};

}  // namespace cfsgate::gateway
