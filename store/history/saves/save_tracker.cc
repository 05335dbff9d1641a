// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/save_tracker.h"

#include <algorithm>
#include <utility>

#include "store/base/numbers.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/snapshot.h"
#include "store/model/limits.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

/// An entry as snapshots and state transfers identify it.
struct LinkedEntry {
    InodeNumber parent;
    std::string name;
    SavedEntry entry;
};
using LinkedTree = std::unordered_map<InodeNumber, LinkedEntry>;

void link_entry(LinkedTree& tree, const Inode& inode, std::string content) {
    if (inode.number == kRootInode) return;
    SavedEntry entry{inode.number, inode.version, inode.writer,
                     inode.mtime,  inode.size,    inode.type};
    content.resize(inode.size);  // an unbacked file reads as zeros
    if (!inode.is_directory()) entry.content = std::make_shared<std::string>(std::move(content));
    tree.insert_or_assign(inode.number, LinkedEntry{inode.parent, inode.name, std::move(entry)});
}

Result<PathTree> by_path(const LinkedTree& linked) {
    PathTree tree;
    for (const auto& [number, one] : linked) {
        std::string path = one.name;
        std::size_t depth = 0;
        for (InodeNumber above = one.parent; above != kRootInode; ++depth) {
            const auto parent = linked.find(above);
            if (parent == linked.end() || depth > linked.size()) {
                return fail(Errno::Corrupt, "'" + path + "' is not connected to the root");
            }
            path.insert(0, parent->second.name + "/");
            above = parent->second.parent;
        }
        tree.emplace(std::move(path), one.entry);
    }
    return tree;
}

LinkedTree linked_by_inode(const PathTree& tree) {
    LinkedTree linked;
    for (const auto& [path, entry] : tree) {
        const SplitPath split = split_path(path);
        const auto parent = tree.find(std::string(split.directory));
        linked.emplace(entry.inode,
                       LinkedEntry{parent == tree.end() ? kRootInode : parent->second.inode,
                                   std::string(split.name), entry});
    }
    return linked;
}

bool is_same_entry(const SavedEntry& one, const SavedEntry& other) {
    return one.inode == other.inode && one.version == other.version && one.writer == other.writer &&
           one.mtime == other.mtime && one.type == other.type &&
           (one.content == other.content || one.text() == other.text());
}

Status write_into(SavedEntry& entry, WriteFile& write) {
    const std::uint64_t end = std::uint64_t{write.offset} + write.data.size();
    if (entry.is_directory() || end > limits::kFileBytesMax) return fail(Errno::Corrupt);
    std::string content;
    if (write.offset == 0 && (write.truncate || end >= entry.size)) {
        content = std::move(write.data);
    } else {
        content = entry.text();
        if (end > content.size() || write.truncate) content.resize(static_cast<std::size_t>(end));
        content.replace(write.offset, write.data.size(), write.data);
    }
    entry.size = static_cast<std::uint32_t>(content.size());
    entry.content = std::make_shared<std::string>(std::move(content));
    return {};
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

Result<SaveTracker> SaveTracker::create(const PastSource& source, IgnoredPaths ignored) {
    return SaveTracker(source, std::move(ignored), CFSGATE_TRY(read_purged(source.directory)));
}

Result<SaveTracker> SaveTracker::open(const PastSource& source, Sequence at, IgnoredPaths ignored) {
    SaveTracker tracker = CFSGATE_TRY(create(source, std::move(ignored)));
    const auto snapshots = CFSGATE_TRY(list_snapshots(source.directory));
    bool has_base = source.from_empty;
    for (auto snapshot = snapshots.rbegin(); snapshot != snapshots.rend(); ++snapshot) {
        if (snapshot->journal > at) continue;
        const Status loaded = tracker.load(*snapshot, nullptr);
        if (!loaded && is_missing_history(loaded.error())) continue;
        CFSGATE_TRY(loaded);
        has_base = true;
        break;
    }
    bool sink_failed = false;
    const Status replayed = has_base ? tracker.replay(at, {}, sink_failed) : fail(Errno::NotFound);
    if (replayed) return tracker;
    if (!is_missing_history(replayed.error())) return tl::unexpected(replayed.error());
    return fail(Errno::NotFound, "the history no longer contains " + record_text(at));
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
            Status loaded = load(snapshot, &saves);
            if (loaded) break;
            if (!is_missing_history(loaded.error())) return loaded;
        }
        if (saves.empty()) return replayed;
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

PathTree SaveTracker::tree() const {
    PathTree tree;
    for (const auto& [path, entry] : tree_) tree.emplace(path, *as_of(entry, point_.sequence));
    return tree;
}

Status SaveTracker::replay(Sequence upto, const Sink& sink, bool& sink_failed) {
    if (upto <= point_.sequence) return {};
    const auto missing = [this] {
        return fail(Errno::NotFound,
                    record_text(Sequence(point_.sequence.value() + 1)) + " cannot be read");
    };
    const auto journal = CFSGATE_TRY(JournalReader::open(source_.directory, source_.ids.store));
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

Status SaveTracker::load(const SnapshotFile& snapshot, std::vector<Save>* saves) {
    LinkedTree linked;
    const SnapshotHeader header = CFSGATE_TRY(read_snapshot_file(
        source_.directory + "/" + snapshot.file, [&](const Inode& inode, std::string_view content) {
            link_entry(linked, inode, std::string(content));
            return Status();
        }));
    if (header.store_id != source_.ids.store) {
        return fail(Errno::Corrupt, snapshot.file + ": belongs to another store");
    }
    PathTree tree = CFSGATE_TRY(by_path(linked));
    const HistoryPoint to{header.journal, header.head.version, header.head.mtime};
    if (saves != nullptr) {
        jump(std::move(tree), to, *saves);
    } else {
        tree_ = std::move(tree);
        point_ = to;
    }
    return {};
}

Status SaveTracker::apply_operation(Sequence sequence, JournalRecord record,
                                    std::vector<Save>& saves) {
    Operation& operation = record.operation;
    const std::string path = normalized_path(
        std::visit([](const auto& one) -> std::string_view { return one.path; }, operation));
    const bool makes_directory = std::holds_alternative<MakeDirectory>(operation);
    const bool creates = makes_directory || std::holds_alternative<CreateFile>(operation);
    const auto found = tree_.find(path);
    if (creates == (found != tree_.end())) return fail(Errno::Corrupt);

    SavedEntry entry = creates ? SavedEntry() : found->second;
    entry.version = record.version;
    entry.writer = record.stamp.node;
    entry.mtime = record.stamp.time;
    Save save{.sequence = sequence, .version = record.version, .stamp = record.stamp};
    if (creates) {
        entry.inode = InodeNumber(record.version.value());
        entry.type = makes_directory ? EntryType::Directory : EntryType::File;
        if (!makes_directory) entry.content = std::make_shared<std::string>();
        change(path, std::move(entry), save, saves);
    } else if (auto* write = std::get_if<WriteFile>(&operation)) {
        if (write->offset > 0) save.kind = SaveKind::Partial;
        CFSGATE_TRY(write_into(entry, *write));
        change(path, std::move(entry), save, saves);
    } else if (const auto* touch = std::get_if<SetMtime>(&operation)) {
        entry.mtime = touch->mtime;
        change(path, std::move(entry), save, saves);
    } else if (const auto* rename = std::get_if<Rename>(&operation)) {
        const std::string target = normalized_path(rename->target);
        save.hints = hints_of_rename(path, target, record.stamp);
        change(path, std::nullopt, save, saves);
        change(target, std::move(entry), save, saves);
        if (saves.size() == 2) {
            saves[0].other_path = target;
            saves[1].other_path = path;
        }
    } else {
        change(path, std::nullopt, save, saves);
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
    const auto lock = tree_.find(join_path(kLockDirectory, lock_of(target).cluster));
    // A lock whose holder has died stays until somebody else needs it.
    if (lock != tree_.end() && lock->second.writer == stamp.node &&
        std::uint64_t{lock->second.mtime} + kLockLeaseSeconds >= stamp.time) {
        hints.locked_at = Version(lock->second.inode.value());
    }
    return hints;
}

Status SaveTracker::apply_transfer(Sequence sequence, TakeoverRecord record,
                                   std::vector<Save>& saves) {
    LinkedTree linked = linked_by_inode(tree_);
    for (const InodeNumber removed : record.removed) linked.erase(removed);
    for (Entry& entry : record.entries) link_entry(linked, entry.inode, std::move(entry.content));
    jump(CFSGATE_TRY(by_path(linked)), {sequence, record.head.version, record.time}, saves);
    return {};
}

void SaveTracker::jump(PathTree tree, const HistoryPoint& to, std::vector<Save>& saves) {
    std::vector<std::string> paths;
    for (const auto& [path, entry] : tree_) {
        if (!tree.contains(path)) paths.push_back(path);
    }
    for (const auto& [path, entry] : tree) {
        const auto old = tree_.find(path);
        if (old == tree_.end() || !is_same_entry(old->second, entry)) paths.push_back(path);
    }
    std::sort(paths.begin(), paths.end());

    Save save{.kind = SaveKind::Jump,
              .sequence = to.sequence,
              .version = to.version,
              .stamp = {NodeId(), to.time}};
    saves.push_back(save);
    saves.back().from = point_;
    save.kind = SaveKind::Transferred;
    for (const std::string& path : paths) {
        auto entry = tree.extract(path);
        change(path, entry ? std::optional(std::move(entry.mapped())) : std::nullopt, save, saves);
    }
    pair_moved_guests(saves);
    point_ = to;
}

void SaveTracker::change(const std::string& path, std::optional<SavedEntry> after, const Save& save,
                         std::vector<Save>& saves) {
    if (!ignored_.contains(path)) {
        Save& added = saves.emplace_back(save);
        added.path = path;
        if (const auto old = tree_.find(path); old != tree_.end()) {
            added.before = as_of(old->second, point_.sequence);
        }
        added.after = as_of(after, save.sequence);
    }
    if (after) {
        tree_.insert_or_assign(path, std::move(*after));
    } else {
        tree_.erase(path);
    }
}

std::optional<SavedEntry> SaveTracker::as_of(std::optional<SavedEntry> entry, Sequence at) const {
    if (entry && purged_.has(entry->inode, at)) entry->purge();
    return entry;
}

}  // namespace cfsgate::store
