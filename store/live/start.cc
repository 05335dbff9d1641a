// SPDX-License-Identifier: Apache-2.0
#include "store/live/start.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <ctime>

#include "store/change/replay.h"
#include "store/files/exchange.h"
#include "store/files/file_io.h"
#include "store/files/file_sum.h"
#include "store/files/layout.h"
#include "store/files/notices.h"
#include "store/files/reported.h"
#include "store/files/segment.h"
#include "store/files/snapshot.h"
#include "store/recovery/deletion.h"
#include "store/recovery/rebuild.h"

namespace cfsgate::store {
namespace {

constexpr RecoveryGoal kStartGoal{.loss = Loss::AcceptAfterTrustedTree, .automatic_only = true};
constexpr std::uint64_t kRecordsPerCommitMax = 1000;

/// One that is being rebuilt.
std::string new_tree_file(const std::string& directory) {
    return directory + "/new." + kTreeFileName;
}
std::string damaged_tree_file(const std::string& directory) {
    return directory + "/" + kDamagedTreeName;
}

Error journal_gap(std::uint64_t first) {
    return {Errno::Corrupt, "journal records are missing or corrupt from record " +
                                std::to_string(first) + ", and newer records follow"};
}

/// The ID is the same for every attempt, so an interrupted start leaves one notice.
Notice possible_loss_notice(Sequence last) {
    const std::string record = std::to_string(last.value());
    return {.id = "journal-corrupt-" + record,
            .kind = "changes-possibly-lost",
            .time = std::time(nullptr),
            .location = {},
            .message = "The journal was corrupt after an unclean exit, so changes after record " +
                       record + " may be lost; compare with another node or a backup"};
}

Notice history_gap_notice(const std::string& id, const std::string& damage) {
    return {
        .id = "history-gap-" + id,
        .kind = "history-gap",
        .time = std::time(nullptr),
        .location = {},
        .message = "The history has a gap, because " + damage + "; the current files are intact"};
}

/// The segments that the journal has left out. They stay on disk, so each start finds them again.
/// `is_explained`: this start has already posted a notice about the journal.
Status report_skipped_segments(const std::string& directory, std::uint64_t store_id,
                               const std::vector<JournalSegment>& used, bool is_explained) {
    for (const std::uint64_t number : CFSGATE_TRY(segment_numbers(directory))) {
        if (std::ranges::count(used, number, &JournalSegment::number) > 0) continue;
        const std::string id = "segment-" + std::to_string(number) + "-" + std::to_string(store_id);
        if (was_reported(directory, id)) continue;
        if (!is_explained) {
            CFSGATE_TRY(post_notice(
                directory, history_gap_notice(
                               id, segment_path(directory, number) + " is corrupt or unreadable")));
        }
        CFSGATE_TRY(mark_reported(directory, id));
    }
    return {};
}

/// For a start on the same boot that follows no clean stop.
bool is_proven(const TreeWatch& watch, const std::string& file, const Logger& log) {
    const Status proven = watch.prove(file);
    if (proven) return true;
    constexpr auto kText = "rebuilding tree.mdb from snapshot and journal: {}";
    if (proven.error().code == Errno::NotFound) {
        log->info(kText, proven.error().detail);
    } else {
        log->warn(kText, proven.error().detail);
    }
    return false;
}

}  // namespace

// --- Looking ---

Status Start::look() {
    CFSGATE_TRY(state_.read());
    kind_ = judge();
    const Status looked = look_for_tree();
    if (looked) return {};
    tree_.close();
    CFSGATE_TRY(remove_file(new_tree_file(options_.directory)));
    return looked;
}

void Start::adopt(std::unique_ptr<Journal> journal) {
    owned_journal_ = std::move(journal);
    journal_ = owned_journal_.get();
}

StartKind Start::judge() const {
    if (state_.found().clean()) return StartKind::Clean;
    const bool proven = state_.is_of_this_boot() && is_proven(tree_.watch(), tree_.file(), log_);
    return proven ? StartKind::Resumed : StartKind::Rebuilt;
}

Status Start::look_for_tree() {
    if (kind_ != StartKind::Rebuilt) {
        const Status trusted = look_at_trusted_tree();
        const bool rebuilding_may_help = !trusted && (trusted.error().code == Errno::Corrupt ||
                                                      trusted.error().code == Errno::NoSpace);
        if (!rebuilding_may_help) return trusted;
        log_->error("rebuilding tree.mdb from snapshot and journal: {}", trusted.error().detail);
        kind_ = StartKind::Rebuilt;
        tree_.close();
    }
    tree_is_ahead_ = false;
    adopt(CFSGATE_TRY(Journal::look(journal_options(), log_)));
    // The state file of an earlier version does not say that there was one.
    if (journal_->segment_count() == 0 && CFSGATE_TRY(store_files(options_.directory)).size() > 1) {
        return fail(Errno::Corrupt, options_.directory + ": the journal is missing");
    }
    return rebuild_tree();
}

/// Opens tree.mdb as the last process left it. If that is damaged or cannot be read, it is to be rebuilt.
Status Start::trust_tree() {
    const std::string& file = tree_.file();
    struct stat info{};
    if (::stat(file.c_str(), &info) != 0) return fail(Errno::Corrupt, file + " is missing");
    // LMDB would begin a new tree in it.
    if (info.st_size == 0) return fail(Errno::Corrupt, file + " is empty");
    const StateFile& state = state_.found();
    if (state.clean() && state.tree && CFSGATE_TRY(sum_file(file)) != *state.tree) {
        return fail(Errno::Corrupt, file + " has changed since the daemon stopped");
    }
    CFSGATE_TRY(tree_.open(file));
    const auto txn = CFSGATE_TRY(lmdb::Transaction::read(tree_.environment()));
    const StoreIds ids = CFSGATE_TRY(read_ids(*txn));
    if (ids.store != state.ids.store) {
        return fail(Errno::Corrupt, file + " belongs to another store");
    }
    return {};
}

JournalOptions Start::journal_options() {
    JournalOptions journal;
    journal.directory = options_.directory;
    journal.store_id = state_.store_id();
    journal.segment_bytes = options_.segment_bytes;
    journal.known = state_.found().journal;
    journal.flushes_often = options_.durability == Durability::Durable;
    journal.own_files = &state_.own_files();
    journal.announce = [&state = state_](const JournalMark& mark) {
        return state.note_segment(mark);
    };
    return journal;
}

/// Reads no file: Journal::look() has read the headers and the last segment.
Result<Survey> Start::survey_names() const {
    Survey survey =
        CFSGATE_TRY(survey_store(options_.directory, state_.found(), SurveyDepth::Names));
    if (journal_) survey.journal = outline_journal(journal_->segments(), journal_->appended());
    return survey;
}

Error Start::explain(const RecoveryPlan& plan, const Survey& survey) const {
    if (plan.refusal == Refusal::WouldLoseData) {
        return journal_gap(plan.route.upto.value() + 1);
    }
    if (!survey.snapshots.empty() && plan.end == Sequence()) {
        return {Errno::Corrupt,
                options_.directory + ": no readable snapshot, and the journal is empty"};
    }
    return {Errno::Corrupt, options_.directory +
                                ": cannot rebuild tree.mdb without a readable snapshot; "
                                "restore the directory from a backup"};
}

/// Whether the tree has all that the journal may have lost. After a kill its last segment may have the last moments
/// alone, and a disk that cannot read it now may do so at the next start.
bool Start::can_do_without(const Error& journal) const {
    return journal.code == Errno::Corrupt || (kind_ == StartKind::Clean && is_damage(journal));
}

/// A tree that a clean stop has left has everything, whatever the journal lacks; the history may have not.
Status Start::look_at_trusted_tree() {
    if (const Status trusted = trust_tree(); !trusted) {
        const Error& why = trusted.error();
        return fail(is_damage(why) ? Errno::Corrupt : why.code, why.detail);
    }
    SurveyedTree tree;
    tree.condition = TreeCondition::Sound;
    tree.trust = kind_ == StartKind::Clean ? TreeTrust::Clean : TreeTrust::HeldOpen;
    tree.at = CFSGATE_TRY(tree_.read())->journal();
    JournalOptions options = journal_options();
    options.known.last = std::max(options.known.last, tree.at);
    auto journal = Journal::look(options, log_);
    if (!journal && !can_do_without(journal.error())) return tl::unexpected(journal.error());
    if (journal) adopt(std::move(*journal));
    // After a crash, the tree needs every record that is still readable.
    const bool scans = !journal && kind_ != StartKind::Clean;
    Survey survey =
        CFSGATE_TRY(scans ? survey_store(options_.directory, state_.found(), SurveyDepth::Full)
                          : survey_names());
    survey.tree = tree;
    survey.journal.open_end = !journal;
    const RecoveryPlan plan = plan_recovery(survey, kStartGoal);
    if (plan.refusal || plan.route.base != BaseKind::TreeFile) {
        return fail(Errno::Corrupt, "the journal does not continue from tree.mdb");
    }
    if (!journal) {
        adopt(CFSGATE_TRY(Journal::look_behind(std::move(options), plan.route.upto, log_)));
        tree_is_ahead_ = true;
    }
    CFSGATE_TRY(replay(survey, plan, Commits::Once));
    if (!journal) {
        log_->error(
            "journal is corrupt: {}; tree.mdb is intact, so the journal resumes at record {}. The "
            "history has a gap, and the corrupt file is kept{}",
            journal.error().detail, plan.route.upto.value(),
            plan.loss.any() ? "; the last changes before the daemon exited may be lost: "
                              "compare with another node"
                            : "");
    }
    return tree_.learn();
}

/// From nothing but snapshot and journal.
Status Start::make_tree(const std::string& file) {
    CFSGATE_TRY(tree_.open(file, true));
    Survey survey = CFSGATE_TRY(survey_names());
    const PastSource source = state_.source();
    const RecoveryPlan plan = CFSGATE_TRY(
        load_planned_base(source, survey, kStartGoal, loader_into(source, tree_.environment())));
    bad_snapshots_.clear();
    for (const SurveyedSnapshot& snapshot : survey.snapshots) {
        if (!snapshot.fault) continue;
        log_->error("cannot load snapshot: {}; trying an older snapshot", snapshot.fault->detail);
        if (is_damage(*snapshot.fault)) bad_snapshots_.push_back(snapshot.file);
    }
    if (plan.refusal) return tl::unexpected(explain(plan, survey));
    CFSGATE_TRY(replay(survey, plan, Commits::Often));
    return tree_.learn();
}

/// Beside the old file, which stays until the new one is whole. Where there is no room for both, the old
/// one makes room, once it is certain that the tree can be had without it. If that is not enough, the
/// tree stays in memory.
Status Start::rebuild_tree() {
    const std::string file = new_tree_file(options_.directory);
    CFSGATE_TRY(remove_file(file));
    const Status made = make_tree(file);
    if (made || made.error().code != Errno::NoSpace) return made;
    tree_.close();
    CFSGATE_TRY(remove_file(file));
    if (!make_tree_in_memory()) return made;
    tree_.close();
    memory_.reset();
    CFSGATE_TRY(remove_file(tree_.file()));
    CFSGATE_TRY(remove_file(damaged_tree_file(options_.directory)));
    const Status remade = make_tree(file);
    if (remade || remade.error().code != Errno::NoSpace) return remade;
    tree_.close();
    CFSGATE_TRY(remove_file(file));
    return make_tree_in_memory();
}

Status Start::make_tree_in_memory() {
    memory_.reset(::memfd_create("cfsgate", MFD_CLOEXEC));
    if (!memory_.valid()) return fail_posix(errno, "memfd_create");
    return make_tree(descriptor_path(memory_.get()));
}

/// Applies the records that the tree lacks.
Status Start::replay(const Survey& survey, const RecoveryPlan& plan, Commits commits) {
    auto tree = CFSGATE_TRY(tree_.write());
    replayed_ = 0;
    std::uint64_t pending_records = 0;
    std::uint64_t pending_bytes = 0;
    const auto apply_one = [&](Sequence, std::string_view payload) -> Status {
        if (commits == Commits::Often &&
            (pending_records >= kRecordsPerCommitMax || pending_bytes >= options_.map_bytes / 64)) {
            CFSGATE_TRY(tree->commit());
            tree = CFSGATE_TRY(tree_.write());
            pending_records = pending_bytes = 0;
        }
        CFSGATE_TRY(replay_next(*tree, payload));
        ++replayed_;
        ++pending_records;
        pending_bytes += payload.size();
        return {};
    };
    Status done = read_records(options_.directory, state_.store_id(), survey.journal,
                               tree->journal(), plan.route.upto, apply_one);
    if (done && pending_records > 0) done = tree->commit();
    if (done || done.error().code != Errno::NotFound) return done;
    return tl::unexpected(journal_gap(plan.route.after.value() + replayed_ + 1));
}

// --- Taking into use ---

Status Start::write_snapshot(const TreeReader& tree) {
    CFSGATE_TRY(state_.announce_files({snapshot_name(tree.journal())}));
    CFSGATE_TRY(write_snapshot_file(options_.directory, state_.store_id(), tree));
    return {};
}

/// The journal's next record follows what the tree has.
Status Start::begin_journal() {
    const auto view = CFSGATE_TRY(tree_.read());
    if (tree_is_ahead_) {
        // After a clean stop, tree.mdb has every change.
        const std::string record = std::to_string(view->journal().value());
        CFSGATE_TRY(post_notice(
            options_.directory,
            kind_ == StartKind::Clean
                ? history_gap_notice(record, "the journal up to record " + record + " is corrupt")
                : possible_loss_notice(view->journal())));
        CFSGATE_TRY(write_snapshot(*view));
    }
    const Status begun = write_journal_on();
    if (!begun && !journal_->failed()) return begun;
    if (!begun) {
        // The kernel drops what it could not write, and says so once; the tree has it.
        log_->error(
            "journal is unusable: {}. tree.mdb is intact, so the journal resumes after a new "
            "snapshot; check the kernel log for disk errors",
            begun.error().detail);
        CFSGATE_TRY(write_snapshot(*view));
    }
    // The snapshot reached the disk, and not all of the journal before it: what comes next must not
    // look like a part of the snapshot.
    if (!begun || view->journal() > journal_->appended()) {
        CFSGATE_TRY(journal_->go_on_after(view->journal()));
    }
    return {};
}

Status Start::write_journal_on() {
    if (!journal_is_begun_) CFSGATE_TRY(journal_->begin_writing());
    journal_is_begun_ = true;
    // The process before may have left what it has answered in the kernel's cache alone.
    return journal_->prove_end();
}

/// tree_is_placed_ stays false if the tree has been closed and could not be opened again.
Status Start::place_tree() {
    if (kind_ == StartKind::Rebuilt && !tree_is_in_memory()) {
        tree_.close();
        const std::string from = new_tree_file(options_.directory);
        if (std::rename(from.c_str(), tree_.file().c_str()) != 0) return fail_posix(errno, from);
        CFSGATE_TRY(remove_file(damaged_tree_file(options_.directory)));
        CFSGATE_TRY(tree_.open(tree_.file()));
    }
    tree_is_placed_ = true;
    return {};
}

/// A journal that has to be replaced has no open segment, which the running store relies on.
bool Start::can_serve_reads() const {
    return tree_is_placed_ && !tree_is_ahead_ && journal_->segment_count() > 0;
}

Status Start::resume(const std::function<Status()>& store_tree) {
    if (tree_is_in_memory()) CFSGATE_TRY(store_tree());
    memory_.reset();
    return take_into_use();
}

Status Start::take_into_use() {
    if (!tree_is_placed_) CFSGATE_TRY(place_tree());
    if (tree_is_in_memory()) return fail_posix(ENOSPC, tree_.file());
    // They would count as some of those that are kept. A new one takes their place soon, perhaps under the same name.
    for (; snapshots_set_aside_ < bad_snapshots_.size(); ++snapshots_set_aside_) {
        CFSGATE_TRY(set_aside(options_.directory, bad_snapshots_[snapshots_set_aside_]));
    }
    CFSGATE_TRY(begin_journal());
    // The next start tries again, and the tree does not need these segments.
    if (const Status reported = report_skipped_segments(options_.directory, state_.store_id(),
                                                        journal_->segments(), tree_is_ahead_);
        !reported) {
        log_->error("cannot report a gap in the history: {}", reported.error().detail);
    }
    CFSGATE_TRY(delete_temporary_files(options_.directory));
    drop_new_store(options_.directory);
    const JournalMark mark = journal_->mark();
    const bool continues = kind_ == StartKind::Resumed && journal_->appended() > mark.last;
    return continues ? state_.resume_use(mark) : state_.begin_use(mark);
}

std::string_view to_string(StartKind kind) {
    switch (kind) {
        case StartKind::Fresh: return "fresh";
        case StartKind::Clean: return "clean";
        case StartKind::Resumed: return "resumed";
        case StartKind::Rebuilt: return "rebuilt";
    }
    return "unknown";
}

}  // namespace cfsgate::store
