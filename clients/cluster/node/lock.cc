// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/lock.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>  // NOLINT(modernize-deprecated-headers): mkdtemp
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utime.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <functional>
#include <thread>
#include <utility>

#include "clients/cluster/node/interruption.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/output.h"
#include "store/base/directories.h"
#include "store/base/numbers.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

using Clock = std::chrono::steady_clock;

constexpr const char* kLocalLock = "/var/lock/pvecm.lock";  // where the original's tool has it
constexpr const char* kRunDirectory = "/run/cfsgate";       // only root can enter it
constexpr const char* kMembershipLock = "/run/cfsgate/membership.lock";
constexpr std::chrono::seconds kPatience{150};  // a lock of a killed command goes after 120 s
constexpr std::chrono::seconds kForMembership{
    900};  // that one goes with its holder, who may wait for others
constexpr std::chrono::seconds kUntilRenewed{30};
constexpr std::chrono::seconds kUntilSaid{5};
constexpr std::chrono::milliseconds kBetweenTries{200};

/// The holder's node, and when the lock ends if nobody renews it.
std::string holder_of(const std::string& control, const std::string& name) {
    const requests::Log last{.path = "priv/lock/" + name, .count = 1};
    const auto records = ask(control, last).decoded().records;
    if (records.empty()) return "another command that changes the cluster";
    return "a command on " + records[0].node_name.value_or("") +
           "; if it was killed, its lock expires at " +
           time_text(records[0].time + std::time_t{limits::kLockSeconds});
}

/// Tries until it is there. `attempt` returns an errno value; `busy` is the one that is waited for. `holder` is asked
/// once, for people. EBUSY is waited for too: the daemon could not send the request, as while corosync
/// forms a membership.
Status wait_for(const std::function<int()>& attempt, int busy, const std::string& what,
                const std::function<std::string()>& holder,
                std::chrono::seconds patience = kPatience) {
    const auto begin = Clock::now();
    bool said = false;
    for (;;) {
        const int error = attempt();
        if (error == 0) return {};
        const bool is_unsent = error == EBUSY;
        if (error != busy && !is_unsent) return fail_posix(error, what);
        if (interruption::is_requested()) {
            return fail(Errno::Interrupted, "interrupted while waiting for the lock " + what);
        }
        const auto waited = Clock::now() - begin;
        if (waited > patience) {
            if (is_unsent) return fail_posix(error, what);
            return fail(Errno::TimedOut,
                        "timed out waiting for the lock " + what + ": another command holds it");
        }
        if (!said && waited > kUntilSaid) {
            const std::string awaited = is_unsent ? "the cluster to accept changes" : holder();
            std::fprintf(stderr, "cfsgate: waiting for %s\n", printable(awaited).c_str());
            said = true;
        }
        std::this_thread::sleep_for(kBetweenTries);
    }
}

/// Into a new folder that root alone can enter. A directory that is not empty can be moved and not removed: then it
/// stays there until the next boot.
void move_aside(const std::string& path) {
    std::string folder = path + ".foreign-XXXXXX";
    if (::mkdtemp(folder.data()) == nullptr) return;
    const std::string moved = folder + "/it";
    std::rename(path.c_str(), moved.c_str());
    std::remove(moved.c_str());
    ::rmdir(folder.c_str());
}

/// For root alone: whoever can open the file can also lock it, for ever. Everybody may make files and directories in
/// /var/lock, so what belongs to somebody else is moved away, and never opened.
Result<UniqueFd> open_lock(const char* path) {
    constexpr int kAttempts = 100;  // somebody may put the next one there at once
    for (int left = kAttempts; left > 0; --left) {
        // The owner of a directory there can mount a file system on it, which says what it likes.
        ::umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
        struct stat there{};
        const bool is_there = ::lstat(path, &there) == 0;
        const bool is_own = is_there && S_ISREG(there.st_mode) && there.st_uid == ::geteuid();
        if (is_there && !is_own) move_aside(path);
        const int make = is_own ? 0 : O_CREAT | O_EXCL;
        UniqueFd file(::open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC | make, 0600));
        if (file.valid() && ::fchmod(file.get(), 0600) == 0) return file;
        if (errno != EEXIST && errno != ENOENT) return fail_posix(errno, path);
    }
    return fail(
        Errno::Exists,
        std::string(path) + " is not owned by root, and is recreated whenever it is moved away");
}

/// A lock of this host alone. It ends with its holder.
Result<UniqueFd> lock_file(
    const char* path, std::chrono::seconds patience,
    const std::string& holder = "another command on this host that changes the cluster") {
    UniqueFd file = CFSGATE_TRY(open_lock(path));
    CFSGATE_TRY(wait_for([&] { return ::flock(file.get(), LOCK_EX | LOCK_NB) == 0 ? 0 : errno; },
                         EWOULDBLOCK, path, [&] { return holder; }, patience));
    return file;
}

/// The local lock's file holds the number of the directory that its holder has made. If the holder was
/// killed, the next one knows by it that nobody on this host needs the directory any more.
std::uint64_t directory_in(const UniqueFd& file) {
    std::array<char, 24> text{};
    const ssize_t length = ::pread(file.get(), text.data(), text.size(), 0);
    if (length <= 0) return 0;
    return parse_number(std::string_view(text.data(), static_cast<std::size_t>(length)))
        .value_or(0);
}

Status remember(const UniqueFd& file, const std::string& directory) {
    struct stat made{};
    if (::stat(directory.c_str(), &made) != 0) return fail_posix(errno, directory);
    const std::string text = std::to_string(made.st_ino);
    if (::ftruncate(file.get(), 0) == 0 &&
        ::pwrite(file.get(), text.data(), text.size(), 0) == static_cast<ssize_t>(text.size())) {
        return {};
    }
    return fail_posix(errno, kLocalLock);
}

void remove_leftover(const std::string& directory, std::uint64_t number) {
    struct stat there{};
    if (number != 0 && ::stat(directory.c_str(), &there) == 0 && there.st_ino == number) {
        ::rmdir(directory.c_str());
    }
}

/// The thread gets no signal: those are for the one that performs the steps.
void start_unsignalled(Worker& worker, std::function<void()> work) {
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    ::pthread_sigmask(SIG_BLOCK, &all, &before);
    worker.start("lock", "renewing a lock", std::move(work));
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

struct FileLock final : HeldLock {
    UniqueFd file;
};

/// Proxmox VE creates the directory. Any user could put a symbolic link in its place on a host
/// without Proxmox VE, where there is nothing to lock against.
Result<std::unique_ptr<HeldLock>> lock_guest(const std::string& path) {
    auto lock = std::make_unique<FileLock>();
    struct stat directory{};
    if (::lstat(path.substr(0, path.rfind('/')).c_str(), &directory) == 0 &&
        S_ISDIR(directory.st_mode) && directory.st_uid == ::geteuid()) {
        lock->file = CFSGATE_TRY(
            lock_file(path.c_str(), kPatience, "the Proxmox VE task that holds " + path));
    }
    return std::unique_ptr<HeldLock>(std::move(lock));
}

}  // namespace

Result<std::unique_ptr<HeldLock>> lock_membership() {
    CFSGATE_TRY(make_directory(kRunDirectory, 0750));
    auto lock = std::make_unique<FileLock>();
    lock->file = CFSGATE_TRY(lock_file(kMembershipLock, kForMembership));
    return std::unique_ptr<HeldLock>(std::move(lock));
}

bool is_command_running(LogScope scope) {
    const UniqueFd file(::open(scope == LogScope::Cluster ? kLocalLock : kMembershipLock,
                               O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    return file.valid() && ::flock(file.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

Result<std::unique_ptr<HeldLock>> ClusterLock::hold(const std::string& control,
                                                    const std::string& mount,
                                                    const std::string& name) {
    if (name.starts_with('/')) return lock_guest(name);
    auto lock = std::make_unique<ClusterLock>();
    if (name == kConfigurationLock) lock->here_ = CFSGATE_TRY(lock_file(kLocalLock, kPatience));
    const std::string path = mount + "/priv/lock/" + name;
    if (lock->here_.valid()) remove_leftover(path, directory_in(lock->here_));
    CFSGATE_TRY(wait_for(
        [&] {
            for (const std::string& folder : {mount + "/priv", mount + "/priv/lock"}) {
                // After any other error, it exists or the next call says why not.
                if (::mkdir(folder.c_str(), 0700) != 0 && errno == EBUSY) return EBUSY;
            }
            if (::mkdir(path.c_str(), 0700) == 0) return 0;
            const int error = errno;
            // Asks for the lock of somebody who has not renewed it.
            const utimbuf never{};
            if (error == EEXIST) ::utime(path.c_str(), &never);
            return error;
        },
        EEXIST, path, [&] { return holder_of(control, name); }));
    lock->everywhere_ = path;
    if (lock->here_.valid()) CFSGATE_TRY(remember(lock->here_, path));
    lock->renewal_ = std::make_unique<Worker>();
    start_unsignalled(*lock->renewal_, [path, worker = lock->renewal_.get()] {
        while (worker->pause(kUntilRenewed)) ::utime(path.c_str(), nullptr);
    });
    lock->renewal_->wake();
    return std::unique_ptr<HeldLock>(std::move(lock));
}

ClusterLock::~ClusterLock() {
    renewal_.reset();
    if (!everywhere_.empty()) ::rmdir(everywhere_.c_str());
}

}  // namespace cfsgate::clients
