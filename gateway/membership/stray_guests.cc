// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/stray_guests.h"

#include <algorithm>
#include <optional>
#include <sstream>
#include <string_view>
#include <utility>

#include "replication/lineage/fork_file.h"
#include "store/base/files.h"
#include "store/base/numbers.h"
#include "store/files/file_io.h"
#include "store/files/layout.h"
#include "store/pve/guest_config.h"
#include "store/pve/ha_config.h"
#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {
namespace {

/// One line for each guest: its VMID, type, PID and owner.
constexpr const char* kStrayGuestsKey = "cfsgate.stray-guests";
constexpr const char* kNoGuestOwner = "/";
constexpr std::size_t kStrayBytesMax = replication::kValueBytesMax - 1024;
constexpr const char* kQemuRunDirectory = "/var/run/qemu-server";
constexpr std::size_t kProcFileBytesMax = 64UL << 20;
constexpr std::chrono::seconds kStrayPause{1};
/// While no configuration changes and no guest is suspected.
constexpr std::chrono::seconds kStrayIdle{10};

bool has_qemu_argument(const std::string& command_line, const std::string& argument) {
    return command_line.find('\0' + argument + '\0') != std::string::npos;
}

/// The kernel counts the time that a process has spent in a KVM guest: field 43 in proc_pid_stat(5).
bool has_run_its_guest(std::uint32_t pid) {
    const std::string stat = read_small_file("/proc/" + std::to_string(pid) + "/stat").value_or("");
    std::istringstream fields(stat.substr(stat.rfind(')') + 1));
    std::string field;
    for (int number = 3; number <= 43; ++number) fields >> field;
    return fields && field != "0";
}

/// A PID file can outlive its process, and the PID can be reused.
Status add_running_vms(std::vector<RunningGuest>& running) {
    if (!exists(kQemuRunDirectory)) return {};
    for (const std::string& name : CFSGATE_TRY(store::list_files(kQemuRunDirectory, ""))) {
        const auto vmid = leading_number<std::uint32_t>(name, 10, ".pid");
        if (!vmid) continue;
        const std::string file = std::string(kQemuRunDirectory) + "/" + name;
        const auto pid = leading_number<std::uint32_t>(read_small_file(file).value_or(""));
        if (!pid) continue;
        const std::string command_line =
            read_small_file("/proc/" + std::to_string(*pid) + "/cmdline").value_or("");
        if (!has_qemu_argument(command_line, file)) continue;
        const bool is_incoming =
            has_qemu_argument(command_line, "-incoming") && !has_run_its_guest(*pid);
        running.push_back({*vmid, GuestType::Qemu, *pid, is_incoming});
    }
    return {};
}

/// A running container's monitor has an abstract socket, which is listed once per connection too.
Status add_running_containers(std::vector<RunningGuest>& running) {
    constexpr std::string_view kPrefix = " @/var/lib/lxc/";
    const std::string sockets = CFSGATE_TRY(read_small_file("/proc/net/unix", kProcFileBytesMax));
    std::set<std::uint32_t> vmids;
    for (auto at = sockets.find(kPrefix); at != std::string::npos;
         at = sockets.find(kPrefix, at + 1)) {
        const std::string_view rest = std::string_view(sockets).substr(at + kPrefix.size());
        if (const auto vmid = leading_number<std::uint32_t>(rest, 10, "/command\n"))
            vmids.insert(*vmid);
    }
    for (const std::uint32_t vmid : vmids) running.push_back({vmid, GuestType::Lxc});
    return {};
}

/// The lock is set before the target starts, and removed after the source has stopped.
Result<bool> is_migrating(const store::Store& store, const RunningGuest& running,
                          const std::string& owner) {
    pve::Guest guest{std::to_string(running.vmid), std::string(guest_directory(running.type)), ""};
    const auto view = CFSGATE_TRY(store.read());
    guest.configuration = CFSGATE_TRY(store::file_text(*view, guest.path_on(owner))).value_or("");
    const pve::GuestConfig config = pve::parse_guest_config(guest);
    return std::ranges::any_of(config.sections.front().settings, [](const auto& setting) {
        return setting.key == "lock" && setting.value == "migrate";
    });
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

Result<std::vector<RunningGuest>> list_running_guests() {
    std::vector<RunningGuest> running;
    CFSGATE_TRY(add_running_vms(running));
    CFSGATE_TRY(add_running_containers(running));
    return running;
}

StrayGuestFinder::StrayGuestFinder(const store::Store& store, std::string node)
    : store_(store), node_(std::move(node)) {}

Result<std::vector<responses::StrayGuest>> StrayGuestFinder::find(
    const std::vector<RunningGuest>& running, Time now) {
    std::vector<responses::StrayGuest> found;
    std::set<std::uint32_t> settled;
    std::map<std::uint32_t, Time> suspected_since;
    for (const RunningGuest& guest : running) {
        std::optional<std::string> owner;
        const auto configured = store_.guests().find(guest.vmid);
        if (configured && configured->type == guest.type) owner = configured->node;
        if (owner == node_ || settled_.contains(guest.vmid)) settled.insert(guest.vmid);
        if (owner == node_) continue;
        if (owner && CFSGATE_TRY(is_migrating(store_, guest, *owner))) continue;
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

StrayGuests::StrayGuests(const store::Store& store, std::string directory, const std::string& node,
                         replication::ClusterSequencer& cluster, replication::Values& values,
                         Logger log)
    : store_(store),
      directory_(std::move(directory)),
      node_(node),
      cluster_(cluster),
      values_(values),
      log_(std::move(log)),
      finder_(store, node) {
    values_.withdraw(kStrayGuestsKey);
    const std::string tree = directory_ + "/" + store::kTreeFileName;
    worker_.repeat("stray guests", "looking for stray guests", directory_, {tree}, [this] {
        const Status scanned = scan();
        if (!std::exchange(has_failed_, !scanned) && !scanned)
            log_->warn("cannot check the running guests: {}", scanned.error().detail);
        const bool is_idle = scanned && !finder_.has_suspects();
        return DirectoryWorker::Next{kStrayPause, is_idle ? kStrayIdle : kStrayPause};
    });
}

Result<bool> StrayGuests::must_be_fenced(const std::vector<RunningGuest>& running,
                                         const std::vector<responses::StrayGuest>& found) const {
    if (found.empty()) return false;
    const bool has_fork = !CFSGATE_TRY(replication::list_forks(directory_)).empty();
    const auto view = CFSGATE_TRY(store_.read());
    const auto states =
        pve::ha_states(CFSGATE_TRY(store::file_text(*view, pve::kHaResourcesFile)).value_or(""));
    return std::ranges::any_of(running, [&](const RunningGuest& guest) {
        const auto stray = std::ranges::find(found, guest.vmid, &responses::StrayGuest::vmid);
        const auto state = states.find(guest.vmid);
        // The target of a failed migration stays paused, and is not worth the node's other guests.
        const bool is_paused = guest.is_incoming && !finder_.was_settled(guest.vmid) && !has_fork;
        return stray != found.end() && stray->owner && state != states.end() &&
               state->second.is_started && !is_paused;
    });
}

Status StrayGuests::scan() {
    const auto running = CFSGATE_TRY(list_running_guests());
    const auto found = CFSGATE_TRY(finder_.find(running, std::chrono::steady_clock::now()));
    {
        const MutexLock lock(mutex_);
        found_ = found;
    }
    const bool withholds = CFSGATE_TRY(must_be_fenced(running, found));
    if (std::exchange(withholds_lock_, withholds) != withholds) {
        cluster_.withhold_ha_locks(withholds);
        if (withholds) {
            log_->error(
                "withholding the HA locks: an HA guest may be running twice; stop it, "
                "or the watchdog resets this node");
        }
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
