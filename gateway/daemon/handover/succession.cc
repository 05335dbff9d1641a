// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/succession.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "gateway/daemon/handover/previous_program.h"
#include "store/base/files.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr int kBetweenLooksMs = 5;
constexpr std::uint64_t kEnvironmentBytesMax = 1 << 20;

UniqueFd open_process(pid_t process) {
    return UniqueFd(static_cast<int>(::syscall(SYS_pidfd_open, process, 0)));
}

/// Copies the first open file of a process whose name begins so.
UniqueFd copy_file(const UniqueFd& process, pid_t id, const std::string& name) {
    std::error_code error;
    const std::string folder = "/proc/" + std::to_string(id) + "/fd";
    for (const auto& entry : std::filesystem::directory_iterator(folder, error)) {
        const auto target = std::filesystem::read_symlink(entry.path(), error).string();
        if (error || !target.starts_with(name)) continue;
        const int number = std::stoi(entry.path().filename().string());
        return UniqueFd(static_cast<int>(::syscall(SYS_pidfd_getfd, process.get(), number, 0)));
    }
    return {};
}

struct RunningDaemon {
    pid_t id = 0;
    UniqueFd process;
    fuse::MountDescriptors mount;  ///< copies, if it leaves its mount to others
};

Result<RunningDaemon> find_running(const std::string& pid_file) {
    constexpr std::uint64_t kPidFileBytesMax = 64;
    const std::string text = CFSGATE_TRY(read_small_file(pid_file, kPidFileBytesMax));
    RunningDaemon found;
    found.id = static_cast<pid_t>(std::strtol(text.c_str(), nullptr, 10));
    if (found.id > 1) found.process = open_process(found.id);
    if (!found.process.valid())
        return fail(Errno::NotFound, "no running daemon found for " + pid_file);
    found.mount = {copy_file(found.process, found.id, "/dev/fuse"),
                   copy_file(found.process, found.id, "/memfd:cfsgate-mount")};
    return found;
}

}  // namespace

Status check_mount_of_running(const std::string& pid_file) {
    const auto running = find_running(pid_file);
    if (!running || !running->mount.memory.valid()) return {};
    const auto place = fuse::place_of(running->mount);
    if (place) return {};
    return fail(place.error().code, place.error().detail + "; cannot hand over the mount");
}

Result<fuse::MountDescriptors> ask_for_place(const std::string& pid_file, MountType type) {
    RunningDaemon running = CFSGATE_TRY(find_running(pid_file));
    const std::string id = std::to_string(running.id);
    const std::string environment =
        read_small_file("/proc/" + id + "/environ", kEnvironmentBytesMax).value_or("");
    if (environment.find("NOTIFY_SOCKET=") != std::string::npos) {
        return fail(Errno::NotSupported,
                    "the running daemon is managed by systemd; replace it with systemctl restart");
    }
    const bool has_fuse = running.mount.device.valid() && running.mount.memory.valid();
    if (has_fuse != (type == MountType::Fuse)) {
        return fail(Errno::NotSupported,
                    "process " + id +
                        " does not support mount handover with this mount-type; stop it first");
    }
    if (has_fuse) CFSGATE_TRY(fuse::name_successor(running.mount, ::getpid()));
    if (::syscall(SYS_pidfd_send_signal, running.process.get(), SIGUSR1, nullptr, 0) != 0) {
        return fail_posix(errno, "cannot signal process " + id + " to stop");
    }
    return std::move(running.mount);
}

bool await_successor(const fuse::MountDescriptors& mount) {
    const pid_t successor = fuse::successor_of(mount);
    const UniqueFd process = open_process(successor);
    pollfd entry{.fd = process.get(), .events = POLLIN, .revents = 0};
    while (process.valid() && ::poll(&entry, 1, kBetweenLooksMs) <= 0) {
        if (fuse::server_of(mount) == successor) return true;
    }
    return fuse::server_of(mount) == successor;
}

void start_again(const fuse::MountDescriptors& mount, const std::vector<std::string>& arguments,
                 bool is_in_foreground) {
    std::vector<std::string> words = arguments;
    std::erase(words, "--take-over");
    // This process is in the background already.
    if (!is_in_foreground) words.emplace_back("--foreground");
    execute(open_own_program(),
            {{kMountDescriptor, mount.device.get()}, {kMountMemoryDescriptor, mount.memory.get()}},
            std::move(words));
}

}  // namespace cfsgate::gateway::daemon
