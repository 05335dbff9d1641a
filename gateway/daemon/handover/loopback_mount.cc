// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/handover/loopback_mount.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/mount.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <functional>
#include <set>
#include <sstream>
#include <system_error>
#include <utility>
#include <vector>

#include "gateway/api/mount_options.h"
#include "gateway/daemon/handover/mount_point.h"
#include "gateway/net/listening_socket.h"
#include "gateway/nfs/refusal.h"
#include "store/base/contain.h"
#include "store/base/numbers.h"

namespace cfsgate::gateway::daemon {
namespace {

/// The mount's source is `cfsgate-ID:/etc/pve`, with the file system ID in hexadecimal.
constexpr std::string_view kLoopbackHostPrefix = "cfsgate-";
/// Below the source ports of the kernel's NFS client, which begin at 665.
constexpr std::uint16_t kLoopbackPortFirst = 640;
constexpr std::uint16_t kLoopbackPortLast = 659;
/// The mount table omits it.
constexpr std::uint16_t kStandardNfsPort = 2049;

SocketAddress loopback_address(std::uint16_t port) { return {IpAddress::v4({127, 0, 0, 1}), port}; }

std::uint16_t server_port_of(const MountEntry& mount) {
    constexpr std::string_view kOption = ",port=";
    const std::size_t at = mount.options.find(kOption);
    if (at == std::string::npos) return kStandardNfsPort;
    return leading_number<std::uint16_t>(mount.options.substr(at + kOption.size())).value_or(0);
}

/// Starts a paused server on the first free port of a range.
Result<std::unique_ptr<nfs::Server>> start_loopback_server(FileSystem& files, std::uint16_t first,
                                                           std::uint16_t last,
                                                           const LoopbackMount::Options& mount,
                                                           const Logger& log) {
    for (std::uint16_t port = first;; ++port) {
        nfs::ServerOptions options;
        options.listen = {loopback_address(port)};
        options.deadline = mount.deadline;
        options.clients_cache_names = false;
        options.paused = true;
        auto server = nfs::Server::start(files, std::move(options), log);
        if (server || port == last) return server;
    }
}

/// Uses the options of srv-pve.mount. The kernel sends the MOUNT call, so mount.nfs is not needed.
Status mount_loopback(const std::string& place, std::uint64_t file_system, std::uint16_t port) {
    std::ostringstream source;
    source << kLoopbackHostPrefix << std::hex << file_system << ":/etc/pve";
    // `sloppy` must precede an option that the kernel may not know, and that one must not be the last.
    const std::string options = "sloppy," + default_nfs_options(port) + ",addr=127.0.0.1";
    if (::mount(source.str().c_str(), place.c_str(), "nfs", MS_NOSUID | MS_NODEV | MS_SYNCHRONOUS,
                options.c_str()) == 0) {
        return {};
    }
    if (errno != ENODEV) return fail_posix(errno, "cannot mount " + place + " over NFS");
    return fail(Errno::NotSupported, "cannot mount " + place +
                                         ": this kernel has no NFS client; install the modules nfs "
                                         "and nfsv3, or set mount-type = fuse");
}

using ServerFilter = std::function<bool(std::string_view host, std::uint16_t port)>;

/// The kernel also lists the servers of mounts that are detached, or in other mount namespaces.
std::set<SocketAddress> find_awaited_servers(const ServerFilter& is_wanted) {
    std::set<SocketAddress> found;
    std::ifstream lines("/proc/fs/nfsfs/servers");
    for (std::string line; std::getline(lines, line);) {
        std::string version;
        std::string address;
        std::string port_text;
        std::string users;
        std::string host;
        std::istringstream(line) >> version >> address >> port_text >> users >> host;
        const auto port = leading_number<std::uint16_t>(port_text, 16).value_or(0);
        if (!is_wanted(host, port)) continue;
        if (address == "7f000001") found.insert(loopback_address(port));
        if (address == std::string(31, '0') + "1") found.insert({*IpAddress::parse("::1"), port});
    }
    return found;
}

std::vector<UniqueFd> listen_as_servers(const ServerFilter& is_wanted, const Logger& log) {
    std::vector<UniqueFd> listeners;
    for (const SocketAddress& address : find_awaited_servers(is_wanted)) {
        auto listener = listen_at(address);
        if (!listener) {
            log->warn("cannot listen on {}: {}", address.to_string(), listener.error().detail);
            continue;
        }
        log->info("NFS mount still in use: failing its calls to {}", address.to_string());
        listeners.push_back(std::move(*listener));
    }
    return listeners;
}

ServerFilter own_servers(const Ports& export_ports) {
    return [export_ports](std::string_view host, std::uint16_t port) {
        return export_ports.contains(port) || host.starts_with(kLoopbackHostPrefix);
    };
}

ServerFilter export_servers(const Ports& ports) {
    return [ports](std::string_view host, std::uint16_t port) {
        return ports.contains(port) && !host.starts_with(kLoopbackHostPrefix);
    };
}

/// Releases the ports as soon as the last of the mounts is gone.
std::jthread refuse_in_background(const ServerFilter& is_wanted, const Logger& log) {
    auto listeners = listen_as_servers(is_wanted, log);
    if (listeners.empty()) return {};
    return std::jthread(
        [listeners = std::move(listeners), log, is_wanted](const std::stop_token& stop) {
            const Status done = contain("failing NFS calls", [&] {
                return nfs::refuse_calls(listeners, [&] {
                    return !stop.stop_requested() && !find_awaited_servers(is_wanted).empty();
                });
            });
            if (!done) log->error("cannot fail the calls of an NFS mount: {}", done.error().detail);
        });
}

}  // namespace

bool is_loopback_mount(const MountEntry& mount) {
    return mount.type == "nfs" && mount.source.starts_with(kLoopbackHostPrefix) &&
           mount.options.ends_with(",addr=127.0.0.1");
}

bool can_resume(const FileSystem& files, const MountEntry& mount) {
    if (!is_loopback_mount(mount)) return false;
    const auto id = leading_number(mount.source.substr(kLoopbackHostPrefix.size()), 16).value_or(0);
    return id == files.id() || files.was_id(id);
}

bool has_server(const MountEntry& mount) {
    return !listen_at(loopback_address(server_port_of(mount))).has_value();
}

Status refuse_local_nfs_calls(const Ports& export_ports, const std::function<bool()>& has_daemon,
                              const Logger& log) {
    const ServerFilter is_ours = own_servers(export_ports);
    const auto listeners = listen_as_servers(is_ours, log);
    return nfs::refuse_calls(listeners, [&] {
        return !listeners.empty() && !has_daemon() && !find_awaited_servers(is_ours).empty();
    });
}

std::jthread start_refusing_nfs_calls(const Ports& export_ports, const Logger& log) {
    return refuse_in_background(own_servers(export_ports), log);
}

Ports awaited_export_ports(const Ports& ports) {
    Ports awaited;
    if (ports.empty()) return awaited;
    for (const SocketAddress& address : find_awaited_servers(export_servers(ports)))
        awaited.insert(address.port);
    return awaited;
}

bool has_unserved_mount(std::uint16_t port, const std::vector<std::string>& listen) {
    std::set<SocketAddress> unserved = find_awaited_servers(export_servers({port}));
    for (const std::string& text : listen) {
        const auto ip = IpAddress::parse(text);
        if (ip) unserved.erase({ip->is_wildcard() ? IpAddress::loopback(ip->is_v4()) : *ip, port});
    }
    return !unserved.empty();
}

std::vector<std::string> find_mounts_on(const MountTable& table, std::uint16_t port) {
    std::vector<std::string> found;
    for (const MountEntry& mount : table) {
        const bool is_local =
            mount.options.ends_with(",addr=127.0.0.1") || mount.options.ends_with(",addr=::1");
        if (mount.type == "nfs" && is_local && server_port_of(mount) == port)
            found.push_back(mount.mount_point);
    }
    return found;
}

std::jthread refuse_former_export(std::uint16_t port, const Logger& log) {
    return refuse_in_background(export_servers({port}), log);
}

std::jthread refuse_former_loopback_mounts(const FileSystem& files, const Logger& log) {
    // The kernel lists a server under the name of the first mount on its port, which may be that of
    // a store that has since been replaced. Only the mount table shows another daemon's mount.
    Ports former;
    for (const SocketAddress& address : find_awaited_servers(own_servers({}))) {
        if (listen_at(address)) former.insert(address.port);
    }
    for (const MountEntry& mount : read_mount_table().value_or(MountTable())) {
        if (is_loopback_mount(mount) && !can_resume(files, mount))
            former.erase(server_port_of(mount));
    }
    return refuse_in_background(
        [former](std::string_view, std::uint16_t port) { return former.contains(port); }, log);
}

Result<std::unique_ptr<LoopbackMount>> LoopbackMount::open(FileSystem& files,
                                                           const Options& options, Prober& prober,
                                                           const Logger& log) {
    std::unique_ptr<LoopbackMount> self(new LoopbackMount());
    self->log_ = log;
    self->stop_event_ = UniqueFd(::eventfd(0, EFD_CLOEXEC));
    if (!self->stop_event_.valid()) return fail_posix(errno, "eventfd");
    const MountTable table = CFSGATE_TRY(read_mount_table());
    const auto place = to_mount_point(options.mount_point);
    const MountEntry* const left = place ? find_mount(table, *place) : nullptr;
    if (left != nullptr && can_resume(files, *left)) {
        const std::uint16_t port = server_port_of(*left);
        self->server_ = CFSGATE_TRY(start_loopback_server(files, port, port, options, log));
        self->mount_point_ = *place;
        self->is_resumed_ = true;
        return self;
    }
    self->mount_point_ = CFSGATE_TRY(prepare_mount_point(options.mount_point, prober, log));
    self->server_ = CFSGATE_TRY(
        start_loopback_server(files, kLoopbackPortFirst, kLoopbackPortLast, options, log));
    self->server_->resume();
    CFSGATE_TRY(
        mount_loopback(self->mount_point_, files.id(), self->server_->addresses().front().port));
    return self;
}

/// If the mount table cannot be read, the mount counts as present.
bool LoopbackMount::is_mounted() const {
    const auto table = read_mount_table();
    return !table || std::any_of(table->begin(), table->end(), [this](const MountEntry& mount) {
        return mount.mount_point == mount_point_ && is_loopback_mount(mount);
    });
}

int LoopbackMount::serve() {
    server_->resume();
    // Raises POLLPRI whenever the mount table changes.
    const UniqueFd table(::open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC));
    if (!table.valid()) return errno;
    std::array<pollfd, 2> events{{{stop_event_.get(), POLLIN, 0}, {table.get(), POLLPRI, 0}}};
    while (events[0].revents == 0 && is_mounted()) {
        if (::poll(events.data(), events.size(), -1) < 0 && errno != EINTR) return errno;
    }
    return 0;
}

void LoopbackMount::stop() { ::eventfd_write(stop_event_.get(), 1); }

void LoopbackMount::unmount() {
    const auto table = read_mount_table();
    const MountEntry* const mount = table ? find_mount(*table, mount_point_) : nullptr;
    if (mount == nullptr || !is_loopback_mount(*mount)) return;
    if (::umount2(mount_point_.c_str(), MNT_FORCE | MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
        log_->warn("cannot unmount {}: {}; run: umount -l {}", mount_point_,
                   std::generic_category().message(errno), mount_point_);
    }
}

}  // namespace cfsgate::gateway::daemon
