// SPDX-License-Identifier: Apache-2.0
// The commands that access an NFS export without mounting it.
#include <array>
#include <csignal>
#include <cstdio>
#include <functional>
#include <random>
#include <utility>

#include "clients/cli/settings.h"
#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/instance/tree_path.h"
#include "clients/nfs/connection.h"
#include "clients/nfs/path.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"
#include "clients/terminal/progress.h"
#include "clients/terminal/read_input.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kNfsExport{.name = "export",
                            .value = "PATH",
                            .help = "path of the export on the server",
                            .initial = "/etc/pve"};
constexpr Option kNfsTimeout{.name = "timeout",
                             .value = "SECONDS",
                             .help = "response timeout, 1 to 3600",
                             .initial = "30",
                             .max = 3600};

/// Adds what these commands have in common.
Command nfs_command(Command command) {
    command.options.insert(command.options.end(), {kNfsServer, kNfsPort, kNfsExport, kNfsTimeout});
    command.common = Common::NfsServer;
    command.use = {Reach::Export, InShadow::Allowed};
    return command;
}

NfsServer nfs_server(const Arguments& arguments) {
    return {{.host = arguments.text(kNfsServer),
             .port = static_cast<int>(arguments.number(kNfsPort)),
             .timeout_seconds = static_cast<int>(arguments.number(kNfsTimeout))},
            arguments.text(kNfsExport)};
}

/// Connects, does the work and prints what failed. Returns the exit code.
int run_over_nfs(const Arguments& arguments, const std::function<Status(NfsConnection&)>& work) {
    const auto connection = NfsConnection::open(nfs_server(arguments));
    if (!connection) {
        const Error& error = connection.error();
        const bool answered = error.code == Errno::NoAccess || error.code == Errno::NotFound;
        return report({answered ? kFailed : kNotReachable, error.detail});
    }
    const Status done = work(**connection);
    return done ? finish_output() : report({kFailed, done.error().detail});
}

/// Operand `index` as a path inside the export; the root where it is missing.
std::string nfs_path(const Arguments& arguments, std::size_t index = 0) {
    if (index >= arguments.operands.size()) return "";
    const std::string& operand = arguments.operands[index];
    const std::string export_path = arguments.text(kNfsExport);
    // Only the default export is known to have the same root as the mount.
    const bool resolves_dots = trim(export_path, "/") == trim(kNfsExport.initial, "/");
    const std::string path = resolves_dots && starts_with_dots(operand)
                                 ? tree_path(arguments, operand)
                                 : inside_export(operand, export_path);
    return std::string(trim(path, "/"));
}

/// The target of a link; nothing if the link is gone again.
std::string target_of(NfsConnection& nfs, const std::string& path,
                      const NfsAttributes& attributes) {
    if (attributes.kind != "symlink") return {};
    return nfs.read_link(path).value_or(std::string());
}

// --- Reading ---

constexpr Option kLong{.name = "long,l",
                       .help = "also show mode, owner, size and modification time"};

json attributes_json(const NfsAttributes& attributes, const std::string& target) {
    json value = responses::encode(attributes);
    if (attributes.kind == "symlink") value["target"] = target;
    return value;
}

void print_long(const NfsEntry& entry, const std::string& target) {
    const NfsAttributes& shown = entry.attributes;
    std::printf("%s %3u %-8s %-8s %9llu %s %s%s%s\n", mode_text(shown.kind, shown.mode).c_str(),
                shown.links, user_text(shown.uid).c_str(), group_text(shown.gid).c_str(),
                static_cast<unsigned long long>(shown.size), time_text(shown.mtime.seconds).c_str(),
                printable(entry.name).c_str(), target.empty() ? "" : " -> ",
                printable(target).c_str());
}

void print_listing(NfsConnection& nfs, const Arguments& arguments, const std::string& directory,
                   const std::vector<NfsEntry>& entries) {
    json list = json::array();
    for (const NfsEntry& entry : entries) {
        const bool whole = arguments.json || arguments.has(kLong);
        const std::string target =
            whole ? target_of(nfs, directory + entry.name, entry.attributes) : "";
        if (arguments.json) {
            list.push_back(attributes_json(entry.attributes, target));
            list.back()["name"] = entry.name;
        } else if (arguments.has(kLong)) {
            print_long(entry, target);
        } else {
            print_line(entry.name);
        }
    }
    if (arguments.json) print_json({{"ok", true}, {"entries", list}});
}

int run_nfs_ls(const Arguments& arguments) {
    const std::string path = nfs_path(arguments);
    return run_over_nfs(arguments, [&](NfsConnection& nfs) -> Status {
        const NfsAttributes followed = CFSGATE_TRY(nfs.stat(path, Follow::Yes));
        if (followed.kind == "directory") {
            const std::vector<NfsEntry> entries = CFSGATE_TRY(nfs.list(path));
            print_listing(nfs, arguments, path.empty() ? "" : path + "/", entries);
        } else {
            const NfsAttributes own = CFSGATE_TRY(nfs.stat(path, Follow::No));
            print_listing(nfs, arguments, "", {NfsEntry{path, own}});
        }
        return {};
    });
}

int run_nfs_cat(const Arguments& arguments) {
    return run_over_nfs(arguments, [&](NfsConnection& nfs) -> Status {
        const std::string content = CFSGATE_TRY(nfs.read_file(nfs_path(arguments)));
        std::fwrite(content.data(), 1, content.size(), stdout);
        return {};
    });
}

void print_stat(const std::string& path, const NfsAttributes& shown, const std::string& target) {
    std::printf("path: /%s\nkind: %s\n", path.c_str(), shown.kind.c_str());
    if (!target.empty()) print_line("target: " + target);
    std::printf("mode: %04o %s\n", shown.mode, mode_text(shown.kind, shown.mode).c_str());
    std::printf("owner: %u %s\n", shown.uid, user_text(shown.uid).c_str());
    std::printf("group: %u %s\n", shown.gid, group_text(shown.gid).c_str());
    std::printf("size: %llu\nlinks: %u\n", static_cast<unsigned long long>(shown.size),
                shown.links);
    std::printf("mtime: %s.%09u\n", time_text(shown.mtime.seconds).c_str(),
                shown.mtime.nanoseconds);
    std::printf("ctime: %s.%09u\n", time_text(shown.ctime.seconds).c_str(),
                shown.ctime.nanoseconds);
    std::printf("file_id: %llu\nfile_system_id: %016llx\n",
                static_cast<unsigned long long>(shown.file_id),
                static_cast<unsigned long long>(shown.file_system_id));
}

int run_nfs_stat(const Arguments& arguments) {
    const std::string path = nfs_path(arguments);
    return run_over_nfs(arguments, [&](NfsConnection& nfs) -> Status {
        const NfsAttributes attributes = CFSGATE_TRY(nfs.stat(path, Follow::No));
        const std::string target = target_of(nfs, path, attributes);
        if (arguments.json) {
            json value = attributes_json(attributes, target);
            value["ok"] = true;
            value["path"] = "/" + path;
            print_json(value);
        } else {
            print_stat(path, attributes, target);
        }
        return {};
    });
}

// --- Changing ---

constexpr Option kInPlace{.name = "in-place",
                          .help = "overwrite the file directly; readers may see partial content"};
constexpr int kCleanUpSeconds = 2;
constexpr std::array kSignals{SIGINT, SIGTERM, SIGHUP};

volatile std::sig_atomic_t caught = 0;

extern "C" void remember(int signal) { caught = signal; }

/// While a temporary file exists; a second signal ends the program at once.
void catch_signals() {
    struct sigaction action{};
    action.sa_handler = remember;
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    for (const int signal : kSignals) {
        struct sigaction before{};
        ::sigaction(signal, nullptr, &before);
        // One that is ignored, as by nohup, stays so.
        if (before.sa_handler != SIG_IGN) ::sigaction(signal, &action, nullptr);
    }
}

/// As if it had never been caught.
void end_by_signal() {
    if (caught == 0) return;
    ::signal(caught, SIG_DFL);
    ::raise(caught);
}

Status remove_if_there(NfsConnection& nfs, const std::string& path) {
    nfs.session().end_when(nullptr);
    auto removed = nfs.remove(path);
    if (!removed && removed.error().code == Errno::NotFound) return {};
    return removed;
}

/// The connection may be what failed: then by a new one, for a short time.
Status clean_up(NfsConnection& nfs, const Arguments& arguments, const std::string& temporary) {
    if (nfs.session().usable()) return remove_if_there(nfs, temporary);
    NfsServer server = nfs_server(arguments);
    server.rpc.timeout_seconds = kCleanUpSeconds;
    const auto again = CFSGATE_TRY(NfsConnection::open(server));
    return remove_if_there(*again, temporary);
}

/// Operand `index` may end in a slash only if the command's first operand is a directory.
Status check_trailing_slash(NfsConnection& nfs, const Arguments& arguments, std::size_t index = 0) {
    const std::string& operand = arguments.operands[index];
    if (!operand.ends_with('/') && !operand.ends_with("/.")) return {};
    if (CFSGATE_TRY(nfs.stat(nfs_path(arguments), Follow::No)).kind == "directory") return {};
    return fail(Errno::NotDirectory, operand + ": the path does not end in a file name");
}

/// Writes a new file beside the target, then renames it over the target.
Status replace(NfsConnection& nfs, const Arguments& arguments, const std::string& path,
               const std::string& content) {
    const std::string temporary = temporary_path(path, std::random_device{}());
    catch_signals();
    nfs.session().end_when(&caught);
    Progress progress(path, content.size());
    auto done = nfs.create_file(temporary, content, progress);
    if (!done && done.error().code == Errno::Exists) return done;  // it is somebody else's
    if (done) done = nfs.rename(temporary, path);
    if (done) return done;
    const auto cleaned = clean_up(nfs, arguments, temporary);
    if (!cleaned) {
        std::fprintf(stderr, "cfsgate: cannot delete temporary file %s: %s\n", temporary.c_str(),
                     cleaned.error().detail.c_str());
    }
    return done;
}

int run_nfs_put(const Arguments& arguments) {
    const auto content = read_input(arguments.operands.size() > 1 ? arguments.operands[1] : "-");
    if (!content) return report({kFailed, content.error().detail});
    const std::string path = nfs_path(arguments);
    if (path.empty())
        return report({kFailed, "cannot write to the root of the export; specify a file"});
    const int code = run_over_nfs(arguments, [&](NfsConnection& nfs) -> Status {
        CFSGATE_TRY(check_trailing_slash(nfs, arguments));
        Status done = arguments.has(kInPlace) ? nfs.overwrite_file(path, *content)
                                              : replace(nfs, arguments, path, *content);
        if (!done && done.error().code == Errno::Interrupted) end_by_signal();
        return done;
    });
    if (code != kOk) end_by_signal();
    return code;
}

int run_nfs_mv(const Arguments& arguments) {
    if (const auto error = ambiguous_target(arguments, arguments.text(kNfsExport)))
        return report(*error);
    return run_over_nfs(arguments, [&](NfsConnection& nfs) -> Status {
        CFSGATE_TRY(check_trailing_slash(nfs, arguments, 0));
        CFSGATE_TRY(check_trailing_slash(nfs, arguments, 1));
        return nfs.rename(nfs_path(arguments, 0), nfs_path(arguments, 1));
    });
}

int run_nfs_rm(const Arguments& arguments) {
    const std::string path = nfs_path(arguments);
    return run_over_nfs(arguments, [&](NfsConnection& nfs) -> Status {
        CFSGATE_TRY(check_trailing_slash(nfs, arguments));
        return nfs.remove(path);
    });
}

}  // namespace

const DeclaredCommand kNfsLsCommand(nfs_command({
    .name = "nfs ls",
    .operands = "[PATH]",
    .summary = "List a directory over NFS",
    .description = "PATH is relative to the root of the export.",
    .examples = {"cfsgate nfs ls -l nodes"},
    .options = {kJson, kLong},
    .run = run_nfs_ls,
    .listed = {Section::Exports, 4},
}));

const DeclaredCommand kNfsCatCommand(nfs_command({
    .name = "nfs cat",
    .operands = "PATH",
    .summary = "Print a file over NFS",
    .description = "PATH is relative to the root of the export.",
    .examples = {"cfsgate nfs cat --server 192.0.2.1 storage.cfg"},
    .run = run_nfs_cat,
    .listed = {Section::Exports, 5},
}));

const DeclaredCommand kNfsStatCommand(nfs_command({
    .name = "nfs stat",
    .operands = "PATH",
    .summary = "Show file attributes over NFS",
    .description = "Does not follow a symbolic link at PATH.",
    .examples = {"cfsgate nfs stat storage.cfg"},
    .options = {kJson},
    .run = run_nfs_stat,
    .listed = {Section::Exports, 6},
}));

const DeclaredCommand kNfsPutCommand(nfs_command({
    .name = "nfs put",
    .operands = "PATH [FILE]",
    .summary = "Write a file over NFS",
    .description =
        "Copies FILE or standard input to a temporary file and renames it to PATH, so that readers "
        "never see partial content.",
    .examples = {"cfsgate nfs put datacenter.cfg /root/datacenter.cfg"},
    .options = {kInPlace},
    .run = run_nfs_put,
    .listed = {Section::Exports, 7},
}));

const DeclaredCommand kNfsMvCommand(nfs_command({
    .name = "nfs mv",
    .operands = "FROM TO",
    .summary = "Rename a file or directory over NFS",
    .description = "Replaces an existing file at TO.",
    .examples = {"cfsgate nfs mv storage.cfg.new storage.cfg"},
    .run = run_nfs_mv,
    .listed = {Section::Exports, 8},
}));

const DeclaredCommand kNfsRmCommand(nfs_command({
    .name = "nfs rm",
    .operands = "PATH",
    .summary = "Delete a file or an empty directory over NFS",
    .description = "The content remains in the server's history.",
    .examples = {"cfsgate nfs rm storage.cfg.old"},
    .run = run_nfs_rm,
    .listed = {Section::Exports, 9},
}));

}  // namespace cfsgate::clients
