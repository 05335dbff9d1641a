// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/mass_deletions.h"

#include <algorithm>
#include <utility>

#include "store/files/snapshot.h"
#include "store/files/snapshot_list.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway::daemon {
namespace {

Result<std::vector<std::string>> paths_in_snapshot(const std::string& file) {
    std::map<InodeNumber, std::vector<std::pair<InodeNumber, std::string>>> children;
    CFSGATE_TRY(store::read_snapshot_file(file, [&](const Inode& inode, std::string_view) {
        if (inode.number != kRootInode)
            children[inode.parent].emplace_back(inode.number, inode.name);
        return Status();
    }));
    std::vector<std::string> paths;
    std::vector<std::pair<InodeNumber, std::string>> waiting{{kRootInode, ""}};
    while (!waiting.empty()) {
        const auto parent = std::move(waiting.back());
        waiting.pop_back();
        for (const auto& [number, name] : std::exchange(children[parent.first], {}))
            waiting.emplace_back(number, paths.emplace_back(join_path(parent.second, name)));
    }
    return paths;
}

}  // namespace

Result<bool> MassDeletions::has_ended(const store::Store& store, const std::string& directory,
                                      const store::Notice& notice) {
    if (!notice.path || !notice.location.starts_with('@')) return false;
    const auto snapshots = CFSGATE_TRY(store::list_snapshots(directory));
    const auto snapshot =
        std::ranges::find(snapshots, notice.location.substr(1), &store::SnapshotFile::name);
    if (snapshot == snapshots.end()) return true;
    const auto tree = CFSGATE_TRY(store.read());
    if (missing_.contains(notice.id) && !tree->resolve(missing_[notice.id])) return false;
    const std::string prefix = notice.path->empty() ? "" : *notice.path + "/";
    for (const std::string& path :
         CFSGATE_TRY(paths_in_snapshot(directory + "/" + snapshot->file))) {
        if (!path.starts_with(prefix) || classify_path(path) == PathClass::Runtime ||
            tree->resolve(path))
            continue;
        missing_[notice.id] = path;
        return false;
    }
    return true;
}

void MassDeletions::settle(const store::Store& store, const std::string& directory,
                           std::vector<store::Notice>& notices, const Logger& log) {
    const MutexLock lock(mutex_);
    for (store::Notice& notice : std::exchange(notices, {})) {
        const auto ended = has_ended(store, directory, notice);
        if (!ended) notice.message += "; cannot compare with its snapshot: " + ended.error().detail;
        if (!ended.value_or(false)) {
            notices.push_back(std::move(notice));
            continue;
        }
        missing_.erase(notice.id);
        const Status removed = store::acknowledge_notice(directory, notice.id);
        if (!removed && removed.error().code != Errno::NotFound)
            log->warn("cannot clear a notice: {}", removed.error().detail);
    }
}

}  // namespace cfsgate::gateway::daemon
