// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/file_locks.h"

#include <algorithm>
#include <ctime>
#include <thread>

#include "store/base/contain.h"
#include "store/model/limits.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::seconds kFileLockRenewal{30};
constexpr std::chrono::milliseconds kFileLockRetry{500};

}  // namespace

std::set<std::string> changed_files(const std::vector<store::Step>& steps) {
    std::set<std::string> paths;
    for (const store::Step& step : steps) {
        const Operation& operation = step.operation;
        if (std::holds_alternative<SetMtime>(operation) ||
            std::holds_alternative<MakeDirectory>(operation) ||
            step.expected == store::kDirectoryFingerprint) {
            continue;
        }
        std::visit([&](const auto& one) { paths.insert(one.path); }, operation);
        if (const auto* const rename = std::get_if<Rename>(&operation))
            paths.insert(rename->target);
    }
    return paths;
}

LockNames locks_for(const std::vector<store::Step>& steps) {
    LockNames names;
    for (const std::string& path : changed_files(steps)) {
        std::string name = lock_of(path).cluster;
        // Proxmox VE cannot create a longer name either.
        if (!name.empty() && name.size() <= limits::kNameBytesMax) names.insert(std::move(name));
    }
    return names;
}

bool FileLocks::holds(const LockNames& names) const {
    return is_unneeded_ || std::ranges::includes(held_, names);
}

Result<bool> FileLocks::try_take(const LockNames& names) {
    if (held_.empty()) renewed_ = std::chrono::steady_clock::now();
    is_unneeded_ = !writer_.exists(kLockDirectory);
    if (is_unneeded_) return true;
    for (const std::string& name : names) {
        if (held_.contains(name)) continue;
        const std::string path = join_path(kLockDirectory, name);
        const Status made =
            writer_.exists(path) ? fail(Errno::Exists) : writer_.submit(MakeDirectory{path});
        if (made) {
            held_.insert(name);
            continue;
        }
        release();
        contended_ = path;
        if (made.error().code == Errno::Exists) return false;
        return fail(made.error().code, "cannot take the lock " + name + ": " + made.error().detail);
    }
    return true;
}

Status FileLocks::take(const LockNames& names, std::chrono::seconds wait) {
    const auto deadline = std::chrono::steady_clock::now() + wait;
    while (!CFSGATE_TRY(try_take(names))) {
        do {
            if (writer_.is_stopping()) return fail(Errno::Interrupted, "the daemon is stopping");
            CFSGATE_TRY(writer_.break_expired_lock(contended_));
            if (std::chrono::steady_clock::now() >= deadline) {
                return fail(Errno::Busy,
                            "another process holds the lock " + contended_ +
                                "; nothing was changed; try again when it has finished");
            }
            std::this_thread::sleep_for(kFileLockRetry);
        } while (writer_.exists(contended_));
    }
    return {};
}

Status FileLocks::renew_if_due() {
    const auto now = std::chrono::steady_clock::now();
    if (now - renewed_ < kFileLockRenewal) return {};
    renewed_ = now;
    for (const std::string& name : held_) {
        CFSGATE_TRY(writer_.submit(SetMtime{join_path(kLockDirectory, name),
                                            static_cast<std::uint32_t>(std::time(nullptr))}));
    }
    return {};
}

FileLocks::~FileLocks() {
    contain("releasing file locks", [this] { release(); });
}

void FileLocks::release() {
    for (const std::string& name : held_) {
        // Without quorum this fails, and the lease ends the lock.
        [[maybe_unused]] const Status removed =
            writer_.submit(Delete{join_path(kLockDirectory, name)});
    }
    held_.clear();
}

}  // namespace cfsgate::gateway::daemon
