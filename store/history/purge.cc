// SPDX-License-Identifier: Apache-2.0
#include "store/history/purge.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>

#include "store/base/list_files.h"
#include "store/change/record.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/layout.h"
#include "store/files/snapshot.h"
#include "store/history/purged.h"
#include "store/history/replaced_file.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::store {
namespace {

/// A part of the past in which an inode number means one entry. A number is the version that made the entry. So when
/// another tree takes the place of the one here, it can mean another file from then on.
struct Stretch {
    Sequence first = {};      ///< the record that made its first tree
    InodeNumber common = {};  ///< numbers up to this one mean the same as in the stretch before
    /// All that ever were at the path or below, and the content that they have now.
    std::unordered_map<InodeNumber, std::string_view> entries = {};
};

/// A file's content in a snapshot that awaits a merge.
struct SparedContent {
    Sequence since;  ///< the inode number has meant this file from here on
    std::string bytes;
};

/// A path that is missing, or is no directory, has no children.
Status list_directory(const ReadView& tree, const std::string& path,
                      const std::function<void(const ReadView::Child&)>& visit) {
    const auto found = tree.resolve(path);
    if (!found &&
        (found.error().code == Errno::NotFound || found.error().code == Errno::NotDirectory)) {
        return {};
    }
    const InodeNumber directory = CFSGATE_TRY(Result<InodeNumber>(found));
    if (!CFSGATE_TRY(tree.inode(directory)).is_directory()) return {};
    return tree.children(directory, kRootInode, [&](const ReadView::Child& child) {
        visit(child);
        return true;
    });
}

class Purge {
public:
    Purge(const PastSource& source, const std::string& path, Sequence upto, const ReadView& now,
          const NamedInodes& also)
        : source_(source),
          whole_path_(normalized_path(path)),
          path_(path_components(path)),
          upto_(upto),
          now_(now),
          also_(also) {}

    Result<PurgeReport> run(const std::vector<UnmergedFiles>& unmerged) {
        snapshots_ = CFSGATE_TRY(list_snapshots(source_.directory));
        // A newer one can have newer content than `now_`.
        std::erase_if(snapshots_,
                      [this](const auto& snapshot) { return snapshot.journal > upto_; });
        CFSGATE_TRY(find_entries());
        CFSGATE_TRY(follow_entries());
        for (const UnmergedFiles& files : unmerged) CFSGATE_TRY(spare(files));
        // First, so that nobody takes what is missing from now on for the content.
        CFSGATE_TRY(note_purged());
        for (const SnapshotFile& snapshot : snapshots_) CFSGATE_TRY(purge_snapshot(snapshot));
        const JournalReader journal = CFSGATE_TRY(this->journal());
        for (const JournalSegment& segment : journal.segments()) {
            if (segment.end.value() <= upto_.value() + 1) {
                CFSGATE_TRY(purge_segment(journal, segment));
            }
        }
        CFSGATE_TRY(list_unreadable(journal));
        return std::move(report_);
    }

private:
    Result<JournalReader> journal() const {
        return JournalReader::open(source_.directory, source_.ids.store);
    }

    /// Files that were put aside as damaged, and segments without a good header.
    Status list_unreadable(const JournalReader& journal) {
        for (std::string& name : CFSGATE_TRY(list_files(source_.directory, kDamagedPrefix))) {
            report_.unreadable.push_back(std::move(name));
        }
        for (const auto& segment : journal.unreadable()) {
            report_.unreadable.push_back(segment_name(segment.number));
        }
        return {};
    }

    bool is_inside(std::string_view path) const {
        const auto components = path_components(path);
        return (components.size() >= path_.size() &&
                std::equal(path_.begin(), path_.end(), components.begin())) ||
               is_copy_of(path, whole_path_);
    }

    Status take_copies(const ReadView& tree) {
        std::vector<std::string> directories{normalized_path(split_path(whole_path_).directory)};
        if (parse_guest_path(whole_path_)) {
            CFSGATE_TRY(list_directory(tree, "nodes", [&](const ReadView::Child& node) {
                directories.push_back("nodes/" + std::string(node.name) + "/" +
                                      std::string(path_[2]));
            }));
        }
        for (const std::string& directory : directories) {
            CFSGATE_TRY(list_directory(tree, directory, [&](const ReadView::Child& child) {
                if (is_copy_of(directory + "/" + std::string(child.name), whole_path_))
                    stretches_.back().entries.try_emplace(child.inode);
            }));
        }
        return {};
    }

    /// All that is at the path now in `tree`.
    Status take_subtree(const ReadView& tree) {
        if (!path_.empty()) CFSGATE_TRY(take_copies(tree));
        InodeNumber top = kRootInode;
        for (const std::string_view component : path_) {
            const auto found = tree.lookup(top, component);
            if (!found && found.error().code == Errno::NotFound) return {};
            top = CFSGATE_TRY(Result<InodeNumber>(found));
        }
        std::vector<InodeNumber> waiting{top};
        while (!waiting.empty()) {
            const InodeNumber inode = waiting.back();
            waiting.pop_back();
            stretches_.back().entries.try_emplace(inode);
            if (!CFSGATE_TRY(tree.inode(inode)).is_directory()) continue;
            CFSGATE_TRY(tree.children(inode, kRootInode, [&](const ReadView::Child& child) {
                waiting.push_back(child.inode);
                return true;
            }));
        }
        return {};
    }

    /// From the record `first` on there is `tree`, whatever was there before. An entry that both trees have in the
    /// same way shows that they have the same past up to its last change. If all others in the new tree are of later
    /// changes, it is what the old one has become on another node.
    Status begin_stretch(Sequence first, const ReadView& tree) {
        Stretch stretch{.first = first};
        bool goes_on = tree.head().version >= newest_;
        std::unordered_map<InodeNumber, Inode> seen;
        CFSGATE_TRY(tree.for_each_header([&](const Inode& inode) -> Status {
            if (inode.number == kRootInode) return {};
            const auto before = seen_.find(inode.number);
            if (before != seen_.end() && before->second == inode) {
                const InodeNumber last_change(inode.version.value());
                stretch.common = std::max({stretch.common, inode.number, last_change});
            } else if (inode.version <= newest_) {
                goes_on = false;
            }
            seen.emplace(inode.number, inode);
            return {};
        }));
        if (goes_on) stretch.common = std::max(stretch.common, InodeNumber(newest_.value()));
        seen_ = std::move(seen);
        newest_ = tree.head().version;
        for (const auto& [path, number] : also_) {
            if (tree.resolve(path).value_or(kRootInode) == number)
                stretch.entries.try_emplace(number);
        }
        stretches_.push_back(std::move(stretch));
        return take_subtree(tree);
    }

    Status watch(const ReadView& tree, Sequence sequence, std::string_view payload,
                 std::optional<InodeNumber> entry) {
        if (!entry) return begin_stretch(sequence, tree);
        if (auto inode = tree.inode(*entry)) seen_.insert_or_assign(*entry, std::move(*inode));
        newest_ = tree.head().version;
        const JournalRecord record = CFSGATE_TRY(decode_journal_record(payload));
        if (std::holds_alternative<WriteFile>(record.operation)) {
            written_.emplace_back(sequence, *entry);
        }
        if (is_about_path(record.operation)) stretches_.back().entries.try_emplace(*entry);
        return {};
    }

    bool is_about_path(const Operation& operation) const {
        const auto path =
            std::visit([](const auto& op) -> std::string_view { return op.path; }, operation);
        const auto* rename = std::get_if<Rename>(&operation);
        return is_inside(path) || (rename != nullptr && is_inside(rename->target));
    }

    /// Goes through all of the past that trees can be made of.
    Status find_entries() {
        std::vector<const SnapshotFile*> bases;
        if (source_.from_empty && CFSGATE_TRY(journal()).begins_with_first_record()) {
            bases.push_back(nullptr);
        }
        for (const SnapshotFile& snapshot : snapshots_) bases.push_back(&snapshot);
        const Survey survey = CFSGATE_TRY(survey_store(source_));
        Sequence next;  // the first record whose tree was not seen yet
        for (const SnapshotFile* base : bases) {
            if (base != nullptr && base->journal < next) continue;
            auto past = load_snapshot_tree(source_, base);
            if (!past) {
                if (is_damage(past.error())) continue;
                return tl::unexpected(past.error());
            }
            CFSGATE_TRY(begin_stretch(next, *past));
            const Status advanced =
                advance_tree(source_, survey.journal, *past, upto_,
                             [this](const ReadView& tree, Sequence sequence,
                                    std::string_view payload, std::optional<InodeNumber> entry) {
                                 return watch(tree, sequence, payload, entry);
                             });
            next = Sequence(past->journal().value() + 1);
            const bool goes_on = advanced || is_unreadable(advanced.error());
            if (!goes_on) return advanced;
        }
        return next > upto_ ? take_subtree(now_) : begin_stretch(next, now_);
    }

    /// An entry that was at the path in one stretch is purged in all that have it.
    Status follow_entries() {
        for (std::size_t i = 1; i < stretches_.size(); ++i) {
            for (const auto& [number, content] : stretches_[i - 1].entries) {
                if (number <= stretches_[i].common) stretches_[i].entries.try_emplace(number);
            }
        }
        CFSGATE_TRY(keep_present_content());
        for (std::size_t i = stretches_.size() - 1; i > 0; --i) {
            for (const auto& [number, content] : stretches_[i].entries) {
                if (number <= stretches_[i].common) stretches_[i - 1].entries[number] = content;
            }
        }
        for (Stretch& stretch : stretches_) stretch.entries.erase(kRootInode);
        return {};
    }

    Status keep_present_content() {
        for (auto& [number, content] : stretches_.back().entries) {
            const auto inode = now_.inode(number);
            if (!inode && inode.error().code == Errno::NotFound) continue;
            content = CFSGATE_TRY(now_.stored_content(CFSGATE_TRY(Result<Inode>(inode))));
            if (content.empty()) continue;
            report_.still_there.push_back(CFSGATE_TRY(now_.path_of(number)));
        }
        std::sort(report_.still_there.begin(), report_.still_there.end());
        return {};
    }

    /// A missing or corrupt snapshot has nothing that could be merged.
    Status spare(const UnmergedFiles& files) {
        const auto snapshot = std::ranges::find(snapshots_, files.snapshot, &SnapshotFile::name);
        if (snapshot == snapshots_.end()) return {};
        const auto tree = load_snapshot_tree(source_, &*snapshot);
        if (!tree) return is_damage(tree.error()) ? Status() : tl::unexpected(tree.error());
        const Stretch& stretch = stretch_at(snapshot->journal);
        UnmergedFiles spared{files.snapshot, {}};
        CFSGATE_TRY(tree->for_each([&](const Inode& inode, std::string_view content) -> Status {
            if (inode.is_directory() || !stretch.entries.contains(inode.number)) return {};
            std::string path = CFSGATE_TRY(tree->path_of(inode.number));
            if (!files.paths.empty() && !files.paths.contains(path)) return {};
            const Stretch* oldest = &stretch;
            while (oldest != stretches_.data() && inode.number <= oldest->common) --oldest;
            spared_[inode.number][snapshot->journal] = {oldest->first, std::string(content)};
            if (!content.empty()) spared.paths.insert(std::move(path));
            return {};
        }));
        if (!spared.paths.empty()) report_.unmerged.push_back(std::move(spared));
        return {};
    }

    /// Adds `span`, except for the snapshots in which the file is spared.
    void add_span(Purged& purged, InodeNumber number, Purged::Span span) const {
        if (const auto spared = spared_.find(number); spared != spared_.end()) {
            for (const auto& [at, content] : spared->second) {
                if (at < span.from || at >= span.upto) continue;
                purged.add(number, {span.from, at});
                span.from = Sequence(at.value() + 1);
            }
        }
        purged.add(number, span);
    }

    Status note_purged() const {
        Purged purged = CFSGATE_TRY(read_purged(source_.directory));
        bool is_new = false;
        for (auto stretch = stretches_.begin(); stretch != stretches_.end(); ++stretch) {
            const auto next = std::next(stretch);
            const Sequence end = next == stretches_.end() ? upto_ : next->first;
            for (const auto& [number, content] : stretch->entries) {
                add_span(purged, number, {stretch->first, end});
                is_new = true;
            }
        }
        return is_new ? write_purged(source_.directory, purged) : Status();
    }

    const Stretch& stretch_at(Sequence sequence) const {
        const auto later = std::upper_bound(
            stretches_.begin(), stretches_.end(), sequence,
            [](Sequence wanted, const Stretch& stretch) { return wanted < stretch.first; });
        return *std::prev(later);  // the first one begins with 0
    }

    /// Zeros, and what the entry has there now.
    static std::string instead(std::string_view present, std::size_t offset, std::size_t size) {
        std::string bytes(size, '\0');
        if (offset >= present.size()) return bytes;
        const std::string_view kept = present.substr(offset, size);
        std::copy(kept.begin(), kept.end(), bytes.begin());
        return bytes;
    }

    /// The content that a replay from `at` must lead to next, if that is not the current one.
    std::optional<std::string_view> next_spared(Sequence at, InodeNumber inode) const {
        const auto spared = spared_.find(inode);
        if (spared == spared_.end()) return {};
        const auto next = spared->second.lower_bound(at);
        if (next == spared->second.end() || at < next->second.since) return {};
        return next->second.bytes;
    }

    /// The bytes that take the place of these. None: they can stay.
    std::optional<std::string> change(Sequence at, InodeNumber inode, std::string_view content,
                                      std::size_t offset = 0) const {
        const Stretch& stretch = stretch_at(at);
        const auto found = stretch.entries.find(inode);
        if (found == stretch.entries.end()) return {};
        std::string bytes =
            instead(next_spared(at, inode).value_or(found->second), offset, content.size());
        if (bytes == content) return {};
        return bytes;
    }

    Status purge_snapshot(const SnapshotFile& snapshot) {
        const std::string path = source_.directory + "/" + snapshot.file;
        bool changes = false;
        const auto header =
            read_snapshot_file(path, [&](const Inode& inode, std::string_view content) -> Status {
                changes = changes || change(snapshot.journal, inode.number, content);
                return {};
            });
        if (!header) {
            if (!is_damage(header.error())) return tl::unexpected(header.error());
            report_.unreadable.push_back(snapshot.file);
            return {};
        }
        if (!changes) return {};
        const ReplacedFile old = CFSGATE_TRY(ReplacedFile::open(path));
        CFSGATE_TRY(write_snapshot_entries(
            source_.directory, snapshot.file, *header, [&](const EntryReader& sink) -> Status {
                CFSGATE_TRY(read_snapshot_file(
                    path, [&](const Inode& inode, std::string_view content) -> Status {
                        const auto bytes = change(snapshot.journal, inode.number, content);
                        return sink(inode, bytes ? std::string_view(*bytes) : content);
                    }));
                return {};
            }));
        report_.snapshots.push_back(snapshot.file);
        return old.replaced();
    }

    Status purge_segment(const JournalReader& journal, const JournalSegment& segment) {
        const std::string path = segment_path(source_.directory, segment.number);
        const auto bytes =
            journal.change(segment, [this](Sequence sequence, std::string_view payload) {
                return change_record(sequence, payload);
            });
        if (!bytes) {
            if (!is_damage(bytes.error())) return tl::unexpected(bytes.error());
            report_.unreadable.push_back(segment_name(segment.number));
            return {};
        }
        if (!*bytes) return {};
        const ReplacedFile old = CFSGATE_TRY(ReplacedFile::open(path));
        CFSGATE_TRY(write_new_file(source_.directory, segment_name(segment.number), **bytes));
        return old.replaced();
    }

    Result<std::string> change_record(Sequence sequence, std::string_view payload) {
        if (is_takeover_record(payload)) return change_takeover(sequence, payload);
        JournalRecord record = CFSGATE_TRY(decode_journal_record(payload));
        auto* const write = std::get_if<WriteFile>(&record.operation);
        if (write == nullptr) return std::string(payload);
        std::optional<std::string> bytes;
        if (const auto inode = written_inode(sequence)) {
            bytes = change(sequence, *inode, write->data, write->offset);
        } else if (is_inside(write->path)) {
            // No tree of the past is left for the record, so only its path is known.
            bytes = instead({}, write->offset, write->data.size());
        }
        if (!bytes || *bytes == write->data) return std::string(payload);
        report_.records += 1;
        write->data = std::move(*bytes);
        return encode_journal_record(record);
    }

    Result<std::string> change_takeover(Sequence sequence, std::string_view payload) {
        if (stretch_at(sequence).entries.empty()) return std::string(payload);
        TakeoverRecord record = CFSGATE_TRY(decode_takeover_record(payload));
        bool changed = false;
        for (Entry& entry : record.entries) {
            auto bytes = change(sequence, entry.inode.number, entry.content);
            if (!bytes) continue;
            changed = true;
            entry.content = std::move(*bytes);
        }
        if (changed) report_.records += 1;
        record.index = kUncheckedIndex;
        return encode_takeover_record(record);
    }

    std::optional<InodeNumber> written_inode(Sequence sequence) const {
        const auto found = std::lower_bound(
            written_.begin(), written_.end(), sequence,
            [](const auto& written, Sequence wanted) { return written.first < wanted; });
        if (found == written_.end() || found->first != sequence) return {};
        return found->second;
    }

    const PastSource& source_;
    std::string whole_path_;
    std::vector<std::string_view> path_;
    Sequence upto_;
    const ReadView& now_;
    const NamedInodes& also_;
    std::vector<SnapshotFile> snapshots_;
    std::vector<Stretch> stretches_;               ///< oldest first
    std::unordered_map<InodeNumber, Inode> seen_;  ///< in the last stretch, as they were last
    Version newest_;                               ///< of the last tree
    std::vector<std::pair<Sequence, InodeNumber>> written_;            ///< ascending
    std::map<InodeNumber, std::map<Sequence, SparedContent>> spared_;  ///< by snapshot
    PurgeReport report_;
};

}  // namespace

Result<PurgeReport> purge_past(const PastSource& source, const std::string& path, Sequence upto,
                               const ReadView& now, const NamedInodes& also,
                               const std::vector<UnmergedFiles>& unmerged) {
    return Purge(source, path, upto, now, also).run(unmerged);
}

}  // namespace cfsgate::store
