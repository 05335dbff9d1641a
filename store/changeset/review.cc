// SPDX-License-Identifier: Apache-2.0
// Decides which of the proposed paths change.
#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "store/changeset/change_set.h"
#include "store/changeset/diff.h"
#include "store/model/corosync_conf.h"
#include "store/model/limits.h"
#include "store/model/name.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/firewall.h"
#include "store/pve/guest_progress.h"
#include "store/pve/references.h"
#include "store/pve/second_factors.h"
#include "store/pve/section_config.h"
#include "store/pve/storage_config.h"
#include "store/pve/text.h"
#include "store/pve/used_guest_ids.h"
#include "store/pve/user_config.h"

namespace cfsgate::store {
namespace {

/// "" for what lies in the root.
std::string directory_above(const std::string& path) {
    return normalized_path(split_path(path).directory);
}

bool is_listed_file(const ListedEntry* entry) { return entry != nullptr && !entry->is_directory(); }
bool is_listed_directory(const ListedEntry* entry) {
    return entry != nullptr && entry->is_directory();
}

std::set<std::string> members_of(const PathListing& now, const ClusterFacts& facts) {
    std::set<std::string> names{facts.node};
    const auto conf = parse_corosync_conf(content_at(now, kCorosyncConfFile));
    if (!conf) return names;
    for (const ConfSection& node : conf->section("nodelist").sections)
        names.insert(node.value("name", node.value("ring0_addr")));
    return names;
}

bool has_guest_settings(const GuestPath& path, std::string_view text) {
    const pve::Guest guest{{}, std::string(guest_directory(path.type)), std::string(text)};
    return std::ranges::any_of(pve::parse_guest_config(guest).sections,
                               [](const auto& section) { return !section.settings.empty(); });
}

class Reviewer {
public:
    Reviewer(ChangeSet& changes, Plan& plan) : changes_(changes), plan_(plan) {}

    void run() {
        for (const std::string& path : proposal_.paths) propose(path, entry_at(source_, path));
        if (!proposal_.is_verbatim) {
            place_guests();
            for (const std::string& path : changed_paths()) protect(path);
            if (proposal_.may_extend) add_companions();
            for (const std::string& path : changed_paths()) adjust_content(path);
            if (proposal_.is_unattended) keep_used_storages();
            if (proposal_.is_unattended) forget_vanished_guests();
        }
        // Leaving one path alone can make the change of another impossible.
        for (std::size_t known = SIZE_MAX; known != left_.size();) {
            known = left_.size();
            for (const std::string& path : changed_paths()) check_surroundings(path);
            check_guests();
        }
        if (!proposal_.is_verbatim) keep_second_factors();
        add_parents();
        if (proposal_.restores_times) add_times();
        for (const auto& [path, why] : left_) {
            if (!why.empty()) plan_.left.push_back({path, why});
        }
    }

private:
    void propose(const std::string& path, const ListedEntry* entry) {
        changes_.targets.erase(path);
        if (is_same_entry(entry_at(now_, path), entry)) return;
        changes_.targets[path] = entry == nullptr ? std::nullopt : std::optional(*entry);
    }
    /// Without a reason, it is not listed.
    void leave(const std::string& path, std::string why) {
        if (changes_.targets.erase(path) > 0) left_[path] = std::move(why);
    }
    bool is_changed(const std::string& path) const { return changes_.targets.contains(path); }
    bool is_named(const std::string& path) const { return named_.contains(path); }
    bool differs(const std::string& path) const {
        return !is_same_entry(entry_at(now_, path), entry_at(source_, path));
    }
    /// Deepest first.
    std::vector<std::string> changed_paths() const {
        const auto paths = changes_.targets | std::views::keys | std::views::reverse;
        return {paths.begin(), paths.end()};
    }

    /// A configuration must lie on the node where its guest runs, so a guest that was elsewhere gets
    /// its earlier configuration where it is now.
    void place_guests() {
        for (const auto& [vmid, was] : guests_then_) {
            const auto found = guests_now_.find(vmid);
            if (found == guests_now_.end()) place_deleted_guest(vmid, was);
            if (found == guests_now_.end() || found->second == was) continue;
            const std::string& is = found->second;
            if (!proposal_.may_extend || (!is_changed(was) && !is_changed(is))) continue;
            const GuestPath place = parse_guest_path(is).value();
            const bool is_same_type = place.type == parse_guest_path(was).value().type;
            const std::string where =
                (place.type == GuestType::Qemu ? "virtual machine " : "container ") +
                std::to_string(vmid) + " is on node " + std::string(place.node) + " now";
            if (proposal_.move_guests) {
                move_guest(was, is, where);
            } else if (is_same_type && (is_changed(is) || is_named(was))) {
                if (is_named(was)) named_.insert(is);
                leave(was, "");
                propose(is, entry_at(source_, was));
                plan_.effects.push_back(where + " and stays there; --move-guests moves it back");
            } else {
                const std::string why =
                    where + " and is left there; --move-guests " +
                    (is_same_type ? "moves it back" : "replaces it with the earlier guest");
                leave(is, is_changed(was) ? "" : why);
                leave(was, why);
            }
        }
    }

    void place_deleted_guest(std::uint32_t vmid, const std::string& was) {
        const std::string node = facts_.stray_guests.contains(vmid)
                                     ? facts_.stray_guests.at(vmid)
                                     : proposal_.trace_of(vmid).last_node;
        if (!proposal_.may_extend || proposal_.move_guests || !is_changed(was) || node.empty())
            return;
        const auto names = path_components(was);
        const std::string directory = "nodes/" + node + "/" + std::string(names[2]);
        const std::string path = directory + "/" + std::string(names[3]);
        if (path == was || !is_listed_directory(changes_.after(directory))) return;
        if (is_named(was)) named_.insert(path);
        changes_.targets.erase(was);
        propose(path, entry_at(source_, was));
        plan_.effects.push_back("guest " + std::to_string(vmid) + " was last on node " + node +
                                " and comes back there; --move-guests puts it on " +
                                std::string(names[1]));
    }

    void move_guest(const std::string& was, const std::string& is, const std::string& where) {
        if (!is_changed(was) && !is_listed_directory(entry_at(now_, directory_above(was)))) {
            return leave(is, where + ", and " + directory_above(was) +
                                 ", its former directory, does not exist");
        }
        if (now_.contains(was) && !is_changed(was)) return leave(is, was + " is in its way");
        propose(was, entry_at(source_, was));
        if (!is_changed(is)) propose(is, nullptr);
    }

    void protect(const std::string& path) {
        const ListedEntry* const is = entry_at(now_, path);
        const ListedEntry* const wanted = changes_.after(path);
        const PathClass kind = classify_path(path);
        if (is_below_lock_directory(path) || has_trait(path, PathTrait::Fixed))
            return leave(path, "");
        if (is_listed_directory(is) && has_trait(path, PathTrait::Lasting) &&
            (path == kLockDirectory || members_.contains(std::string(path_components(path)[1])))) {
            return leave(path, "");
        }
        if (wanted != nullptr && wanted->is_purged) return leave_purged(path, *wanted);
        if (is_named(path)) return;
        if (original_name(split_path(path).name) || path.starts_with(kTrialNoticePrefix))
            return leave(path, "");
        if (kind == PathClass::Runtime) return leave(path, "runtime state");
        if (proposal_.omits && proposal_.omits(path))
            return leave(path, "the source does not record it");
        if (has_trait(path, PathTrait::OnlyByName))
            return leave(path, "it changes only if it is named");
        if (!is_listed_file(is) || has_trait(path, PathTrait::OnlyGrows)) return;
        if (kind == PathClass::State)
            return leave(path, "it follows the running system, and changes only if it is named");
        if (kind == PathClass::Credentials && !proposal_.credentials) {
            leave(path, wanted == nullptr ? "a newer credential; --credentials deletes it"
                                          : "a credential that differs; --credentials replaces it");
        }
    }

    /// If the file has been renamed since, that is its only copy.
    void leave_purged(const std::string& path, const ListedEntry& purged) {
        for (const auto& [other, entry] : now_) {
            if (entry.inode.number == purged.inode.number && other != path) leave(other, "");
        }
        leave(path, "its content has been purged");
    }

    // --- Files that belong together ---

    void add_companions() {
        std::set<std::string> paths = named_;
        for (const auto& target : changes_.targets) paths.insert(target.first);
        for (const std::string& path : paths) {
            const auto partner = partner_of(path);
            if (!partner || left_.contains(path)) continue;
            const bool is_missing = !now_.contains(*partner) && !is_changed(*partner);
            if (is_named(path) || proposal_.credentials || is_missing) add_companion(*partner);
        }
        if (is_changed(kAuthorityKeyFile) && now_.contains(kAuthorityKeyFile)) {
            for (const auto& entry : below(source_, "nodes")) {
                const std::string& path = entry.first;
                if (has_trait(path, PathTrait::Issued) && now_.contains(directory_above(path)))
                    add_companion(path);
            }
        }
        if (is_changed(pve::kStorageFile)) add_storage_credentials();
        add_section_passwords(kRealmFile, "priv/realm/");
        add_section_passwords("status.cfg", "priv/metricserver/");
        if (is_changed(pve::kUserFile)) add_if_missing(kSecondFactorFile);
        for (const std::string& path : changed_paths()) {
            const auto guest = parse_guest_path(path);
            if (guest && !guests_now_.contains(guest->vmid))
                add_if_missing(pve::firewall_file_of(std::to_string(guest->vmid)));
        }
    }

    void add_storage_credentials() {
        const pve::Storages present = pve::parse_storages(content_at(now_, pve::kStorageFile));
        for (const auto& [name, storage] :
             pve::parse_storages(changes_.content_after(pve::kStorageFile))) {
            if (present.contains(name)) continue;
            for (const std::string& path : storage.credential_files()) add_if_missing(path);
        }
    }

    void add_section_passwords(const char* path, const std::string& directory) {
        const pve::SectionConfig present = pve::parse_section_config(content_at(now_, path));
        for (const auto& section :
             pve::parse_section_config(changes_.content_after(path)).sections) {
            if (present.find(section.name) == nullptr)
                add_if_missing(directory + std::string(section.name) + ".pw");
        }
    }

    void add_if_missing(const std::string& path) {
        if (!now_.contains(path)) add_companion(path);
    }
    void add_companion(const std::string& path) {
        if (!is_listed_file(entry_at(source_, path)) || is_listed_directory(entry_at(now_, path)))
            return;
        if (!proposal_.paths.contains(path)) changes_.companions.insert(path);
        named_.insert(path);
        left_.erase(path);
        propose(path, entry_at(source_, path));
        if (is_changed(path)) protect(path);
    }

    // --- Contents ---

    void adjust_content(const std::string& path) {
        const ListedEntry* const is = entry_at(now_, path);
        const ListedEntry* const wanted = changes_.after(path);
        if (has_trait(path, PathTrait::OnlyGrows) && is_listed_file(is)) {
            const pve::UsedGuestIds present(is->content);
            pve::UsedGuestIds all(changes_.content_after(path));
            all.add(present);
            if (all == present) return leave(path, "");
            changes_.targets[path] = is->with_content(all.text());
        } else if (is_listed_file(wanted) && parse_guest_path(path)) {
            drop_guest_lock(path, *wanted);
        }
    }

    /// The operation that held the lock has ended, and one that holds it now is still at work.
    void drop_guest_lock(const std::string& path, const ListedEntry& wanted) {
        const std::string lock(pve::guest_lock(wanted.content));
        if (lock == pve::kSuspendedLock) return;
        // A container's backup keeps a temporary snapshot.
        const bool has_snapshot = wanted.content.find("\n[vzdump]") != std::string_view::npos;
        if (!lock.empty() && (!pve::is_complete_under(lock) || has_snapshot))
            return check_unfinished_guest(path, wanted.content, lock);
        const ListedEntry unlocked = wanted.with_content(pve::without_guest_lock(wanted.content));
        if (!is_named(path) && is_listed_file(entry_at(now_, path)) &&
            pve::without_guest_lock(content_at(now_, path)) == unlocked.content) {
            return leave(path, "");
        }
        propose(path, &unlocked);
    }

    /// A version from the middle of an operation may not match the storage, so it keeps its lock. That
    /// is better than no configuration, but replaces an existing one only to undo an edit by hand.
    void check_unfinished_guest(const std::string& path, std::string_view wanted,
                                const std::string& lock) {
        const GuestPath guest = parse_guest_path(path).value();
        if (!has_guest_settings(guest, pve::without_guest_lock(wanted))) {
            return leave(path, "that version is a placeholder without settings (lock: " + lock +
                                   "); choose one before or after it");
        }
        const auto found = guests_now_.find(guest.vmid);
        const std::string_view present =
            found == guests_now_.end() ? "" : content_at(now_, found->second);
        if (proposal_.hand_edit_time || present == wanted || !has_guest_settings(guest, present))
            return;
        leave(path, "that version is from the middle of an operation (lock: " + lock +
                        "); choose one before or after it, or empty the guest's file and then " +
                        "restore that version with its lock");
    }

    void keep_used_storages() {
        const ListedEntry* const is = entry_at(now_, pve::kStorageFile);
        if (!is_changed(pve::kStorageFile) || !is_listed_file(is)) return;
        const pve::SectionConfig present = pve::parse_section_config(is->content);
        const pve::Storages storages = pve::parse_storages(is->content);
        for (const auto& [name, vmid] : storages_taken(changes_)) {
            const std::string wanted(changes_.content_after(pve::kStorageFile));
            pve::TextEditor editor(wanted);
            for (const pve::Section& section : pve::parse_section_config(wanted).sections) {
                if (section.name == name) editor.erase(section.text);
            }
            // The local storage needs no section.
            const pve::Section* const section = present.find(name);
            const ListedEntry kept = is->with_content(
                section != nullptr ? pve::append_section(editor.result(), section->text)
                                   : editor.result());
            propose(pve::kStorageFile, &kept);
            for (const std::string& path : storages.at(name).credential_files()) leave(path, "");
            plan_.effects.push_back("storage " + name + " is not rolled back, because guest " +
                                    std::to_string(vmid) + " has volumes on it");
        }
    }

    /// Their rules, permissions and jobs would apply to the next guest with that VMID.
    void forget_vanished_guests() {
        for (const std::uint32_t vmid : vanished_guests(changes_)) {
            const std::string id = std::to_string(vmid);
            const bool is_reused = guests_now_.contains(vmid);
            leave(pve::firewall_file_of(id),
                  "guest " + id + (is_reused ? " was created later" : " no longer exists"));
            for (const char* const path : kReferringFiles) {
                if (!is_changed(path) || !is_listed_file(changes_.after(path))) continue;
                const ListedEntry wanted = *changes_.after(path);
                const auto without =
                    pve::edit_references(path, wanted.content, {pve::Object::Guest, {id}});
                if (!without) {
                    leave(path, without.error().detail);
                } else if (without->text != wanted.content) {
                    const ListedEntry cleaned = wanted.with_content(without->text);
                    propose(path, &cleaned);
                    plan_.effects.push_back("the entries of the destroyed guest " + id + " in " +
                                            path + " do not come back");
                }
            }
        }
    }

    /// The password of a PAM user is the host's, so it outlives the account.
    void keep_second_factors() {
        if (!is_changed(pve::kUserFile) || !is_listed_file(changes_.after(pve::kUserFile))) return;
        const ListedEntry wanted = *changes_.after(pve::kUserFile);
        std::set<std::string> unaffected =
            pve::users_with_factors(changes_.content_after(kSecondFactorFile));
        unaffected.insert("root@pam");
        for (const pve::EnabledUser& user : pve::enabled_users(content_at(now_, pve::kUserFile)))
            unaffected.insert(user.name);
        const auto had_factors = pve::users_with_factors(content_at(source_, kSecondFactorFile));
        // Proxmox VE can leave the mark in user.cfg when the last factor is removed.
        const bool knows_factors = !differs(kSecondFactorFile) || is_changed(kSecondFactorFile);
        pve::TextEditor editor(wanted.content);
        for (const pve::EnabledUser& user : pve::enabled_users(wanted.content)) {
            const bool is_marked =
                user.has_factors && !(knows_factors && source_.contains(kSecondFactorFile));
            if (unaffected.contains(user.name) || !(is_marked || had_factors.contains(user.name)))
                continue;
            editor.replace(user.flag, "0");
            plan_.effects.push_back("user " + user.name +
                                    " comes back disabled, because their second factor is gone");
        }
        const ListedEntry safe = wanted.with_content(editor.result());
        propose(pve::kUserFile, &safe);
    }

    // --- A valid result ---

    void check_surroundings(const std::string& path) {
        if (!is_changed(path)) return;
        const ListedEntry* const wanted = changes_.after(path);
        if (wanted != nullptr && !now_.contains(path) &&
            find_name_fault(split_path(path).name, limits::kNameBytesMax)) {
            return leave(path, "its name is not valid");
        }
        for (std::string above = directory_above(path); wanted != nullptr && !above.empty();
             above = directory_above(above)) {
            if (is_listed_file(changes_.after(above))) return leave(path, above + " is a file");
            if (changes_.after(above) == nullptr && left_.contains(above))
                return leave(path, left_.at(above));
        }
        if (is_listed_directory(entry_at(now_, path))) check_is_emptied(path);
        if (!proposal_.is_verbatim && is_changed(path)) check_partner(path);
    }

    void check_is_emptied(const std::string& directory) {
        const auto check = [&](const std::string& path) {
            if (changes_.after(path) == nullptr) return;
            const bool is_silent = left_.contains(path) && left_.at(path).empty() &&
                                   changes_.after(directory) == nullptr && proposal_.may_extend;
            leave(directory, is_silent ? "" : "it contains " + path + ", which stays");
        };
        for (const auto& entry : below(now_, directory)) check(entry.first);
        for (const auto& entry : below(source_, directory)) check(entry.first);
        if (!is_changed(directory)) return;
        for (const auto& target : below(changes_.targets, directory)) {
            if (target.second) return check(target.first);
        }
    }

    void check_partner(const std::string& path) {
        const auto partner = partner_of(path);
        if (partner && !is_changed(*partner) && differs(*partner) &&
            (source_.contains(*partner) || !is_named(path))) {
            const bool is_purged = source_.contains(*partner) && source_.at(*partner).is_purged;
            return leave(path, is_purged ? "it belongs to " + *partner + ", which has been purged"
                                         : "it does not match the current " + *partner);
        }
        if (!is_named(path) && !proposal_.credentials && has_trait(path, PathTrait::Issued) &&
            now_.contains(kAuthorityKeyFile) && !is_changed(kAuthorityKeyFile) &&
            differs(kAuthorityKeyFile)) {
            leave(path, "it does not match the current " + std::string(kAuthorityKeyFile));
        }
    }

    void check_guests() {
        std::map<std::uint32_t, std::string> placed;
        for (const auto& [vmid, path] : guests_now_) {
            if (is_listed_file(changes_.after(path))) placed.emplace(vmid, path);
        }
        for (const std::string& path : changed_paths() | std::views::reverse) {
            const auto guest = parse_guest_path(path);
            if (!guest || !is_listed_file(changes_.after(path))) continue;
            const std::string& other = placed.emplace(guest->vmid, path).first->second;
            if (other != path) leave(path, "its VMID is in use by " + other);
        }
        for (const auto& [vmid, path] : guests_now_) {
            const auto then = guests_then_.find(vmid);
            if (then != guests_then_.end() && !placed.contains(vmid)) {
                leave(path, "the guest cannot move to " + then->second);
                placed.emplace(vmid, path);
            }
        }
        if (!proposal_.is_verbatim && source_.contains("nodes")) check_guest_firewalls(placed);
    }

    /// Rules without their guest would apply to the next one with that VMID.
    void check_guest_firewalls(const std::map<std::uint32_t, std::string>& placed) {
        for (const std::string& path : changed_paths()) {
            const auto vmid = guest_of(path);
            if (!vmid || parse_guest_path(path) || proposal_.named.contains(path)) continue;
            const std::string guest = "guest " + std::to_string(*vmid);
            if (placed.contains(*vmid) && !guests_then_.contains(*vmid)) {
                leave(path, guest + " was created later");
            } else if (!placed.contains(*vmid) && guests_then_.contains(*vmid) &&
                       changes_.after(path) != nullptr) {
                leave(path, guest + " no longer exists");
            }
        }
    }

    void add_parents() {
        for (const std::string& path : changed_paths()) {
            if (changes_.after(path) == nullptr) continue;
            for (std::string above = directory_above(path);
                 !above.empty() && changes_.after(above) == nullptr;
                 above = directory_above(above)) {
                ListedEntry directory{};
                directory.inode.type = EntryType::Directory;
                const ListedEntry* const known = entry_at(source_, above);
                propose(above, is_listed_directory(known) ? known : &directory);
            }
        }
    }

    void add_times() {
        for (const std::string& path : proposal_.paths) {
            const ListedEntry* const was = entry_at(source_, path);
            const bool is_protected =
                is_routine_path(path) || has_trait(path, PathTrait::OnlyByName) ||
                (classify_path(path) != PathClass::Configuration && is_listed_file(was));
            if (was != nullptr && (is_named(path) || !is_protected) && !differs(path) &&
                was->inode.mtime != now_.at(path).inode.mtime) {
                changes_.times[path] = was->inode.mtime;
            }
        }
        for (const auto& [path, target] : changes_.targets) {
            if (target && target->inode.mtime != 0) changes_.times[path] = target->inode.mtime;
        }
    }

    ChangeSet& changes_;
    Plan& plan_;
    const PathListing& now_ = changes_.now;
    const PathListing& source_ = changes_.source;
    const Proposal& proposal_ = changes_.proposal;
    const ClusterFacts& facts_ = changes_.facts;
    const GuestPaths& guests_now_ = changes_.guests_now;
    const GuestPaths& guests_then_ = changes_.guests_then;
    const std::set<std::string> members_ = members_of(now_, facts_);
    std::set<std::string> named_ = proposal_.named;  ///< with the companions of named paths
    std::map<std::string, std::string> left_;
};

}  // namespace

void review_proposal(ChangeSet& changes, Plan& plan) { Reviewer(changes, plan).run(); }

}  // namespace cfsgate::store
