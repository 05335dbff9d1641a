// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/restore/file_locks.h"

#include <algorithm>
#include <ctime>
#include <thread>

#include "gateway/file_system/by_path.h"
#include "store/model/limits.h"
#include "store/pve/file_table.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr const char* kPveLockDirectory = "priv/lock";
constexpr std::chrono::seconds kFileLockRenewal{30};
constexpr std::chrono::milliseconds kFileLockRetry{500};

std::string lock_directory_of(const std::string& name) {
    return std::string(kPveLockDirectory) + "/" + name;
}

}  // namespace

LockNames locks_for(const std::vector<Operation>& operations) {
    LockNames names;
    const auto add = [&](const std::string& path) {
        std::string name = pve::lock_of(path).cluster;
        // Proxmox VE cannot create a longer name either.
        if (!name.empty() && name.size() <= limits::kNameBytesMax) names.insert(std::move(name));
    };
    for (const Operation& operation : operations) {
        if (std::holds_alternative<SetMtime>(operation)) continue;
        if (std::holds_alternative<MakeDirectory>(operation)) continue;
        std::visit([&](const auto& one) { add(one.path); }, operation);
        if (const auto* rename = std::get_if<Rename>(&operation)) add(rename->target);
    }
    return names;
}

bool FileLocks::holds(const LockNames& names) const {
    return std::all_of(names.begin(), names.end(), [this](const std::string& name) {
        return held_.contains(name) || unneeded_.contains(name);
    });
}

Result<bool> FileLocks::try_take(const LockNames& names) {
    if (held_.empty()) renewed_ = std::chrono::steady_clock::now();
    for (const std::string& name : names) {
        if (held_.contains(name)) continue;
        const Status made = tree_.make_directory(lock_directory_of(name), stop_);
        const Errno code = made ? Errno::Exists : made.error().code;
        if (made) {
            held_.insert(name);
        } else if (code == Errno::NotFound || code == Errno::NotDirectory) {
            unneeded_.insert(name);
        } else {
            release();
            contended_ = name;
            if (code == Errno::Exists) return false;
            return fail(code, "cannot take the lock " + name + ": " + made.error().detail);
        }
    }
    return true;
}

Status FileLocks::take(const LockNames& names, std::chrono::seconds wait) {
    const auto deadline = std::chrono::steady_clock::now() + wait;
    while (!CFSGATE_TRY(try_take(names))) {
        const std::string path = lock_directory_of(contended_);
        do {
            if (stop_.stop_requested()) return fail(Errno::Interrupted, "the daemon is stopping");
            // This always fails, but first removes the lock if its lease has expired.
            [[maybe_unused]] const Status refused = tree_.set_time(path, 0, stop_);
            if (std::chrono::steady_clock::now() >= deadline) {
                return fail(Errno::Busy,
                            "another process holds the lock " + path +
                                "; nothing was changed; try again when it has finished");
            }
            std::this_thread::sleep_for(kFileLockRetry);
        } while (tree_.list(path, 0, 0));
    }
    return {};
}

Status FileLocks::renew_if_due() {
    const auto now = std::chrono::steady_clock::now();
    if (now - renewed_ < kFileLockRenewal) return {};
    renewed_ = now;
    for (const std::string& name : held_) {
        CFSGATE_TRY(tree_.set_time(lock_directory_of(name),
                                   static_cast<std::uint32_t>(std::time(nullptr)), stop_));
    }
    return {};
}

void FileLocks::release() {
    for (const std::string& name : held_) {
        // Without quorum this fails, and the lease ends the lock.
        [[maybe_unused]] const Status removed = tree_.remove(lock_directory_of(name), {});
    }
    held_.clear();
}

}  // namespace cfsgate::gateway::daemon
