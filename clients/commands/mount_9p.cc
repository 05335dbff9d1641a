// SPDX-License-Identifier: Apache-2.0
// Mounts the tree by 9P from this host's daemon. docs/exports.md says why each mount option is there.

#include <chrono>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "clients/commands/command_table.h"
#include "clients/host/command_process.h"
#include "clients/host/mount_place.h"
#include "clients/instance/control_client.h"
#include "gateway/api/mount_options.h"
#include "store/base/files.h"

namespace cfsgate::clients {
namespace {

constexpr Option kP9ReadOnly{.name = "read-only", .help = "mount read-only"};
constexpr Option kP9Options{.name = "options,o",
                            .value = "OPTIONS",
                            .help = "additional mount options, which override the defaults",
                            .repeats = true};
constexpr std::chrono::seconds kP9MountLimit{60};
constexpr std::size_t kFileSystemsBytesMax = 65536;

/// Whether somebody serves the socket.
Status look_for_server(const std::string& socket) {
    const auto probe = connect_socket(socket);
    if (probe) return {};
    if (probe.error().code != Errno::NameTooLong) return tl::unexpected(probe.error());
    return fail(Errno::NameTooLong, socket + ": socket path is too long");
}

/// The kernel loads most modules by itself when it mounts, but not the one for sockets of older kernels.
bool kernel_has_9p() {
    static_cast<void>(
        run_program({"modprobe", "-a", "9p", "9pnet_fd"}, kP9MountLimit, Messages::Hide));
    const auto known = read_small_file("/proc/filesystems", kFileSystemsBytesMax);
    return !known || known->find("\t9p\n") != std::string::npos;
}

std::string p9_mount_options(const Arguments& arguments) {
    std::string options = gateway::default_9p_options();
    if (arguments.has(kP9ReadOnly)) options += ",ro";
    for (const std::string& extra : arguments.texts(kP9Options)) options += "," + extra;
    return options;
}

int run_mount_9p(const Arguments& arguments) {
    const auto place = free_place(arguments.operands[0]);
    if (!place) return report({kFailed, place.error().detail});
    const std::string socket = std::filesystem::path(arguments.control).replace_filename("9p");
    if (const Status served = look_for_server(socket); !served) {
        return report({kNotReachable,
                       served.error().detail +
                           "; check that cfsgated is running with 9p = on, and run this as root"});
    }
    if (!kernel_has_9p()) {
        return report({kFailed,
                       "cannot mount: this kernel lacks the modules 9p and 9pnet_fd; install a "
                       "kernel that includes them, or use 'cfsgate mount-nfs'"});
    }
    const auto code =
        run_program({"mount", "-t", "9p", "-o", p9_mount_options(arguments), socket, *place},
                    kP9MountLimit, Messages::Show);
    if (!code) return report({kFailed, code.error().detail});
    if (*code == 0) return kOk;
    return report({kFailed, *place + ": mount failed (exit code " + std::to_string(*code) + ")"});
}

}  // namespace

const DeclaredCommand kMount9pCommand({
    .name = "mount-9p",
    .operands = "DIR",
    .summary = "Mount this node's 9P export",
    .description =
        "Mounts the export on DIR through the daemon's Unix socket. Requires the kernel modules 9p "
        "and 9pnet_fd.",
    .examples = {"cfsgate mount-9p --read-only /srv/pve9p"},
    .options = {kP9ReadOnly, kP9Options},
    .run = run_mount_9p,
    .common = Common::Places,
    .listed = {Section::Exports, 3},
    .use = {Reach::Socket, InShadow::Refused},
});

}  // namespace cfsgate::clients
