// SPDX-License-Identifier: Apache-2.0
#include "store/change/replay.h"

#include "store/change/apply.h"
#include "store/change/record.h"
#include "store/change/take_over.h"
#include "store/tree/change_counters.h"
#include "store/tree/guests.h"
#include "store/tree/lock_leases.h"

namespace cfsgate::store {
namespace {

constexpr std::uint64_t kRecordsMax = 1000;  // in one transaction

}  // namespace

Result<std::optional<InodeNumber>> replay_record(TreeWriter& tree, std::string_view payload) {
    if (is_takeover_record(payload)) {
        CFSGATE_TRY(replay_takeover(tree, CFSGATE_TRY(decode_takeover_record(payload))));
        return std::optional<InodeNumber>();
    }
    const JournalRecord record = CFSGATE_TRY(decode_journal_record(payload));
    // The daemon's own start after this. And what was applied once is not judged again: the guest
    // list of that time may have known less than the tree says.
    GuestRegistry guests;
    ChangeCounters counters;
    LockLeases leases(system_boot_clock());
    const RemovalObserver nobody;
    ApplyContext context{tree, guests, leases, counters, nobody};
    const Applied applied = apply(context, record.operation, record.stamp);
    if (!applied.ok || applied.version != record.version) {
        return fail(Errno::Corrupt, "does not apply to the current state");
    }
    return std::optional<InodeNumber>(applied.inode);
}

Result<Replay> Replay::begin(OpenTree open, Commits commits, std::uint64_t bytes_max) {
    Replay replay(std::move(open), commits, bytes_max);
    replay.tree_ = CFSGATE_TRY(replay.open_());
    return replay;
}

Result<std::optional<InodeNumber>> Replay::add(Sequence sequence, std::string_view payload) {
    const bool much = uncommitted_ >= kRecordsMax || uncommitted_bytes_ >= bytes_max_;
    if (much && commits_ == Commits::Often) {
        CFSGATE_TRY(commit());
        tree_ = CFSGATE_TRY(open_());
    }
    const std::string record = "journal record " + std::to_string(sequence.value());
    if (sequence.value() != tree_->journal().value() + 1) {
        return fail(Errno::NotFound, record + ": preceding records are missing");
    }
    auto entry = replay_record(*tree_, payload);
    if (!entry) {
        refused_ = {sequence, entry.error().detail};
        const bool full = entry.error().code == Errno::NoSpace;
        return fail(full ? Errno::NoSpace : Errno::Corrupt, record + ": " + refused_->why);
    }
    tree_->set_journal(sequence);
    ++count_;
    ++uncommitted_;
    uncommitted_bytes_ += payload.size();
    return entry;
}

Status Replay::commit() {
    CFSGATE_TRY(tree_->commit());
    uncommitted_ = 0;
    uncommitted_bytes_ = 0;
    return {};
}

Status Replay::finish() {
    if (uncommitted_ > 0) CFSGATE_TRY(commit());
    tree_.reset();
    return {};
}

}  // namespace cfsgate::store
