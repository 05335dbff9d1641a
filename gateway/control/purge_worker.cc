// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/purge_worker.h"

#include <utility>

#include "replication/core/purge_message.h"
#include "replication/lineage/fork_file.h"
#include "store/base/contain.h"
#include "store/base/quoting.h"

namespace cfsgate::gateway::daemon {
namespace {

Result<std::vector<store::UnmergedFiles>> list_unmerged_files(const std::string& directory) {
    std::vector<store::UnmergedFiles> unmerged;
    for (const replication::Fork& fork : CFSGATE_TRY(replication::list_forks(directory))) {
        unmerged.push_back({fork.snapshot(), {}});
        for (const auto& change : fork.paths) unmerged.back().paths.insert(change.first);
    }
    return unmerged;
}

}  // namespace

PurgeWorker::PurgeWorker(store::Store& store, std::string directory, Logger log,
                         RenewCopy renew_copy)
    : store_(store),
      directory_(std::move(directory)),
      log_(std::move(log)),
      renew_copy_(std::move(renew_copy)) {
    worker_.start("history purge", "purging the history", [this] { run(); });
}

PurgeWorker::~PurgeWorker() {
    worker_.stop();
    const MutexLock lock(mutex_);
    for (const Order& order : waiting_) {
        log_->error("purge failed for '{}' (requested by node {}): the daemon is stopping",
                    order.path, order.node.value());
    }
}

Result<store::PurgeReport> PurgeWorker::purge(const std::string& path) {
    const MutexLock lock(past_mutex_);
    ++count_;
    auto report =
        CFSGATE_TRY(store_.purge_history(path, [this] { return list_unmerged_files(directory_); }));
    if (const Status renewed = renew_copy_ ? renew_copy_() : Status(); !renewed) {
        return fail(renewed.error().code,
                    "history was purged, but config.db may still contain the data: " +
                        renewed.error().detail);
    }
    return report;
}

void PurgeWorker::order(std::string_view path, NodeId node) {
    if (const Status good = replication::check_purge_path(path); !good) {
        return log_->error("purge request rejected from node {}: {}", node.value(),
                           good.error().detail);
    }
    {
        const MutexLock lock(mutex_);
        if (waiting_.size() >= kWaitingMax) {
            return log_->error(
                "purge failed for '{}' (requested by node {}): too many pending requests", path,
                node.value());
        }
        waiting_.push_back({std::string(path), node});
    }
    worker_.wake();
}

void PurgeWorker::run() {
    while (worker_.pause({})) {  // false: the worker has to stop
        Order order;
        {
            const MutexLock lock(mutex_);
            if (waiting_.empty()) return;
            order = std::move(waiting_.front());
            waiting_.pop_front();
        }
        contain("purging the history", [&] { perform(order); });
    }
}

void PurgeWorker::perform(const Order& order) {
    const auto report = purge(order.path);
    if (!report) {
        return log_->error("purge failed for '{}' (requested by node {}): {}", order.path,
                           order.node.value(), report.error().detail);
    }
    log_->info(
        "purge {} for '{}' (requested by node {}): content removed from {} journal records "
        "and {} snapshots; {} files keep their current content",
        report->unmerged.empty() ? "completed" : "incomplete", order.path, order.node.value(),
        report->records, report->snapshots.size(), report->still_there.size());
    for (const store::UnmergedFiles& files : report->unmerged) {
        for (const std::string& path : files.paths) {
            log_->warn(
                "purge skipped unmerged content: '{}' in {}; merge or discard it with cfsgate "
                "merge, then repeat the purge",
                printable(path), files.snapshot);
        }
    }
    for (const std::string& file : report->unreadable) {
        log_->error(
            "purge skipped corrupt file {}: it may still contain the data; delete it unless you "
            "need it",
            file);
    }
}

}  // namespace cfsgate::gateway::daemon
