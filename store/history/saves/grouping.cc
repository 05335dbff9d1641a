// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/grouping.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>

#include "store/model/path_rules.h"
#include "store/pve/guest_progress.h"

namespace cfsgate::store {
namespace {

using MarkExtent = OperationMark::Extent;

/// Between two calls of one program. Timestamps have a resolution of one second.
constexpr std::int64_t kNextCallSeconds = 2;
/// Between two steps of Proxmox VE, and the longest pause that is not suspicious in a recursive deletion.
constexpr std::int64_t kNextStepSeconds = 30;
/// Between two pending changes of one command, which may allocate a disk.
constexpr std::int64_t kPendingSeconds = 600;
/// Between the truncation of a file and its first write, and the lifetime of a temporary file.
constexpr std::int64_t kSlowWriterSeconds = 3600;
/// Buffered output reaches a file in multiples of this size.
constexpr std::uint32_t kStdioBufferBytes = 4096;
constexpr std::uint32_t kLinuxPidMax = 1U << 22U;

std::int64_t seconds_between(const Save& one, const Save& other) {
    return std::abs(std::int64_t{other.stamp.time} - one.stamp.time);
}

bool is_blank(const std::optional<SavedEntry>& entry) {
    return entry && !entry->is_directory() && entry->size == 0;
}

bool is_marked(const Save& save) { return save.origin.mark.is_known(); }
bool is_deletion(const Save& save) { return !save.after && save.other_path.empty(); }

/// Whether it renamed a temporary file that history omits. Earlier releases stored no hints.
bool is_replacement(const Save& save) {
    if (!save.after || !save.other_path.empty()) return false;
    return save.hints.writer_pid != 0 ||
           (save.after->size > 0 && (!save.before || save.before->inode != save.after->inode));
}

/// The temporary file of a restore ends in a number that is no PID, and is the same each time. A lock
/// in the restored content belongs to no running operation. The origin cannot replace this test: a
/// shadow has none for another node's restores, or for those that earlier releases recorded.
bool is_restored(const Save& save) { return save.hints.writer_pid > kLinuxPidMax; }

bool is_in_place(const Save& save) {
    return save.after && save.other_path.empty() && !is_replacement(save);
}

/// Whether one process has made both, or nothing speaks against that.
bool may_be_one_writer(const Save& one, const Save& other) {
    const Origin& first = one.origin;
    const Origin& second = other.origin;
    if (one.stamp.node != other.stamp.node) return false;
    if ((first.door == Door::Command) != (second.door == Door::Command)) return false;
    if (is_marked(one) && is_marked(other)) return first.mark.process == second.mark.process;
    if (one.hints.writer_pid != 0 && other.hints.writer_pid != 0)
        return one.hints.writer_pid == other.hints.writer_pid;
    return first.door == Door::Unknown || second.door == Door::Unknown ||
           (first.uid == second.uid && first.login == second.login && first.host == second.host &&
            first.program == second.program);
}

/// A script can write the temporary file itself, and leave the rename to `mv`.
bool is_same_saver(const Save& one, const Save& other) {
    return one.stamp.node == other.stamp.node && is_replacement(one) && is_replacement(other) &&
           one.hints.writer_pid == other.hints.writer_pid;
}

bool are_two_requests(const OperationMark& one, const OperationMark& other) {
    return other.extent == MarkExtent::Operation && one.process == other.process &&
           one.operation != other.operation;
}

/// Proxmox VE and cfsgate replace a whole file at once.
bool is_known_complete(const Save& save) {
    return save.hints.writer_pid != 0 || save.origin.door == Door::Command;
}

/// Why the state between two saves of a file may be the middle of one way to save it; empty if it is
/// a finished one. `first` has ended the file's last finished state.
std::string_view sign_of_passing_state(const Save& first, const Save& previous, const Save& save) {
    if (is_known_complete(previous) || is_known_complete(save) || !save.after ||
        save.after->is_directory() || previous.kind == SaveKind::Transferred) {
        return {};
    }
    // A file or a guest that is moved back was not being replaced.
    const bool is_back =
        !save.before && previous.before && previous.before->inode == save.after->inode;
    const std::int64_t seconds = seconds_between(previous, save);
    if (is_back || (!save.before && parse_guest_path(save.other_path)) ||
        seconds >= kNextStepSeconds)
        return {};
    if (!save.before) return "had been missing for less than 30 s";
    if (is_blank(save.before)) return "had been empty for less than 30 s";
    if (save.kind != SaveKind::Partial || save.after->size <= save.before->size) return {};
    if (seconds <= kNextCallSeconds) return "was appended to within 2 s of its last change";
    // Only a mark shows whether the program that rewrote the file had closed it.
    const bool is_rewrite = !first.after || (first.kind == SaveKind::Whole && is_in_place(first));
    return is_rewrite && !is_marked(save) ? "was appended to soon after it was rewritten" : "";
}

/// Whether `save` is a further write through the open file that made `previous`.
bool is_next_write(const Save& previous, const Save& save) {
    if (save.kind != SaveKind::Partial || previous.kind == SaveKind::Transferred ||
        !is_in_place(previous) || !may_be_one_writer(previous, save)) {
        return false;
    }
    if (is_marked(save)) return previous.origin.mark.operation == save.origin.mark.operation;
    return previous.after->size % kStdioBufferBytes == 0 &&
           seconds_between(previous, save) <= kNextCallSeconds;
}

bool keeps_content(const DigestedSave& save) {
    return is_same_content(save.before, save.before_facts, save.after, save.after_facts);
}

class SaveGrouper {
public:
    explicit SaveGrouper(const std::vector<DigestedSave>& saves)
        : saves_(saves), leader_(saves.size()), earliest_(saves.size()) {
        std::iota(leader_.begin(), leader_.end(), 0);
    }

    std::vector<SaveGroup> run() {
        for (at_ = 0; at_ < saves_.size(); ++at_) {
            const DigestedSave& save = saves_[at_];
            earliest_[at_] = std::int64_t{save.stamp.time} - kLockLeaseSeconds;
            const auto other_half = latest_at(save.other_path);
            if (other_half && saves_[*other_half].sequence == save.sequence) join(*other_half);
            if (save.kind != SaveKind::Transferred) place(save);
            latest_[save.path] = at_;
        }
        return collect();
    }

private:
    using Writer = std::pair<NodeId, std::uint64_t>;
    struct InferredTask {
        std::size_t save = 0;
        std::size_t lock_change = 0;  ///< its last save that set or removed a lock
        bool holds_lock = false;
    };

    /// Changes of one file with only passing states between them.
    struct Run {
        std::size_t first = 0;
        std::size_t last = 0;
    };

    struct PossibleJoin {
        std::size_t earlier = 0;
        std::size_t later = 0;
        std::string_view why;
    };

    void place(const DigestedSave& save) {
        follow_mark(save);
        follow_file(save);
        follow_guest_lock(save);
        follow_inferred_task(save);
        follow_file_lock(save);
        follow_partner(save);
        follow_deleted_contents(save);
        follow_passing_state(save);
    }

    void follow_mark(const DigestedSave& save) {
        if (!is_marked(save)) return;
        const OperationMark& mark = save.origin.mark;
        join(operations_.try_emplace({save.stamp.node, mark.operation}, at_).first->second);
        reach_back_to(mark.began);
    }

    // --- One file ---

    void follow_file(const DigestedSave& save) {
        if (is_blank(save.before)) {
            reach_back_to(
                std::max<std::int64_t>(save.before->mtime, save.stamp.time - kSlowWriterSeconds));
        }
        const bool is_guest = parse_guest_path(save.path).has_value();
        if (save.before_facts.pending_lines > 0) reach_back_to(save.stamp.time - kPendingSeconds);
        const auto index = latest_at(save.path);
        const bool is_continued = index && saves_[*index].kind != SaveKind::Transferred &&
                                  (continues_write(saves_[*index], save) ||
                                   (is_guest && continues_pending(saves_[*index], save)));
        if (is_continued) join(*index);
        if (!save.before && is_in_place(save)) {
            // A file that takes the place of one that was just removed is no temporary file.
            const bool replaces = index && !is_marked(save) && !temporaries_.contains(*index) &&
                                  seconds_between(saves_[*index], save) < kNextStepSeconds;
            if (!replaces) created_[save.path] = at_;
            return;
        }
        // It may have been a temporary file, or a probe of the directory.
        const bool may_be_temporary =
            !save.after && (!save.other_path.empty() || is_blank(save.before));
        const auto created = created_.find(save.path);
        if (created == created_.end()) {
            if (may_be_temporary && save.origin.mark.extent == MarkExtent::Save)
                reach_back_to(save.stamp.time - kSlowWriterSeconds);
            return;
        }
        const bool is_own = may_be_one_writer(saves_[created->second], save);
        if (is_own && may_be_temporary &&
            seconds_between(saves_[created->second], save) <= kSlowWriterSeconds &&
            (is_marked(save) || seconds_between(saves_[*index], save) <= kNextCallSeconds)) {
            temporaries_.insert(at_);
            join(created->second);
            join(*index);
        }
        if (!is_own || !is_in_place(save)) created_.erase(created);
    }

    bool continues_write(const DigestedSave& previous, const DigestedSave& save) {
        if (!may_be_one_writer(previous, save) || !save.after) return false;
        const std::int64_t seconds = seconds_between(previous, save);
        // Over NFS, a rename deletes its open target first. Its source is older than that deletion.
        if (previous.origin.door == Door::Nfs && is_deletion(previous) &&
            save.after->inode.value() < previous.version.value()) {
            return seconds <= kNextCallSeconds;
        }
        if (!save.other_path.empty()) return false;
        if (previous.hints.makes_backup) return seconds <= kNextStepSeconds;
        if (!is_in_place(previous) || !is_in_place(save)) return false;
        if (is_marked(save))
            return is_blank(previous.after) && save.origin.mark.began <= previous.stamp.time + 1;
        if (is_blank(previous.after)) {
            if (seconds > kSlowWriterSeconds) return false;
            if (seconds > kNextCallSeconds) doubt(previous, "stayed empty for more than 2 s");
            return true;
        }
        if (save.kind != SaveKind::Partial || seconds > kNextCallSeconds) return false;
        if (previous.after->size % kStdioBufferBytes != 0)
            doubt(previous, "got several writes that may be separate commands");
        return true;
    }

    /// Proxmox VE saves a guest once for each option, under [PENDING]. It then applies what it can, and
    /// ends with one more save, even if that changes nothing.
    bool continues_pending(const DigestedSave& previous, const DigestedSave& save) {
        if (!is_same_saver(previous, save) || keeps_content(previous) ||
            are_two_requests(previous.origin.mark, save.origin.mark) || is_joined_with(previous)) {
            return false;
        }
        const std::uint32_t between = previous.after_facts.pending_lines;
        const std::int64_t seconds = seconds_between(previous, save);
        // An option can bring a line of its own, such as the unused disk that it replaces.
        const bool was_unfinished =
            previous.changes_pending &&
            (previous.changes_only_pending || between > previous.before_facts.pending_lines ||
             save.after_facts.pending_lines < between);
        if (was_unfinished && seconds <= kPendingSeconds) {
            if (seconds > kNextStepSeconds && !is_marked(save))
                doubt(previous, "had unfinished pending changes for more than 30 s");
            return true;
        }
        if (!is_marked(save) && save.hints.writer_pid != 0 && seconds <= kNextCallSeconds)
            possible_joins_.push_back(
                {index_of(previous), at_, "was saved twice by one process within 2 s"});
        return false;
    }

    /// The other beginning is the last state that was not a passing one.
    void follow_passing_state(const DigestedSave& save) {
        if (keeps_content(save)) return;
        const auto [found, is_first] = runs_.try_emplace(save.path, Run{at_, at_});
        Run& run = found->second;
        const std::string_view why =
            is_first ? "" : sign_of_passing_state(saves_[run.first], saves_[run.last], save);
        if (why.empty()) {
            run.first = at_;
        } else {
            possible_joins_.push_back({run.first, at_, why});
        }
        run.last = at_;
    }

    /// A key and its certificate are replaced one after the other, without a lock.
    void follow_partner(const DigestedSave& save) {
        if (!is_replacement(save) || parse_guest_path(save.path)) return;
        const auto partner = partner_of(save.path);
        if (!partner) return;
        const auto first = unpaired_.extract(*partner);
        if (first && is_same_saver(saves_[first.mapped()], save) &&
            seconds_between(saves_[first.mapped()], save) <= kNextStepSeconds) {
            return join(first.mapped());
        }
        unpaired_[save.path] = at_;
    }

    // --- Locks ---

    void follow_guest_lock(const DigestedSave& save) {
        const auto vmid = guest_of(save.path);
        if (!vmid) return;
        if (is_restored(save) && save.after_facts.lock != save.before_facts.lock &&
            !save.after_facts.lock.empty()) {
            guest_locks_.erase(*vmid);
            return;
        }
        const std::string_view held = save.before_facts.lock;
        const std::string_view left = save.after_facts.lock;
        const auto setter = guest_locks_.find(*vmid);
        if (setter != guest_locks_.end()) {
            if (finishes(saves_[setter->second], save)) join(setter->second);
        } else if (!held.empty() && (!is_marked(save) || pve::is_handed_over(held))) {
            reach_back_to(save.stamp.time - kEditSecondsMax);
        }
        const bool arrives = !save.before && !save.other_path.empty();
        if (!left.empty() && left != held && !arrives) guest_locks_[*vmid] = at_;
        if (!held.empty() && left.empty() && save.other_path.empty()) guest_locks_.erase(*vmid);
    }

    /// Whether `save` is part of the operation for which `setter` has locked a guest.
    static bool finishes(const DigestedSave& setter, const DigestedSave& save) {
        const std::string_view lock = setter.after_facts.lock;
        // A search reads back a day only for a save that shows the lock or has no mark.
        const bool is_sought = !is_marked(save) || !save.before_facts.lock.empty();
        if (seconds_between(setter, save) > (is_sought ? kEditSecondsMax : kLockLeaseSeconds))
            return false;
        const bool is_guest = parse_guest_path(save.path).has_value();
        // `qm unlock` on the target node ends a migration.
        if (lock == pve::kMigrateLock && is_guest && is_replacement(save) &&
            save.after_facts.lock.empty()) {
            return true;
        }
        if (setter.stamp.node != save.stamp.node) return false;
        if (is_guest && !save.after && !save.other_path.empty()) return lock == pve::kMigrateLock;
        if (is_marked(save) && is_marked(setter)) {
            // The process that reserves a guest may save it again before it starts the task.
            return pve::is_handed_over(lock) && !setter.origin.mark.is_task() &&
                   (save.origin.mark.is_task()
                        ? is_guest
                        : save.hints.writer_pid != 0 && may_be_one_writer(setter, save));
        }
        if (!is_guest) return lock == pve::kDestroyedLock && is_deletion(save);
        if (is_replacement(save)) return pve::is_handed_over(lock) || is_same_saver(setter, save);
        return !save.after && lock == pve::kDestroyedLock;
    }

    /// Only tasks and commands remove a guest's lock or keep it themselves, so all saves with their PID
    /// are one operation.
    void follow_inferred_task(const DigestedSave& save) {
        if (is_marked(save) || save.hints.writer_pid == 0 || is_restored(save)) return;
        const Writer writer{save.stamp.node, save.hints.writer_pid};
        const auto task = tasks_.find(writer);
        if (task != tasks_.end() &&
            seconds_between(saves_[task->second.lock_change], save) <= kEditSecondsMax &&
            (task->second.holds_lock ||
             seconds_between(saves_[task->second.save], save) <= kNextStepSeconds)) {
            join(std::exchange(task->second.save, at_));
        }
        const std::string_view held = save.before_facts.lock;
        const std::string_view left = save.after_facts.lock;
        if (held != left && !pve::is_handed_over(left)) tasks_[writer] = {at_, at_, !left.empty()};
    }

    /// A save under its file's lock ends what the same writer has done since it took the lock.
    void follow_file_lock(const DigestedSave& save) {
        if (save.hints.locked_at == Version() || save.origin.mark.extent == MarkExtent::Operation)
            return;
        std::size_t index = at_;
        while (index > 0 && saves_[index - 1].version > save.hints.locked_at &&
               saves_[index - 1].kind != SaveKind::Transferred) {
            const DigestedSave& earlier = saves_[--index];
            const bool is_identified =
                (is_marked(earlier) && is_marked(save)) || earlier.hints.writer_pid != 0;
            if (!may_be_one_writer(earlier, save) ||
                (!is_identified && owner_of(earlier.path) != save.path)) {
                continue;
            }
            join(index);
            if (const auto searched = searched_from_.find(index); searched != searched_from_.end())
                index = searched->second;
        }
        searched_from_[at_] = index;
    }

    /// A program deletes the contents of a directory directly before the directory.
    void follow_deleted_contents(const DigestedSave& save) {
        if (!is_deletion(save) || !save.before || !save.before->is_directory()) return;
        std::size_t index = at_;
        for (; index > 0; --index) {
            const DigestedSave& earlier = saves_[index - 1];
            if (!is_deletion(earlier) || earlier.kind == SaveKind::Transferred ||
                !is_within(earlier.path, save.path) || !may_be_one_writer(earlier, save) ||
                seconds_between(earlier, saves_[index]) > kNextStepSeconds) {
                return;
            }
            join(index - 1);
        }
    }

    // --- Bookkeeping ---

    std::optional<std::size_t> latest_at(const std::string& path) const {
        const auto found = latest_.find(path);
        return found == latest_.end() ? std::nullopt : std::optional(found->second);
    }
    std::size_t index_of(const DigestedSave& save) const {
        return static_cast<std::size_t>(&save - saves_.data());
    }
    /// The last save of the group.
    std::size_t leader_of(std::size_t index) {
        while (leader_[index] != index) index = leader_[index] = leader_[leader_[index]];
        return index;
    }
    bool is_joined_with(const DigestedSave& save) { return leader_of(index_of(save)) == at_; }
    void join(std::size_t index) { leader_[leader_of(index)] = at_; }
    void reach_back_to(std::int64_t time) { earliest_[at_] = std::min(earliest_[at_], time); }
    /// The save that is being placed may also have begun an edit of its own.
    void doubt(const DigestedSave& previous, std::string_view why) {
        doubts_.push_back({at_, {previous.path, previous.version, true, why}});
    }

    /// The state of `path` before `group`. If the group moved an older file there, it is the state
    /// after that move, because a return to the one before would delete that file.
    OtherBeginning beginning_of(const SaveGroup& group, const std::string& path,
                                std::string_view why) const {
        const DigestedSave& first = saves_[*std::ranges::find(
            group.saves, path, [this](std::size_t one) { return saves_[one].path; })];
        // An inode's number is the version that created it.
        if (!first.before && first.after && first.hints.writer_pid == 0 &&
            first.after->inode.value() < saves_[group.saves.front()].version.value()) {
            return {path, first.version, true, why};
        }
        return {path, Version(first.version.value() - 1), first.before.has_value(), why};
    }

    std::vector<SaveGroup> collect() {
        std::vector<std::size_t> numbers(saves_.size());  // of the groups, by their leaders
        std::size_t count = 0;
        for (std::size_t index = 0; index < saves_.size(); ++index) {
            if (leader_of(index) == index) numbers[index] = count++;
        }
        std::vector<SaveGroup> groups(count, SaveGroup{{}, INT64_MAX});
        for (std::size_t index = 0; index < saves_.size(); ++index) {
            SaveGroup& group = groups[numbers[leader_of(index)]];
            group.saves.push_back(index);
            group.earliest = std::min(group.earliest, earliest_[index]);
            const DigestedSave& save = saves_[index];
            if (is_marked(save) || save.kind == SaveKind::Transferred) continue;
            group.earliest_inferred =
                std::min(group.earliest_inferred, save.stamp.time - kEditSecondsMax);
        }
        for (const auto& [index, other] : doubts_)
            groups[numbers[leader_of(index)]].other_beginnings.push_back(other);
        for (const auto& [earlier, later, why] : possible_joins_) {
            if (leader_of(earlier) == leader_of(later)) continue;
            const SaveGroup& other = groups[numbers[leader_of(earlier)]];
            SaveGroup& group = groups[numbers[leader_of(later)]];
            group.other_beginnings.push_back(beginning_of(other, saves_[earlier].path, why));
            group.earliest_other = std::min(group.earliest_other, other.earliest);
            group.other_groups.push_back(numbers[leader_of(earlier)]);
        }
        return groups;
    }

    const std::vector<DigestedSave>& saves_;
    std::size_t at_ = 0;               ///< the save that is being placed
    std::vector<std::size_t> leader_;  ///< a later save of the same group, or the save itself
    std::vector<std::int64_t> earliest_;
    std::unordered_map<std::string_view, std::size_t> latest_;
    /// Files that only their creator has written so far.
    std::unordered_map<std::string_view, std::size_t> created_;
    std::set<std::size_t> temporaries_;  ///< the saves that removed temporary files
    std::unordered_map<std::string_view, Run> runs_;
    std::map<std::string, std::size_t> unpaired_;
    std::map<Writer, std::size_t> operations_;
    std::map<Writer, InferredTask> tasks_;
    std::map<std::uint32_t, std::size_t> guest_locks_;  ///< the saves that set them, by VMID
    std::unordered_map<std::size_t, std::size_t> searched_from_;
    std::vector<std::pair<std::size_t, OtherBeginning>> doubts_;
    std::vector<PossibleJoin> possible_joins_;
};

}  // namespace

std::vector<SaveGroup> group_saves(const std::vector<DigestedSave>& saves) {
    return SaveGrouper(saves).run();
}

void fold_writes(std::vector<Save>& saves) {
    if (std::ranges::count(saves, SaveKind::Partial, &Save::kind) < 2) return;
    std::vector<bool> is_folded(saves.size());
    // For each path, the last save that stays and the one after it.
    std::unordered_map<std::string, std::pair<std::size_t, std::size_t>> latest;
    for (std::size_t index = 0; index < saves.size(); ++index) {
        Save& save = saves[index];
        auto& [kept, middle] = latest.try_emplace(save.path, index, index).first->second;
        if (kept != middle && is_next_write(saves[kept], saves[middle]) &&
            is_next_write(saves[middle], save) && is_next_write(saves[kept], save)) {
            is_folded[middle] = true;
            save.before = saves[kept].after;
        } else {
            kept = middle;
        }
        middle = index;
    }
    std::vector<Save> rest;
    for (std::size_t index = 0; index < saves.size(); ++index) {
        if (!is_folded[index]) rest.push_back(std::move(saves[index]));
    }
    saves = std::move(rest);
}

std::uint32_t continuation_seconds(const std::optional<SavedEntry>& entry,
                                   const ContentFacts& facts) {
    if (!facts.lock.empty() && facts.lock != pve::kSuspendedLock) return kEditSecondsMax;
    return facts.pending_lines > 0 || is_blank(entry) ? kNextStepSeconds : 1;
}

}  // namespace cfsgate::store
