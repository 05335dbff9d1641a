// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/host_check.h"

#include <sys/stat.h>
#include <sys/un.h>

#include <cerrno>
#include <chrono>
#include <filesystem>

#include "gateway/daemon/handover/loopback_mount.h"
#include "gateway/daemon/handover/mount_point.h"
#include "gateway/daemon/handover/succession.h"
#include "gateway/daemon/node.h"
#include "gateway/daemon/probe.h"
#include "gateway/daemon/startup/inspection.h"
#include "gateway/daemon/startup/space_check.h"
#include "gateway/daemon/startup/start_check.h"
#include "gateway/net/listening_socket.h"
#include "store/base/directories.h"
#include "store/base/files.h"
#include "store/base/mount_table.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::gateway::daemon {
namespace {

Status check_node(const Options& options) {
    const std::string name = CFSGATE_TRY(find_node_name(options.node_name));
    CFSGATE_TRY(find_group(kTreeGroup));
    if (!options.local && has_cluster_configuration(options.corosync_conf))
        CFSGATE_TRY(find_node_address(name));
    return {};
}

/// A start makes those that are missing, but for the state directory: without that the tree would be a new, empty one.
Status check_directories(const Options& options) {
    CFSGATE_TRY(check_only_root_writes(options.state_directory));
    for (const std::string& directory :
         {options.run_directory, std::filesystem::path(options.control).parent_path().string()}) {
        const Status checked = check_only_root_writes(directory);
        if (!checked && checked.error().code != Errno::NotFound) return checked;
    }
    return {};
}

/// A start creates the file if it is missing. A link is not followed, because its target may hang.
Status check_file_type(const std::string& path, mode_t type, const std::string& type_name) {
    struct stat found{};
    if (::lstat(path.c_str(), &found) != 0)
        return errno == ENOENT ? Status() : fail_posix(errno, path);
    if ((found.st_mode & S_IFMT) == type || S_ISLNK(found.st_mode)) return {};
    return fail(Errno::Exists, path + ": exists and is not a " + type_name);
}

Status check_control_and_pid_file(const Options& options) {
    if (options.control.size() >= sizeof(sockaddr_un::sun_path))
        return fail(Errno::NameTooLong, options.control + ": socket path is too long");
    CFSGATE_TRY(check_file_type(options.control, S_IFSOCK, "socket"));
    return check_file_type(options.pid_file, S_IFREG, "regular file");
}

/// A FUSE or loopback mount is taken to be that of the daemon to be replaced.
Status check_mount_setting(const Options& options) {
    if (options.mount_type == MountType::None) return {};
    if (options.mount_type == MountType::Fuse && !exists("/dev/fuse"))
        return fail(Errno::NotFound, "/dev/fuse is missing");
    const MountTable table = CFSGATE_TRY(read_mount_table());
    const MountEntry* const mount =
        find_mount(table, to_mount_point(options.mount_point).value_or(""));
    if (mount == nullptr) return check_file_type(options.mount_point, S_IFDIR, "directory");
    if (mount->is_fuse() || is_loopback_mount(*mount)) return {};
    Prober prober;
    return check_mount_point(options.mount_point, prober);
}

/// Binds a free port, because the running daemon has the configured one.
Status check_listen_addresses(const std::vector<SocketAddress>& addresses) {
    for (const SocketAddress& address : addresses) {
        if (const auto socket = listen_at(SocketAddress{address.ip, 0}); !socket)
            return fail(socket.error().code, address.ip.to_string() + ": " + socket.error().detail);
    }
    return {};
}

/// One line for each setting that the host cannot meet now. That must not refuse an upgrade: an export
/// waits for its address, and a running daemon hands its mount over.
Result<std::string> list_unusable_settings(const Options& options) {
    std::string lines;
    const auto note = [&](const std::string& setting, const Status& checked) {
        if (!checked) lines += "unusable: " + setting + ": " + checked.error().detail + "\n";
    };
    note("mount", check_mount_setting(options));
    if (options.nfs.on && !options.nfs.listen.empty()) {
        const auto server = CFSGATE_TRY(to_server_options(options.nfs, options.deadline));
        note("nfs-listen", check_listen_addresses(server.listen));
    }
    if (options.p9.on) {
        const auto server = CFSGATE_TRY(to_server_options(options.p9));
        note("9p-listen", check_listen_addresses(server.listen));
    }
    return lines;
}

/// The daemon that runs knows its tree best, also what is not in tree.mdb yet. False if it does not answer.
bool serves_tree_of_no_cluster(const Options& options) {
    constexpr std::chrono::seconds kForAnswer{5};
    if (options.mount_type == MountType::None) return false;
    const auto table = read_mount_table();
    const MountEntry* const mount = table ? find_mount(*table, options.mount_point) : nullptr;
    if (mount == nullptr || !(mount->is_fuse() || is_loopback_mount(*mount))) return false;
    const std::string file = options.mount_point + "/" + std::string(kCorosyncConfFile);
    return Prober().list(file, kForAnswer) == Probe::Missing;
}

}  // namespace

Result<std::string> check_start(const Options& options) {
    CFSGATE_TRY(check_node(options));
    CFSGATE_TRY(check_directories(options));
    CFSGATE_TRY(check_control_and_pid_file(options));
    const std::string decision = CFSGATE_TRY(check_startup(
        startup_options(options), [&] { return serves_tree_of_no_cluster(options); }));
    CFSGATE_TRY(check_mount_of_running(options.pid_file));
    return decision + CFSGATE_TRY(list_unusable_settings(options));
}

std::vector<std::string> find_switch_obstacles(const Options& options) {
    std::vector<std::string> found;
    for (const Status& checked : {check_node(options), check_directories(options),
                                  check_start_space(options.state_directory, true)}) {
        if (!checked) found.push_back(checked.error().detail);
    }
    return found;
}

}  // namespace cfsgate::gateway::daemon
