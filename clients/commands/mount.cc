// SPDX-License-Identifier: Apache-2.0
// Mounts this host's own export by NFS or 9P, and takes an NFS mount away whatever state it is in.
// docs/exports.md says why each mount option is there.
#include <poll.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <string>
#include <vector>

#include "clients/cli/settings.h"
#include "clients/commands/command_table.h"
#include "clients/host/command_process.h"
#include "clients/instance/control_client.h"
#include "clients/nfs/connection.h"
#include "clients/nfs/mount_options.h"
#include "gateway/api/mount_options.h"
#include "store/base/check.h"
#include "store/base/files.h"
#include "store/base/mount_table.h"

namespace cfsgate::clients {
namespace {

constexpr Option kAddress{.name = "address",
                          .value = "ADDRESS",
                          .help = "address on which the local daemon listens",
                          .initial = "127.0.0.1"};
constexpr Option kReadOnly{.name = "read-only", .help = "mount read-only"};
constexpr Option kExtraOptions{.name = "options,o",
                               .value = "OPTIONS",
                               .help = "additional mount options, which override the defaults",
                               .repeats = true};
constexpr Option kUnmount{.name = "unmount",
                          .help = "unmount DIR, even if it is busy or the server is down"};

constexpr int kProbeSeconds = 5;
constexpr std::chrono::seconds kMountLimit{60};
constexpr std::chrono::seconds kUnmountLimit{10};
constexpr int kForceAttempts = 5;
constexpr int kForcePauseMilliseconds = 200;

/// The absolute name of a directory where nothing is mounted.
Result<std::string> free_place(const std::string& directory) {
    std::string place = CFSGATE_TRY(to_mount_point(directory));
    // First of all: a directory below a dead mount may hang whoever touches it.
    const MountTable table = CFSGATE_TRY(read_mount_table());
    if (const MountEntry* mount = find_mount(table, place)) {
        return fail(Errno::Busy,
                    place + ": already mounted from " + mount->source + " (" + mount->type + ")");
    }
    struct stat found{};
    if (::stat(place.c_str(), &found) != 0) return fail_posix(errno, place);
    if (!S_ISDIR(found.st_mode)) return fail(Errno::NotDirectory, place + ": not a directory");
    return place;
}

/// Runs mount(8). If that fails, the result of `hint` is appended to the message.
Result<int> run_mount_program(const std::vector<std::string>& command, const std::string& place,
                              std::string (*hint)() = nullptr) {
    const auto code = CFSGATE_TRY(run_program(command, kMountLimit, Messages::Show));
    if (code == 0) return kOk;
    return report({kFailed, place + ": mount failed (exit code " + std::to_string(code) + ")" +
                                (hint != nullptr ? hint() : "")});
}

/// True unless the kernel is known to lack that file system. Its module must have been loaded.
bool kernel_knows(const std::string& type) {
    const auto known = read_small_file("/proc/filesystems");
    return !known || known->find("\t" + type + "\n") != std::string::npos;
}

// --- NFS ---

Result<std::string> nfs_mount_at(const std::string& directory) {
    std::string place = CFSGATE_TRY(to_mount_point(directory));
    const MountTable table = CFSGATE_TRY(read_mount_table());
    const MountEntry* mount = find_mount(table, place);
    if (mount == nullptr) return fail(Errno::NotFound, "cannot unmount " + place + ": not mounted");
    if (!mount->type.starts_with("nfs")) {
        return fail(Errno::Invalid,
                    "cannot unmount " + place + ": not an NFS mount (type " + mount->type + ")");
    }
    return place;
}

bool has_helper() {
    return ::access("/sbin/mount.nfs", X_OK) == 0 || ::access("/usr/sbin/mount.nfs", X_OK) == 0;
}

/// Call it after the attempt to mount, which loads the module if there is one.
std::string nfs_mount_hint() {
    if (!kernel_knows("nfs")) {
        return "; this kernel has no NFS client loaded: install the modules nfs and nfsv3, or use "
               "'cfsgate nfs', which needs none";
    }
    return has_helper() ? "" : "; install nfs-common, which provides mount.nfs";
}

Status probe(const Arguments& arguments) {
    return probe_nfs({.host = arguments.text(kAddress),
                      .port = static_cast<int>(arguments.number(kNfsPort)),
                      .timeout_seconds = kProbeSeconds});
}

Result<int> mount(const Arguments& arguments) {
    const auto place = CFSGATE_TRY(free_place(arguments.operands[0]));
    const auto answered = probe(arguments);
    if (!answered) return report({kNotReachable, answered.error().detail});
    utsname kernel{};
    CFSGATE_CHECK(::uname(&kernel) == 0);
    const LocalExport from{.address = arguments.text(kAddress),
                           .port = arguments.number(kNfsPort),
                           .read_only = arguments.has(kReadOnly),
                           .options = arguments.texts(kExtraOptions),
                           .kernel_release = kernel.release};
    return run_mount_program(mount_command(from, place), place, nfs_mount_hint);
}

/// -i and -c: no helper that talks to the server, no look at the directory itself.
bool umount(const std::string& place, const std::vector<std::string>& options, Messages messages) {
    std::vector<std::string> command{"umount", "-i", "-c"};
    command.insert(command.end(), options.begin(), options.end());
    command.push_back(place);
    const auto code = run_program(command, kUnmountLimit, messages);
    return code && *code == 0;
}

/// Requests that wait for the server fail. Whoever made one may at once make another, as when a
/// name is looked up again, so once is not enough.
bool force(const std::string& place) {
    for (int attempt = 0; attempt < kForceAttempts; ++attempt) {
        if (umount(place, {"-f"}, Messages::Hide)) return true;
        ::poll(nullptr, 0, kForcePauseMilliseconds);
    }
    return false;
}

/// With a server as usual, so that what was written reaches it; force would fail what others have
/// under way. What is still in use leaves the tree and ends with its last user.
Result<int> unmount(const Arguments& arguments) {
    const auto place = CFSGATE_TRY(nfs_mount_at(arguments.operands[0]));
    const bool answers = probe(arguments).has_value();
    if (answers && umount(place, {}, Messages::Hide)) return kOk;
    if (!answers && force(place)) {
        std::printf("%s: server not responding; unmounted by force\n", place.c_str());
        return kOk;
    }
    if (!umount(place, {"-l"}, Messages::Show)) {
        return report({kFailed, "cannot unmount " + place + "; run this as root"});
    }
    std::printf("%s: busy; detached, and will be unmounted when no longer in use\n", place.c_str());
    return kOk;
}

Result<int> run_mount_nfs(const Arguments& arguments) {
    return arguments.has(kUnmount) ? unmount(arguments) : mount(arguments);
}

// --- 9P ---

/// The kernel loads most modules by itself when it mounts, but not the one for sockets of older kernels.
bool kernel_has_9p() {
    static_cast<void>(
        run_program({"modprobe", "-a", "9p", "9pnet_fd"}, kMountLimit, Messages::Hide));
    return kernel_knows("9p");
}

std::string p9_mount_options(const Arguments& arguments) {
    std::string options = gateway::default_9p_options();
    if (arguments.has(kReadOnly)) options += ",ro";
    for (const std::string& extra : arguments.texts(kExtraOptions)) options += "," + extra;
    return options;
}

Result<int> run_mount_9p(const Arguments& arguments) {
    const auto place = CFSGATE_TRY(free_place(arguments.operands[0]));
    const std::string socket = std::filesystem::path(arguments.control).replace_filename("9p");
    if (const auto served = connect_socket(socket); !served) {
        const bool is_too_long = served.error().code == Errno::NameTooLong;
        return report(
            {kNotReachable,
             (is_too_long ? socket + ": socket path is too long" : served.error().detail) +
                 "; check that cfsgated is running with 9p = on, and run this as root"});
    }
    std::fputs(
        "warning: 9P is experimental: while a file is open on the mount, programs can silently "
        "copy truncated or old content; see /usr/share/doc/cfsgate/exports.md\n",
        stderr);
    if (!kernel_has_9p()) {
        return report({kFailed,
                       "cannot mount: this kernel lacks the modules 9p and 9pnet_fd; install a "
                       "kernel that includes them, or use 'cfsgate mount-nfs'"});
    }
    return run_mount_program(
        {"mount", "-t", "9p", "-o", p9_mount_options(arguments), socket, place}, place);
}

}  // namespace

const DeclaredCommand kMountNfsCommand({
    .name = "mount-nfs",
    .operands = "DIR",
    .summary = "Mount or unmount this node's NFS export",
    .description =
        "Mounts the export on DIR with the recommended options. Requires the nfs-common package.",
    .examples = {"cfsgate mount-nfs /srv/pve", "cfsgate mount-nfs --unmount /srv/pve"},
    .options = {kAddress, kNfsPort, kReadOnly, kExtraOptions, kUnmount},
    .run = run_mount_nfs,
    .common = Common::NfsServer,
    .listed = {Section::Exports, 2},
    .use = {Reach::Export, InShadow::Refused},
    .use_with = {{kUnmount, {Reach::None, InShadow::Refused}}},
});

const DeclaredCommand kMount9pCommand({
    .name = "mount-9p",
    .operands = "DIR",
    .summary = "Mount this node's 9P export (experimental)",
    .description =
        "Mounts the export on DIR through the daemon's Unix socket. Requires the kernel modules 9p "
        "and 9pnet_fd. While a file is open on the mount, programs can silently copy truncated or "
        "old content.",
    .examples = {"cfsgate mount-9p --read-only /srv/pve9p"},
    .options = {kReadOnly, kExtraOptions},
    .run = run_mount_9p,
    .common = Common::Places,
    .listed = {Section::Exports, 3},
    .use = {Reach::Socket, InShadow::Refused},
});

}  // namespace cfsgate::clients
