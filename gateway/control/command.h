// SPDX-License-Identifier: Apache-2.0
// What the commands of the control socket work with. Each is an overload of respond() in
// commands/, which returns the Response of its request; commands.cc lists them.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "gateway/api/requests.h"
#include "gateway/api/responses.h"
#include "gateway/changes/context.h"
#include "store/base/json.h"
#include "store/base/mutex.h"
#include "store/base/result.h"

// Each command includes what it uses of these.
namespace cfsgate::store {
class ChangeFeed;
class EditSearch;
class Store;
}  // namespace cfsgate::store
namespace cfsgate::replication {
class ClusterSequencer;
class Values;
}  // namespace cfsgate::replication
namespace cfsgate::pve {
struct ExportFilter;
}
namespace cfsgate::queries {
struct Source;
}
namespace cfsgate::gateway {
class FileSystem;
}

namespace cfsgate::gateway::daemon {

class ForcedQuorum;
class ForkNotices;
class NfsService;
class PurgeWorker;
class TreeAccess;
class Trial;
struct EditStream;

/// The readers of history that clients follow, between their requests: the next one continues where
/// the last one ended, without searching that place. Threads: any.
template <class Reader>
class KeptReaders {
public:
    /// Null if none that matches is still kept.
    std::shared_ptr<Reader> take(const auto& matches) CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        const auto found = std::ranges::find_if(readers_, matches);
        if (found == readers_.end()) return nullptr;
        std::shared_ptr<Reader> reader = std::move(*found);
        readers_.erase(found);
        return reader;
    }
    void keep(std::shared_ptr<Reader> reader, std::size_t most) CFSGATE_EXCLUDES(mutex_) {
        const MutexLock lock(mutex_);
        readers_.push_front(std::move(reader));
        if (readers_.size() > most) readers_.pop_back();
    }

private:
    Mutex mutex_;
    std::list<std::shared_ptr<Reader>> readers_ CFSGATE_GUARDED_BY(mutex_);  ///< newest first
};

struct KeptSearch {
    std::shared_ptr<store::EditSearch> search;
    std::uint64_t purges = 0;  ///< so far; after another one, it holds erased content
};

/// The daemon's parts, for the commands. Threads: any, each request on its own.
struct ControlContext : ChangeContext {
    FileSystem& files;
    TreeAccess& tree;
    /// The components' reports; full_status() completes them.
    std::function<Result<responses::Status>(bool with_checksum)> status;
    const NfsService* nfs;  ///< none in shadow mode
    PurgeWorker& purges;
    const replication::Values& values;
    replication::ClusterSequencer* cluster;  ///< none in local mode
    ForcedQuorum* forced_quorum;             ///< the same
    ForkNotices* forks;                      ///< the same
    /// Empty outside shadow mode. Errors: why the shadow is not recording.
    std::function<Status()> catch_up_shadow = {};
    Trial* trial = nullptr;  ///< set before the first request
    /// The long listings of edits, between their pages. Guarded by `past_mutex`.
    std::list<KeptSearch> searches = {};
    std::vector<std::string> export_show = {};
    KeptReaders<store::ChangeFeed> feeds = {};
    KeptReaders<EditStream> streams = {};
    std::atomic<unsigned> target_writes = 0;  ///< in progress; see target_file.h
};

/// With the history, the trials and the findings.
Result<responses::Status> full_status(const ControlContext& context, bool with_checksum);
/// Borrows the context.
queries::Source query_source(const ControlContext& context);
/// Creates the key at its first use. Hold `past_mutex`.
Result<pve::ExportFilter> export_filter(const ControlContext& context);

}  // namespace cfsgate::gateway::daemon
