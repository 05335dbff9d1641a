// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/pending_edits.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <utility>
#include <vector>

#include "gateway/changes/config_db_edits.h"
#include "gateway/daemon/startup/inspection.h"
#include "replication/lineage/lineage_keeper.h"
#include "store/base/list_files.h"
#include "store/config_db/edits.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/leftover_files.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/files/notices.h"
#include "store/files/state_file.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr const char* kPendingPrefix = "config.db.pending-";
constexpr const char* kAwaitingQuorum = "waiting for quorum";
constexpr std::chrono::milliseconds kQuorumPoll{200};
constexpr std::chrono::seconds kMergeRetryPause{1};
constexpr std::chrono::seconds kMergeStepDeadline{30};

Result<std::string> own_pending_prefix(const std::string& directory) {
    const store::StateFile state = CFSGATE_TRY(store::read_state_file(directory));
    return kPendingPrefix + std::to_string(state.ids.store) + "-";
}

Status set_edits_aside(const std::string& directory, const std::string& pending,
                       const std::string& kind, const std::string& message, const Logger& log) {
    const std::size_t time_at = pending.find('-', std::string_view(kPendingPrefix).size()) + 1;
    const std::string name =
        CFSGATE_TRY(store::free_name(directory, "config.db.edited-" + pending.substr(time_at)));
    const std::string target = directory + "/" + name;
    CFSGATE_TRY(store::post_notice(directory, {.id = name,
                                               .kind = kind,
                                               .time = std::time(nullptr),
                                               .location = target,
                                               .message = message}));
    if (std::rename((directory + "/" + pending).c_str(), target.c_str()) != 0) {
        return fail_posix(errno, "cannot create " + target);
    }
    log->warn("{}; the edited database is kept as {}", message, target);
    return store::sync_directory(directory);
}

std::string conflict_message(const std::vector<std::string>& paths) {
    constexpr std::size_t kListed = 10;
    std::string text = "Edits of config.db conflict with later changes and were not applied: ";
    for (std::size_t i = 0; i < std::min(paths.size(), kListed); ++i) {
        text.append(i == 0 ? "" : ", ").append(paths[i]);
    }
    if (paths.size() > kListed) text += " and " + std::to_string(paths.size() - kListed) + " more";
    return text;
}

/// False for a file that cannot be read; merging reports it.
bool edits_corosync_conf(const std::string& file) {
    const auto copy = store::read_copy(file);
    return copy && edits_path(*copy, kCorosyncConfFile);
}

}  // namespace

Status queue_edits(const std::string& directory) {
    const std::string prefix = CFSGATE_TRY(own_pending_prefix(directory));
    const std::string name =
        CFSGATE_TRY(store::free_name(directory, prefix + store::folder_time(std::time(nullptr))));
    return store::extract_config_db_edits(directory, directory + "/" + name);
}

Status abandon_edits(const std::string& directory, Abandon which, const Logger& log) {
    for (const std::string& name : CFSGATE_TRY(list_files(directory, kPendingPrefix))) {
        const bool is_own = name.starts_with(CFSGATE_TRY(own_pending_prefix(directory)));
        if (is_own && which == Abandon::OfOtherStores) continue;
        CFSGATE_TRY(set_edits_aside(
            directory, name, "edits-abandoned",
            "Edits of config.db were not applied, because the state was replaced first", log));
    }
    return {};
}

Status abandon_leftover_edits(const std::string& directory, const Logger& log) {
    const std::string prefix = directory + "/";
    for (const std::string& name : CFSGATE_TRY(list_files(directory, kPendingPrefix))) {
        if (!store::is_leftover_edits_file(prefix + name)) continue;
        CFSGATE_TRY(set_edits_aside(
            directory, name, "edits-abandoned",
            "Edits of config.db were not applied, because an older archive was unpacked", log));
    }
    return {};
}

EditMerger::EditMerger(store::Store& store, std::string directory, Logger log)
    : store_(store), directory_(std::move(directory)), log_(std::move(log)) {}

Status EditMerger::merge_at_start(bool is_local, const WallClock& clock) {
    CFSGATE_TRY(abandon_edits(directory_, Abandon::OfOtherStores, log_));
    const auto names = CFSGATE_TRY(list_files(directory_, kPendingPrefix));
    if (names.empty()) return {};
    const bool cannot_wait = std::ranges::any_of(names, [this](const std::string& name) {
        return edits_corosync_conf(directory_ + "/" + name);
    });
    if (is_local || cannot_wait || !CFSGATE_TRY(is_member_store(store_))) {
        if (CFSGATE_TRY(is_member_store(store_)))
            replication::note_local_changes(store_, directory_, log_);
        const auto sequencer = replication::make_local_sequencer(store_, clock);
        try_merge(*sequencer, Reach::ThisNode);
        sequencer->stop();
    } else {
        log_->info("edits of config.db will be merged when this node has quorum");
        set_obstacle(kAwaitingQuorum);
    }
    return {};
}

void EditMerger::start(replication::Sequencer& sequencer) {
    if (!obstacle()) return;
    worker_.start("config.db edits", "merging edits of config.db", [this, &sequencer] {
        while (obstacle() && worker_.pause(kQuorumPoll)) {
            if (!sequencer.quorate()) {
                set_obstacle(kAwaitingQuorum);
                continue;
            }
            try_merge(sequencer, Reach::AllNodes);
            if (obstacle()) worker_.pause(kMergeRetryPause);
        }
    });
    worker_.wake();
}

void EditMerger::stop() {
    stop_.request_stop();
    worker_.stop();
}

std::optional<std::string> EditMerger::obstacle() const {
    const MutexLock lock(mutex_);
    return obstacle_;
}

void EditMerger::set_obstacle(std::optional<std::string> text) {
    const MutexLock lock(mutex_);
    obstacle_ = std::move(text);
}

void EditMerger::try_merge(replication::Sequencer& sequencer, Reach reach) {
    const Status merged = [&]() -> Status {
        CFSGATE_TRY(store_.check_files());
        for (const std::string& name : CFSGATE_TRY(list_files(directory_, kPendingPrefix))) {
            CFSGATE_TRY(merge_file(name, sequencer, reach));
        }
        return {};
    }();
    if (merged) return set_obstacle({});
    const Error& error = merged.error();
    const std::string text =
        error.detail.empty() ? std::string(to_string(error.code)) : error.detail;
    if (text != obstacle()) log_->warn("cannot merge edits of config.db yet: {}", text);
    set_obstacle(text);
}

Status EditMerger::merge_file(const std::string& name, replication::Sequencer& sequencer,
                              Reach reach) {
    const std::string file = directory_ + "/" + name;
    const auto copy = store::read_copy(file);
    if (!copy &&
        (copy.error().code == Errno::Corrupt || copy.error().code == Errno::NotSupported)) {
        return set_edits_aside(directory_, name, "edits-abandoned",
                               "Edits of config.db were not applied: " + copy.error().detail, log_);
    }
    if (!copy) return tl::unexpected(copy.error());
    Mutex unused;
    const std::string writer = CFSGATE_TRY(own_pending_prefix(directory_));
    ChangeContext context{store_, sequencer, unused, directory_, writer, kMergeStepDeadline};
    // No front end serves yet if the edits are for this node alone.
    const auto [has_changed, conflicts, refusals] = CFSGATE_TRY(
        merge_config_db_edits(context, *copy, reach == Reach::AllNodes, stop_.get_token()));
    if (!refusals.empty()) {
        return set_edits_aside(directory_, name, "edits-abandoned",
                               "Edits of config.db were not applied, because " +
                                   refusals.front().substr(0, refusals.front().find(';')) +
                                   ". A starting node cannot tell which guests run; make the "
                                   "change in /etc/pve instead",
                               log_);
    }
    log_->info("merged edits of config.db: {} in conflict", conflicts.size());
    const bool is_unreplicated = reach == Reach::ThisNode && (has_changed || conflicts.empty()) &&
                                 CFSGATE_TRY(is_member_store(store_));
    const std::string unreplicated =
        "Edits of config.db were applied on this cluster node only; the state of the other "
        "nodes may replace them, so check cfsgate status after it synchronizes";
    if (!conflicts.empty()) {
        return set_edits_aside(
            directory_, name, "edit-conflict",
            conflict_message(conflicts) + (is_unreplicated ? ". " + unreplicated : ""), log_);
    }
    if (is_unreplicated) {
        return set_edits_aside(directory_, name, "edits-not-replicated", unreplicated, log_);
    }
    CFSGATE_TRY(store::remove_file(file));
    return store::sync_directory(directory_);
}

}  // namespace cfsgate::gateway::daemon
