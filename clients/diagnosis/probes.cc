// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/probes.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/magic.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <climits>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <utility>

#include "clients/instance/control_client.h"
#include "store/base/fnv1a.h"
#include "store/base/unique_fd.h"
#include "store/model/mode.h"

namespace cfsgate::clients {
namespace {

/// The size that Proxmox VE's clients request. Each connection has two such rings in /dev/shm.
constexpr std::size_t kIpcRingBytes = 1UL << 20;
constexpr std::string_view kProbePassed = "passed";

/// statfs always reaches the server, and unlike a lookup, it waits for no lock that a flush holds.
/// `own`: the daemon's own mount; null for that of an export, which may be read-only.
Status use_mount(const std::string& point, const responses::Mount* own) {
    struct statx root{};
    struct statfs found{};
    if (::statx(AT_FDCWD, point.c_str(), AT_STATX_DONT_SYNC, 0, &root) != 0 ||
        ::statfs(point.c_str(), &found) != 0)
        return fail_posix(errno, "statfs");
    const bool is_ours = own != nullptr && own->fuse_connection != 0
                             ? root.stx_dev_major == 0 && root.stx_dev_minor == own->fuse_connection
                             : found.f_type == FUSE_SUPER_MAGIC ||
                                   found.f_type == NFS_SUPER_MAGIC || found.f_type == V9FS_MAGIC;
    if (!is_ours) return fail(Errno::NotFound, "it is unmounted, or another file system covers it");
    if (own != nullptr && (found.f_flags & ST_RDONLY) != 0)
        return fail(Errno::NoAccess, "it is mounted read-only");
    return {};
}

constexpr const char* kPmxcfsReadOnly =
    "pmxcfs has no quorum, so /etc/pve is read-only on this node";

/// Proxmox VE also takes the quorum from the mode of this link. `.members` lacks it if corosync has
/// not run since pmxcfs started.
Status use_pmxcfs(const std::string& point) {
    CFSGATE_TRY(use_mount(point, nullptr));
    struct stat link{};
    if (::lstat((point + "/local").c_str(), &link) != 0) return fail_posix(errno, "lstat");
    return (link.st_mode & S_IWUSR) != 0 ? Status() : fail(Errno::NoAccess, kPmxcfsReadOnly);
}

Status use_directory(const std::string& path, std::uint64_t bytes) {
    struct statvfs space{};
    if (::statvfs(path.c_str(), &space) != 0) return fail_posix(errno, path);
    if (space.f_blocks > 0 && space.f_bfree * space.f_frsize < bytes)
        return fail_posix(ENOSPC, path);
    const UniqueFd file(::open(path.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
    // Some file systems have no unnamed files.
    const bool works = file.valid() ? ::write(file.get(), "", 1) == 1
                                    : errno == EOPNOTSUPP && ::access(path.c_str(), W_OK) == 0;
    if (!works) return fail_posix(errno, path);
    return {};
}

/// Uses the library of Proxmox VE's clients. It is loaded here, so that other commands start without it.
Status request_over_ipc(const responses::IpcServer& ipc, const std::string& user) {
    // libqb opens the files that its server names, so it must never connect to a stranger.
    if (!ipc.listening) return fail(Errno::Busy, "another process has taken its name");
    void* const library = ::dlopen("libqb.so.100", RTLD_LAZY);
    if (library == nullptr) return fail(Errno::NotFound, "cannot load libqb.so.100");
    using Connect = void* (*)(const char*, std::size_t);
    using Call = ssize_t (*)(void*, const iovec*, std::uint32_t, void*, std::size_t, std::int32_t);
    const auto connect = reinterpret_cast<Connect>(::dlsym(library, "qb_ipcc_connect"));
    const auto call = reinterpret_cast<Call>(::dlsym(library, "qb_ipcc_sendv_recv"));
    void* const connection = connect(ipc.service.c_str(), kIpcRingBytes);
    if (connection == nullptr) return fail_posix(errno, "connect as " + user);
    // Each header field is aligned to 8 bytes: ID, size and, in the response, the error.
    std::array<std::int32_t, 4> get_fs_version{1, 0, sizeof get_fs_version, 0};
    const iovec request{get_fs_version.data(), sizeof get_fs_version};
    std::vector<std::int32_t> response(kIpcRingBytes / sizeof(std::int32_t));
    const ssize_t size = call(connection, &request, 1, response.data(), kIpcRingBytes, -1);
    if (const int error = size < 0 ? static_cast<int>(size) : response[4]; error != 0)
        return fail_posix(-error, "request");
    return {};
}

/// As root, and then with the group of pveproxy. The calling process cannot become root again.
Status use_ipc(const responses::IpcServer& ipc) {
    // Debian assigns this ID to no user, so no other process can write to the probe's rings.
    constexpr uid_t kUnusedUser = 65533;
    CFSGATE_TRY(request_over_ipc(ipc, "root"));
    // That connection may have reused the rings of an earlier one.
    CFSGATE_TRY(use_directory("/dev/shm", 3 * kIpcRingBytes));
    // NOLINTNEXTLINE(concurrency-mt-unsafe): a probe's process has one thread
    const group* const readers = ::getgrnam(kOwningGroup);
    // The start check reports a missing group, and a caller's own restrictions are not a fault.
    if (readers == nullptr || ::setgroups(0, nullptr) != 0 || ::setgid(readers->gr_gid) != 0 ||
        ::setuid(kUnusedUser) != 0)
        return {};
    return request_over_ipc(ipc, kOwningGroup);
}

/// Starts a child, which prints kProbePassed or its error.
class ProbeChild {
public:
    ProbeChild(const std::string& lock_path, const std::function<Status()>& use) {
        std::array<int, 2> ends{-1, -1};
        if (::pipe2(ends.data(), O_CLOEXEC) == 0) id_ = ::fork();
        start_error_ = errno;
        output_ = UniqueFd(ends[0]);
        const UniqueFd childs_end(ends[1]);
        if (id_ != 0) return;
        // A child that hangs must not keep its caller's pipes and sockets open.
        for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
            ::dup2(ends[1], stream);
        ::close_range(STDERR_FILENO + 1, UINT_MAX, 0);
        // A run directory that cannot take the lock file is no reason to skip the probe.
        const UniqueFd lock(::open(lock_path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
        if (lock.valid()) ::flock(lock.get(), LOCK_EX);
        const Status used = use();
        const std::string_view text = used ? kProbePassed : used.error().detail;
        ::_exit(::write(STDOUT_FILENO, text.data(), text.size()) < 0 ? 1 : 0);
    }

    Status finish(std::chrono::steady_clock::time_point deadline) const {
        constexpr std::chrono::milliseconds kKillTime{200};
        if (id_ < 0) return fail_posix(start_error_, "cannot start the probe");
        if (!reap(deadline)) {
            ::kill(id_, SIGKILL);
            reap(std::chrono::steady_clock::now() + kKillTime);
            return fail(Errno::TimedOut, silence_text());
        }
        std::string text(PIPE_BUF, '\0');
        const ssize_t size = ::read(output_.get(), text.data(), text.size());
        if (size <= 0) return fail(Errno::InputOutput, "the probe has crashed");
        text.resize(static_cast<std::size_t>(size));
        if (text != kProbePassed) return fail(Errno::InputOutput, text);
        return {};
    }

private:
    bool reap(std::chrono::steady_clock::time_point deadline) const {
        const auto left =
            (deadline - std::chrono::steady_clock::now()) / std::chrono::milliseconds(1);
        pollfd closed{.fd = output_.get(), .events = 0, .revents = 0};
        if (::poll(&closed, 1, std::max(static_cast<int>(left), 0)) <= 0) return false;
        ::waitpid(id_, nullptr, 0);
        return true;
    }

    pid_t id_ = -1;
    int start_error_ = 0;
    UniqueFd output_;
};

}  // namespace

bool is_on_host_of(const std::string& control, const responses::Status& status) {
    const auto shares_mounts = [](std::int64_t process) {
        std::error_code error;
        return std::filesystem::equivalent("/proc/self/ns/mnt",
                                           "/proc/" + std::to_string(process) + "/ns/mnt", error);
    };
    return status.pid != 0 && listening_process(control) == status.pid &&
           (shares_mounts(status.pid) || shares_mounts(1));
}

health::Findings probe_service(const std::string& control, const responses::Status& status,
                               const std::vector<std::string>& export_mounts) {
    std::vector<std::pair<ProbeChild, health::Finding>> probes;
    const auto start = [&](const std::function<Status()>& use, const health::Finding& finding) {
        const std::string lock = control + ".probe-" + std::to_string(fnv1a(finding.summary));
        probes.emplace_back(ProbeChild(lock, use), finding);
    };
    const auto start_mount = [&](const std::string& point, const responses::Mount* own) {
        start([&] { return use_mount(point, own); },
              make_finding(health::problem("mount-failed", health::kServiceCheck),
                           "The mount at " + point + " does not work",
                           "Check it with findmnt, and undo what was done to it. To mount it "
                           "again: " +
                               health::how_to_restart(status.service)));
    };
    if (status.shadow) {
        start([&] { return use_pmxcfs(status.mount.point); },
              make_finding(health::problem("pmxcfs-unavailable", health::kServiceCheck),
                           "pmxcfs does not serve " + status.mount.point,
                           "Find the cause with `journalctl -u pve-cluster`, then run: `systemctl "
                           "restart pve-cluster`"));
    } else if (!status.mount.point.empty()) {
        start_mount(status.mount.point, &status.mount);
    }
    for (const std::string& point : export_mounts) start_mount(point, nullptr);
    if (status.ipc) {
        start([&] { return use_ipc(*status.ipc); },
              make_finding(
                  health::problem("ipc-failed", health::kServiceCheck),
                  "Proxmox VE's tools cannot use the IPC service " + status.ipc->service,
                  "Check that /dev/shm has free space and mode 1777, then the daemon's log"));
    }
    const std::string run = std::filesystem::absolute(control).parent_path();
    for (const std::string& directory : {status.store.directory, run}) {
        start([&] { return use_directory(directory, 1); },
              make_finding(health::problem("directory-unwritable", health::kServiceCheck),
                           "Cannot create files in " + directory,
                           "The daemon needs that to write and to start. Check the free space "
                           "and inodes, lsattr, the mount options and dmesg"));
    }
    const auto deadline = std::chrono::steady_clock::now() + kAnswerTimeout;
    health::Findings found;
    for (auto& [child, finding] : probes) {
        const Status passed = child.finish(deadline);
        if (passed) continue;
        finding.summary += ": " + passed.error().detail;
        if (passed.error().detail == kPmxcfsReadOnly) {
            finding = make_finding(health::problem("pmxcfs-no-quorum", health::kServiceCheck),
                                   kPmxcfsReadOnly,
                                   "Start corosync or the missing nodes, or repair the network; "
                                   "`pvecm status` shows the votes");
        }
        found.push_back(std::move(finding));
    }
    return found;
}

}  // namespace cfsgate::clients
