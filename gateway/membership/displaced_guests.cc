// SPDX-License-Identifier: Apache-2.0
// After its title, the file has one line for each guest: VMID TYPE UPTIME-IN-MS WAS-MIGRATING
#include "gateway/membership/displaced_guests.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "store/base/files.h"
#include "store/files/file_io.h"
#include "store/pve/guest_config.h"
#include "store/tree/file_text.h"

namespace cfsgate::gateway::daemon {
namespace {

std::string encode_displacements(const Displacements& guests) {
    std::ostringstream out;
    out << "cfsgate displaced guests 1\n";
    for (const auto& [vmid, guest] : guests)
        out << vmid << ' ' << to_string(guest.type) << ' ' << guest.at.count() << ' '
            << guest.was_migrating << '\n';
    return out.str();
}

Result<Displacements> read_displacements(const std::string& path) {
    if (!exists(path)) return Displacements();
    const std::string text = CFSGATE_TRY(store::read_file(path));
    std::istringstream in(text.substr(text.find('\n') + 1));
    Displacements guests;
    std::uint32_t vmid = 0;
    std::string type;
    Uptime::rep at = 0;
    for (bool was_migrating = false; in >> vmid >> type >> at >> was_migrating;)
        guests[vmid] = {type == "lxc" ? GuestType::Lxc : GuestType::Qemu, Uptime(at),
                        was_migrating};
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

Result<bool> is_migrating(const store::Store& store, std::uint32_t vmid, GuestType type,
                          const std::string& owner) {
    pve::Guest guest{std::to_string(vmid), std::string(guest_directory(type)), ""};
    const auto view = CFSGATE_TRY(store.read());
    guest.configuration = CFSGATE_TRY(store::file_text(*view, guest.path_on(owner))).value_or("");
    // Writers wait while a state transfer asks this of each guest.
    if (guest.configuration.find("migrate") == std::string::npos) return false;
    const pve::GuestConfig config = pve::parse_guest_config(guest);
    return std::ranges::any_of(config.sections.front().settings, [](const auto& setting) {
        return setting.key == "lock" && setting.value == "migrate";
    });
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

void DisplacedGuests::before_transfer(Uptime now) {
    const MutexLock lock(mutex_);
    for (const auto& [vmid, guest] : store_.guests().list().guests) {
        if (guest.node != node_ || guest.type == GuestType::OpenVz) continue;
        // A configuration that cannot be read earns no exemption.
        at_risk_[vmid] = {guest.type, now,
                          is_migrating(store_, vmid, guest.type, node_).value_or(false)};
    }
    save();
}

void DisplacedGuests::after_transfer(Uptime now) {
    const MutexLock lock(mutex_);
    for (const auto& [vmid, guest] : std::exchange(at_risk_, {}))
        displaced_[vmid] = {guest.type, now, guest.was_migrating};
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
