// SPDX-License-Identifier: Apache-2.0
#include "gateway/shadow/follower.h"

#include <algorithm>
#include <filesystem>
#include <thread>
#include <utility>

#include "gateway/shadow/replay.h"
#include "store/base/clock.h"
#include "store/base/memory.h"
#include "store/change/whole_tree.h"
#include "store/config_db/deleted_wal.h"
#include "store/config_db/known_config_db.h"
#include "store/files/disk_space.h"
#include "store/files/file_io.h"
#include "store/live/create.h"
#include "store/model/gap.h"

namespace cfsgate::gateway::shadow {
namespace {

/// While pmxcfs writes. It must not overwrite its WAL in this time.
constexpr std::chrono::milliseconds kPollInterval{25};
constexpr std::chrono::seconds kAfterFailure{2};
constexpr std::chrono::seconds kFollowerIdle{5};
constexpr std::chrono::seconds kTallyInterval{60};
constexpr int kAttachAttempts = 5;
constexpr std::uint64_t kReserveBytesMax = 2ULL << 30;

/// pmxcfs does not recover from a full disk, and usually shares this one.
Status check_space(const Directories& directories) {
    const auto space = store::disk_space(directories.store);
    if (!space) return {};
    const std::string database = store::config_db_path(directories.source);
    // One step can write the copy, a journal record, two snapshots and the tree.
    const std::uint64_t step =
        5 * (store::file_bytes(database) + store::file_bytes(database + "-wal"));
    const std::uint64_t needed = std::min(space->capacity / 10, kReserveBytesMax) + step;
    if (space->available >= needed) return {};
    return fail(Errno::NoSpace, "the disk of " + directories.store + " is low on space, and the " +
                                    "rest is left to pmxcfs");
}

struct Attachment {
    std::unique_ptr<store::LiveDatabase> database;
    store::ConfigDb tree;
};

Result<Attachment> attach_at(const Directories& directories,
                             const std::optional<TreeHead>& resume) {
    const std::string file = store::config_db_path(directories.source);
    const store::AttachOptions options{.scratch = directories.store + "/shadow-copy.db",
                                       .resume = resume};
    for (int attempt = 1;; ++attempt) {
        auto database = store::LiveDatabase::attach(file, options);
        if (!database && database.error().code == Errno::Busy && attempt < kAttachAttempts) {
            std::this_thread::sleep_for(kPollInterval);
            continue;
        }
        // Checked after the attachment, which notices any later replacement itself.
        if (store::is_replaced_under_daemon(file)) {
            return fail(Errno::Invalid,
                        file + " was replaced or deleted while pmxcfs was running, and pmxcfs " +
                            "still writes to the previous file; copy the latest changes from " +
                            "/etc/pve, then run 'systemctl restart pve-cluster'");
        }
        Attachment attachment{CFSGATE_TRY(std::move(database)), {}};
        if (attachment.database->wal_place() == store::WalPlace::Unknown) {
            return fail(Errno::NoAccess, file + " has no WAL, and searching pmxcfs's descriptors " +
                                             "for a deleted one requires CAP_SYS_PTRACE");
        }
        attachment.tree = CFSGATE_TRY(attachment.database->copy().tree());
        return attachment;
    }
}

Result<bool> has_same_tree(const store::Store& store, const store::ConfigDb& tree) {
    return CFSGATE_TRY(store.encoded_index()) == store::encoded_index_of(tree.head, tree.entries);
}

}  // namespace

Status create_shadow_store(const Directories& directories, const store::StoreOptions& options) {
    if (store::Store::exists(directories.store)) return {};
    CFSGATE_TRY(check_space(directories));
    const Attachment first = CFSGATE_TRY(attach_at(directories, {}));
    store::StoreContent content;
    content.head = first.tree.head;
    content.entries = first.tree.entries;
    CFSGATE_TRY(store::create_store(options, content));
    return {};
}

Follower::Follower(Directories directories, store::Store& store, Logger log)
    : directories_(std::move(directories)),
      store_(store),
      log_(std::move(log)),
      tally_(directories_.store, directories_.source, system_wall_clock()()) {}

Status Follower::start() {
    CFSGATE_TRY(tally_.load());
    is_started_ = true;
    // The WAL is beside the target of a link. Without that path, the worker polls.
    std::error_code unresolved;
    const std::string directory =
        std::filesystem::weakly_canonical(store::config_db_path(directories_.source), unresolved)
            .parent_path();
    worker_.repeat("shadow", "following pmxcfs", directory, {directory}, [this] {
        // The log and the status show a failure.
        return catch_up() ? DirectoryWorker::Next{kPollInterval, kFollowerIdle}
                          : DirectoryWorker::Next{kAfterFailure};
    });
    return {};
}

void Follower::stop() {
    worker_.stop();
    if (!std::exchange(is_started_, false)) return;
    Status done = catch_up();
    const MutexLock lock(mutex_);
    if (done) done = tally_.save();
    if (!done) log_->warn("the last changes may not be recorded: {}", done.error().detail);
    database_.reset();
    last_result_ = fail(Errno::Busy, "the shadow is stopping");
    next_attempt_ = Clock::time_point::max();
}

Status Follower::catch_up() {
    const MutexLock lock(mutex_);
    if (Clock::now() < next_attempt_) return last_result_;
    const Status followed = follow();
    if (followed) {
        if (tally_.set_failure({})) log_->info("recording again");
        return {};
    }
    const std::string& why = followed.error().detail;
    if (tally_.set_failure(why)) log_->warn("not recording: {}; retrying", why);
    database_.reset();
    detached_because_ = why;
    next_attempt_ = Clock::now() + kAfterFailure / 2;
    last_result_ = fail(Errno::Busy, "the shadow is not recording: " + why);
    return last_result_;
}

void Follower::report_gap(const std::string& evidence) {
    const MutexLock lock(mutex_);
    log_->warn("gap in the history: {}", evidence);
    tally_.add_gap({system_wall_clock()(), evidence});
    next_save_ = {};
    detached_because_ = evidence;
    database_.reset();
}

Status Follower::follow() {
    const std::int64_t started = system_wall_clock()();
    for (int attachments = 0;;) {
        CFSGATE_TRY(check_space(directories_));
        if (!database_) {
            if (++attachments > kAttachAttempts) return fail(Errno::Busy, detached_because_);
            CFSGATE_TRY(attach());
        }
        const auto candidates = database_->next();
        if (candidates && !*candidates) break;
        const Status recorded =
            candidates ? record(**candidates) : tl::unexpected(candidates.error());
        if (recorded) continue;
        // The copy can be corrupt only because config.db was overwritten.
        const Errno code = recorded.error().code;
        if (code != Errno::Busy && code != Errno::Corrupt) return recorded;
        detached_because_ = recorded.error().detail;
        database_.reset();
    }
    tally_.set_current(started);
    tally_.set_wal_deleted(database_->wal_place() == store::WalPlace::Deleted);
    if (Clock::now() < next_save_) return {};
    next_save_ = Clock::now() + kTallyInterval;
    return tally_.save();
}

Status Follower::attach() {
    const TreeHead head = CFSGATE_TRY(store_.read())->head();
    auto found = attach_at(directories_, head);
    if (!found || !CFSGATE_TRY(has_same_tree(store_, found->tree))) {
        if (!found || found->database->has_resumed()) {
            // There may be space for only one copy.
            found = fail(Errno::Busy);
            found = attach_at(directories_, {});
        }
        if (!found) return tl::unexpected(found.error());
        if (!CFSGATE_TRY(has_same_tree(store_, found->tree))) {
            const std::string text = "version " + std::to_string(head.version.value()) + " to " +
                                     std::to_string(found->tree.head.version.value()) + ": " +
                                     detached_because_;
            log_->warn("gap in the history from {}", text);
            tally_.add_gap({system_wall_clock()(), text});
            CFSGATE_TRY(adopt(std::move(found->tree), store::kShadowGapSource));
        }
    }
    database_ = std::move(found->database);
    if (database_->wal_place() == store::WalPlace::Deleted) {
        log_->warn(
            "pmxcfs writes to a deleted WAL; following it. pmxcfs loses its latest changes if it "
            "crashes. To fix this, run: systemctl restart pve-cluster");
    }
    found->tree = {};
    // The whole tree was in memory, and malloc would keep that.
    release_free_memory(log_);
    return {};
}

Status Follower::record(const std::set<InodeNumber>& candidates) {
    const std::uint32_t now = system_wall_clock()();
    const Replay replay =
        CFSGATE_TRY(replay_transaction(store_, database_->copy(), candidates, now, own_change_));
    if (replay.result == Replay::Result::Recorded) {
        tally_.add_change();
        if (observer_) observer_(replay.changes);
        return {};
    }
    store::ConfigDb tree = CFSGATE_TRY(database_->copy().tree());
    if (replay.result == Replay::Result::Differs) {
        log_->error("cfsgate and pmxcfs differ at {}", replay.difference);
        tally_.add_difference({now, replay.difference});
    } else if (CFSGATE_TRY(has_same_tree(store_, tree))) {
        return {};
    } else {
        tally_.add_transfer();
    }
    CFSGATE_TRY(adopt(std::move(tree), "pmxcfs"));
    release_free_memory(log_);
    return {};
}

/// The finding is saved first, so that a crash cannot hide it.
Status Follower::adopt(store::ConfigDb tree, const std::string& from) {
    CFSGATE_TRY(tally_.save());
    store::Takeover takeover = CFSGATE_TRY(store::takeover_of_whole_tree(
        *CFSGATE_TRY(store_.read()), tree.head, std::move(tree.entries)));
    takeover.from = from;
    const store::TakeoverReport report = CFSGATE_TRY(store_.take_over(takeover));
    if (observer_ && !report.changes.empty()) observer_(report.changes);
    return {};
}

void Follower::announce(std::optional<AnnouncedChange> change) {
    const MutexLock lock(mutex_);
    own_change_ = std::move(change);
}

}  // namespace cfsgate::gateway::shadow
