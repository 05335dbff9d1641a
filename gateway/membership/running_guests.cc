// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/running_guests.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <ctime>
#include <string>
#include <string_view>
#include <utility>

#include "gateway/net/socket_owner.h"
#include "store/base/files.h"
#include "store/base/json.h"
#include "store/base/numbers.h"
#include "store/base/unique_fd.h"
#include "store/files/file_io.h"
#include "store/pve/text.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr const char* kQemuRunDirectory = "/var/run/qemu-server/";
constexpr std::size_t kProcFileBytesMax = 64UL << 20;
constexpr std::chrono::seconds kQmpTimeout{1};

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

/// A PID file can outlive its process, and the PID can be reused.
Status add_running_vms(std::vector<RunningGuest>& running) {
    if (!exists(kQemuRunDirectory)) return {};
    for (const std::string& name : CFSGATE_TRY(store::list_files(kQemuRunDirectory, ""))) {
        const auto vmid = leading_number<std::uint32_t>(name, 10, ".pid");
        const std::string file = kQemuRunDirectory + name;
        struct stat info{};
        if (!vmid || ::lstat(file.c_str(), &info) != 0 || info.st_uid != 0) continue;
        const auto pid = leading_number<std::uint32_t>(read_small_file(file).value_or(""));
        const auto process = pid ? find_root_process(*pid) : std::nullopt;
        if (!pid || !process) continue;
        const std::string command_line = read_process_file(*pid, "cmdline");
        const auto has_argument = [&](const std::string& argument) {
            return command_line.find('\0' + argument + '\0') != std::string::npos;
        };
        if (!has_argument(file)) continue;
        const bool is_incoming = has_argument("-incoming") && !process->has_run_a_guest;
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

/// One conversation in the QEMU Machine Protocol, which ends at a deadline.
class QmpSession {
public:
    explicit QmpSession(UniqueFd socket) : socket_(std::move(socket)) {}

    /// The command's result; null after an error.
    nlohmann::json execute(const char* command) {
        const std::string request = nlohmann::json{{"execute", command}}.dump();
        if (::send(socket_.get(), request.data(), request.size(), MSG_NOSIGNAL) !=
            std::ssize(request))
            return {};
        // The greeting and events can precede it.
        while (const auto line = read_line()) {
            const auto message = nlohmann::json::parse(*line, nullptr, false);
            if (message.contains("return")) return message.at("return");
        }
        return {};
    }

private:
    std::optional<std::string> read_line() {
        while (received_.find('\n') == std::string::npos) {
            const auto left = static_cast<int>((deadline_ - current_uptime()).count());
            pollfd readable{socket_.get(), POLLIN, 0};
            if (left <= 0 || ::poll(&readable, 1, left) != 1) return {};
            std::array<char, 4096> buffer{};
            const ssize_t count = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
            if (count <= 0) return {};
            received_.append(buffer.data(), static_cast<std::size_t>(count));
        }
        std::string line = received_.substr(0, received_.find('\n'));
        received_.erase(0, line.size() + 1);
        return line;
    }

    UniqueFd socket_;
    Uptime deadline_ = current_uptime() + kQmpTimeout;
    std::string received_;
};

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

std::optional<bool> query_is_halted(const RunningGuest& vm) {
    sockaddr_un address{AF_UNIX, {}};
    const std::string path = kQemuRunDirectory + std::to_string(vm.vmid) + ".qmp";
    path.copy(address.sun_path, sizeof(address.sun_path) - 1);
    UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket.valid() || ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address),
                                     sizeof(address)) != 0) {
        return {};
    }
    QmpSession session(std::move(socket));
    if (session.execute("qmp_capabilities").is_null()) return {};
    const nlohmann::json status = session.execute("query-status");
    if (!status.contains("running")) return {};
    return status.at("running") == false;
}

}  // namespace cfsgate::gateway::daemon
