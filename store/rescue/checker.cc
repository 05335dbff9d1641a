// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/checker.h"

#include <algorithm>
#include <map>

#include "store/change/record.h"
#include "store/files/directory_lock.h"
#include "store/files/file_io.h"
#include "store/files/journal_reader.h"
#include "store/files/snapshot.h"
#include "store/files/state_file.h"
#include "store/history/history.h"
#include "store/history/saves/save_log.h"
#include "store/model/digest.h"
#include "store/model/path.h"
#include "store/model/tree_shape.h"
#include "store/recovery/leftovers.h"
#include "store/recovery/plan.h"
#include "store/tree/tables.h"

namespace cfsgate::store {
namespace {

/// Collects findings about one tree.
class TreeCheck {
public:
    TreeCheck(const ReadView& view, CheckReport& report) : view_(view), report_(report) {}

    Status run() {
        const std::size_t earlier_findings = report_.findings.size();
        Sha256 sum;
        TreeShape shape;
        CFSGATE_TRY(view_.for_each([&](const Inode& inode, std::string_view content) -> Status {
            add_to_tree_checksum(sum, inode, content);
            report_.entries += 1;
            report_.content_bytes += inode.size;
            if (inode.size > kInlineBytesMax) ++large_;
            shape.add(inode);
            const auto named = view_.lookup(inode.parent, inode.name);
            if (inode.number != kRootInode && (!named || *named != inode.number))
                say(name_of(inode), "is not listed in its parent directory");
            types_[inode.number] = inode.type;
            return {};
        }));
        for (const TreeFault& fault : shape.faults(view_.head().version))
            say(name_of(shape.inode(fault.entry)), fault.what);
        report_.tree_checksum = to_hex(sum.finish());
        report_.version = view_.head().version.value();
        if (report_.entries != view_.usage().entries) {
            say("the store", "counts " + std::to_string(view_.usage().entries) +
                                 " entries but contains " + std::to_string(report_.entries));
        }
        if (report_.content_bytes != view_.usage().content_bytes) {
            say("the store", "counts " + std::to_string(view_.usage().content_bytes) +
                                 " bytes but contains " + std::to_string(report_.content_bytes));
        }
        CFSGATE_TRY(check_names());
        // The search relies on the tree's shape.
        if (report_.findings.size() > earlier_findings) return {};
        for (Finding& obstacle : CFSGATE_TRY(find_pmxcfs_obstacles(view_)))
            report_.notes.push_back(std::move(obstacle));
        return {};
    }

    /// Finds records that belong to no entry, which a walk through the tree never meets. After run().
    Status check_tables(const lmdb::Transaction& txn) {
        const auto expect = [&](lmdb::Table table, std::uint64_t expected,
                                const char* what) -> Status {
            const std::uint64_t count = CFSGATE_TRY(txn.count(table));
            if (count == expected) return {};
            say("the store", "has " + std::to_string(count) + " records of " + what +
                                 ", expected " + std::to_string(expected));
            return {};
        };
        CFSGATE_TRY(expect(lmdb::Table::Dirent, report_.entries - 1, "names"));
        // Each directory has one record more: when its names last changed.
        CFSGATE_TRY(expect(lmdb::Table::Child, report_.entries - 1 + directories_, "children"));
        return expect(lmdb::Table::Content, large_, "content");
    }

private:
    void say(std::string where, std::string what) {
        report_.findings.push_back({std::move(where), std::move(what)});
    }
    std::string name_of(const Inode& inode) const {
        const auto path = view_.path_of(inode.number);
        return "inode " + std::to_string(inode.number.value()) + " (" +
               (path ? *path : inode.name) + ")";
    }

    /// Each listed child exists, with that parent, name and type; and nothing is listed twice.
    Status check_names() {
        std::uint64_t listed = 0;
        for (const auto& entry : types_) {
            if (entry.second != EntryType::Directory) continue;
            const InodeNumber directory = entry.first;
            ++directories_;
            const auto names = view_.names_version(directory);
            if (!names || *names > view_.head().version) {
                say("directory " + std::to_string(directory.value()),
                    names ? "its directory version is newer than the store" : names.error().detail);
            }
            CFSGATE_TRY(view_.children(directory, kRootInode, [&](const ReadView::Child& child) {
                ++listed;
                const auto inode = view_.inode(child.inode);
                if (!inode || inode->parent != directory || inode->name != child.name ||
                    inode->type != child.type) {
                    say("directory " + std::to_string(directory.value()),
                        "lists " + std::string(child.name) + ", which does not match the entry");
                }
                return true;
            }));
        }
        if (listed + 1 != report_.entries) {
            say("the store", "directories list " + std::to_string(listed) + " entries, expected " +
                                 std::to_string(report_.entries - 1));
        }
        return {};
    }

    const ReadView& view_;
    CheckReport& report_;
    std::uint64_t large_ = 0;
    std::map<InodeNumber, EntryType> types_;
    std::uint64_t directories_ = 0;
};

/// The tree's version after a record.
Result<Version> version_made(std::string_view payload) {
    if (is_takeover_record(payload)) {
        return CFSGATE_TRY(decode_takeover_record(payload)).head.version;
    }
    return CFSGATE_TRY(decode_journal_record(payload)).version;
}

/// A segment that was only begun when the process ended; a start begins it anew.
bool holds_nothing(const std::string& path) {
    const auto bytes = read_file(path);
    return bytes && bytes->find_first_not_of('\0') == std::string::npos;
}

/// The journal alone: every segment's records, their order, and the versions that they claim.
/// `held`: what a snapshot holds; records up to there may be missing, since the store goes on behind
/// a snapshot when the journal has lost its end. `*last`: where the journal has got to.
Status check_journal(const std::string& directory, const StateFile& state,
                     const std::vector<std::uint64_t>& numbers, Sequence held, CheckReport& report,
                     Sequence* last) {
    const auto journal = CFSGATE_TRY(JournalReader::open(directory, state.ids.store, numbers));
    const JournalMark known = state.journal;
    std::uint64_t expected = 0;
    std::uint64_t version = 0;
    for (std::size_t i = 0; i < numbers.size(); ++i) {
        const std::string path = segment_path(directory, numbers[i]);
        const auto say = [&](const std::string& what) { report.findings.push_back({path, what}); };
        const JournalSegment* const readable = journal.find(numbers[i]);
        const JournalSegment segment = readable ? *readable : JournalSegment{numbers[i], {}};
        const std::uint64_t end = segment.end.value();
        // Versions are missing where records are; whether they may be is asked below.
        if (segment.first.value() != expected) version = 0;
        const auto info =
            journal.scan(segment, [&](Sequence sequence, std::string_view payload) -> Status {
                const auto made = version_made(payload);
                const std::string where = "record " + std::to_string(sequence.value());
                if (!made) {
                    say(where + ": " + made.error().detail);
                } else if (version != 0 && !is_takeover_record(payload) &&
                           made->value() != version + 1) {
                    say(where + ": version " + std::to_string(made->value()) + " follows version " +
                        std::to_string(version));
                }
                if (made) version = made->value();
                *last = sequence;
                report.journal_records += 1;
                return {};
            });
        report.journal_segments += 1;
        const bool is_last = i + 1 == numbers.size();
        const bool announced = known.segment != 0 && numbers[i] <= known.segment;
        if (!info && is_last && !announced && holds_nothing(path)) continue;
        if (!info) {
            say(info.error().detail);
            continue;
        }
        if (info->fault) say(info->fault->detail);
        if (is_last && info->cut_short()) say("is truncated");
        const std::uint64_t next = std::min(info->first.value() + info->records, end);
        if (expected != 0 && info->first.value() != expected) {
            if (info->first.value() > held.value() + 1) say("preceding records are missing");
        }
        if (info->torn && end != UINT64_MAX && next != end && end > held.value() + 1) {
            say("has a corrupt record, and newer segments follow");
        }
        if (info->damaged && end == UINT64_MAX) {
            say("record " + std::to_string(next) + " is corrupt, although it had been flushed");
        }
        *last = std::max(*last, Sequence(info->first.value() - 1));
        expected = next;
    }
    if (known.segment > (numbers.empty() ? 0 : numbers.back())) {
        report.findings.push_back({segment_path(directory, known.segment), "is missing"});
    } else if (known.last > std::max(*last, held)) {
        report.findings.push_back(
            {"the journal", "ends at record " + std::to_string(last->value()) + ", but record " +
                                std::to_string(known.last.value()) + " had been written"});
    }
    return {};
}

/// Checks the snapshots and the journal, and that they could rebuild the tree. Returns the last record.
Result<Sequence> check_history(const std::string& directory, const StateFile& state,
                               const std::vector<std::string>& ignored, CheckReport& report) {
    Survey survey = CFSGATE_TRY(survey_store(directory, state, SurveyDepth::Headers, ignored));
    Sequence held;
    for (SurveyedSnapshot& snapshot : survey.snapshots) {
        note_snapshot_read(snapshot, state.ids.store,
                           read_snapshot_file(directory + "/" + snapshot.file, nullptr));
        if (snapshot.fault) report.findings.push_back({snapshot.file, snapshot.fault->detail});
        if (snapshot.verified && snapshot.automatic) held = std::max(held, snapshot.at);
        report.snapshots += 1;
    }
    Sequence last;
    const auto numbers = CFSGATE_TRY(segment_numbers_except(directory, ignored));
    CFSGATE_TRY(check_journal(directory, state, numbers, held, report, &last));
    const RecoveryGoal goal{.upto = std::max(last, held), .automatic_only = true};
    if (report.findings.empty() && plan_recovery(survey, goal).refusal) {
        report.findings.push_back(
            {"the journal",
             "does not continue from any snapshot, so tree.mdb cannot be rebuilt after a power "
             "failure"});
    }
    return last;
}

/// The gaps that `cfsgate log` reports. They are no findings, because a start has continued after them.
void note_journal_gaps(const std::string& directory, CheckReport& report) {
    const auto history = History::open(directory);
    const auto gaps = history ? history->find_gaps() : tl::unexpected(history.error());
    if (!gaps) {
        report.notes.push_back({"the journal", "cannot search for gaps: " + gaps.error().detail});
        return;
    }
    for (const HistoryGap& gap : *gaps) {
        const std::string from = gap.first == Sequence() ? "up" : std::to_string(gap.first.value());
        report.notes.push_back(
            {"the journal", "records " + from + " to " + std::to_string(gap.last.value()) +
                                " are corrupt or missing, so history has a gap there"});
    }
}

/// The number that follows the last readable record; nothing if the newest segment has no such end.
Result<std::optional<Sequence>> find_journal_end(const PastSource& source) {
    const auto journal = CFSGATE_TRY(JournalReader::open(source.directory, source.ids.store));
    if (journal.segments().empty()) return fail(Errno::NotFound, "it has no readable segment");
    const JournalSegment& newest = journal.segments().back();
    const auto end = CFSGATE_TRY(journal.read_forward(
        newest, newest.first, [](Sequence, std::string_view) -> Result<bool> { return true; }));
    return end ? std::optional(end->next) : std::nullopt;
}

}  // namespace

void note_early_journal_end(const PastSource& source, Sequence synced, CheckReport& report) {
    const auto end = find_journal_end(source);
    if (!end) {
        report.notes.push_back({"the journal", "cannot read it: " + end.error().detail});
        return;
    }
    const Sequence next = end->value_or(Sequence(UINT64_MAX));
    if (next > synced) return;
    report.notes.push_back(
        {"the journal", "records " + std::to_string(next.value()) + " to " +
                            std::to_string(synced.value()) +
                            " cannot be read; stop and start the daemon, or the store will need a "
                            "repair after a power failure"});
}

Result<std::vector<Finding>> find_pmxcfs_obstacles(const ReadView& view) {
    std::vector<Finding> found;
    CFSGATE_TRY(view.for_each_header([&](const Inode& inode) -> Status {
        // pmxcfs builds its guest list at each start, and fails if it cannot list a guest directory.
        const auto is_guest_directory = [](const std::string& path) {
            return parse_guest_path(path + "/100.conf").has_value();
        };
        if (inode.is_directory() || !is_guest_directory("nodes/n/" + inode.name)) return {};
        const std::string path = CFSGATE_TRY(view.path_of(inode.number));
        if (is_guest_directory(path)) {
            found.push_back({path,
                             "is a file instead of a directory, so pmxcfs cannot start with this "
                             "state; rename or delete the file"});
        }
        return {};
    }));
    return found;
}

Result<CheckReport> check_tree(const ReadView& view) {
    CheckReport report;
    report.state = "in use";
    CFSGATE_TRY(TreeCheck(view, report).run());
    return report;
}

Result<CheckReport> check_tree_and_tables(const TreeReader& tree) {
    CheckReport report;
    TreeCheck check(tree, report);
    CFSGATE_TRY(check.run());
    CFSGATE_TRY(check.check_tables(tree.transaction()));
    return report;
}

Status check_saves(const PastSource& source, CheckReport& report) {
    const SaveLog log = CFSGATE_TRY(SaveLog::open(source));
    const std::string advice =
        "; the current state is not affected, and deleting the file loses only older history";
    for (const auto& file : log.unusable())
        report.findings.push_back({file.file, file.why.detail + advice});
    for (const SavesPart& part : log.parts()) {
        const auto saves = log.read(part, {});
        if (!saves && !is_damage(saves.error())) return tl::unexpected(saves.error());
        if (!saves) report.findings.push_back({part.file, saves.error().detail + advice});
    }
    note_journal_gaps(source.directory, report);
    return {};
}

Status check_formats(const std::string& directory) {
    const StateFile state = CFSGATE_TRY(read_state_file(directory));
    // Earlier versions did not write its number.
    if (state.journal.segment == 0) return {};
    CFSGATE_TRY(read_segment_header(directory, state.journal.segment));
    return {};
}

Result<CheckReport> check_directory(const std::string& directory) {
    CheckReport report;
    const StateFile state = CFSGATE_TRY(read_state_file(directory));
    if (state.word == StateFile::Word::Filling) {
        return fail(Errno::NotFound, directory + ": an import was interrupted; run it again");
    }
    report.state = state.clean() ? "clean" : "in use";

    const LeftoverPlan leftovers = CFSGATE_TRY(inspect_leftovers(directory));
    if (leftovers.action == LeftoverAction::Refuse) {
        report.findings.push_back({kStateFileName, leftover_refusal(directory, leftovers).detail});
        return report;
    }
    const Sequence last = CFSGATE_TRY(check_history(directory, state, leftovers.files, report));
    CFSGATE_TRY(check_saves({directory, state.ids, state.from_empty}, report));
    for (const std::string& name : leftovers.files) {
        report.findings.push_back(
            {name, "is not part of the unpacked archive; the next start sets it aside"});
    }
    if (!leftovers.files.empty() && !state.clean()) return report;  // tree.mdb will be rebuilt

    const bool trusted = state.clean() || state.boot_id == system_boot_id();
    if (!trusted) {
        report.state = "in use by an earlier boot: the next start rebuilds the tree";
        return report;
    }
    const auto environment = lmdb::Environment::open({directory + "/tree.mdb", 8ULL << 30, true});
    if (!environment) {
        report.findings.push_back({"tree.mdb", environment.error().detail});
        return report;
    }
    const auto tree = TreeReader::make(CFSGATE_TRY(lmdb::Transaction::read(**environment)));
    if (!tree) {
        report.findings.push_back({"tree.mdb", tree.error().detail});
        return report;
    }
    if ((*tree)->journal() > last) {
        report.findings.push_back({"tree.mdb", "is ahead of the journal"});
    }
    if (state.clean() && (*tree)->journal() < last) {
        report.findings.push_back({"tree.mdb", "is behind the journal after a clean stop"});
    }
    TreeCheck check(**tree, report);
    auto status = check.run();
    if (status) status = check.check_tables((*tree)->transaction());
    if (!status) {
        report.findings.push_back({"tree.mdb", status.error().detail});
    }
    return report;
}

}  // namespace cfsgate::store
