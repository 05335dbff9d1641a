// SPDX-License-Identifier: Apache-2.0
#include "store/history/restore_plan.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>

#include "store/history/saves/save.h"
#include "store/model/cluster_id.h"
#include "store/model/corosync_conf.h"
#include "store/model/path.h"
#include "store/tree/scan.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kLockDirectory = "priv/lock";

/// "" for what lies in the root.
std::string parent_of(const std::string& path) {
    const auto directory = split_path(path).directory;
    return directory == "." ? std::string() : normalized_path(directory);
}

/// A guest and where it is configured.
struct GuestPlace {
    std::string path;
    std::string node;
    GuestType type = GuestType::Qemu;
};
using Guests = std::map<std::uint32_t, GuestPlace>;

/// As the guest registry has them: the first configuration of a VMID counts.
Result<Guests> guests_of(const ReadView& view) {
    Guests guests;
    for (const auto& found : CFSGATE_TRY(find_guests(view))) {
        const std::string file = std::to_string(found.vmid) + ".conf";
        const std::string path =
            "nodes/" + found.node + "/" + std::string(guest_directory(found.type)) + "/" + file;
        guests.try_emplace(found.vmid, GuestPlace{path, found.node, found.type});
    }
    return guests;
}

std::string describe(std::uint32_t vmid, const GuestPlace& guest) {
    const char* const kind = guest.type == GuestType::Qemu ? "virtual machine " : "container ";
    return kind + std::to_string(vmid) + " is on node " + guest.node;
}

/// Plans in two steps. First it decides on the tree to arrive at (`wanted_`): that of then, changed
/// by everything that has to stay as it is now. An entry that stays is in `wanted_` with all
/// directories above it, so nothing can be planned that would need its place. Then it looks for the
/// way from the present tree (`now_`) to that one, and keeps `now_` as each operation leaves it.
class Planner {
public:
    Planner(const ReadView& now, const ReadView& then, const RestoreRequest& request)
        : now_view_(now),
          then_view_(then),
          request_(request),
          path_(normalized_path(request.path)) {}

    Result<RestorePlan> run() {
        if (is_below_lock_directory(path_)) {
            return fail(Errno::Invalid, path_ + ": locks are not restored");
        }
        now_ = CFSGATE_TRY(collect(now_view_));
        for (auto& [path, inode] : CFSGATE_TRY(collect(then_view_))) {
            wanted_.emplace(path, Wanted{inode, false});
        }
        const bool was_there = path_.empty() || !wanted_.empty();
        find_files();
        CFSGATE_TRY(place_guests());
        if (!was_there && wanted_.empty() && !request_.removes_absent) {
            return fail(Errno::NotFound, path_ + ": did not exist at that time");
        }
        CFSGATE_TRY(keep_requested());
        keep_purged();
        keep_locks();
        settle_guest_moves();
        CFSGATE_TRY(leave_corosync_conf());

        CFSGATE_TRY(make_way());
        make_directories(false);
        CFSGATE_TRY(move_guests());
        move_files();
        remove_entries();
        make_directories(true);
        CFSGATE_TRY(fill_files());
        set_times();
        return std::move(plan_);
    }

private:
    /// Ordered by path: a directory comes before what is in it.
    using Subtree = std::map<std::string, Inode>;
    struct Wanted {
        Inode inode;         ///< as it was then, or as it is now where it stays
        bool stays = false;  ///< no operation touches it
    };
    struct GuestMove {
        std::string from;
        std::string to;
    };

    void add(Operation operation) { plan_.operations.push_back(std::move(operation)); }
    void leave(std::string path, std::string why) {
        plan_.left.push_back({std::move(path), std::move(why)});
    }
    bool is_inside(const std::string& path) const { return is_within(path, path_); }

    // --- What the trees have ---

    /// Every entry of the restored part, but not the root, what is in the lock directory, and in the
    /// whole tree corosync.conf and cluster-id.
    Result<Subtree> collect(const ReadView& view) const {
        Subtree found;
        const auto top = view.resolve(path_);
        if (!top && top.error().code == Errno::NotFound) return found;
        if (!top) return tl::unexpected(top.error());
        std::vector<std::pair<std::string, InodeNumber>> waiting{{path_, *top}};
        if (!path_.empty()) found.emplace(path_, CFSGATE_TRY(view.inode(waiting[0].second)));
        while (!waiting.empty()) {
            const std::string directory = std::move(waiting.back().first);
            const InodeNumber number = waiting.back().second;
            waiting.pop_back();
            if (directory == kLockDirectory) continue;
            if (!CFSGATE_TRY(view.inode(number)).is_directory()) continue;
            CFSGATE_TRY(view.headers(number, kRootInode, [&](const Inode& inode) {
                std::string path = join_path(directory, inode.name);
                if (path_.empty() && (path == kCorosyncConfFile || path == kClusterIdFile))
                    return true;
                if (inode.is_directory()) waiting.emplace_back(path, inode.number);
                found.emplace(std::move(path), inode);
                return true;
            }));
        }
        return found;
    }

    /// Takes an entry out of the present tree, as an operation has done that was just planned.
    Inode take_out(const std::string& path) {
        const auto found = now_.find(path);
        Inode inode = std::move(found->second);
        now_.erase(found);
        files_now_.erase(inode.number);
        return inode;
    }

    void find_files() {
        for (const auto& [path, inode] : now_) {
            if (!inode.is_directory()) files_now_.emplace(inode.number, path);
        }
    }

    // --- What stays ---

    /// Above `path`, which is there now, all directories stay, and nothing is wanted below it.
    void make_place_for_file(const std::string& path) {
        const std::string below = path + "/";
        for (auto entry = wanted_.lower_bound(below);
             entry != wanted_.end() && entry->first.starts_with(below);) {
            leave(entry->first, "a parent directory is now a file that is being kept");
            entry = wanted_.erase(entry);
        }
        make_directories_stay_above(path);
    }

    void make_directories_stay_above(const std::string& path) {
        for (std::string above = parent_of(path); now_.contains(above); above = parent_of(above)) {
            const auto [place, added] = wanted_.try_emplace(above, Wanted{now_.at(above), true});
            if (added || place->second.inode.is_directory()) continue;
            leave(above, "the path is now a directory containing entries that are being kept");
            place->second = Wanted{now_.at(above), true};
        }
    }

    /// The entry that is at `path` now stays there as it is, with all below it.
    void keep(const std::string& path) {
        const auto found = now_.find(path);
        if (found == now_.end()) return;
        if (found->second.is_directory()) {
            make_directories_stay_above(path);
        } else {
            make_place_for_file(path);
        }
        wanted_.insert_or_assign(path, Wanted{found->second, true});
        const std::string below = path + "/";
        for (auto entry = now_.lower_bound(below);
             entry != now_.end() && entry->first.starts_with(below); ++entry) {
            wanted_.insert_or_assign(entry->first, Wanted{entry->second, true});
        }
    }

    Status keep_requested() {
        if (!request_.leave_alone) return {};
        std::map<std::string, bool> is_file;
        for (const auto& [path, wanted] : wanted_) is_file[path] = !wanted.inode.is_directory();
        for (const auto& [path, inode] : now_)
            is_file[path] = is_file[path] || !inode.is_directory();
        is_file.erase(path_);
        std::vector<std::string> kept;
        for (const auto& [path, file] : is_file) {
            const auto why = CFSGATE_TRY(request_.leave_alone(path, file));
            if (!why) continue;
            if (!why->empty()) leave(path, *why);
            // What was below a directory that stays away cannot come back either.
            const auto below = wanted_.lower_bound(path + "/");
            wanted_.erase(below, wanted_.lower_bound(path + "0"));
            wanted_.erase(path);
            kept.push_back(path);
        }
        for (const std::string& path : kept) keep(path);
        return {};
    }

    /// Content that is not known any more cannot come back, so what is at its path now stays, and so
    /// does the file itself where it has been moved to.
    void keep_purged() {
        if (!request_.is_purged) return;
        std::vector<std::pair<std::string, InodeNumber>> purged;
        for (const auto& [path, wanted] : wanted_) {
            if (wanted.stays || wanted.inode.is_directory()) continue;
            if (request_.is_purged(wanted.inode)) purged.emplace_back(path, wanted.inode.number);
        }
        for (const auto& [path, inode] : purged) {
            leave(path, "the content of this version has been purged");
            wanted_.erase(path);
        }
        for (const auto& [path, inode] : purged) {
            keep(path);
            const auto moved = files_now_.find(inode);
            if (moved != files_now_.end()) keep(moved->second);
        }
    }

    void keep_locks() {
        const auto found = now_.find(std::string(kLockDirectory));
        if (found != now_.end() && found->second.is_directory()) keep(found->first);
    }

    /// Files cannot undo who belongs to the cluster.
    Status leave_corosync_conf() {
        if (!path_.empty()) return {};
        const auto text = [](const ReadView& view) -> Result<std::optional<std::string>> {
            const auto number = view.lookup(kRootInode, kCorosyncConfFile);
            if (!number && number.error().code == Errno::NotFound) {
                return std::optional<std::string>();
            }
            const Inode inode = CFSGATE_TRY(view.inode(CFSGATE_TRY(Result<InodeNumber>(number))));
            return std::optional<std::string>(CFSGATE_TRY(view.content(inode)));
        };
        if (CFSGATE_TRY(text(now_view_)) == CFSGATE_TRY(text(then_view_))) return {};
        leave(std::string(kCorosyncConfFile), "restore it explicitly by name");
        return {};
    }

    // --- Guests ---

    /// A VMID exists once in the whole tree, and its configuration lies where the guest runs. So a
    /// guest that was elsewhere then is not looked for at its old path: its configuration becomes
    /// what it was where it is now, or goes back if the request says so.
    Status place_guests() {
        const Guests then = CFSGATE_TRY(guests_of(then_view_));
        Guests now = CFSGATE_TRY(guests_of(now_view_));
        for (const auto& [vmid, was] : then) {
            const auto found = now.find(vmid);
            if (found == now.end() || found->second.path == was.path) continue;
            GuestPlace& is = found->second;
            if (!is_inside(was.path) && !is_inside(is.path)) continue;
            if (request_.move_guests) {
                CFSGATE_TRY(move_guest(vmid, was, is));
            } else {
                CFSGATE_TRY(leave_guest(vmid, was, is));
            }
        }
        leave_second_configurations(now);
        return {};
    }

    Status leave_guest(std::uint32_t vmid, const GuestPlace& was, const GuestPlace& is) {
        const bool other_guest = was.type != is.type;
        leave(was.path, describe(vmid, is) + " now and is left there; --move-guests " +
                            (other_guest ? "replaces it with the earlier guest" : "moves it back"));
        wanted_.erase(was.path);
        if (!is_inside(is.path)) return {};
        if (other_guest) {
            keep(is.path);
            return {};
        }
        make_place_for_file(is.path);
        const auto number = CFSGATE_TRY(then_view_.resolve(was.path));
        wanted_.insert_or_assign(is.path, Wanted{CFSGATE_TRY(then_view_.inode(number)), false});
        return {};
    }

    Status move_guest(std::uint32_t vmid, const GuestPlace& was, GuestPlace& is) {
        if (is_inside(was.path)) {
            guest_moves_.push_back({is.path, was.path});
            is.path = was.path;
            return {};
        }
        // Out of the restored part, which it must not be removed with.
        const auto directory = now_view_.resolve(parent_of(was.path));
        const bool possible = directory && !now_view_.resolve(was.path) &&
                              CFSGATE_TRY(now_view_.inode(*directory)).is_directory();
        if (!possible) {
            leave(is.path, describe(vmid, is) + " now, and " + parent_of(was.path) +
                               ", its former directory, does not exist");
            keep(is.path);
            return {};
        }
        add(Rename{is.path, was.path});
        take_out(is.path);
        is.path = was.path;
        return {};
    }

    /// A guest whose old place is not wanted after all would be removed from its present one.
    void settle_guest_moves() {
        std::erase_if(guest_moves_, [this](const GuestMove& move) {
            const auto place = wanted_.find(move.to);
            if (place != wanted_.end() && !place->second.stays) return false;
            keep(move.from);
            return true;
        });
    }

    /// Trees that others have made may hold a VMID twice, and the second one cannot be written.
    void leave_second_configurations(Guests places) {
        std::erase_if(places, [&](const auto& guest) {
            return is_inside(guest.second.path) && !wanted_.contains(guest.second.path);
        });
        std::vector<std::string> second;
        for (const auto& [path, wanted] : wanted_) {
            const auto guest = parse_guest_path(path);
            if (!guest || wanted.inode.is_directory()) continue;
            if (places.try_emplace(guest->vmid, GuestPlace{path, "", guest->type})
                    .first->second.path != path) {
                second.push_back(path);
            }
        }
        for (const std::string& path : second) {
            leave(path, "its VMID is in use by another configuration file");
            wanted_.erase(path);
            keep(path);
        }
    }

    // --- The way there ---

    /// Directories above the restored part that are not there any more.
    Status make_way() {
        if (wanted_.empty()) return {};
        const std::string directory = parent_of(path_);
        std::string above;
        for (const std::string_view component : path_components(directory)) {
            above = join_path(above, component);
            const auto number = now_view_.resolve(above);
            if (number) {
                if (CFSGATE_TRY(now_view_.inode(*number)).is_directory()) continue;
                return fail(Errno::NotDirectory, above + ": was a directory but is now a file");
            }
            if (number.error().code != Errno::NotFound) return tl::unexpected(number.error());
            const Inode was = CFSGATE_TRY(then_view_.inode(CFSGATE_TRY(then_view_.resolve(above))));
            add(MakeDirectory{above});
            add(SetMtime{above, was.mtime});
        }
        return {};
    }

    bool is_there(const std::string& path) const { return now_.contains(path); }
    /// Above the restored part make_way() has seen to it.
    bool is_directory_now(const std::string& path) const {
        if (path.empty() || !is_inside(path)) return true;
        const auto found = now_.find(path);
        return found != now_.end() && found->second.is_directory();
    }

    /// At first only where nothing is in the way, since files may move into them.
    void make_directories(bool way_is_free) {
        for (const auto& [path, wanted] : wanted_) {
            if (!wanted.inode.is_directory() || is_there(path)) continue;
            if (!way_is_free && !is_directory_now(parent_of(path))) continue;
            add(MakeDirectory{path});
            Inode made = wanted.inode;
            made.number = InodeNumber(UINT64_MAX);
            made.mtime = 0;
            changed_.insert(path);
            now_.emplace(path, made);
        }
    }

    /// By a rename, so that the VMID is never free meanwhile. Where something is in the way, the
    /// configuration is removed and made anew.
    Status move_guests() {
        for (const GuestMove& move : guest_moves_) {
            const bool here = is_there(move.from);
            if (!is_there(move.to) && is_directory_now(parent_of(move.to))) {
                add(Rename{move.from, move.to});
                const InodeNumber number = CFSGATE_TRY(now_view_.resolve(move.from));
                now_.emplace(move.to,
                             here ? take_out(move.from) : CFSGATE_TRY(now_view_.inode(number)));
                changed_.insert(move.to);
            } else if (!here) {
                add(Delete{move.from});
            }  // else: remove_entries() removes it
        }
        return {};
    }

    /// A file that is now under another name, where its own one is free.
    void move_files() {
        for (const auto& [path, wanted] : wanted_) {
            const InodeNumber number = wanted.inode.number;
            if (wanted.inode.is_directory() || is_there(path) ||
                !is_directory_now(parent_of(path))) {
                continue;
            }
            const auto found = files_now_.find(number);
            if (found == files_now_.end()) continue;
            const std::string from = found->second;
            const auto at_source = wanted_.find(from);
            if (at_source != wanted_.end() && at_source->second.inode.number == number) continue;
            add(Rename{from, path});
            now_.emplace(path, take_out(from));
            changed_.insert(path);
        }
    }

    /// Removes entries that are not wanted, or are of another kind; deepest first.
    void remove_entries() {
        std::vector<std::string> gone;
        for (auto entry = now_.rbegin(); entry != now_.rend(); ++entry) {
            const auto wanted = wanted_.find(entry->first);
            const bool stays =
                wanted != wanted_.end() && wanted->second.inode.type == entry->second.type;
            if (!stays) gone.push_back(entry->first);
        }
        for (const std::string& path : gone) {
            add(Delete{path});
            take_out(path);
        }
    }

    Status fill_files() {
        for (const auto& [path, wanted] : wanted_) {
            if (wanted.stays || wanted.inode.is_directory()) continue;
            const Inode& was = wanted.inode;
            const std::string_view content = CFSGATE_TRY(then_view_.content(was));
            const auto is = now_.find(path);
            if (is == now_.end()) {
                add(CreateFile{path});
                if (!content.empty()) add(WriteFile{path, std::string(content), 0, true});
            } else if (CFSGATE_TRY(now_view_.content(is->second)) != content) {
                add(WriteFile{path, std::string(content), 0, true});
            } else if (!changed_.contains(path)) {
                if (is->second.mtime != was.mtime) add(SetMtime{path, was.mtime});
                continue;
            }
            add(SetMtime{path, was.mtime});
        }
        return {};
    }

    /// Sets the times of directories, after all changes inside them.
    void set_times() {
        for (const auto& [path, wanted] : wanted_) {
            if (wanted.stays || !wanted.inode.is_directory()) continue;
            if (changed_.contains(path) || now_.at(path).mtime != wanted.inode.mtime) {
                add(SetMtime{path, wanted.inode.mtime});
            }
        }
    }

    const ReadView& now_view_;
    const ReadView& then_view_;
    const RestoreRequest& request_;
    std::string path_;
    Subtree now_;
    std::map<std::string, Wanted> wanted_;
    std::unordered_map<InodeNumber, std::string> files_now_;
    std::vector<GuestMove> guest_moves_;
    std::set<std::string> changed_;  ///< made or moved by the plan: their times are to be set
    RestorePlan plan_;
};

struct Text {
    OperationText operator()(const CreateFile& op) const { return {"create", op.path, ""}; }
    OperationText operator()(const WriteFile& op) const {
        return {"write", op.path, std::to_string(op.data.size()) + " bytes"};
    }
    OperationText operator()(const MakeDirectory& op) const { return {"mkdir", op.path, ""}; }
    OperationText operator()(const Delete& op) const { return {"delete", op.path, ""}; }
    OperationText operator()(const Rename& op) const {
        return {"rename", op.path, "to " + op.target};
    }
    OperationText operator()(const SetMtime& op) const {
        return {"mtime", op.path, std::to_string(op.mtime)};
    }
    OperationText operator()(const Unlock& op) const { return {"unlock", op.path, ""}; }
};

}  // namespace

Result<RestorePlan> plan_restore(const ReadView& now, const ReadView& then,
                                 const RestoreRequest& request) {
    return Planner(now, then, request).run();
}

OperationText describe(const Operation& operation) { return std::visit(Text{}, operation); }

}  // namespace cfsgate::store
