// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/save_tracker.h"

#include <set>
#include <utility>

#include "store/base/numbers.h"
#include "store/change/replay.h"
#include "store/change/take_over.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/history/past_tree.h"
#include "store/model/gap.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

bool is_same_node(const MemoryTree::Node& one, const MemoryTree::Node* other) {
    if (other == nullptr) return false;
    Inode here = other->inode;
    here.parent = one.inode.parent;  // the directory at that path may be another one now
    return here == one.inode && (one.content == other->content || *one.content == *other->content);
}

HistoryPoint point_of(const ReadView& tree) {
    return {tree.journal(), tree.head().version, tree.head().mtime};
}

/// A VMID exists once, so a guest that has vanished in one place and appeared in another has moved.
void pair_moved_guests(std::vector<Save>& saves) {
    std::unordered_map<std::uint32_t, Save*> seen;
    for (Save& save : saves) {
        const auto guest = parse_guest_path(save.path);
        if (!guest || (save.before && save.after)) continue;
        Save& first = *seen.emplace(guest->vmid, &save).first->second;
        if (first.after.has_value() == save.after.has_value() ||
            parse_guest_path(first.path)->type != guest->type) {
            continue;
        }
        first.other_path = save.path;
        save.other_path = first.path;
    }
}

bool is_missing_history(const Error& error) {
    return error.code == Errno::NotFound || error.code == Errno::BadMessage || is_damage(error);
}

std::string record_text(Sequence sequence) {
    return "journal record " + std::to_string(sequence.value());
}

}  // namespace

Result<SaveTracker> SaveTracker::open(const PastSource& source, Sequence at, IgnoredPaths ignored) {
    Purged purged = CFSGATE_TRY(read_purged(source.directory));
    SaveTracker tracker(source, std::move(ignored), std::move(purged));
    const auto snapshots = CFSGATE_TRY(list_snapshots(source.directory));
    bool has_base = source.from_empty;
    for (auto snapshot = snapshots.rbegin(); snapshot != snapshots.rend(); ++snapshot) {
        if (snapshot->journal > at) continue;
        auto loaded = load_snapshot_tree(source, &*snapshot);
        if (!loaded && is_missing_history(loaded.error())) continue;
        tracker.tree_ = CFSGATE_TRY(std::move(loaded));
        tracker.point_ = point_of(tracker.tree_);
        has_base = true;
        break;
    }
    bool sink_failed = false;
    const Status replayed = has_base ? tracker.replay(at, {}, sink_failed) : fail(Errno::NotFound);
    if (replayed) return tracker;
    if (!is_missing_history(replayed.error())) return tl::unexpected(replayed.error());
    return not_in_history(at);
}

Result<SaveTracker> SaveTracker::open_oldest(const PastSource& source, Sequence earliest,
                                             IgnoredPaths ignored) {
    const auto journal = CFSGATE_TRY(JournalReader::open(source.directory, source.ids.store));
    if (earliest == Sequence() && source.from_empty && journal.begins_with_first_record()) {
        return open(source, Sequence(), std::move(ignored));
    }
    const Sequence first = journal.segments().empty() ? Sequence() : journal.segments()[0].first;
    for (const SnapshotFile& snapshot : CFSGATE_TRY(list_snapshots(source.directory))) {
        if (snapshot.journal < earliest || snapshot.journal.value() + 1 < first.value()) continue;
        auto tracker = open(source, snapshot.journal, ignored);
        if (tracker || tracker.error().code != Errno::NotFound) return tracker;
    }
    return fail(Errno::NotFound, "no readable snapshot precedes the journal; run cfsgate check");
}

Status SaveTracker::advance(Sequence upto, const Sink& sink) {
    while (true) {
        bool sink_failed = false;
        Status replayed = replay(upto, sink, sink_failed);
        if (replayed || sink_failed || !is_missing_history(replayed.error())) return replayed;
        std::vector<Save> saves;
        for (const SnapshotFile& snapshot : CFSGATE_TRY(list_snapshots(source_.directory))) {
            if (snapshot.journal <= point_.sequence || snapshot.journal > upto) continue;
            auto tree = load_snapshot_tree(source_, &snapshot);
            const HistoryPoint to = tree ? point_of(*tree) : HistoryPoint();
            Status loaded =
                tree ? jump(std::move(*tree), to, saves) : Status(tl::unexpected(tree.error()));
            if (loaded) break;
            if (!is_missing_history(loaded.error())) return loaded;
        }
        if (saves.empty()) return replayed;
        for (Save& save : saves) save.origin = gap_origin();
        CFSGATE_TRY(sink(saves));
    }
}

Status SaveTracker::apply_record(Sequence sequence, std::string_view payload,
                                 std::vector<Save>& saves) {
    const Status applied =
        is_takeover_record(payload)
            ? apply_transfer(sequence, CFSGATE_TRY(decode_takeover_record(payload)), saves)
            : apply_operation(sequence, CFSGATE_TRY(decode_journal_record(payload)), saves);
    if (!applied) {
        return fail(Errno::Corrupt,
                    record_text(sequence) + " does not apply to the preceding state");
    }
    return {};
}

Result<PathTree> SaveTracker::tree() const {
    PathTree tree;
    for (const auto& [number, node] : tree_.nodes()) {
        std::string path = CFSGATE_TRY(tree_.path_of(number));
        tree.emplace(std::move(path), saved_entry(&node, point_.sequence).value());
    }
    return tree;
}

Status SaveTracker::replay(Sequence upto, const Sink& sink, bool& sink_failed) {
    if (upto <= point_.sequence) return {};
    const auto missing = [this] {
        return fail(Errno::NotFound,
                    record_text(Sequence(point_.sequence.value() + 1)) + " cannot be read");
    };
    const auto journal =
        CFSGATE_TRY(JournalReader::open(source_.directory, source_.ids.store, source_.index));
    std::vector<Save> saves;
    CFSGATE_TRY(journal.read(point_.sequence, upto,
                             [&](Sequence sequence, std::string_view payload) -> Status {
                                 if (sequence.value() != point_.sequence.value() + 1)
                                     return missing();
                                 saves.clear();
                                 CFSGATE_TRY(apply_record(sequence, payload, saves));
                                 if (saves.empty() || !sink) return {};
                                 Status taken = sink(saves);
                                 sink_failed = !taken;
                                 return taken;
                             }));
    if (point_.sequence != upto) return missing();
    return {};
}

Status SaveTracker::apply_operation(Sequence sequence, const JournalRecord& record,
                                    std::vector<Save>& saves) {
    const std::string path = normalized_path(
        std::visit([](const auto& one) -> std::string_view { return one.path; }, record.operation));
    const auto* const write = std::get_if<WriteFile>(&record.operation);
    const auto* const rename = std::get_if<Rename>(&record.operation);
    const std::string target = rename != nullptr ? normalized_path(rename->target) : path;
    Save save{.sequence = sequence, .version = record.version, .stamp = record.stamp};
    if (write != nullptr && write->offset > 0) save.kind = SaveKind::Partial;
    if (rename != nullptr) {
        save.hints = hints_of_rename(path, target, record.stamp);
        begin_save(path, save, saves);
    }
    begin_save(target, save, saves);
    const InodeNumber changed = CFSGATE_TRY(replay_operation(tree_, record));
    const auto after = tree_.nodes().find(changed);
    if (!saves.empty() && saves.back().path == target && after != tree_.nodes().end())
        saves.back().after = saved_entry(&after->second, sequence);
    if (saves.size() == 2) {
        saves[0].other_path = target;
        saves[1].other_path = path;
    }
    point_ = {sequence, record.version, record.stamp.time};
    if (saves.empty() || record.note.empty()) return {};
    Origin origin = CFSGATE_TRY(decode_change_note(record.note)).origin;
    if (origin.door == Door::Unknown) origin.door = Door::Nfs;  // as in describe_record()
    for (Save& one : saves) one.origin = origin;
    return {};
}

SaveHints SaveTracker::hints_of_rename(const std::string& path, const std::string& target,
                                       const Stamp& stamp) const {
    if (ignored_.contains(target)) {
        const std::string_view name = split_path(target).name;
        return {.makes_backup =
                    original_name(name) == split_path(path).name || is_hidden_by_fuse(name)};
    }
    if (!is_temporary_name(split_path(path).name)) return {};
    SaveHints hints{parse_number<std::uint32_t>(path.substr(path.rfind('.') + 1)).value_or(0)};
    const std::string name(lock_of(target).cluster);
    const auto* const lock = name.empty() ? nullptr : tree_.find(join_path(kLockDirectory, name));
    // A lock whose holder has died stays until somebody else needs it.
    if (lock != nullptr && lock->inode.writer == stamp.node &&
        std::uint64_t{lock->inode.mtime} + kLockLeaseSeconds >= stamp.time) {
        hints.locked_at = Version(lock->inode.number.value());
    }
    return hints;
}

Status SaveTracker::apply_transfer(Sequence sequence, TakeoverRecord record,
                                   std::vector<Save>& saves) {
    // An interrupted purge can leave a checksum that no longer fits, which must not cost the saves.
    record.index = kUncheckedIndex;
    MemoryTree tree = tree_;
    CFSGATE_TRY(replay_takeover(tree, record));
    CFSGATE_TRY(jump(std::move(tree), {sequence, record.head.version, record.time}, saves));
    for (Save& save : saves) {
        if (record.from == kShadowGapSource && save.sequence == sequence)
            save.origin = gap_origin();
    }
    return {};
}

Status SaveTracker::jump(MemoryTree tree, const HistoryPoint& to, std::vector<Save>& saves) {
    std::set<std::string> paths;
    for (const auto& [one, other] : {std::pair(&tree_, &tree), std::pair(&tree, &tree_)}) {
        for (const auto& [number, node] : one->nodes()) {
            std::string path = CFSGATE_TRY(one->path_of(number));
            if (!is_same_node(node, other->find(path))) paths.insert(std::move(path));
        }
    }

    Save save{.kind = SaveKind::Jump,
              .sequence = to.sequence,
              .version = to.version,
              .stamp = {NodeId(), to.time}};
    saves.push_back(save);
    saves.back().from = point_;
    save.kind = SaveKind::Transferred;
    for (const std::string& path : paths) begin_save(path, save, saves);
    tree_ = std::move(tree);
    for (Save& one : saves) {
        if (one.kind == SaveKind::Transferred)
            one.after = saved_entry(tree_.find(one.path), to.sequence);
    }
    pair_moved_guests(saves);
    point_ = to;
    return {};
}

void SaveTracker::begin_save(const std::string& path, const Save& save,
                             std::vector<Save>& saves) const {
    if (ignored_.contains(path)) return;
    Save& added = saves.emplace_back(save);
    added.path = path;
    added.before = saved_entry(tree_.find(path), point_.sequence);
}

std::optional<SavedEntry> SaveTracker::saved_entry(const MemoryTree::Node* node,
                                                   Sequence at) const {
    if (node == nullptr) return {};
    const Inode& inode = node->inode;
    SavedEntry entry{inode.number, inode.version, inode.writer,
                     inode.mtime,  inode.size,    inode.type};
    if (!inode.is_directory()) entry.content = node->content;
    if (inode.unbacked) entry.content = std::make_shared<const std::string>(inode.size, '\0');
    if (purged_.has(entry.inode, at)) entry.purge();
    return entry;
}

}  // namespace cfsgate::store
