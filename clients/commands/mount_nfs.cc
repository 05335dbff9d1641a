// SPDX-License-Identifier: Apache-2.0
// Mounts this host's own export by NFS, and takes such a mount away whatever state it is in.
#include <poll.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "clients/cli/settings.h"
#include "clients/commands/command_table.h"
#include "clients/host/command_process.h"
#include "clients/host/mount_place.h"
#include "clients/instance/control_client.h"
#include "clients/nfs/connection.h"
#include "clients/nfs/mount_options.h"
#include "store/base/check.h"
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

AskError failed(std::string text) { return {kFailed, std::move(text)}; }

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

Status probe(const Arguments& arguments) {
    return probe_nfs({.host = arguments.text(kAddress),
                      .port = static_cast<int>(arguments.number(kNfsPort)),
                      .timeout_seconds = kProbeSeconds});
}

int mount(const Arguments& arguments) {
    const auto place = free_place(arguments.operands[0]);
    if (!place) return report(failed(place.error().detail));
    const auto answered = probe(arguments);
    if (!answered) return report({kNotReachable, answered.error().detail});
    utsname kernel{};
    CFSGATE_CHECK(::uname(&kernel) == 0);
    const LocalExport from{.address = arguments.text(kAddress),
                           .port = arguments.number(kNfsPort),
                           .read_only = arguments.has(kReadOnly),
                           .options = arguments.texts(kExtraOptions),
                           .kernel_release = kernel.release};
    const auto code = run_program(mount_command(from, *place), kMountLimit, Messages::Show);
    if (!code) return report(failed(code.error().detail));
    if (*code == 0) return kOk;
    const std::string hint = has_helper() ? "" : "; install nfs-common, which provides mount.nfs";
    return report(
        failed(*place + ": mount failed (exit code " + std::to_string(*code) + ")" + hint));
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
int unmount(const Arguments& arguments) {
    const auto place = nfs_mount_at(arguments.operands[0]);
    if (!place) return report(failed(place.error().detail));
    const bool answers = probe(arguments).has_value();
    if (answers && umount(*place, {}, Messages::Hide)) return kOk;
    if (!answers && force(*place)) {
        std::printf("%s: server not responding; unmounted by force\n", place->c_str());
        return kOk;
    }
    if (!umount(*place, {"-l"}, Messages::Show)) {
        return report(failed("cannot unmount " + *place + "; run this as root"));
    }
    std::printf("%s: busy; detached, and will be unmounted when no longer in use\n",
                place->c_str());
    return kOk;
}

int run_mount_nfs(const Arguments& arguments) {
    return arguments.has(kUnmount) ? unmount(arguments) : mount(arguments);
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

}  // namespace cfsgate::clients
