// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/salvage.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>
#include <system_error>

#include "store/change/replay.h"
#include "store/files/file_io.h"
#include "store/files/file_sum.h"
#include "store/files/layout.h"
#include "store/files/new_store.h"
#include "store/files/snapshot.h"
#include "store/history/snapshots.h"
#include "store/rescue/journal_survey.h"
#include "store/rescue/scratch_tree.h"
#include "store/rescue/tree_file_probe.h"

namespace cfsgate::store {
namespace {

constexpr std::size_t kListedMax = 20;

std::string range_text(std::uint64_t first, std::uint64_t last) {
    return first == last ? "record " + std::to_string(first)
                         : "records " + std::to_string(first) + " to " + std::to_string(last);
}

// --- Snapshots ---

struct SnapshotSurvey {
    std::string name;
    bool automatic = false;
    std::optional<SnapshotHeader> header;  ///< none where it cannot be read
    std::string why;
};

/// Newest first.
Result<std::vector<SnapshotSurvey>> survey_snapshots(const std::string& directory) {
    std::vector<SnapshotSurvey> files;
    for (const SnapshotFile& found : CFSGATE_TRY(list_snapshots(directory))) {
        SnapshotSurvey file{found.file, found.kind == SnapshotKind::Automatic, {}, {}};
        const auto header = read_snapshot_file(directory + "/" + found.file, nullptr);
        if (header) {
            file.header = *header;
        } else {
            file.why = header.error().detail;
        }
        files.push_back(std::move(file));
    }
    std::reverse(files.begin(), files.end());
    return files;
}

Result<SavedTree> load_snapshot(const std::string& path) {
    SavedTree tree;
    const SnapshotHeader header = CFSGATE_TRY(
        read_snapshot_file(path, [&](const Inode& inode, std::string_view content) -> Status {
            tree.entries.push_back({inode, std::string(content)});
            return {};
        }));
    tree.head = header.head;
    tree.journal = header.journal;
    return tree;
}

// --- Replay ---

struct Replayed {
    SavedTree tree;
    std::optional<Finding> stopped;  ///< at a record that does not apply
};

/// If a record does not apply, `*refused` names it and says why.
Result<SavedTree> replay_once(const SavedTree& base, const JournalSurvey& journal, Sequence upto,
                              std::optional<Replay::Refused>* refused) {
    const auto scratch = CFSGATE_TRY(ScratchTree::make(base));
    auto replay =
        CFSGATE_TRY(Replay::begin([&] { return scratch->write(); }, Replay::Commits::Often));
    const Status read = journal.read(base.journal, upto,
                                     [&](Sequence sequence, std::string_view payload) -> Status {
                                         CFSGATE_TRY(replay.add(sequence, payload));
                                         return {};
                                     });
    *refused = replay.refused();
    if (!read) return tl::unexpected(read.error());
    CFSGATE_TRY(replay.finish());
    return copy_tree(*CFSGATE_TRY(scratch->read()));
}

Result<Replayed> replay(SavedTree base, const JournalSurvey& journal) {
    Replayed done;
    Sequence upto = journal.reach(base.journal);
    while (upto > base.journal) {
        std::optional<Replay::Refused> refused;
        auto tree = replay_once(base, journal, upto, &refused);
        if (tree) {
            done.tree = std::move(*tree);
            return done;
        }
        if (!refused) return tl::unexpected(tree.error());
        // A record that has failed may have changed the tree, so the tree is made again up to there.
        done.stopped = {"journal record " + std::to_string(refused->record.value()), refused->why};
        upto = Sequence(refused->record.value() - 1);
    }
    done.tree = std::move(base);
    return done;
}

/// Entries that are not the same in both.
std::vector<Finding> differences(const SavedTree& file, const SavedTree& rebuilt) {
    std::vector<Finding> found;
    std::map<InodeNumber, const Entry*> others;
    for (const Entry& entry : rebuilt.entries) others[entry.inode.number] = &entry;
    const auto say = [&](const Entry& entry, const char* what) {
        found.push_back({"tree.mdb", "inode " + std::to_string(entry.inode.number.value()) + " (" +
                                         entry.inode.name + ") " + what});
    };
    for (const Entry& entry : file.entries) {
        const auto other = others.find(entry.inode.number);
        if (other == others.end()) {
            say(entry, "does not match the journal: it should not exist");
            continue;
        }
        if (!(*other->second == entry)) say(entry, "does not match the journal");
        others.erase(other);
    }
    for (const auto& [inode, entry] : others) {
        say(*entry, "does not match the journal: it is missing");
    }
    if (found.empty() && file.head != rebuilt.head) {
        found.push_back({"tree.mdb", "its head record does not match the journal"});
    }
    if (found.size() > kListedMax) {
        const std::size_t more = found.size() - kListedMax;
        found.resize(kListedMax);
        found.push_back({"tree.mdb", "and " + std::to_string(more) + " more"});
    }
    return found;
}

// --- All of it ---

class Salvager {
public:
    Salvager(std::string directory, const SalvageOptions& options)
        : directory_(std::move(directory)), options_(options) {}

    Result<Salvage> run() {
        CFSGATE_TRY(look_at_files());
        CFSGATE_TRY(learn_state());
        judge_snapshots();
        journal_ = CFSGATE_TRY(JournalSurvey::make(directory_, result_.state.ids.store));
        judge_journal();
        CFSGATE_TRY(choose());
        result_.mending = mend_tree(result_.tree);
        tell_what_is_lost();
        tell_what_may_be_lost();
        list_unused();
        return std::move(result_);
    }

private:
    void damaged(std::string where, std::string what) {
        result_.damage.push_back({std::move(where), std::move(what)});
    }

    Status look_at_files() {
        snapshots_ = CFSGATE_TRY(survey_snapshots(directory_));
        auto probe = probe_tree_file(directory_ + "/tree.mdb");
        if (!probe && probe.error().code == Errno::NotFound) {
            // A process that ended in the pages of this file has put it aside; some pages can still be read.
            auto damaged_tree = probe_tree_file(directory_ + "/" + kDamagedTreeName);
            tree_was_set_aside_ = damaged_tree.has_value();
            if (damaged_tree) probe = std::move(damaged_tree);
        }
        if (probe) {
            probe_ = std::move(*probe);
        } else {
            probe_error_ = probe.error();
        }
        return {};
    }

    /// The state file counts as one of many: it says little, and a start can have made it anew.
    Status learn_state() {
        auto state = read_state_file(directory_);
        if (!state && state.error().code != Errno::NotFound && !is_damage(state.error())) {
            return tl::unexpected(state.error());
        }
        const std::uint64_t store =
            CFSGATE_TRY(find_store(state ? state->ids.store : std::uint64_t{0}));
        if (state && state->ids.store == store) {
            if (state->word == StateFile::Word::Filling) {
                return fail(Errno::NotFound,
                            directory_ + ": an import was interrupted; run it again");
            }
            result_.state = std::move(*state);
            result_.state_known = true;
            compare_tree_file();
            return {};
        }
        const bool ours = probe_ && probe_->ids.store == store && probe_->ids.file_system != 0;
        result_.state.ids = {store, ours ? probe_->ids.file_system : random_id()};
        result_.state.from_empty = false;
        damaged(kStateFileName, state ? "belongs to another store than the other files"
                                : state.error().code == Errno::NotFound
                                    ? "is missing"
                                    : "is unreadable or not a valid cfsgate state file");
        return {};
    }

    /// To the byte what it was when it was left, where that is known.
    void compare_tree_file() {
        if (!result_.state.clean() || !result_.state.tree) return;
        const auto sum = sum_file(directory_ + "/tree.mdb");
        if (sum ? *sum == *result_.state.tree : sum.error().code == Errno::NotFound) return;
        was_altered_ = true;
        damaged("tree.mdb", sum ? "has changed since the daemon stopped" : sum.error().detail);
    }

    /// Most of what is there belongs to the store; a file of another one is the exception. `of_state`: the
    /// id in the state file, or 0.
    Result<std::uint64_t> find_store(std::uint64_t of_state) const {
        std::map<std::uint64_t, std::size_t> votes;
        if (of_state != 0) ++votes[of_state];
        for (const SnapshotSurvey& file : snapshots_) {
            if (file.header) ++votes[file.header->store_id];
        }
        for (const auto number : CFSGATE_TRY(segment_numbers(directory_))) {
            const auto header = read_segment_header(directory_, number);
            if (header) ++votes[header->store_id];
        }
        if (probe_ && probe_->ids.store != 0) votes[probe_->ids.store] += 2;
        if (votes.empty()) {
            if (!probe_)
                return fail(Errno::NotFound, directory_ + ": no store found; check --state");
            return random_id();
        }
        const auto most =
            std::max_element(votes.begin(), votes.end(),
                             [](const auto& a, const auto& b) { return a.second < b.second; });
        return votes[of_state] == most->second ? of_state : most->first;
    }

    bool is_trusted() const {
        const StateFile& state = result_.state;
        if (!result_.state_known || was_altered_ || tree_was_set_aside_) return false;
        if (state.clean()) return true;
        const std::string boot = options_.boot_id ? options_.boot_id() : system_boot_id();
        return !boot.empty() && state.boot_id == boot;
    }

    void judge_snapshots() {
        for (SnapshotSurvey& file : snapshots_) {
            if (file.header && file.header->store_id != result_.state.ids.store) {
                file.header.reset();
                file.why = "belongs to another store";
            }
            if (!file.header) {
                damaged(file.name, file.why);
            } else if (file.automatic) {
                held_ = std::max(held_, file.header->journal);
            }
        }
    }

    void judge_journal() {
        for (const Finding& finding : journal_->damage()) damaged(finding.where, finding.what);
        const SurveyedSegment* before = nullptr;
        for (const SurveyedSegment& segment : journal_->segments()) {
            result_.last_segment = std::max(result_.last_segment, segment.number);
            if (!segment.good) continue;
            if (before != nullptr && segment.first > before->next &&
                segment.first > held_.value() + 1) {
                damaged(before->name,
                        range_text(before->next, segment.first - 1) + " cannot be read");
            }
            before = &segment;
        }
        judge_end(before);
    }

    /// Whether the journal ends where its last good segment does. `last`: that one, or null.
    void judge_end(const SurveyedSegment* last) {
        const JournalMark known = result_.state.journal;
        const bool clean = result_.state_known && result_.state.clean();
        if (known.segment > (last == nullptr ? 0 : last->number)) {
            const std::string name = segment_name(known.segment);
            const auto& segments = journal_->segments();
            const auto found = std::find_if(segments.begin(), segments.end(), [&](const auto& one) {
                return one.number == known.segment;
            });
            if (found == segments.end()) damaged(name, "is missing");
            if (found != segments.end() && found->empty) damaged(name, "is empty");
            end_is_open_ = true;
        } else if (!journal_->segments().empty()) {
            const SurveyedSegment& newest = journal_->segments().back();
            end_is_open_ = !newest.good && !newest.empty;
        }
        if (last != nullptr && last->is_short) {
            damaged(last->name, "is truncated");
            end_is_open_ = end_is_open_ || last->cut;
        }
        end_is_open_ = end_is_open_ || (last != nullptr && last->hidden);
        result_.last_segment = std::max(result_.last_segment, known.segment);
        missing_upto_ = known.last;
        if (clean && known.segment != 0) end_is_open_ = false;  // the last record is known
        judge_last_record(last, clean);
        if (!result_.state_known && !tree_file_confirms_end()) end_is_open_ = true;
    }

    /// At the end it may be a write that a power cut has torn, which nobody was told of.
    void judge_last_record(const SurveyedSegment* last, bool clean) {
        const std::uint64_t next = last == nullptr ? 1 : last->next;
        if (last != nullptr && last->torn && (clean || last->damaged)) {
            missing_upto_ = std::max(missing_upto_, Sequence(std::max(last->stray, next)));
        }
        if (missing_upto_.value() < next) return;
        damaged(last == nullptr ? "the journal" : last->name,
                range_text(next, missing_upto_.value()) + " cannot be read, but " +
                    (clean ? "existed at the last clean stop" : "had been flushed"));
    }

    /// Without a state file nothing else tells that no segment is missing at the end.
    bool tree_file_confirms_end() const {
        return probe_ && probe_->is_sound() && probe_is_ours() &&
               probe_->tree.journal == std::max(journal_->end(), held_);
    }

    /// The best that snapshot and journal give.
    Result<std::optional<Replayed>> rebuild() {
        struct StartingPoint {
            Sequence at;
            std::string name;  ///< empty: the empty tree
        };
        std::vector<StartingPoint> bases;
        for (const SnapshotSurvey& file : snapshots_) {
            if (file.header) bases.push_back({file.header->journal, file.name});
        }
        if (can_begin_empty(bases.empty())) bases.push_back({Sequence(), ""});
        std::stable_sort(bases.begin(), bases.end(),
                         [&](const StartingPoint& a, const StartingPoint& b) {
                             const auto reached = [&](const StartingPoint& base) {
                                 return journal_->reach(base.at);
                             };
                             return std::pair(reached(a), a.at) > std::pair(reached(b), b.at);
                         });
        std::optional<Replayed> best;
        for (const StartingPoint& base : bases) {
            if (best && best->tree.journal >= journal_->reach(base.at)) break;
            SavedTree tree;
            if (!base.name.empty()) tree = CFSGATE_TRY(load_snapshot(directory_ + "/" + base.name));
            auto done = CFSGATE_TRY(replay(std::move(tree), *journal_));
            if (best && best->tree.journal >= done.tree.journal) continue;
            rebuilt_from_ = base.name.empty() ? "the empty tree" : base.name;
            best = std::move(done);
        }
        return best;
    }

    /// The versions in the records tell whether they begin with an empty tree. Without any the empty
    /// tree is only believed where nothing tells of another one.
    bool can_begin_empty(bool no_snapshot) const {
        if (journal_->reach(Sequence()) > Sequence()) return true;
        // A power cut can leave nothing of a new tree.mdb that could be read.
        const bool is_new = !probe_ || probe_->tree.journal == Sequence();
        return result_.state_known && result_.state.from_empty && no_snapshot && is_new &&
               !end_is_open_ && std::max(journal_->end(), missing_upto_) == Sequence();
    }

    Status choose() {
        const Sequence end = std::max(journal_->end(), held_);
        const bool sound = probe_ && probe_->is_sound() && probe_is_ours();
        if (sound && probe_->tree.journal <= end) {
            auto done = CFSGATE_TRY(replay(probe_->tree, *journal_));
            const bool whole = done.tree.journal == std::max(end, probe_->tree.journal);
            if (whole && is_trusted() && !options_.thorough) {
                is_vouched_for_ = true;
                end_is_open_ = false;
                use_tree_file(std::move(done.tree), probe_->tree.journal == end);
                return {};
            }
            file_tree_ = std::move(done);
        } else if (probe_ && probe_is_ours()) {
            file_tree_ = Replayed{probe_->tree, {}};
        }
        auto rebuilt = CFSGATE_TRY(rebuild());
        if (rebuilt && rebuilt->stopped && rebuilt->tree.journal < end) {
            damaged(rebuilt->stopped->where, rebuilt->stopped->what);
        }
        return choose_between(std::move(rebuilt), sound, end);
    }

    bool probe_is_ours() const {
        return probe_->ids.store == 0 || probe_->ids.store == result_.state.ids.store;
    }

    /// There can be two trees: that of tree.mdb, with the journal records that it lacked, and the one that
    /// the best snapshot and the journal give. Each can be the better one:
    ///
    /// - tree.mdb has changes that a damaged journal has lost. But after a power cut its pages can be a
    ///   mixture of several moments, and nothing in the file shows that.
    /// - The rebuilt tree is what was acknowledged, record by record. But it ends where the journal ends.
    ///
    /// So the rules are, in this order:
    ///  1. If only one of them can be had, it is taken.
    ///  2. If tree.mdb has pages that cannot be read, or comes from a power cut while the rest is whole, the
    ///     rebuilt tree is taken.
    ///  3. If tree.mdb has more changes, it is taken: better doubtful changes than none. The report says
    ///     that they are in doubt.
    ///  4. If tree.mdb breaks a rule of a sound tree, or has fewer changes, the rebuilt tree is taken.
    ///  5. Both are at the same record. Then they must be equal. If they are not, tree.mdb is wrong.
    ///
    /// `sound`: tree.mdb breaks no rule. `end`: the last record that journal and snapshots know.
    Status choose_between(std::optional<Replayed> rebuilt, bool sound, Sequence end) {
        const bool trusted = is_trusted();
        // After a daemon was killed nobody can prove here that no page of the file was lost.
        is_vouched_for_ = trusted && sound && result_.state.clean();
        // Such a tree has everything, whatever the journal lacks.
        if (is_vouched_for_) end_is_open_ = false;
        const bool rebuilt_whole =
            rebuilt && !end_is_open_ && rebuilt->tree.journal >= std::max(end, missing_upto_);
        if (trusted || !rebuilt_whole) complain_about_tree_file();
        if (!file_tree_) {
            if (!rebuilt) return nothing_can_be_had();
            use_rebuilt(std::move(*rebuilt));
            return {};
        }
        const SavedTree& file = file_tree_->tree;
        if (!rebuilt) {
            use_tree_file(file, false);
        } else if (!probe_->unreadable.empty() || (!trusted && rebuilt_whole)) {
            use_rebuilt(std::move(*rebuilt));
        } else if (file.journal > rebuilt->tree.journal && is_believable(file.journal, end)) {
            if (trusted && sound && file.journal > end) {
                damaged("the journal", "ends at record " + std::to_string(end.value()) +
                                           ", but tree.mdb is at " +
                                           std::to_string(file.journal.value()));
            }
            use_tree_file(file, sound && trusted && result_.damage.empty());
        } else if (!sound || file.journal < rebuilt->tree.journal) {
            use_rebuilt(std::move(*rebuilt));
        } else {
            const auto different = differences(file, rebuilt->tree);
            for (const Finding& finding : different) damaged(finding.where, finding.what);
            if (different.empty()) {
                is_vouched_for_ = true;
                use_tree_file(file, probe_->tree.journal == file.journal);
            } else {
                use_rebuilt(std::move(*rebuilt));
            }
        }
        return {};
    }

    /// A damaged record can contain any number.
    static bool is_believable(Sequence journal, Sequence end) {
        return journal.value() - end.value() <= kStrayDistanceMax || journal <= end;
    }

    /// After a power cut tree.mdb is not needed if the rest is whole.
    void complain_about_tree_file() {
        if (!probe_) {
            damaged("tree.mdb",
                    probe_error_.code == Errno::NotFound ? "is missing" : probe_error_.detail);
            return;
        }
        if (tree_was_set_aside_) damaged("tree.mdb", "crashed the daemon and was moved aside");
        if (!probe_is_ours()) damaged("tree.mdb", "belongs to another store");
        for (const Finding& finding : probe_->unreadable) damaged(finding.where, finding.what);
        for (const Finding& finding : probe_->findings) damaged(finding.where, finding.what);
    }

    Status nothing_can_be_had() const {
        std::string text = directory_ + ": no state can be recovered";
        for (const Finding& finding : result_.damage) {
            text += "; " + finding.where + ": " + finding.what;
        }
        return fail(Errno::Corrupt, text + "; recover the node from a backup");
    }

    void use_tree_file(SavedTree tree, bool as_it_is) {
        if (probe_->unreadable.empty()) {
            result_.source = "tree.mdb";
        } else {
            result_.source = "the readable part of tree.mdb";
            for (const Finding& finding : probe_->unreadable) result_.lost.push_back(finding);
        }
        if (tree.journal > probe_->tree.journal) result_.source += " and the journal";
        result_.is_tree_file = as_it_is;
        tree_file_is_used_ = true;
        result_.tree = std::move(tree);
    }

    void use_rebuilt(Replayed rebuilt) {
        result_.source = rebuilt_from_ + " and the journal";
        result_.tree = std::move(rebuilt.tree);
    }

    void tell_what_is_lost() {
        const Sequence got = result_.tree.journal;
        Sequence last = std::max({journal_->end(), held_, missing_upto_, got});
        Version newest = result_.tree.head.version;
        // A tree of an earlier boot may be ahead of the acknowledged changes.
        const bool believed = probe_ && probe_is_ours() && is_trusted();
        if (believed) last = std::max(last, probe_->tree.journal);
        if (believed) newest = std::max(newest, probe_->tree.head.version);
        for (const SnapshotSurvey& file : snapshots_) {
            if (file.header) newest = std::max(newest, file.header->head.version);
        }
        if (last > got) {
            result_.lost.push_back(
                {"the journal", range_text(got.value() + 1, last.value()) +
                                    " cannot be applied: the changes after version " +
                                    std::to_string(result_.tree.head.version.value())});
            // Each record makes one version.
            newest = std::max(
                newest, Version(result_.tree.head.version.value() + last.value() - got.value()));
        }
        result_.last_known = last;
        result_.newest_known = newest;
    }

    void tell_what_may_be_lost() {
        const std::string version = std::to_string(result_.tree.head.version.value());
        const bool doubtful = tree_file_is_used_ && !is_vouched_for_;
        if (doubtful) {
            result_.lost.push_back({"tree.mdb",
                                    "has changed since the daemon stopped, and the journal needed "
                                    "to verify it is corrupt: any entry may be wrong or missing"});
            // It may be an old one.
            end_is_open_ = end_is_open_ || !result_.state_known;
        } else if (end_is_open_) {
            result_.lost.push_back(
                {"the journal", "nothing is readable after record " +
                                    std::to_string(result_.tree.journal.value()) +
                                    ": changes after version " + version + " may be lost"});
        }
        if (!end_is_open_) return;
        result_.last_known = Sequence(result_.last_known.value() + kStrayDistanceMax);
        result_.newest_known = Version(result_.newest_known.value() + kStrayDistanceMax);
    }

    void list_unused() {
        const Sequence got = result_.tree.journal;
        for (const SnapshotSurvey& file : snapshots_) {
            if (!file.header || (file.automatic && file.header->journal > got)) {
                result_.unused.push_back(file.name);
            }
        }
        for (const SurveyedSegment& segment : journal_->segments()) {
            if (!segment.good || segment.unreadable || segment.first > got.value() + 1) {
                result_.unused.push_back(segment.name);
            }
        }
    }

    std::string directory_;
    SalvageOptions options_;
    Salvage result_;
    std::vector<SnapshotSurvey> snapshots_;
    std::optional<TreeFileProbe> probe_;
    Error probe_error_{};
    bool was_altered_ = false;
    bool tree_was_set_aside_ = false;
    std::optional<JournalSurvey> journal_;
    Sequence held_;             ///< by the newest good snapshot
    Sequence missing_upto_;     ///< the last record that is known to have been there
    bool end_is_open_ = false;  ///< behind the last good record there may have been others
    bool tree_file_is_used_ = false;
    bool is_vouched_for_ = false;  ///< the tree, by a checksum or by the journal
    std::optional<Replayed> file_tree_;
    std::string rebuilt_from_;
};

}  // namespace

Result<Salvage> salvage(const std::string& directory, const SalvageOptions& options) {
    std::error_code error;
    if (!std::filesystem::is_directory(directory, error)) {
        return fail(Errno::NotFound, directory + ": no such directory; check --state");
    }
    return Salvager(directory, options).run();
}

}  // namespace cfsgate::store
