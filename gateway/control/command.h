// SPDX-License-Identifier: Apache-2.0
// What the commands of the control socket work with. Each is an overload of respond() in
// commands/, which returns the Response of its request; commands.cc lists them.
#pragma once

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
struct Cursor;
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

/// The feeds of those who watch, between their questions: the next one goes on where the last one ended,
/// without searching that place. Who asks nothing more costs nothing. Threads: any.
class KeptFeeds {
public:
    static constexpr std::size_t kMost = 32;

    KeptFeeds();
    ~KeptFeeds();
    /// The one that stands at the cursor; null if it is not kept any more.
    std::unique_ptr<store::ChangeFeed> take(const store::Cursor& cursor) CFSGATE_EXCLUDES(mutex_);
    void keep(std::unique_ptr<store::ChangeFeed> feed) CFSGATE_EXCLUDES(mutex_);

private:
    Mutex mutex_;
    /// The last one first.
    std::list<std::unique_ptr<store::ChangeFeed>> feeds_ CFSGATE_GUARDED_BY(mutex_);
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
    /// The followers of edits, between their requests. Guarded by `past_mutex`.
    std::list<std::shared_ptr<EditStream>> streams = {};
    std::vector<std::string> export_show = {};
    KeptFeeds feeds = {};
    std::atomic<unsigned> target_writes = 0;  ///< in progress; see target_file.h
};

/// With the history, the trials and the findings.
Result<responses::Status> full_status(const ControlContext& context, bool with_checksum);
/// Borrows the context.
queries::Source query_source(const ControlContext& context);
/// Creates the key at its first use. Hold `past_mutex`.
Result<pve::ExportFilter> export_filter(const ControlContext& context);
/// At a cursor or a position, or else at the current state.
Result<std::unique_ptr<store::ChangeFeed>> open_feed(ControlContext& context,
                                                     const std::optional<std::string>& since);
/// Errors: Invalid.
Status check_count(const requests::Watch& request);

}  // namespace cfsgate::gateway::daemon
