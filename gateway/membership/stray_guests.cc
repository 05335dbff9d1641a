// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/stray_guests.h"

#include <optional>
#include <sstream>
#include <utility>

#include "store/files/layout.h"
#include "store/pve/ha_config.h"
#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {
namespace {

/// One line for each guest: its VMID, type, PID and owner.
constexpr const char* kStrayGuestsKey = "cfsgate.stray-guests";
constexpr const char* kNoGuestOwner = "/";
constexpr std::size_t kStrayBytesMax = replication::kValueBytesMax - 1024;
constexpr std::chrono::seconds kStrayPause{1};
/// While no configuration changes and no guest is suspected.
constexpr std::chrono::seconds kStrayIdle{10};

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
      cluster_(cluster),
      values_(values),
      log_(std::move(log)),
      displaced_(std::make_shared<DisplacedGuests>(store, node, run_directory + "/displaced-guests",
                                                   log_)),
      finder_(store, node) {
    cluster_.observe_transfers(
        {.before = [record = displaced_] { record->before_transfer(current_uptime()); },
         .after = [record = displaced_] { record->after_transfer(current_uptime()); }});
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

Result<bool> StrayGuests::must_be_fenced(const RunningGuest& guest,
                                         const Displacement& displacement) {
    const auto owner = owner_of_guest(store_, guest.vmid, guest.type);
    if (!owner || owner == node_ ||
        CFSGATE_TRY(is_migrating(store_, guest.vmid, guest.type, *owner)))
        return false;
    if (!CFSGATE_TRY(is_started_ha_resource(store_, guest.vmid))) return false;
    if (!displacement.was_migrating || guest.type != GuestType::Qemu) return true;
    // Either end of an interrupted migration can stay halted indefinitely.
    bool& is_halted = is_halted_[guest.vmid];
    is_halted = query_is_halted(guest).value_or(is_halted);
    return !is_halted;
}

Result<std::vector<RunningGuest>> StrayGuests::guard_locks() {
    const Uptime listed_at = current_uptime();
    auto running = CFSGATE_TRY(list_running_guests());
    const Displacements displaced = displaced_->still_running(running, listed_at);
    std::erase_if(is_halted_, [&](const auto& vm) { return !displaced.contains(vm.first); });
    bool withholds = false;
    for (const RunningGuest& guest : running) {
        const auto found = displaced.find(guest.vmid);
        if (found == displaced.end() || found->second.type != guest.type) continue;
        finder_.settle(guest.vmid);
        if (!withholds) withholds = CFSGATE_TRY(must_be_fenced(guest, found->second));
    }
    if (std::exchange(withholds_lock_, withholds) != withholds) {
        cluster_.withhold_ha_locks(withholds);
        if (withholds) {
            log_->error(
                "withholding the HA locks: an HA guest may be running twice; stop it, "
                "or the watchdog resets this node");
        }
    }
    return running;
}

Status StrayGuests::scan() {
    const auto running = CFSGATE_TRY(guard_locks());
    const auto found = CFSGATE_TRY(finder_.find(running, std::chrono::steady_clock::now()));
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
