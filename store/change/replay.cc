// SPDX-License-Identifier: Apache-2.0
#include "store/change/replay.h"

#include "store/change/apply.h"
#include "store/change/take_over.h"
#include "store/tree/change_counters.h"
#include "store/tree/guests.h"
#include "store/tree/lock_leases.h"

namespace cfsgate::store {

Result<InodeNumber> replay_operation(WritableTree& tree, const JournalRecord& record) {
    // The daemon's own start after this. And what was applied once is not judged again: the guest
    // list of that time may have known less than the tree says.
    GuestRegistry guests;
    ChangeCounters counters;
    LockLeases leases(system_boot_clock());
    const RemovalObserver nobody;
    ApplyContext context{tree, guests, leases, counters, nobody};
    if (record.version.value() == tree.head().version.value() + 1) {
        const Applied applied = apply(context, record.operation, record.stamp);
        if (applied.ok && applied.version == record.version) return applied.inode;
    }
    return fail(Errno::Corrupt, "does not apply to the current state");
}

Result<std::optional<InodeNumber>> replay_record(WritableTree& tree, std::string_view payload) {
    if (is_takeover_record(payload)) {
        CFSGATE_TRY(replay_takeover(tree, CFSGATE_TRY(decode_takeover_record(payload))));
        return std::optional<InodeNumber>();
    }
    const JournalRecord record = CFSGATE_TRY(decode_journal_record(payload));
    return std::optional<InodeNumber>(CFSGATE_TRY(replay_operation(tree, record)));
}

Result<std::optional<InodeNumber>> replay_next(WritableTree& tree, std::string_view payload) {
    const Sequence sequence(tree.journal().value() + 1);
    auto entry = replay_record(tree, payload);
    if (!entry) {
        return fail(
            entry.error().code == Errno::NoSpace ? Errno::NoSpace : Errno::Corrupt,
            "journal record " + std::to_string(sequence.value()) + ": " + entry.error().detail);
    }
    tree.set_journal(sequence);
    return entry;
}

}  // namespace cfsgate::store
