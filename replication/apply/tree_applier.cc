// SPDX-License-Identifier: Apache-2.0
#include "replication/apply/tree_applier.h"

#include <algorithm>

#include "replication/apply/prepare.h"
#include "replication/core/packing.h"
#include "replication/core/purge_message.h"
#include "replication/core/state_sync.h"
#include "store/base/contain.h"
#include "store/model/corosync_conf.h"
#include "store/model/digest.h"
#include "store/model/origin.h"
#include "store/model/path.h"
#include "store/model/tree_shape.h"

namespace cfsgate::replication {
namespace {

/// Updates are read in pieces of that size, so that other work of the applier need not wait for all of them.
/// Packed, a piece is one message, which libcpg must not have to cut (cpg_group.h).
constexpr std::size_t kPieceBytes = 512U << 10;

/// The inodes that `own` lists and `leader` does not.
std::vector<InodeNumber> only_in(const Index& own, const Index& leader) {
    std::vector<InodeNumber> result;
    auto theirs = leader.entries.begin();
    for (const IndexEntry& entry : own.entries) {
        while (theirs != leader.entries.end() && theirs->inode < entry.inode) ++theirs;
        if (theirs == leader.entries.end() || theirs->inode != entry.inode) {
            result.push_back(entry.inode);
        }
    }
    return result;
}

bool says(const Index& index, const Entry& entry) {
    const auto said = std::lower_bound(
        index.entries.begin(), index.entries.end(), entry.inode.number,
        [](const IndexEntry& one, InodeNumber wanted) { return one.inode < wanted; });
    return said != index.entries.end() && said->inode == entry.inode.number &&
           said->digest == index_digest(entry.inode, entry.content);
}

tl::unexpected<Error> damaged(const std::string& what) {
    return fail(Errno::Corrupt, "cannot send this node's state because it is corrupt: " + what);
}

/// A note that history could not read is dropped, because it must not affect the change.
store::Store::Annotate received_note(const std::string& bytes) {
    if (bytes.empty()) return {};
    const auto note = store::decode_change_note(bytes);
    if (!note || !note->reply.empty() || note->origin.door == store::Door::Unknown) return {};
    return [&bytes](const store::ReadView&, const store::Applied&) { return bytes; };
}

std::string describe(const Member& member) { return "node " + std::to_string(member.node.value()); }

}  // namespace

bool writes_corosync_conf(const Operation& operation) {
    struct Writes {
        bool operator()(const CreateFile& op) const { return op.path == kCorosyncConfFile; }
        bool operator()(const WriteFile& op) const { return op.path == kCorosyncConfFile; }
        bool operator()(const Rename& op) const { return op.target == kCorosyncConfFile; }
        bool operator()(const MakeDirectory&) const { return false; }
        bool operator()(const Delete&) const { return false; }
        bool operator()(const SetMtime&) const { return false; }
        bool operator()(const Unlock&) const { return false; }
    };
    return std::visit(Writes(), operation);
}

TreeApplier::TreeApplier(store::Store& store, Listener listener, Logger log)
    : store_(store), listener_(std::move(listener)), log_(std::move(log)) {}

Status TreeApplier::apply(std::span<OrderedChange> changes) {
    return contain("applying changes", [&] { return apply_at_once(changes); });
}

Status TreeApplier::prepare(Submission& submission) const {
    const auto view = CFSGATE_TRY(store_.read());
    return replication::prepare(*view, submission);
}

Status TreeApplier::apply_at_once(std::span<OrderedChange> changes) {
    auto batch = CFSGATE_TRY(store_.begin());
    std::vector<store::Change> published;
    std::optional<bool> corosync_conf;
    for (OrderedChange& change : changes) {
        if (const auto* request = std::get_if<UnlockRequest>(&change.what.operation)) {
            if (change.what.lowest) consider_unlock(batch->view(), *request);
            change.result = Outcome();
            continue;
        }
        const auto& operation = std::get<Operation>(change.what.operation);
        change.change_class = classify_change(batch->view(), operation);
        const store::Applied applied =
            batch->apply(operation, Stamp{change.what.from.node, change.what.time},
                         change.own ? change.own->annotate : received_note(change.what.note));
        if (applied.broken) return fail(applied.error, "cannot store a replicated change");
        if (!applied.ok) {
            change.result = fail(applied.error);
            continue;
        }
        change.result = Outcome{applied.bytes, applied.inode, applied.version, {}};
        published.insert(published.end(), applied.changes.begin(), applied.changes.end());
        if (writes_corosync_conf(operation)) {
            corosync_conf = corosync_conf.value_or(false) || change.what.own_count.has_value();
        }
    }
    const Sequence sequence = CFSGATE_TRY(batch->commit());
    for (OrderedChange& change : changes) {
        if (change.result) change.result->sequence = sequence;
    }
    if (listener_.changed && !published.empty()) listener_.changed(published);
    if (listener_.corosync_conf_changed && corosync_conf) {
        listener_.corosync_conf_changed(*corosync_conf);
    }
    tell_of_purges(changes);
    return {};
}

/// The sender of such a message has done it already.
void TreeApplier::tell_of_purges(std::span<const OrderedChange> changes) const {
    if (!listener_.purge_ordered) return;
    for (const OrderedChange& change : changes) {
        const auto* const operation = std::get_if<Operation>(&change.what.operation);
        if (operation == nullptr || change.what.own_count) continue;
        if (const auto path = purge_path_of(*operation)) {
            listener_.purge_ordered(*path, change.what.from.node);
        }
    }
}

void TreeApplier::consider_unlock(const store::ReadView& view, const UnlockRequest& request) const {
    if (!is_below_lock_directory(request.path)) return;
    const auto number = view.resolve(request.path);
    if (!number) return;
    const auto inode = view.inode(*number);
    if (!inode || !inode->is_directory()) return;
    if (entry_checksum(*inode, {}) != request.checksum) return;
    if (!store_.lock_leases().expired(request.path, request.checksum)) return;
    if (listener_.lock_expired) listener_.lock_expired(Unlock{request.path, request.checksum});
}

void TreeApplier::condemn_tree(const Error& error) const {
    if (error.code != Errno::Busy && error.code != Errno::TryAgain) {
        store_.condemn_tree(error.detail);
    }
}

StateRead TreeApplier::read_state(const ReadState& effect) const {
    auto index = store_.encoded_index();
    // Others would only refuse it.
    const auto decoded = index ? decode_index(*index) : tl::unexpected(index.error());
    if (!decoded) {
        log_->error("cannot build the state index: {}", decoded.error().detail);
        condemn_tree(decoded.error());
        return {effect.round, {}};
    }
    return {effect.round, std::move(*index)};
}

Result<UpdatesRead> TreeApplier::read_updates(const ReadUpdates& effect) {
    sending_.reset();
    auto begun = begin_sending(effect);
    if (!begun) {
        condemn_tree(begun.error());
        return tl::unexpected(begun.error());
    }
    sending_ = std::move(*begun);
    return read_more_updates({effect.round});
}

/// Nobody could take over a damaged tree, and all would try again and again.
Result<TreeApplier::Sending> TreeApplier::begin_sending(const ReadUpdates& effect) const {
    auto tree = CFSGATE_TRY(store_.read());
    Sending sending{effect, std::move(tree), {}, 0};
    TreeShape shape;
    CFSGATE_TRY(sending.tree->for_each_header([&shape](const Inode& inode) -> Status {
        shape.add(inode);
        return {};
    }));
    if (const Status sound = shape.check(); !sound) return damaged(sound.error().detail);
    sending.index = CFSGATE_TRY(decode_index(CFSGATE_TRY(store_.encoded_index())));
    return sending;
}

Result<UpdatesRead> TreeApplier::read_more_updates(const ReadMoreUpdates& effect) {
    UpdatesRead result{effect.round, {}, true};
    if (!sending_ || sending_->what.round != effect.round) return result;
    auto updates = next_updates(*sending_);
    if (!updates) {
        condemn_tree(updates.error());
        return tl::unexpected(updates.error());
    }
    if (sending_->what.packed) {
        result.updates.push_back(pack(*updates));
    } else {
        result.updates = std::move(*updates);
    }
    result.last = sending_->next == sending_->what.inodes.size();
    if (result.last) stop_reading_updates();
    return result;
}

/// At least one, and no more than fill a piece.
Result<std::vector<std::string>> TreeApplier::next_updates(Sending& sending) {
    std::vector<std::string> updates;
    std::size_t bytes = 0;
    const std::vector<InodeNumber>& inodes = sending.what.inodes;
    for (; sending.next < inodes.size(); ++sending.next) {
        const InodeNumber number = inodes[sending.next];
        const std::string name = "inode " + std::to_string(number.value());
        auto entry = store::entry_as_stored(*sending.tree, number);
        if (!entry && entry.error().code == Errno::NotFound) return damaged(name + " is missing");
        if (!entry) return tl::unexpected(entry.error());
        if (!says(sending.index, *entry)) return damaged(name + " does not match its index entry");
        std::string update = encode_update(*entry);
        bytes += update.size();
        if (bytes > kPieceBytes && !updates.empty()) break;
        updates.push_back(std::move(update));
    }
    return updates;
}

Result<Committed> TreeApplier::commit(Commit effect) {
    store::Takeover takeover;
    takeover.removed = only_in(CFSGATE_TRY(decode_index(effect.own_index)),
                               CFSGATE_TRY(decode_index(effect.leader_index)));
    takeover.entries = std::move(effect.updates);
    takeover.index = std::move(effect.leader_index);
    takeover.from = describe(effect.leader);
    takeover.common = effect.common;
    if (listener_.before_discard && effect.kept) listener_.before_discard(*effect.kept);
    if (listener_.before_transfer) listener_.before_transfer(effect.split_since);
    auto taken = store_.take_over(takeover);
    if (listener_.after_transfer) listener_.after_transfer();
    const store::TakeoverReport report = CFSGATE_TRY(std::move(taken));
    if (report.snapshot) {
        log_->info("saved the state before the resync from {} in {}", takeover.from,
                   *report.snapshot);
    }
    if (listener_.changed && !report.changes.empty()) listener_.changed(report.changes);
    if (listener_.corosync_conf_changed) listener_.corosync_conf_changed(true);
    return Committed{effect.round};
}

Result<ChecksumComputed> TreeApplier::compute_checksum(const ComputeChecksum& effect) const {
    auto checksum = store_.tree_checksum();
    if (!checksum) condemn_tree(checksum.error());
    const auto digest = CFSGATE_TRY(std::move(checksum));
    return ChecksumComputed{effect.round, effect.number, digest};
}

}  // namespace cfsgate::replication
