// SPDX-License-Identifier: Apache-2.0
// After its title, the file has one line for each guest: VMID TYPE UPTIME-IN-MS
#include "gateway/membership/displaced_guests.h"

#include <sstream>
#include <utility>

#include "store/base/files.h"
#include "store/files/file_io.h"
#include "store/pve/ha_config.h"

namespace cfsgate::gateway::daemon {
namespace {

std::string encode_displacements(const Displacements& guests) {
    std::ostringstream out;
    out << "cfsgate displaced guests 2\n";
    for (const auto& [vmid, guest] : guests)
        out << vmid << ' ' << to_string(guest.type) << ' ' << guest.at.count() << '\n';
    return out.str();
}

Result<Displacements> read_displacements(const std::string& path) {
    if (!exists(path)) return Displacements();
    const std::string text = CFSGATE_TRY(store::read_file(path));
    // That format lists the guests of any state sync, so it proves no split-brain.
    if (text.starts_with("cfsgate displaced guests 1\n")) return Displacements();
    std::istringstream in(text.substr(text.find('\n') + 1));
    Displacements guests;
    std::uint32_t vmid = 0;
    std::string type;
    for (Uptime::rep at = 0; in >> vmid >> type >> at;)
        guests[vmid] = {type == "lxc" ? GuestType::Lxc : GuestType::Qemu, Uptime(at)};
    if (text == encode_displacements(guests)) return guests;
    return fail(Errno::Corrupt, path + ": corrupt, or written by a newer release");
}

}  // namespace

std::optional<std::string> owner_of_guest(const store::Store& store, std::uint32_t vmid,
                                          GuestType type) {
    const auto configured = store.guests().find(vmid);
    if (!configured || configured->type != type) return {};
    return configured->node;
}

DisplacedGuests::DisplacedGuests(const store::Store& store, std::string node, std::string path,
                                 Logger log)
    : store_(store), node_(std::move(node)), path_(std::move(path)), log_(std::move(log)) {
    const auto found = read_displacements(path_);
    if (!found) log_->warn("cannot read the displaced guests: {}", found.error().detail);
    const MutexLock lock(mutex_);
    displaced_ = saved_ = found.value_or(Displacements());
    drop_local_guests();
    save();
}

/// Another node writes this lock only to recover the node's guests, which are then no longer here.
Result<bool> DisplacedGuests::has_written_agent_lock_after(Version version) const {
    const auto view = CFSGATE_TRY(store_.read());
    auto lock = view->resolve(pve::ha_agent_lock(node_));
    if (!lock && lock.error().code == Errno::NotFound) return false;
    const InodeNumber number = CFSGATE_TRY(std::move(lock));
    return CFSGATE_TRY(view->inode(number)).version > version;
}

void DisplacedGuests::before_transfer(Uptime now, std::optional<Version> split_since) {
    if (!split_since) return;
    const auto has_run_ha = has_written_agent_lock_after(*split_since);
    if (!has_run_ha) log_->warn("cannot read the HA agent lock: {}", has_run_ha.error().detail);
    if (!has_run_ha || !*has_run_ha) return;
    const MutexLock lock(mutex_);
    for (const auto& [vmid, guest] : store_.guests().list().guests) {
        if (guest.node == node_ && guest.type != GuestType::OpenVz)
            at_risk_[vmid] = {guest.type, now};
    }
    save();
}

void DisplacedGuests::after_transfer(Uptime now) {
    const MutexLock lock(mutex_);
    for (const auto& [vmid, guest] : std::exchange(at_risk_, {}))
        displaced_[vmid] = {guest.type, now};
    drop_local_guests();
    save();
}

Displacements DisplacedGuests::still_running(const std::vector<RunningGuest>& running,
                                             Uptime listed_at) {
    const MutexLock lock(mutex_);
    drop_local_guests();
    Displacements found;
    for (const RunningGuest& guest : running) {
        const auto known = displaced_.find(guest.vmid);
        if (known != displaced_.end() && known->second.type == guest.type &&
            guest.started <= known->second.at)
            found.insert(*known);
    }
    std::erase_if(displaced_, [&](const auto& guest) {
        return !found.contains(guest.first) && guest.second.at < listed_at;
    });
    save();
    return found;
}

bool DisplacedGuests::is_empty() const {
    const MutexLock lock(mutex_);
    return displaced_.empty();
}

void DisplacedGuests::drop_local_guests() {
    std::erase_if(displaced_, [this](const auto& guest) {
        return owner_of_guest(store_, guest.first, guest.second.type) == node_;
    });
}

void DisplacedGuests::save() {
    Displacements all = at_risk_;
    all.insert(displaced_.begin(), displaced_.end());
    if (all == saved_) return;
    saved_ = std::move(all);
    const Status written =
        saved_.empty()
            ? store::remove_file(path_)
            : write_file_atomically(path_, encode_displacements(saved_), 0600, Flush::No);
    if (!written) log_->warn("cannot record the displaced guests: {}", written.error().detail);
}

}  // namespace cfsgate::gateway::daemon
