// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/running_guests.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstddef>
#include <ctime>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/net/socket_owner.h"
#include "store/base/files.h"
#include "store/base/list_files.h"
#include "store/base/numbers.h"
#include "store/pve/text.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr const char* kQemuRunDirectory = "/run/qemu-server/";
constexpr std::size_t kProcFileBytesMax = 64UL << 20;
/// watchdog-mux has this directory while it has a client.
constexpr const char* kWatchdogMarker = "/run/watchdog-mux.active";

std::string read_process_file(std::uint32_t pid, const char* name) {
    return read_small_file("/proc/" + std::to_string(pid) + "/" + name).value_or("");
}

struct RootProcess {
    Uptime started;
    bool has_run_a_guest = false;  ///< the kernel has counted time in a KVM guest
};

/// None if the process has exited, or if its real or effective user is not root.
std::optional<RootProcess> find_root_process(std::uint32_t pid) {
    // The numbers of proc_pid_stat(5). The third field is the first after the name.
    constexpr std::size_t kStartTime = 22 - 3;
    constexpr std::size_t kGuestTime = 43 - 3;
    if (read_process_file(pid, "status").find("\nUid:\t0\t0\t") == std::string::npos) return {};
    const std::string stat = read_process_file(pid, "stat");
    const auto fields = pve::split_words(std::string_view(stat).substr(stat.rfind(')') + 1));
    if (fields.size() <= kGuestTime) return {};
    const auto ticks = parse_number<std::int64_t>(fields[kStartTime]);
    if (!ticks) return {};
    return RootProcess{Uptime(std::chrono::seconds(*ticks)) / ::sysconf(_SC_CLK_TCK),
                       fields[kGuestTime] != "0"};
}

/// Compares the files, because /run has more than one name.
bool names_pid_file(const std::string& command_line, const struct stat& file) {
    const std::string option = std::string("-pidfile") + '\0';
    const std::size_t found = command_line.find(option);
    struct stat named{};
    return found != std::string::npos &&
           ::stat(command_line.c_str() + found + option.size(), &named) == 0 &&
           named.st_dev == file.st_dev && named.st_ino == file.st_ino;
}

/// A PID file can outlive its process, and the PID can be reused.
Status add_running_vms(std::vector<RunningGuest>& running) {
    if (!exists(kQemuRunDirectory)) return {};
    for (const std::string& name : CFSGATE_TRY(list_files(kQemuRunDirectory, ""))) {
        const auto vmid = leading_number<std::uint32_t>(name, 10, ".pid");
        const std::string file = kQemuRunDirectory + name;
        struct stat info{};
        if (!vmid || ::lstat(file.c_str(), &info) != 0 || info.st_uid != 0) continue;
        const auto pid = leading_number<std::uint32_t>(read_small_file(file).value_or(""));
        const auto process = pid ? find_root_process(*pid) : std::nullopt;
        if (!pid || !process) continue;
        const std::string command_line = read_process_file(*pid, "cmdline");
        if (!names_pid_file(command_line, info)) continue;
        const bool is_incoming =
            command_line.find(std::string("\0-incoming\0", 11)) != std::string::npos &&
            !process->has_run_a_guest;
        running.push_back({*vmid, GuestType::Qemu, *pid, is_incoming, process->started});
    }
    return {};
}

/// A running container's monitor has an abstract socket, whose name any user could bind too.
Status add_running_containers(std::vector<RunningGuest>& running) {
    const std::string directory = "/var/lib/lxc/";
    // A host without containers does not need the kernel module that names the owners.
    const std::string sockets = CFSGATE_TRY(read_small_file("/proc/net/unix", kProcFileBytesMax));
    if (sockets.find(" @" + directory) == std::string::npos) return {};
    const std::string prefix = '\0' + directory;
    for (const std::string& name : CFSGATE_TRY(list_unix_sockets_of_root())) {
        if (!name.starts_with(prefix)) continue;
        if (const auto vmid =
                leading_number<std::uint32_t>(name.substr(prefix.size()), 10, "/command"))
            running.push_back({*vmid, GuestType::Lxc});
    }
    return {};
}

}  // namespace

Uptime current_uptime() {
    timespec now{};
    ::clock_gettime(CLOCK_BOOTTIME, &now);
    return std::chrono::ceil<Uptime>(std::chrono::seconds(now.tv_sec) +
                                     std::chrono::nanoseconds(now.tv_nsec));
}

Result<std::vector<RunningGuest>> list_running_guests() {
    std::vector<RunningGuest> running;
    CFSGATE_TRY(add_running_vms(running));
    CFSGATE_TRY(add_running_containers(running));
    return running;
}

bool is_watchdog_armed() { return exists(kWatchdogMarker); }

}  // namespace cfsgate::gateway::daemon
