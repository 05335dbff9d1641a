// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/config_db_keeper.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "store/files/disk_space.h"
#include "store/files/layout.h"
#include "store/files/state_file.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::milliseconds kRetryPause{60'000};
constexpr std::uint64_t kSpaceLeftMin = 32ULL << 20;

/// The copy must not take the space that the store needs.
Status check_space(const std::string& directory, const store::ReadView& tree) {
    const auto space = store::disk_space(directory);
    if (!space) return {};
    const std::uint64_t needed =
        tree.usage().content_bytes + std::min(kSpaceLeftMin, space->capacity / 8);
    if (space->available >= needed) return {};
    return fail(Errno::NoSpace, directory + ": " + std::to_string(space->available >> 20) +
                                    " MiB free, but the copy requires " +
                                    std::to_string((needed >> 20) + 1));
}

}  // namespace

ConfigDbKeeper::ConfigDbKeeper(const store::Store& store, Options options, Logger log)
    : store_(store), options_(std::move(options)), log_(std::move(log)), copied_(options_.copied) {}

void ConfigDbKeeper::start() {
    worker_.repeat("config.db", "updating config.db", [this] { return look(); });
}

std::optional<std::string> ConfigDbKeeper::failure() const {
    const MutexLock lock(mutex_);
    return failure_;
}

void ConfigDbKeeper::stop() {
    giving_up_ = true;
    worker_.stop();
    giving_up_ = false;
}

std::chrono::milliseconds ConfigDbKeeper::look() {
    const Status copied = copy_if_changed();
    if (!giving_up_) note(copied);
    return copied ? options_.age_max : std::min(options_.age_max, kRetryPause);
}

/// Whether the file on the disk has the tree of that record. It may have been removed or replaced.
bool ConfigDbKeeper::is_up_to_date(Sequence last) const {
    if (copied_ != last) return false;
    const auto present = store::look_at_config_db(options_.directory);
    return present && *present == store::ConfigDbState::Known;
}

Status ConfigDbKeeper::copy_if_changed() {
    const MutexLock lock(copy_mutex_);
    // The journal may be a record ahead of the tree: that one is in the next copy.
    const auto tree = CFSGATE_TRY(store_.read());
    if (is_up_to_date(tree->journal())) return {};
    return copy(*tree, tree->journal(), store::OldCopy::Delete);
}

Status ConfigDbKeeper::renew() {
    const auto renewed = [&]() -> Status {
        const MutexLock lock(copy_mutex_);
        const auto tree = CFSGATE_TRY(store_.read());
        return copy(*tree, tree->journal(), store::OldCopy::Overwrite);
    }();
    note(renewed);
    return renewed;
}

Status ConfigDbKeeper::copy(const store::ReadView& tree, Sequence last, store::OldCopy old) {
    CFSGATE_TRY(check_space(options_.directory, tree));
    const auto entries = [&](const store::RowSink& sink) {
        return tree.for_each([&](const Inode& inode, std::string_view content) -> Status {
            if (giving_up_) return fail(Errno::Interrupted, "the daemon is stopping");
            return sink(inode, content);
        });
    };
    CFSGATE_TRY(store::write_config_db_copy(options_.directory, tree.head(), entries,
                                            store::folder_time(std::time(nullptr)), old));
    copied_ = last;
    return {};
}

void ConfigDbKeeper::note(const Status& copied) {
    std::optional<std::string> failure;
    if (!copied && copied.error().code == Errno::Exists) {
        failure = copied.error().detail +
                  "; updates of config.db are suspended until the next start imports it";
    } else if (!copied) {
        failure = "cannot update config.db: " + copied.error().detail;
    }
    const MutexLock lock(mutex_);
    if (failure && !failure_) log_->error("{}", *failure);
    if (!failure && failure_) log_->info("config.db updates resumed");
    failure_ = std::move(failure);
}

void ConfigDbKeeper::finish(const store::ReadView& tree, Sequence last) {
    {
        const MutexLock lock(copy_mutex_);
        const Status copied =
            is_up_to_date(last) ? Status() : copy(tree, last, store::OldCopy::Delete);
        note(copied);
        if (!copied) return;
    }
    auto state = store::read_state_file(options_.directory);
    if (!state || !state->clean()) return;
    state->has_copy = true;
    if (const Status written = store::write_state_file(options_.directory, *state); !written) {
        log_->warn("{}", written.error().detail);
    }
}

}  // namespace cfsgate::gateway::daemon
