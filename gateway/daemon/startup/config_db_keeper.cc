// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/config_db_keeper.h"

#include <algorithm>
#include <ctime>
#include <memory>
#include <utility>

#include "replication/lineage/lineage_file.h"
#include "store/base/memory.h"
#include "store/config_db/known_config_db.h"
#include "store/files/disk_space.h"
#include "store/files/layout.h"
#include "store/files/notices.h"
#include "store/files/state_file.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::milliseconds kCopyPoll{500};
constexpr std::chrono::milliseconds kPauseAfterCopy{1000};
constexpr std::chrono::milliseconds kPauseAfterCopyFailure{2000};
constexpr std::chrono::seconds kCopyIdle{30};
/// Shorter delays by other programs are normal, and are not reported.
constexpr std::chrono::milliseconds kBusyGrace{1000};
constexpr std::uint64_t kSpaceLeftMin = 32ULL << 20U;

/// The copy must not take the space that the store needs.
Status check_space(const std::string& directory, std::uint64_t bytes) {
    const auto space = store::disk_space(directory);
    if (!space) return {};
    const std::uint64_t needed = bytes + std::min(kSpaceLeftMin, space->capacity / 8);
    if (space->available >= needed) return {};
    return fail(Errno::NoSpace, directory + ": " + std::to_string(space->available >> 20U) +
                                    " MiB free, but the copy requires " +
                                    std::to_string((needed >> 20U) + 1));
}

/// Only a takeover raises all change counters at once.
std::uint32_t count_takeovers(const store::Store& store) {
    std::uint32_t lowest = store.change_counters().get(0);
    for (std::size_t i = 1; i < store::kObservedPaths.size(); ++i) {
        lowest = std::min(lowest, store.change_counters().get(i));
    }
    return lowest;
}

}  // namespace

ConfigDbKeeper::ConfigDbKeeper(const store::Store& store, std::string directory,
                               std::uint64_t store_id, Logger log)
    : store_(store),
      directory_(std::move(directory)),
      log_(std::move(log)),
      copy_(directory_, store_id) {}

void ConfigDbKeeper::start() {
    const std::string copy = store::config_db_path(directory_);
    // The first round waits, so that it does not compete with the rest of the start.
    worker_.repeat("config.db", "updating config.db", directory_,
                   {directory_ + "/" + store::kTreeFileName, copy, copy + "-wal"},
                   [this, is_first = true]() mutable {
                       return std::exchange(is_first, false) ? DirectoryWorker::Next{kCopyPoll}
                                                             : poll();
                   });
}

void ConfigDbKeeper::stop() {
    is_stopping_ = true;
    worker_.stop();
    is_stopping_ = false;
}

DirectoryWorker::Next ConfigDbKeeper::poll() {
    const Status updated = update();
    if (!updated) return {updated.error().code == Errno::Busy ? kCopyPoll : kPauseAfterCopyFailure};
    if (had_changes_.exchange(false)) return {kPauseAfterCopy};
    release_free_memory(log_);  // the saves have paused, so their buffers are not needed soon
    return {kCopyPoll, kCopyIdle};
}

Status ConfigDbKeeper::update() { return run(Purpose::Routine, nullptr); }

Status ConfigDbKeeper::scrub() { return run(Purpose::Scrub, nullptr); }

bool ConfigDbKeeper::can_hand_over() {
    if (condition().failure || !run(Purpose::Handover, nullptr)) return false;
    const MutexLock lock(copy_mutex_);
    return !copy_.has_wal() && !copy_.rows().was_modified();
}

void ConfigDbKeeper::finish(const store::ReadView& tree) {
    if (!run(Purpose::Stop, &tree)) return;
    auto state = store::read_state_file(directory_);
    if (!state || !state->clean()) return;
    state->has_copy = true;
    if (const Status written = store::write_state_file(directory_, *state); !written) {
        log_->warn("{}", written.error().detail);
    }
}

Status ConfigDbKeeper::run(Purpose purpose, const store::ReadView* closed_tree) {
    const MutexLock lock(copy_mutex_);
    Status result = catch_up(purpose, closed_tree);
    if (!is_stopping_) note(result, copy_.rows().has_edits(), purpose);
    return result;
}

Status ConfigDbKeeper::catch_up(Purpose purpose, const store::ReadView* closed_tree) {
    using Found = store::ConfigDbCopy::Found;
    CFSGATE_TRY(store_.check_files());
    const Found found = CFSGATE_TRY(copy_.refresh());
    if (found != Found::Same) compared_.reset();
    if (found == Found::Reloaded) release_free_memory(log_);  // the whole database was in memory
    if (found == Found::Deleted) {
        log_->warn("config.db was deleted while the daemon is running; writing it again");
        CFSGATE_TRY(store::post_notice(
            directory_, {.id = "config.db.deleted",
                         .kind = "deletion-ignored",
                         .time = std::time(nullptr),
                         .location = {},
                         .message = "config.db was deleted while the service was running, so the "
                                    "state was kept; to start empty, stop the service first"}));
    }
    if (found == Found::Deleted || found == Found::Obsolete) {
        return rewrite(closed_tree != nullptr ? *closed_tree : *CFSGATE_TRY(store_.read()));
    }
    if (purpose == Purpose::Handover) return {};
    if (copy_.has_wal()) {
        CFSGATE_TRY(check_space(directory_, 0));
        // More transactions behind a blocked one could be checkpointed in part, which would leave
        // the file unusable without its WAL. A stop or a purge cannot wait, and adds one.
        Status moved = copy_.checkpoint();
        if (!moved && (purpose == Purpose::Routine || moved.error().code != Errno::Busy)) {
            return moved;
        }
    }
    CFSGATE_TRY(write_changes(purpose, closed_tree));
    return purpose == Purpose::Stop ? copy_.release() : Status();
}

Status ConfigDbKeeper::write_changes(Purpose purpose, const store::ReadView* closed_tree) {
    if (const std::uint32_t takeovers = count_takeovers(store_); takeovers != takeovers_) {
        takeovers_ = takeovers;
        compared_.reset();
        copy_.rows().distrust_versions();
    }
    std::unique_ptr<store::ReadView> view;
    if (closed_tree == nullptr) view = CFSGATE_TRY(store_.read());
    const store::ReadView& tree = closed_tree != nullptr ? *closed_tree : *view;
    const Sequence position = tree.journal();
    if (purpose == Purpose::Routine && compared_ == position) return {};
    store::CopyUpdate update = CFSGATE_TRY(copy_.rows().diff(tree));
    const bool scrubs = purpose == Purpose::Scrub;
    // Each page is written twice, and a scrub passes the whole database through the WAL.
    const std::uint64_t bytes = 2 * update.bytes() + (scrubs ? tree.usage().content_bytes : 0);
    if (scrubs || (purpose == Purpose::Stop ? !update.is_empty : update.has_configuration)) {
        had_changes_ = true;
        const auto lineage = replication::copy_lineage(directory_, tree, store_.journal_index());
        if (!lineage && purpose == Purpose::Routine && store_.journal_status().appended > position)
            return {};  // the next round has a newer view
        update.lineage = lineage.value_or("");
        view.reset();  // an open view keeps LMDB from reusing pages while the disk is slow
        CFSGATE_TRY(check_space(directory_, bytes));
        using Scrub = store::ConfigDbCopy::Scrub;
        CFSGATE_TRY(copy_.write(update, scrubs ? Scrub::Yes : Scrub::No));
    }
    compared_ = position;
    return {};
}

Status ConfigDbKeeper::rewrite(const store::ReadView& tree) {
    CFSGATE_TRY(check_space(directory_, tree.usage().content_bytes));
    const auto entries = [&](const store::RowSink& sink) {
        return tree.for_each([&](const Inode& inode, std::string_view content) -> Status {
            if (is_stopping_) return fail(Errno::Interrupted, "the daemon is stopping");
            return sink(inode, content);
        });
    };
    const std::string lineage =
        replication::copy_lineage(directory_, tree, store_.journal_index()).value_or("");
    return copy_.rewrite(tree.head(), entries, lineage, store::folder_time(std::time(nullptr)));
}

void ConfigDbKeeper::note(const Status& result, bool is_edited, Purpose purpose) {
    const auto now = std::chrono::steady_clock::now();
    const MutexLock lock(mutex_);
    if (is_edited && !condition_.edited) {
        log_->warn("config.db was edited; the edits take effect at the next start");
    }
    condition_.edited = is_edited;
    if (result || result.error().code != Errno::Busy) {
        busy_since_.reset();
    } else if (purpose == Purpose::Routine) {
        if (!busy_since_) busy_since_ = now;
        if (now - *busy_since_ < kBusyGrace) return;
    }
    std::optional<std::string> failure;
    if (!result) failure = "cannot update config.db: " + result.error().detail;
    if (failure && !condition_.failure) log_->error("{}", *failure);
    if (!failure && condition_.failure) log_->info("config.db updates resumed");
    condition_.failure = std::move(failure);
}

responses::ConfigDb ConfigDbKeeper::condition() const {
    const MutexLock lock(mutex_);
    return condition_;
}

}  // namespace cfsgate::gateway::daemon
