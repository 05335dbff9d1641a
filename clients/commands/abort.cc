// SPDX-License-Identifier: Apache-2.0
// Ends a FUSE connection from outside, without touching the mount: whoever waits on it gets an
// error, even where its daemon is stopped.
#include <sched.h>
#include <sys/mount.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/output.h"
#include "store/base/mount_table.h"

namespace cfsgate::clients {
namespace {

Status mount_control_file_system(const MountTable& table) {
    const bool mounted = std::any_of(table.begin(), table.end(), [](const MountEntry& entry) {
        return entry.type == "fusectl" && entry.mount_point == kFuseConnections;
    });
    // For this process alone, so that nothing is left mounted.
    if (mounted || (::unshare(CLONE_NEWNS) == 0 &&
                    ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
                    ::mount("fusectl", kFuseConnections, "fusectl", 0, nullptr) == 0)) {
        return {};
    }
    return fail_posix(errno, std::string(kFuseConnections) + ": mount fusectl");
}

Result<int> run_abort(const Arguments& arguments) {
    const std::string place = CFSGATE_TRY(to_mount_point(arguments.mount));
    const MountTable table = CFSGATE_TRY(read_mount_table());
    const MountEntry* mount = find_mount(table, place);
    if (mount == nullptr) return fail(Errno::NotFound, "cannot abort " + place + ": not mounted");
    if (!mount->is_fuse()) {
        return fail(Errno::Invalid,
                    "cannot abort " + place + ": not a FUSE mount (type " + mount->type + ")");
    }
    CFSGATE_TRY(mount_control_file_system(table));
    const std::uint32_t number = mount->device_minor;
    CFSGATE_TRY(cut_fuse_connection(number));

    if (arguments.json) {
        const nlohmann::json done = {{"ok", true}, {"fuse_connection", number}};
        print_json(done);
    } else {
        std::printf("%s: aborted FUSE connection %u\n", arguments.mount.c_str(), number);
    }
    return kOk;
}

}  // namespace

const DeclaredCommand kAbortCommand({
    .name = "abort",
    .summary = "Abort the FUSE connection of a hung mount",
    .description =
        "All pending requests fail, which releases the processes blocked on /etc/pve. The daemon "
        "exits when it resumes.",
    .examples = {"cfsgate abort"},
    .run = run_abort,
    .listed = {Section::Backup, 12},
    .use = {Reach::Mount, InShadow::Refused},
});

}  // namespace cfsgate::clients
