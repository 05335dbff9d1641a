// SPDX-License-Identifier: Apache-2.0
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <ctime>
#include <optional>
#include <utility>

#include "clients/commands/backup_source.h"
#include "clients/commands/command_table.h"
#include "clients/history/position.h"
#include "clients/history/review.h"
#include "clients/instance/control_client.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/moment.h"
#include "store/files/file_io.h"
#include "store/model/cluster_id.h"
#include "store/model/path.h"
#include "store/rescue/backup.h"

namespace cfsgate::clients {
namespace {

constexpr Option kWholeTree{.name = "all", .help = "restore all of /etc/pve"};
constexpr Option kAt{
    .name = "at",
    .value = "TIME",
    .help = "with --all: restore the state at TIME, such as '2026-01-31 13:45', 13:45 or 90m"};
constexpr Option kVersion{
    .name = "version", .value = "POSITION", .help = "with --all: restore the state at POSITION"};
constexpr Option kMoveGuests{
    .name = "move-guests",
    .help =
        "also move guest configurations back to their earlier nodes; use only for stopped guests"};

constexpr Option kCredentials{
    .name = "credentials",
    .help = "also overwrite and delete existing keys, certificates and private files"};

/// Errors: Invalid, if the command line does not say what to do.
Result<requests::Restore> make_request(const Arguments& arguments) {
    requests::Restore request{.move_guests = arguments.has(kMoveGuests),
                              .credentials = arguments.has(kCredentials)};
    const auto refuse = [](const std::string& why) { return fail(Errno::Invalid, why); };
    if (has_from(arguments)) {
        if (arguments.has(kAt) || arguments.has(kVersion))
            return refuse("--from cannot be combined with --at or --version");
        request.all = arguments.operands.empty();
        if (!request.all && arguments.has(kWholeTree))
            return refuse("--all cannot be combined with PATH");
        if (!request.all) request.path = tree_path(arguments, arguments.operands[0]);
        return request;
    }
    if (!arguments.has(kWholeTree)) {
        if (arguments.operands.empty())
            return refuse("missing argument: specify PATH@POSITION or --all");
        if (arguments.has(kAt) || arguments.has(kVersion)) {
            return refuse("--at and --version require --all");
        }
        const PathAt wanted = CFSGATE_TRY(resolve_path_at(arguments, arguments.operands[0]));
        if (wanted.position.empty())
            return refuse("missing position: specify PATH@POSITION, or use cfsgate undo PATH");
        request.all = arguments.operands[0].starts_with('@');
        if (!request.all) request.path = wanted.path;
        request.at = wanted.position;
        return request;
    }
    if (!arguments.operands.empty()) return refuse("--all cannot be combined with PATH");
    if (arguments.has(kAt) == arguments.has(kVersion)) {
        return refuse("--all requires either --at TIME or --version POSITION");
    }
    request.all = true;
    if (arguments.has(kVersion)) {
        request.at = CFSGATE_TRY(daemon_position(arguments, arguments.text(kVersion)));
        return request;
    }
    const std::time_t now = std::time(nullptr);
    const auto moment = parse_moment(arguments.text(kAt), now);
    const std::string invalid = "invalid value '" + arguments.text(kAt) + "' for --at: ";
    if (!moment) return refuse(invalid + moment.error().detail);
    if (*moment > now) {
        return refuse(invalid + time_text(*moment) +
                      " is in the future; include the date, as in 'yesterday 23:50'");
    }
    request.time = *moment;
    return request;
}

/// Hands the tree to the daemon as a file in memory. A request cannot hold it, and on disk its
/// secrets would outlast a killed command.
int restore_from_tree(const Arguments& arguments, requests::Restore request,
                      const std::string& operand, SourceTree source) {
    const store::Backup backup{{}, std::move(source.files.tree)};
    const UniqueFd memory(::memfd_create("cfsgate-restore", MFD_CLOEXEC));
    const Status written =
        memory.valid() ? store::write_all(memory.get(), store::encode_backup(backup), 0, "memory")
                       : fail_posix(errno, "memory");
    if (!written) return report({kFailed, "cannot restore: " + written.error().detail});
    request.file = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(memory.get());
    request.purged = std::move(source.files.purged);
    return run_restore_request(arguments, request, operand, source.label,
                               source.files.without_comments);
}

/// A daemon before 0.3.0 ignores "/" in `purged`. The first ones report no version.
bool deletes_what_a_clone_lacks(const std::string& version) {
    return version.empty() || version.starts_with("0.1.") || version.starts_with("0.2.");
}

int restore_from_source(const Arguments& arguments, const requests::Restore& request,
                        const std::string& operand) {
    const std::string name = arguments.text(kFromSource);
    const auto wanted = follow_links_offline(arguments, request.path.value_or(""));
    const std::string path = normalized_path(wanted.value_or(""));
    auto opened = open_own_source(arguments, path);
    if (const auto* error = std::get_if<AskError>(&opened)) return report(*error);
    auto& source = std::get<SourceTree>(opened);
    const store::MemoryTree& tree = source.files.tree;
    const bool is_copy = source.header || tree.resolve("nodes") || tree.resolve(kClusterIdFile);
    if (path.empty() && !is_copy && !arguments.has(kForceChange) &&
        ask(arguments.control, requests::Ls{.path = "nodes", .count = 1}).response) {
        return report(
            {kFailed, "cannot restore: " + name +
                          " has no nodes directory, so restoring it would delete all guests; name "
                          "a backup file, a config.db or a copy of /etc/pve, or use --force"});
    }
    if (source.is_partial()) {
        const StatusAnswer daemon = ask_status(arguments.control);
        if (!daemon.status) return report(daemon.error);
        if (deletes_what_a_clone_lacks(daemon.status->version)) {
            return report({kFailed, "cannot restore from " + name +
                                        ", which may lack credentials and empty directories: " +
                                        kDaemonIsOlder});
        }
    }
    return restore_from_tree(arguments, request, operand, std::move(source));
}

int run_restore(const Arguments& arguments) {
    const auto request = make_request(arguments);
    if (!request)
        return report(
            {kUsage, "restore: " + request.error().detail + "; see cfsgate restore --help"});
    const std::string operand = request->path ? arguments.operands[0] : "/";
    if (!has_from(arguments)) return run_restore_request(arguments, *request, operand);
    return restore_from_source(arguments, *request, operand);
}

}  // namespace

const DeclaredCommand kRestoreCommand({
    .name = "restore",
    .operands = "[PATH@POSITION]",
    .forms = {"PATH@POSITION", "@POSITION", "--all (--at TIME | --version POSITION)",
              "--from SOURCE [PATH]"},
    .summary = "Restore files to an earlier version",
    .description =
        std::string("@POSITION restores everything. Restoring a directory deletes files created in "
                    "it after POSITION, but leaves "
                    "runtime state and existing credentials alone. A restore takes Proxmox VE's "
                    "locks, is replicated like any other change and requires quorum. Before "
                    "everything is restored, the previous state is saved as a snapshot. ") +
        kPositionHelp,
    .examples = {"cfsgate restore storage.cfg@17", "cfsgate restore --all --at 2h --dry-run",
                 "cfsgate restore --from /root/pve.backup storage.cfg"},
    .options = {kWholeTree, kAt, kVersion, kFromSource, kBackupKey, kForeignBackup, kCredentials,
                kMoveGuests, kAllowChange, kForceChange, kPreviewedPlan, kWithoutAsking, kDryRun},
    .run = run_restore,
    .listed = {Section::History, 5},
    .use = {Reach::Socket, InShadow::Allowed},
});

}  // namespace cfsgate::clients
