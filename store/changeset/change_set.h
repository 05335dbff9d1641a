// SPDX-License-Identifier: Apache-2.0
// What the stages of make_plan() share: their inputs, and the differences between the live tree and
// the one that the plan leads to.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "store/changeset/plan.h"
#include "store/model/path_rules.h"
#include "store/pve/file_table.h"
#include "store/pve/user_config.h"
#include "store/pve/vzdump_cron.h"

namespace cfsgate::store {

inline constexpr const char* kRealmFile = "domains.cfg";
inline constexpr const char* kTokenSecretFile = "priv/token.cfg";
inline constexpr std::array kLoginFiles{pve::kUserFile, kRealmFile, kPasswordFile,
                                        kTokenSecretFile};
/// The files that have entries for guests.
inline constexpr std::array kReferringFiles{pve::kUserFile, pve::kJobsFile, pve::kCronFile,
                                            pve::kReplicationFile};

struct ChangeSet {
    const PathListing& now;
    const PathListing& source;
    const Proposal& proposal;
    const ClusterFacts& facts;
    const GuestPaths guests_now = guest_paths_in(now);
    const GuestPaths guests_then = guest_paths_in(source);

    /// The new entry of each path that changes; none for a deletion.
    std::map<std::string, std::optional<ListedEntry>, std::less<>> targets = {};
    std::map<std::string, std::uint32_t> times = {};  ///< to set afterwards
    /// Targets that change only because another one does. A repeated command would miss them if they
    /// were written after it.
    std::set<std::string> companions = {};

    /// Null if the path is absent afterwards.
    const ListedEntry* after(std::string_view path) const {
        const auto found = targets.find(path);
        if (found == targets.end()) return entry_at(now, path);
        return found->second ? &*found->second : nullptr;
    }
    std::string_view content_after(std::string_view path) const {
        const ListedEntry* const entry = after(path);
        return entry == nullptr ? "" : entry->content;
    }
    PathListing tree_after() const {
        PathListing tree = now;
        for (const auto& [path, target] : targets) {
            tree.erase(path);
            if (target) tree.emplace(path, *target);
        }
        return tree;
    }
};

/// Fills `changes` by the rules in store/model/path_rules.h. The result is a valid tree in which each
/// VMID exists once. Adds to `plan.left` what stays as it is, and to `plan.effects` what gets another
/// content than the source has.
void review_proposal(ChangeSet& changes, Plan& plan);

/// Sets `plan.guests`, whose disks and processes no file can roll back, and adds to its effects and
/// refusals.
void name_effects(const ChangeSet& changes, Plan& plan);

/// Names or refuses what happens to logins, SDN subnets, and anything that another file refers to by
/// name. References are found as words in any file, so that an unknown kind of reference is named too,
/// at the price of false matches.
void check_entries(const ChangeSet& changes, Plan& plan);

/// Each step is possible after those before it. A guest moves by one rename, and so does another file
/// that is unchanged. Credentials and firewall rules are written before what they protect, and HA
/// learns of a guest last. Deletions follow the writes, in the opposite order, unless they make room
/// for one.
std::vector<Step> order_changes(const ChangeSet& changes);

/// The storages that could no longer hold a guest's volumes, each with one such guest.
std::map<std::string, std::uint32_t> storages_taken(const ChangeSet& changes);

/// The guests of the source that do not exist afterwards, or whose VMID another guest has then.
std::set<std::uint32_t> vanished_guests(const ChangeSet& changes);

/// Whether the file has firewall rules, permissions or jobs for the guest. A reference whose meaning
/// is unclear counts.
bool refers_to_guest(const PathListing& tree, const std::string& path, std::uint32_t vmid);

}  // namespace cfsgate::store
