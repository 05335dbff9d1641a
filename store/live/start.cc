// SPDX-License-Identifier: Apache-2.0
#include "store/live/start.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "store/files/exchange.h"
#include "store/files/file_io.h"
#include "store/files/file_sum.h"
#include "store/files/layout.h"
#include "store/files/snapshot.h"
#include "store/history/past_tree.h"

namespace cfsgate::store {
namespace {

/// One that is being rebuilt.
std::string new_tree_file(const std::string& directory) {
    return directory + "/new." + kTreeFileName;
}
std::string damaged_tree_file(const std::string& directory) {
    return directory + "/" + kDamagedTreeName;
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
    journal_ = CFSGATE_TRY(Journal::look(journal_options(), log_));
    // The state file of an earlier version does not say that there was one.
    if (journal_->segment_count() == 0 && CFSGATE_TRY(store_files(options_.directory)).size() > 1) {
        return fail(Errno::Corrupt, options_.directory + ": the journal is missing");
    }
    return rebuild_tree();
}

/// Opens tree.mdb as the last process left it. If that is damaged or cannot be read, it is to be rebuilt.
Status Start::trust_tree() {
    const std::string& file = tree_.file();
    struct stat info {};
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
    journal.announce = [&state = state_](const JournalMark& mark) {
        return state.note_segment(mark);
    };
    return journal;
}

/// After a kill the tree lacks the last moments. Of a damaged journal it gets what comes before the damage, and not
/// more than `upto`. Returns the last record that it has then.
Result<Sequence> Start::replay_what_is_readable(Sequence from, Sequence upto) {
    const auto journal = CFSGATE_TRY(JournalReader::open(options_.directory, state_.store_id()));
    auto replay =
        CFSGATE_TRY(Replay::begin([this] { return tree_.write(); }, Replay::Commits::Once));
    Sequence at = from;
    const Status read =
        journal.read(from, upto, [&](Sequence sequence, std::string_view payload) -> Status {
            CFSGATE_TRY(replay.add(sequence, payload));
            at = sequence;
            return {};
        });
    if (!read && read.error().code != Errno::Corrupt && read.error().code != Errno::NotFound) {
        return tl::unexpected(read.error());
    }
    if (replay.refused()) return at > from ? replay_what_is_readable(from, at) : from;
    CFSGATE_TRY(replay.finish());
    return at;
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
    Sequence at = CFSGATE_TRY(tree_.read())->journal();
    JournalOptions options = journal_options();
    options.known.last = std::max(options.known.last, at);
    auto journal = Journal::look(options, log_);
    if (!journal && can_do_without(journal.error())) {
        if (kind_ != StartKind::Clean)
            at = CFSGATE_TRY(replay_what_is_readable(at, Sequence(UINT64_MAX)));
        log_->error(
            "journal is corrupt: {}; tree.mdb is intact, so the journal resumes at record {}. The "
            "history has a gap, and the corrupt file is kept{}",
            journal.error().detail, at.value(),
            kind_ == StartKind::Clean ? ""
                                      : "; the last changes before the daemon exited may be lost: "
                                        "compare with another node");
        tree_is_ahead_ = true;
        journal = Journal::look_behind(std::move(options), at, log_);
    }
    journal_ = CFSGATE_TRY(std::move(journal));
    CFSGATE_TRY(replay(Replay::Commits::Once));
    return tree_.learn();
}

/// The newest good snapshot, or the empty tree, in an environment without one.
Status Start::load_base(const std::vector<std::string>& snapshots) {
    const StoreIds ids = state_.source().ids;
    const auto begin_tree = [&]() -> Result<std::unique_ptr<TreeWriter>> {
        return TreeWriter::make_new(CFSGATE_TRY(lmdb::Transaction::write(tree_.environment())), ids,
                                    TreeHead{});
    };
    for (const std::string& name : snapshots) {
        auto tree = CFSGATE_TRY(begin_tree());
        Status added;
        const auto header = read_snapshot_file(options_.directory + "/" + name,
                                               [&](const Inode& inode, std::string_view content) {
                                                   return added = tree->add(inode, content);
                                               });
        if (header && header->store_id == ids.store) {
            tree->set_head(header->head);
            CFSGATE_TRY(tree->set_all_names_versions(header->head.version));
            tree->set_journal(header->journal);
            return tree->commit();
        }
        // The new tree cannot be written, and nothing is said of the snapshot.
        const bool cannot_write = !added && (added.error().code == Errno::NoSpace ||
                                             added.error().code == Errno::InputOutput);
        if (cannot_write) return added;
        log_->error("cannot load snapshot: {}; trying an older snapshot",
                    header ? name + ": belongs to another store" : header.error().detail);
        if (header || is_damage(header.error())) bad_snapshots_.push_back(name);
    }
    // With records, their versions tell whether they begin with an empty tree.
    if (!snapshots.empty() && journal_->appended() == Sequence()) {
        return fail(Errno::Corrupt,
                    options_.directory + ": no readable snapshot, and the journal is empty");
    }
    if (!state_.source().from_empty) {
        return fail(Errno::Corrupt, options_.directory +
                                        ": cannot rebuild tree.mdb without a readable snapshot; "
                                        "restore the directory from a backup");
    }
    return CFSGATE_TRY(begin_tree())->commit();
}

/// From nothing but snapshot and journal.
Status Start::make_tree(const std::string& file) {
    bad_snapshots_.clear();
    CFSGATE_TRY(tree_.open(file, true));
    CFSGATE_TRY(load_base(CFSGATE_TRY(snapshot_files(options_.directory))));
    CFSGATE_TRY(replay(Replay::Commits::Often));
    return tree_.learn();
}

/// Beside the old file, which stays until the new one is whole. Where there is no room for both, the old
/// one makes room, once it is certain that the tree can be had without it.
Status Start::rebuild_tree() {
    const std::string file = new_tree_file(options_.directory);
    CFSGATE_TRY(remove_file(file));
    const Status made = make_tree(file);
    if (made || made.error().code != Errno::NoSpace) return made;
    tree_.close();
    CFSGATE_TRY(remove_file(file));
    {
        const UniqueFd memory(::memfd_create("cfsgate", MFD_CLOEXEC));
        if (!memory.valid()) return made;
        if (!make_tree("/proc/self/fd/" + std::to_string(memory.get()))) return made;
        tree_.close();
    }
    CFSGATE_TRY(remove_file(tree_.file()));
    CFSGATE_TRY(remove_file(damaged_tree_file(options_.directory)));
    return make_tree(file);
}

/// Applies the records that the tree lacks.
Status Start::replay(Replay::Commits commits) {
    auto replay = CFSGATE_TRY(
        Replay::begin([this] { return tree_.write(); }, commits, options_.map_bytes / 64));
    Sequence at = replay.tree().journal();
    CFSGATE_TRY(journal_->read(at, [&](Sequence sequence, std::string_view payload) -> Status {
        const auto done = replay.add(sequence, payload);
        if (!done && done.error().code == Errno::NotFound) {
            return fail(Errno::Corrupt, done.error().detail);
        }
        if (!done) return tl::unexpected(done.error());
        at = sequence;
        return {};
    }));
    if (at < journal_->appended()) {
        return fail(Errno::Corrupt, "journal record " + std::to_string(at.value() + 1) +
                                        " is corrupt, and newer records follow it");
    }
    CFSGATE_TRY(replay.finish());
    replayed_ = replay.count();
    return {};
}

// --- Taking into use ---

/// The journal's next record follows what the tree has.
Status Start::begin_journal() {
    const auto view = CFSGATE_TRY(tree_.read());
    if (tree_is_ahead_) {
        CFSGATE_TRY(write_snapshot_file(options_.directory, state_.store_id(), *view));
    }
    const Status begun = write_journal_on();
    if (!begun && !journal_->failed()) return begun;
    if (!begun) {
        // The kernel drops what it could not write, and says so once; the tree has it.
        log_->error(
            "journal is unusable: {}. tree.mdb is intact, so the journal resumes after a new "
            "snapshot; check the kernel log for disk errors",
            begun.error().detail);
        CFSGATE_TRY(write_snapshot_file(options_.directory, state_.store_id(), *view));
    }
    // The snapshot reached the disk, and not all of the journal before it: what comes next must not
    // look like a part of the snapshot.
    if (!begun || view->journal() > journal_->appended()) {
        CFSGATE_TRY(journal_->go_on_after(view->journal()));
    }
    return {};
}

Status Start::write_journal_on() {
    CFSGATE_TRY(journal_->begin_writing());
    // The process before may have left what it has answered in the kernel's cache alone.
    return journal_->prove_end();
}

Status Start::take_into_use() {
    if (kind_ == StartKind::Rebuilt) {
        tree_.close();
        const std::string from = new_tree_file(options_.directory);
        if (std::rename(from.c_str(), tree_.file().c_str()) != 0) return fail_posix(errno, from);
        CFSGATE_TRY(remove_file(damaged_tree_file(options_.directory)));
        CFSGATE_TRY(tree_.open(tree_.file()));
    }
    // They would count as some of those that are kept. A new one takes their place soon, perhaps under the same name.
    for (const std::string& name : bad_snapshots_) {
        CFSGATE_TRY(set_aside(options_.directory, name));
    }
    CFSGATE_TRY(begin_journal());
    CFSGATE_TRY(remove_leftovers(options_.directory));
    drop_new_store(options_.directory);
    return state_.begin_use(journal_->mark());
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
