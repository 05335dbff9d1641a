// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/stray_guests.h"

#include <algorithm>
#include <optional>
#include <sstream>
#include <utility>
#include <variant>

#include "replication/lineage/configuration_change.h"
#include "store/files/layout.h"
#include "store/pve/guest_config.h"
#include "store/pve/ha_config.h"
#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {
namespace {

/// One line for each guest: its VMID, type, PID and owner. Then, for each guest that costs the node its
/// HA locks, "fenced", the VMID and whether the watchdog is armed. Older releases stop at such a line.
constexpr const char* kStrayGuestsKey = "cfsgate.stray-guests";
constexpr const char* kFencedGuestWord = "fenced";
constexpr const char* kNoGuestOwner = "/";
constexpr std::size_t kStrayBytesMax = replication::kValueBytesMax - 1024;
constexpr std::chrono::seconds kStrayPause{1};
/// While no configuration changes and no guest is suspected.
constexpr std::chrono::seconds kStrayIdle{10};

/// Whether its configuration on that node has `lock: migrate`. The lock is set before the target
/// starts, and removed after the source has stopped.
Result<bool> is_migrating(const store::Store& store, std::uint32_t vmid, GuestType type,
                          const std::string& owner) {
    pve::Guest guest{std::to_string(vmid), std::string(guest_directory(type)), ""};
    const auto view = CFSGATE_TRY(store.read());
    guest.configuration = CFSGATE_TRY(store::file_text(*view, guest.path_on(owner))).value_or("");
    const pve::GuestConfig config = pve::parse_guest_config(guest);
    return std::ranges::any_of(config.sections.front().settings, [](const auto& setting) {
        return setting.key == "lock" && setting.value == "migrate";
    });
}

bool creates_directory(const Operation& operation, const std::string& path) {
    const auto* const make = std::get_if<MakeDirectory>(&operation);
    return make != nullptr && make->path == path;
}

Result<bool> is_started_ha_resource(const store::Store& store, std::uint32_t vmid) {
    const auto view = CFSGATE_TRY(store.read());
    const auto states =
        pve::ha_states(CFSGATE_TRY(store::file_text(*view, pve::kHaResourcesFile)).value_or(""));
    const auto state = states.find(vmid);
    return state != states.end() && state->second.is_started;
}

std::string encode_stray_guests(const std::vector<responses::StrayGuest>& guests) {
    std::string text;
    for (const responses::StrayGuest& guest : guests) {
        if (text.size() > kStrayBytesMax) break;
        text += std::to_string(guest.vmid) + " " + guest.type + " " +
                std::to_string(guest.pid.value_or(0)) + " " + guest.owner.value_or(kNoGuestOwner) +
                "\n";
    }
    for (const responses::StrayGuest& guest : guests) {
        if (!guest.withholds_ha_locks || text.size() > kStrayBytesMax) continue;
        text += std::string(kFencedGuestWord) + " " + std::to_string(guest.vmid) +
                (guest.resets_node ? " 1\n" : " 0\n");
    }
    return text;
}

std::vector<responses::StrayGuest> decode_stray_guests(const std::string& text) {
    std::vector<responses::StrayGuest> guests;
    std::istringstream lines(text);
    responses::StrayGuest guest;
    std::uint32_t pid = 0;
    std::string owner;
    while (lines >> guest.vmid >> guest.type >> pid >> owner) {
        guests.push_back(guest);
        if (pid != 0) guests.back().pid = pid;
        if (owner != kNoGuestOwner) guests.back().owner = owner;
    }
    lines.clear();
    std::string word;
    std::uint32_t vmid = 0;
    for (bool is_armed = false; lines >> word >> vmid >> is_armed && word == kFencedGuestWord;) {
        const auto fenced = std::ranges::find(guests, vmid, &responses::StrayGuest::vmid);
        if (fenced == guests.end()) continue;
        fenced->withholds_ha_locks = true;
        fenced->resets_node = is_armed;
    }
    return guests;
}

}  // namespace

StrayGuestFinder::StrayGuestFinder(const store::Store& store, std::string node)
    : store_(store), node_(std::move(node)) {}

Result<std::vector<responses::StrayGuest>> StrayGuestFinder::find(
    const std::vector<RunningGuest>& running, Time now) {
    std::vector<responses::StrayGuest> found;
    std::set<std::uint32_t> settled;
    std::map<std::uint32_t, Time> suspected_since;
    for (const RunningGuest& guest : running) {
        const auto owner = owner_of_guest(store_, guest.vmid, guest.type);
        if (owner == node_ || settled_.contains(guest.vmid)) settled.insert(guest.vmid);
        if (owner == node_) continue;
        if (owner && CFSGATE_TRY(is_migrating(store_, guest.vmid, guest.type, *owner))) continue;
        const auto known = suspected_since_.find(guest.vmid);
        const Time since = known == suspected_since_.end() ? now : known->second;
        suspected_since[guest.vmid] = since;
        const bool is_target = guest.is_incoming && !settled.contains(guest.vmid);
        if (now - since < (is_target ? kMigrationCleanup : kConfirmation)) continue;
        found.push_back({.vmid = guest.vmid,
                         .type = std::string(to_string(guest.type)),
                         .pid = guest.pid == 0 ? std::nullopt : std::optional(guest.pid),
                         .owner = owner});
    }
    settled_ = std::move(settled);
    suspected_since_ = std::move(suspected_since);
    return found;
}

StrayGuests::StrayGuests(const store::Store& store, const std::string& state_directory,
                         const std::string& run_directory, const std::string& node,
                         replication::ClusterSequencer& cluster, replication::Values& values,
                         Logger log)
    : store_(store),
      node_(node),
      values_(values),
      log_(std::move(log)),
      displaced_(std::make_shared<DisplacedGuests>(store, node, run_directory + "/displaced-guests",
                                                   log_)),
      withholds_locks_(std::make_shared<std::atomic<bool>>(false)),
      finder_(store, node) {
    cluster.observe_transfers(
        {.before =
             [record = displaced_](std::optional<Version> split_since) {
                 record->before_transfer(current_uptime(), split_since);
             },
         .after = [record = displaced_] { record->after_transfer(current_uptime()); }});
    cluster.guard_changes([withholds = withholds_locks_,
                           own = pve::ha_agent_lock(node)](const Operation& operation) -> Status {
        if (!*withholds || !replication::writes_ha_lock(operation) ||
            creates_directory(operation, own))
            return {};
        return fail(Errno::NoAccess, "an HA guest may be running twice");
    });
    // One renewal after a restart would postpone the fencing by a minute.
    if (!displaced_->is_empty()) {
        if (const auto guarded = guard_locks(); !guarded)
            log_->warn("cannot check the running guests: {}", guarded.error().detail);
    }
    values_.withdraw(kStrayGuestsKey);
    const std::string tree = state_directory + "/" + store::kTreeFileName;
    worker_.repeat("stray guests", "looking for stray guests", state_directory, {tree}, [this] {
        const Status scanned = scan();
        if (!std::exchange(has_failed_, !scanned) && !scanned)
            log_->warn("cannot check the running guests: {}", scanned.error().detail);
        const bool is_idle = scanned && !finder_.has_suspects() && displaced_->is_empty();
        return DirectoryWorker::Next{kStrayPause, is_idle ? kStrayIdle : kStrayPause};
    });
}

Result<bool> StrayGuests::must_be_fenced(const RunningGuest& guest) const {
    const auto owner = owner_of_guest(store_, guest.vmid, guest.type);
    if (!owner || owner == node_ ||
        CFSGATE_TRY(is_migrating(store_, guest.vmid, guest.type, *owner)))
        return false;
    return is_started_ha_resource(store_, guest.vmid);
}

Result<std::vector<RunningGuest>> StrayGuests::guard_locks() {
    const Uptime listed_at = current_uptime();
    auto running = CFSGATE_TRY(list_running_guests());
    const Displacements displaced = displaced_->still_running(running, listed_at);
    std::set<std::uint32_t> to_fence;
    for (const RunningGuest& guest : running) {
        const auto found = displaced.find(guest.vmid);
        if (found == displaced.end() || found->second.type != guest.type) continue;
        finder_.settle(guest.vmid);
        if (CFSGATE_TRY(must_be_fenced(guest))) to_fence.insert(guest.vmid);
    }
    to_fence_ = std::move(to_fence);
    if (!withholds_locks_->exchange(!to_fence_.empty()) && !to_fence_.empty()) {
        log_->error(
            "withholding the HA locks: an HA guest may be running twice; stop it, "
            "or the watchdog resets this node");
    }
    return running;
}

Status StrayGuests::scan() {
    const auto running = CFSGATE_TRY(guard_locks());
    auto found = CFSGATE_TRY(finder_.find(running, std::chrono::steady_clock::now()));
    for (responses::StrayGuest& guest : found) {
        guest.withholds_ha_locks = to_fence_.contains(guest.vmid);
        guest.resets_node = guest.withholds_ha_locks && is_watchdog_armed();
    }
    {
        const MutexLock lock(mutex_);
        found_ = found;
    }
    const std::string text = encode_stray_guests(found);
    if (text != values_.get("", kStrayGuestsKey).value_or("")) {
        for (const responses::StrayGuest& guest : found) {
            log_->error("guest may be running twice: {} runs here, but is configured on {}",
                        guest.vmid, guest.owner.value_or("no node"));
        }
        CFSGATE_TRY(values_.set(kStrayGuestsKey, text));
    }
    return {};
}

std::vector<responses::StrayGuest> StrayGuests::on(const std::string& node) const {
    if (node != node_) return decode_stray_guests(values_.get(node, kStrayGuestsKey).value_or(""));
    const MutexLock lock(mutex_);
    return found_;
}

std::vector<responses::StrayGuest> StrayGuests::list(const responses::Cluster& cluster) const {
    std::vector<responses::StrayGuest> guests;
    const auto add = [&](std::uint32_t node, const std::vector<responses::StrayGuest>& more) {
        for (const responses::StrayGuest& guest : more) guests.emplace_back(guest).node = node;
    };
    add(cluster.node_id, on(node_));
    for (const responses::Node& node : cluster.nodes) {
        if (node.id == cluster.node_id || !node.online) continue;
        add(node.id, on(node.name));
    }
    return guests;
}

}  // namespace cfsgate::gateway::daemon
