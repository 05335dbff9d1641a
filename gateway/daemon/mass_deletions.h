// SPDX-License-Identifier: Apache-2.0
// Ends the notice of a mass deletion when it is undone, or when its snapshot is gone.
//
// A deletion is undone when every configuration entry that the snapshot has in its directory exists
// again, by whatever means and from whichever node. If that cannot be determined, the notice stays.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "store/base/mutex.h"
#include "store/files/notices.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

/// Threads: any.
class MassDeletions {
public:
    /// Removes the notices that have ended, from the list and from the state directory.
    void settle(const store::Store& store, const std::string& directory,
                std::vector<store::Notice>& notices, const Logger& log) CFSGATE_EXCLUDES(mutex_);

private:
    Result<bool> has_ended(const store::Store& store, const std::string& directory,
                           const store::Notice& notice) CFSGATE_REQUIRES(mutex_);

    Mutex mutex_;
    /// By notice ID, a path that was missing. The snapshot is read again only once that path exists.
    std::map<std::string, std::string> missing_ CFSGATE_GUARDED_BY(mutex_);
};

}  // namespace cfsgate::gateway::daemon
