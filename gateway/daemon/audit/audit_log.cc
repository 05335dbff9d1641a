// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/audit/audit_log.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <sstream>
#include <utility>

#include "gateway/file_system/activity.h"
#include "gateway/queries/queries.h"
#include "store/base/contain.h"
#include "store/base/display.h"
#include "store/base/files.h"
#include "store/files/file_io.h"
#include "store/files/state_file.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Outside our units, journald silently discards what exceeds 10,000 entries of a service in 30 s.
constexpr std::size_t kEntriesPerSecond = 250;
constexpr std::chrono::milliseconds kBetweenAuditTurns{1000};
constexpr std::chrono::seconds kAfterAuditFailure{3};
/// The longest wait for journald's socket, and the time after which a shutdown begins no further one.
constexpr std::chrono::milliseconds kJournalPatience{100};
constexpr std::chrono::seconds kJournalStalled{3};
/// Without edits the position must still advance, or it would expire with the history.
constexpr std::uint64_t kUnsavedRecordsMax = 100'000;
constexpr const char* kAuditPositionFile = "/audit-position";

/// False if the socket stays full. libsystemd would block indefinitely, and report success if it is missing.
Result<bool> send_to_journal(const AuditEntry& entry) {
    const sockaddr_un address{AF_UNIX, "/run/systemd/journal/socket"};
    const UniqueFd socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    const timeval timeout{0, std::chrono::microseconds(kJournalPatience).count()};
    if (socket.valid() &&
        ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
        ::sendto(socket.get(), entry.data(), entry.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), sizeof(address)) >= 0)
        return true;
    const int error = errno;
    if (error == EAGAIN || error == EINTR) return false;
    return fail_posix(error, std::string("cannot write to ") + address.sun_path);
}

std::string audit_position_text(const AuditPosition& position) {
    std::string text = "format 1\nstore " + std::to_string(position.store_id) + "\nafter " +
                       std::to_string(position.due.after.value()) + "\n";
    for (const Sequence record : position.due.held)
        text += "held " + std::to_string(record.value()) + "\n";
    return text;
}

/// Errors: NotFound; Corrupt, also for a later format.
Result<AuditPosition> read_audit_position(const std::string& path) {
    const std::string text = CFSGATE_TRY(store::read_file(path));
    std::istringstream in(text);
    AuditPosition position;
    std::string key;
    for (std::uint64_t number = 0; in >> key >> number;) {
        if (key == "store") position.store_id = number;
        if (key == "after") position.due.after = Sequence(number);
        if (key == "held" && number > 0 && Sequence(number) <= position.due.after)
            position.due.held.insert(Sequence(number));
    }
    if (text == audit_position_text(position)) return position;
    return fail(Errno::Corrupt, path + ": corrupt, or written by a newer release");
}

}  // namespace

AuditLogComponent::AuditLogComponent(FileSystemComponent& core, const Options& options,
                                     std::string node, Logger log,
                                     std::function<bool()> is_restarting)
    : core_(core),
      directory_(options.state_directory),
      node_(std::move(node)),
      log_(std::move(log)),
      is_restarting_(std::move(is_restarting)),
      first_(core.store().journal_status().appended) {
    if (options.audit_log == AuditLogUse::Off) {
        const std::string file = directory_ + kAuditPositionFile;
        if (const Status removed = exists(file) ? store::remove_file(file) : Status(); !removed)
            log_->warn("{}", removed.error().detail);
        return;
    }
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
    const char* const stream = std::getenv("JOURNAL_STREAM");
    is_on_ = options.audit_log == AuditLogUse::On || is_journal_stream(stream, STDERR_FILENO);
    if (!is_on_) return;
    // A position that is missing or ahead of the store must be replaced before the next change.
    Status begun = resume();
    if (begun) begun = save_position(false);
    if (!begun) log_->warn("cannot start the audit log, retrying: {}", begun.error().detail);
    worker_.repeat("audit log", "following the history", [this] {
        turn_and_wait();
        return Worker::Pause();
    });
}

void AuditLogComponent::turn_and_wait() {
    ChangeSignal& edits = Activity(core_.files()).edits();
    const std::uint64_t seen = edits.count();
    const auto began = Clock::now();
    if (worker_.pause(turn(false)) && is_idle_ && follower_)
        edits.wait(seen, began + std::chrono::seconds(follower_->idle_seconds()),
                   stop_.get_token());
}

void AuditLogComponent::stop() {
    stop_.request_stop();
    worker_.stop();
    if (!is_on_ || (is_restarting_ && is_restarting_())) return;
    const auto deadline = Clock::now() + kJournalPatience;
    while (turn(true) == Worker::Pause() && Clock::now() < deadline) continue;
    follower_.reset();
}

Status AuditLogComponent::report(responses::Status& status) const {
    const MutexLock lock(mutex_);
    if (is_on_) status.audit_log = status_;
    return {};
}

Worker::Pause AuditLogComponent::turn(bool is_ending) {
    sent_in_turn_ = 0;
    Status done;
    if (!contain("following the history", [&] { done = step(is_ending); })) {
        // Begin again at the saved position.
        follower_.reset();
        queue_.clear();
        return kAfterAuditFailure;
    }
    const bool is_behind = !queue_.empty() || (follower_ && follower_->is_behind());
    is_idle_ = done && !is_behind;
    bool is_new_failure = false;
    {
        const MutexLock lock(mutex_);
        status_.entries += sent_in_turn_;
        is_new_failure = !done && !std::exchange(status_.failure, done.error().detail);
        if (done && (sent_in_turn_ > 0 || !is_behind)) status_.failure.reset();
    }
    // The daemon's own log would wait for a stalled journald too.
    if (is_new_failure && done.error().code != Errno::TimedOut)
        log_->warn("audit log stalled: {}", done.error().detail);
    if (!done) return kAfterAuditFailure;
    const auto paced = kBetweenAuditTurns * static_cast<std::int64_t>(sent_in_turn_) /
                       static_cast<std::int64_t>(kEntriesPerSecond);
    return is_behind ? paced : std::max(paced, kBetweenAuditTurns);
}

Status AuditLogComponent::step(bool is_ending) {
    if (!follower_) CFSGATE_TRY(resume());
    if (queue_.empty()) last_progress_ = Clock::now();
    const Status collected = queue_.empty() ? collect(is_ending) : Status();
    const Status delivered = deliver();
    CFSGATE_TRY(save_position(is_ending));
    return delivered ? collected : delivered;
}

Status AuditLogComponent::resume() {
    const std::uint64_t store_id = CFSGATE_TRY(store::read_state_file(directory_)).ids.store;
    const auto found = read_audit_position(directory_ + kAuditPositionFile);
    AuditPosition position{store_id, {first_}};
    if (!found) {
        if (found.error().code != Errno::NotFound) note_gap(1, found.error().detail);
    } else if (found->store_id != store_id) {
        note_gap(found->due.held.size(), "the store was replaced");
    } else if (found->due.after > core_.store().journal_status().appended) {
        note_gap(0, "the store has returned to an earlier state");
    } else {
        position = *found;
    }
    must_save_ = !found || *found != position;
    saved_ = position;
    follower_.emplace(directory_, core_.store().past().ignored(), std::move(position.due),
                      std::vector<std::string>{""}, core_.store().journal_index());
    return {};
}

Status AuditLogComponent::collect(bool is_ending) {
    if (core_.cluster() != nullptr && self_ == NodeId()) {
        self_ = core_.cluster()->cluster_status().self;
    }
    if (const std::uint64_t purges = core_.purges().count();
        std::exchange(purges_, purges) != purges)
        follower_->reload();
    const Sequence current = CFSGATE_TRY(core_.store().read())->journal();
    Status read = follower_->read(current, std::time(nullptr));
    if (const std::uint64_t lost = follower_->take_lost(); lost > 0)
        note_gap(lost, "the history no longer has " + counted(lost, "change"));
    if (core_.cluster() != nullptr && self_ == NodeId()) return read;
    const auto release = is_ending ? store::Release::AtShutdown : store::Release::None;
    for (store::EndedEdit& ended : follower_->take(kEntriesPerSecond, release)) {
        // Node 0 is local mode, or a state transfer.
        const NodeId node = ended.edit.node;
        if (core_.cluster() != nullptr && node != self_ && node != NodeId()) continue;
        for (AuditEntry& entry : audit_entries(ended.edit, name_of(ended.edit)))
            queue_.push_back({std::move(entry), {}, ended.edit.version, ended.edit.time});
        queue_.back().records = std::move(ended.records);
    }
    return read;
}

Status AuditLogComponent::deliver() {
    const auto deadline = Clock::now() + kBetweenAuditTurns;
    for (; !queue_.empty() && Clock::now() < deadline; queue_.pop_front()) {
        if (!CFSGATE_TRY(send_to_journal(queue_.front().entry))) break;
        sent_in_turn_ += 1;
        last_progress_ = Clock::now();
        must_save_ = true;
        if (queue_.front().version == Version()) continue;
        const MutexLock lock(mutex_);
        status_.last_version = queue_.front().version.value();
        status_.last_time = queue_.front().time;
    }
    if (queue_.empty() || Clock::now() - last_progress_ <= kJournalStalled) return {};
    return fail(Errno::TimedOut, "the systemd journal is not accepting entries");
}

Status AuditLogComponent::save_position(bool is_ending) {
    AuditPosition position{saved_.store_id, follower_->position()};
    for (const Queued& queued : queue_)
        position.due.held.insert(queued.records.begin(), queued.records.end());
    const bool is_old = position.due.after.value() > saved_.due.after.value() + kUnsavedRecordsMax;
    if (!must_save_ && !is_old && !(is_ending && position != saved_)) return {};
    CFSGATE_TRY(core_.store().check_files());
    // After a power failure, the numbers of records that were not flushed are used again.
    CFSGATE_TRY(core_.store().sync(position.due.after));
    CFSGATE_TRY(write_file_atomically(directory_ + kAuditPositionFile,
                                      audit_position_text(position), 0600, Flush::Yes));
    saved_ = std::move(position);
    must_save_ = false;
    return {};
}

void AuditLogComponent::note_gap(std::uint64_t dropped, const std::string& reason) {
    queue_.push_back({audit_gap_entry(reason)});
    const MutexLock lock(mutex_);
    status_.dropped += dropped;
}

std::string AuditLogComponent::name_of(const store::Edit& edit) const {
    if (edit.node == NodeId() || edit.node == self_) return node_;
    const auto tree = core_.store().read();
    return (tree ? queries::configured_node_name(**tree, edit.node) : fail(Errno::NotFound))
        .value_or("node " + std::to_string(edit.node.value()));
}

}  // namespace cfsgate::gateway::daemon
