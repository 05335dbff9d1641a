// SPDX-License-Identifier: Apache-2.0
// The change-set engine: the one way in which cfsgate makes live configuration match another tree.
//
// undo, restore, try, merge and edits of config.db each supply a Proposal. make_plan() is pure, and
// has three stages:
//
// 1. review.cc decides which paths change and which are left alone.
// 2. effects.cc names what that does to guests, entries.cc what it does to logins and references, and
//    both say what is refused.
// 3. order.cc turns it into steps.
//
// Each step is atomic and leaves a tree that Proxmox VE can use: no file is partly written, no guest
// that moves is absent, and no file arrives before one that protects it. A step applies only to the
// content that the plan saw. Planning again after any number of steps yields the remaining ones, so
// a command that was killed can be repeated. gateway/changes/executor.h performs the steps.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/changeset/listing.h"
#include "store/pve/guest_comparison.h"

namespace cfsgate::store {

/// What history shows of a VMID between the source and the present.
struct GuestTrace {
    pve::Identity identity = pve::Identity::Unknown;
    std::string last_node = {};  ///< a deleted guest comes back there
    /// The last edit that replaced its disks, by restoring a backup or rolling back a snapshot.
    std::optional<Version> overwritten_by = {};
};

struct Proposal {
    /// Each of them is to get the state that it has in the source.
    std::set<std::string> paths = {};
    /// Those that the administrator has named, which protects neither credentials nor state.
    std::set<std::string> named = {};
    /// Whether the source says nothing about a path. May be empty.
    std::function<bool(const std::string& path)> omits = {};
    /// Other paths may change with them: the other half of a pair, or a guest at its current path.
    bool may_extend = false;
    bool credentials = false;  ///< also overwrite and delete existing ones
    /// Guests go to the nodes on which the source has them. Only the administrator can know that they
    /// do not run where they are.
    bool move_guests = false;
    std::map<std::uint32_t, GuestTrace> traces = {};
    /// Logins that work again are only named, because the source is known not to predate a revocation
    /// that is to stay.
    bool may_revive_logins = false;
    bool restores_times = false;
    /// Nobody can answer a refusal, so a storage stays as it is if a guest's disks need that.
    bool is_unattended = false;
    /// Changes exactly what it is given, provided that the result is a valid tree.
    bool is_verbatim = false;
    /// It reverts an edit that was made at this time without Proxmox VE. A guest that has been running
    /// since before has never had that hardware.
    std::optional<std::uint32_t> hand_edit_time = {};
    /// It reverts a move that was made at this time. Until then, pvestatd of another node reported on
    /// the guest, and called it stopped even if it was running here.
    std::optional<std::uint32_t> move_time = {};
    /// Guests whose file was the source's until that time, and has only been rewound since. One that
    /// has been running since before has the source's hardware.
    std::map<std::uint32_t, std::uint32_t> rewound_at = {};

    GuestTrace trace_of(std::uint32_t vmid) const {
        return traces.contains(vmid) ? traces.at(vmid) : GuestTrace();
    }
};

struct GuestActivity {
    enum class State : std::uint8_t { Unknown, Stopped, Starting, Running };
    State state = State::Unknown;
    std::uint32_t since = 0;     ///< of a running one
    std::uint32_t reported = 0;  ///< the time of pvestatd's report
};
using GuestActivities = std::map<std::uint32_t, GuestActivity>;

/// What the tree itself does not show.
struct ClusterFacts {
    std::string node = {};  ///< this one
    /// On a node that runs Proxmox VE, an unknown state counts as possibly running.
    GuestActivities activity = {};
    /// Guests that run on a node that lacks their configuration, with that node.
    std::map<std::uint32_t, std::string> stray_guests = {};
    std::int64_t time = 0;  ///< now, in seconds since 1970
};

struct GuestChange {
    enum class Kind : std::uint8_t { Settings, Snapshots, Disks, Recreated, Deleted };

    std::uint32_t vmid = 0;
    std::string node;            ///< that owns it now; for a recreated guest, afterwards
    std::string lock;            ///< the file that Proxmox VE locks on that node
    Kind kind = Kind::Settings;  ///< the most serious difference
    /// Any of "running", "possibly running", "locked" and "HA-managed".
    std::vector<std::string> in_use = {};
    std::vector<std::string> settings = {};  ///< the keys that differ in the current configuration
    std::string new_node = {};               ///< if it moves
    bool has_volumes = false;                ///< before or afterwards
    bool needs_other_storage = false;        ///< other volumes, sizes or snapshots

    bool may_be_running() const { return !in_use.empty() && in_use.front().ends_with("running"); }
    /// Equal for two plans that affect the guest alike.
    std::string key() const;
};
std::string_view to_string(GuestChange::Kind kind);

struct Step {
    /// A WriteFile is an atomic save of the whole file, which may be new.
    Operation operation;
    /// What the operation's path must hold; none if it must be absent. Not for SetMtime.
    std::optional<Fingerprint> expected = {};
};

struct LeftPath {
    std::string path;
    std::string why;
};

struct PlanRefusal {
    enum class Check : std::uint8_t { InUse, OtherGuest, Storage, Task, Logins, Sdn, State };
    /// For --allow, in the order of the checks.
    static constexpr auto kNames = std::to_array<std::string_view>(
        {"guest-in-use", "other-guest", "storage", "task", "logins", "sdn", "state"});

    Check check = Check::InUse;
    std::string text;

    std::string_view name() const { return kNames.at(static_cast<std::size_t>(check)); }
};

struct Plan {
    std::vector<Step> steps = {};
    std::vector<LeftPath> left = {};  ///< proposed paths that do not get the source's state
    std::vector<GuestChange> guests = {};
    /// Sentences on consequences that the lists of steps and guests do not show.
    std::vector<std::string> effects = {};
    std::vector<PlanRefusal> refusals = {};  ///< why it needs --allow or --force

    /// Equal for two plans that replace the same contents with the same, and have the same refusals.
    std::string digest() const;
    void refuse(PlanRefusal::Check check, std::string text) {
        refusals.push_back({check, std::move(text)});
    }
    /// The number of steps that do more than set a time.
    std::ptrdiff_t content_steps() const;
    bool changes_content() const { return content_steps() > 0; }
};

Plan make_plan(const PathListing& now, const PathListing& source, const Proposal& proposal,
               const ClusterFacts& facts);

}  // namespace cfsgate::store
