// SPDX-License-Identifier: Apache-2.0
#include "store/changeset/undo.h"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <utility>

#include "store/base/shell_operand.h"
#include "store/model/corosync_conf.h"
#include "store/model/gap.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/guest_progress.h"
#include "store/pve/ha_config.h"

namespace cfsgate::store {
namespace {

/// The types of tasks that are known to change nothing outside /etc/pve, apart from the volumes and
/// HA states that are checked for every edit.
constexpr auto kHarmlessTasks =
    std::to_array<std::string_view>({"qmconfig", "hastart", "hastop", "auth-realm-sync"});
/// The same, if the guest has no volumes.
constexpr auto kTasksOnVolumes = std::to_array<std::string_view>(
    {"qmcreate", "qmclone", "qmdestroy", "qmtemplate", "qmsnapshot", "qmdelsnapshot"});
constexpr std::size_t kAdvisedFilesMax = 5;

std::string restore_command(const std::string& path, Version version) {
    return "cfsgate restore " + shell_operand(path + "@" + std::to_string(version.value()));
}

std::string restore_command(const FileEdit& file) {
    if (file.previous_version != Version())
        return restore_command(file.earlier_path(), file.previous_version);
    return "cfsgate restore " +
           shell_operand(file.earlier_path() + "@#" + std::to_string(file.previous.value()));
}

std::string removal_command(const std::string& path) { return "cfsgate rm " + shell_operand(path); }

/// A guest's lock belongs to another operation, which may have begun or ended since.
bool holds(const PathListing& tree, const std::string& path,
           const std::optional<SavedEntry>& state) {
    const ListedEntry* const entry = entry_at(tree, path);
    if (entry == nullptr || !state) return entry == nullptr && !state;
    if (entry->inode.type != state->type) return false;
    if (state->purged) return entry->inode.version == state->version;
    if (!parse_guest_path(path)) return entry->content == state->text();
    return pve::without_guest_lock(entry->content) == pve::without_guest_lock(state->text());
}

/// Whether Proxmox VE has put a guest's pending changes into effect, as it does at a stop or start.
bool applies_pending_changes(const FileEdit& file) {
    const auto path = parse_guest_path(file.path);
    if (!path || !file.before || !file.after || file.is_in_place) return false;
    const std::string folder(guest_directory(path->type));
    const pve::Guest before{{}, folder, std::string(file.before->text())};
    const pve::Guest after{{}, folder, std::string(file.after->text())};
    const auto has_pending = [](const pve::Guest& guest) {
        return std::ranges::count(pve::parse_guest_config(guest).sections,
                                  pve::GuestSection::Kind::Pending, &pve::GuestSection::kind) > 0;
    };
    return has_pending(before) && !has_pending(after) &&
           !pve::differing_settings(before, after).empty();
}

class UndoPlanner {
public:
    UndoPlanner(const PathListing& now, const Edit& edit, const UndoSelection& selects)
        : now_(now), edit_(edit), selects_(selects), source_(now) {
        proposal_.move_guests = true;
        proposal_.restores_times = true;
        proposal_.may_revive_logins = true;
        for (const FileEdit& file : edit.files) {
            if (const auto vmid = guest_of(file.path))
                proposal_.traces[*vmid].identity = pve::Identity::Same;
        }
        if (!edit.transferred && std::ranges::all_of(edit.files, &FileEdit::is_in_place))
            proposal_.hand_edit_time = edit.first_time;
        if (std::ranges::any_of(edit.files,
                                [](const auto& file) { return !file.moved_from.empty(); }))
            proposal_.move_time = edit.time;
    }

    Result<Plan> run(const ClusterFacts& facts) {
        for (const FileEdit& file : edit_.files) CFSGATE_TRY(check_is_reversible(file));
        CFSGATE_TRY(check_boundaries());
        for (const FileEdit& file : edit_.files) CFSGATE_TRY(reverse(file));
        proposal_.named = proposal_.paths;
        Plan plan = make_plan(now_, source_, proposal_, facts);
        if (!plan.left.empty()) {
            return refuse(Errno::Invalid, plan.left.front().path + ": " + plan.left.front().why +
                                              advice_for_other_files());
        }
        if (!plan.changes_content()) {
            return refuse(Errno::Invalid,
                          "nothing would change: its files are as they were, apart from locks and "
                          "used VMIDs, which never go back");
        }
        for (const GuestChange& guest : plan.guests) check_storage_operation(guest, plan);
        check_task(plan);
        name_pending_changes(plan);
        if (std::ranges::all_of(edit_.files, [](const FileEdit& file) {
                return !file.is_in_place && classify_path(file.path) == PathClass::State;
            })) {
            plan.refuse(PlanRefusal::Check::State,
                        edit_.files.front().path +
                            " records the running system, which an undo does not change");
        }
        return plan;
    }

private:
    tl::unexpected<Error> refuse(Errno code, const std::string& why) const {
        return fail(code, "cannot undo edit " + std::to_string(edit_.version.value()) + ": " + why);
    }

    Status check_boundaries() const {
        if (edit_.is_partial) {
            return refuse(Errno::Invalid,
                          "too much was written around it to find its beginning; choose a version "
                          "from cfsgate history and restore it");
        }
        if (is_gap_origin(edit_.origin)) {
            return refuse(Errno::Invalid,
                          "it is the net result of a gap in the history, and may stand for several "
                          "edits; restore a version from before the gap, or delete a file that "
                          "had none; to list the versions: cfsgate history " +
                              shell_operand(edit_.files.front().earlier_path()));
        }
        if (edit_.transferred) {
            return refuse(
                Errno::Invalid,
                "it arrived in a state transfer, and may stand for several edits; undo it "
                "on a node that was online, or return to what this node had before: " +
                    restore_command(edit_.files.front()));
        }
        if (edit_.other_beginnings.empty() || !selects_) return {};
        const OtherBeginning& first = edit_.other_beginnings.front();
        std::string text = first.path + " " + std::string(first.why) +
                           ", so the beginning of the edit is uncertain; choose one. ";
        text += "As history shows it: cfsgate undo --edit " + std::to_string(edit_.version.value());
        for (const OtherBeginning& other : edit_.other_beginnings) {
            const auto file = std::ranges::find(edit_.files, other.path, &FileEdit::path);
            if (file != edit_.files.end() && !file->before) text += " (deletes " + other.path + ")";
        }
        for (const OtherBeginning& other : edit_.other_beginnings) {
            text += "; if it began at another save: " +
                    (other.has_file ? restore_command(other.path, other.version)
                                    : removal_command(other.path));
        }
        return refuse(Errno::Invalid, text);
    }

    Status check_is_reversible(const FileEdit& file) const {
        if (file.before && file.before->purged)
            return refuse(Errno::NotFound,
                          "the earlier content of " + file.path + " has been purged");
        if (file.path == kCorosyncConfFile && file.before && file.after &&
            config_version_of(file.before->text()) < config_version_of(file.after->text())) {
            return refuse(
                Errno::Invalid,
                "the nodes ignore a corosync.conf with a lower config_version; revert the "
                "change with cfsgate cluster edit");
        }
        const auto from = parse_guest_path(file.moved_from);
        const auto to = parse_guest_path(file.path);
        if (!from || !to || from->vmid != to->vmid || from->node == to->node) return {};
        const std::string vmid = std::to_string(to->vmid);
        const std::string resource =
            pve::ha_resource_of(vmid, content_at(now_, pve::kHaResourcesFile));
        const bool is_by_hand = file.guest_lock != pve::kMigrateLock && !edit_.transferred &&
                                (resource.empty() || edit_.origin.program == "mv" ||
                                 edit_.origin.door == Door::Command);
        if (is_by_hand) return {};
        const std::string tool = to->type == GuestType::Qemu ? "qm" : "pct";
        const std::string back = " " + std::string(from->node);
        return refuse(
            Errno::Invalid,
            "it is a migration of guest " + vmid + "; to migrate it back, run " +
                (resource.empty() ? "on " + std::string(to->node) + ": " + tool + " migrate " +
                                        vmid + back + (tool == "qm" ? " --online" : " --restart")
                                  : "ha-manager migrate " + resource + back));
    }

    Status reverse(const FileEdit& file) {
        const std::string& from = file.earlier_path();
        if (has_trait(file.path, PathTrait::OnlyGrows)) return {};
        if (!proposal_.paths.insert(file.path).second) {
            return refuse(Errno::Busy, "another edit changed " + file.path +
                                           " while it was in progress; to revert only the part "
                                           "after that, run " +
                                           restore_command(file));
        }
        const auto is_either = [&](const std::string& path) {
            return holds(now_, path, file.after) || holds(now_, path, file.before);
        };
        // A move is undone by a write and then a rename.
        const bool is_unchanged = from == file.path
                                      ? is_either(from)
                                      : now_.contains(from) != now_.contains(file.path) &&
                                            (is_either(from) || is_either(file.path));
        if (!is_unchanged) return refuse_changed(file);
        const ListedEntry* const present = entry_at(now_, file.path);
        source_.erase(file.path);
        proposal_.paths.insert(from);
        if (!file.before) return {};
        ListedEntry& entry = source_[from] = {{}, file.before->text()};
        entry.inode.number =
            present != nullptr && from != file.path ? present->inode.number : file.before->inode;
        entry.inode.type = file.before->type;
        entry.inode.mtime = file.before->mtime;
        return {};
    }

    bool is_selected(const FileEdit& file) const {
        return !selects_ || selects_(file.path) || selects_(file.earlier_path());
    }

    /// A script may have saved unrelated files in one edit.
    std::string advice_for_single_files() const {
        std::string advice;
        std::size_t advised = 0;
        for (const FileEdit& file : edit_.files) {
            if (!is_selected(file) || !holds(now_, file.path, file.after)) continue;
            advice += "; for " + file.earlier_path() + " alone: " +
                      (file.before ? restore_command(file) : removal_command(file.path));
            if (++advised == kAdvisedFilesMax) break;
        }
        return advice;
    }

    /// Unlike an undo, the restore of a directory skips a file that cannot return.
    std::string advice_for_other_files() const {
        if (edit_.files.size() == 1) return {};
        const Sequence before =
            std::ranges::min_element(edit_.files, {}, &FileEdit::previous)->previous;
        return "; to revert the other files, restore them or their directory: cfsgate restore " +
               shell_operand("PATH@#" + std::to_string(before.value()));
    }

    tl::unexpected<Error> refuse_changed(const FileEdit& file) const {
        std::string advice = "undo the later edits first";
        if (const auto guest = parse_guest_path(file.path))
            advice = "see cfsgate history --guest " + std::to_string(guest->vmid);
        if (file.before) advice += ", or overwrite them with " + restore_command(file);
        const std::string role = is_selected(file) ? "" : " is part of the same edit, and";
        return refuse(Errno::Busy, file.path + role + " has changed since; " + advice +
                                       advice_for_single_files());
    }

    /// Proxmox VE changes the storage together with these files. An editor does not.
    void check_storage_operation(const GuestChange& guest, Plan& plan) const {
        const auto file = std::ranges::find_if(edit_.files, [&](const FileEdit& one) {
            return parse_guest_path(one.path) && guest_of(one.path) == guest.vmid;
        });
        if (file == edit_.files.end() || !guest.has_volumes) return;
        if (guest.kind == GuestChange::Kind::Deleted && !is_selected(*file)) {
            plan.refuse(PlanRefusal::Check::Storage,
                        "this would also delete guest " + std::to_string(guest.vmid) +
                            ", which has disks" + advice_for_single_files());
        }
        // cfsgate changes no storage, even if it has restored a lock.
        if (edit_.origin.door == Door::Command) return;
        const bool is_operation = edit_.origin.mark.is_task() || !file->guest_lock.empty();
        const bool is_request = !file->is_in_place;
        if (!is_operation && !(is_request && guest.needs_other_storage)) return;
        const std::string name = "guest " + std::to_string(guest.vmid);
        const std::string tool =
            parse_guest_path(file->path).value().type == GuestType::Qemu ? "qm" : "pct";
        std::string why;
        if (guest.kind == GuestChange::Kind::Recreated) {
            why = "the disks of " + name + " were deleted with it; restore it from a backup";
        } else if (guest.kind == GuestChange::Kind::Deleted) {
            why = "the disks of " + name + " would stay behind; use " + tool + " destroy " +
                  std::to_string(guest.vmid);
        } else if (file->guest_lock == "rollback") {
            why = "the disks of " + name + " were rolled back too, and stay so";
        } else if (guest.needs_other_storage) {
            why = name + " had other " +
                  (guest.kind == GuestChange::Kind::Snapshots ? "snapshots" : "volumes or sizes") +
                  " before it, and undo does not change the storage; revert it with " + tool;
        } else if (edit_.is_inferred()) {
            why = "it locked " + name + " (" + file->guest_lock + ") for a task that was not " +
                  "recorded and may have changed its disks; revert the settings with " + tool;
        }
        if (!why.empty()) plan.refuse(PlanRefusal::Check::Storage, why);
    }

    void name_pending_changes(Plan& plan) const {
        for (const FileEdit& file : edit_.files) {
            if (edit_.origin.door == Door::Command || !applies_pending_changes(file)) continue;
            const std::string vmid = std::to_string(guest_of(file.path).value());
            plan.effects.push_back(
                "guest " + vmid +
                ": this undo only makes its changes pending again; to revert them, choose a "
                "version from cfsgate history --guest " +
                vmid + " and run: cfsgate restore " + shell_operand(file.path + "@VERSION"));
        }
    }

    void check_task(Plan& plan) const {
        if (!edit_.origin.mark.is_task()) return;
        const std::string type = parse_task_id(edit_.origin.mark.task).value_or(TaskId()).type;
        if (std::ranges::count(kHarmlessTasks, type) > 0 ||
            (std::ranges::count(kTasksOnVolumes, type) > 0 &&
             std::ranges::none_of(plan.guests, &GuestChange::has_volumes))) {
            return;
        }
        plan.refuse(PlanRefusal::Check::Task,
                    "the task " + type +
                        " may have changed more than /etc/pve, and undo reverses " +
                        "only files; revert it with Proxmox VE");
    }

    const PathListing& now_;
    const Edit& edit_;
    const UndoSelection& selects_;
    PathListing source_;  ///< the present tree with the edit reversed
    Proposal proposal_;
};

}  // namespace

Result<Plan> plan_undo(const PathListing& now, const Edit& edit, const UndoSelection& selects,
                       const ClusterFacts& facts) {
    return UndoPlanner(now, edit, selects).run(facts);
}

}  // namespace cfsgate::store
