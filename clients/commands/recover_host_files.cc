// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/recover_host_files.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "clients/commands/backup_file.h"
#include "clients/host/host_install.h"
#include "clients/host/host_names.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"
#include "clients/terminal/table.h"
#include "store/model/path.h"

namespace cfsgate::clients {
namespace {

void list_host_files(const Arguments& arguments, const HostFiles& host) {
    nlohmann::json files = nlohmann::json::array();
    std::vector<TableRow> rows;
    for (const auto& [path, file] : host.files) {
        if (file.is_directory()) continue;
        const bool is_link = S_ISLNK(file.mode);
        const char* const kind = is_link ? "symlink" : "file";
        const std::uint32_t mode = file.mode & ALLPERMS;
        files.push_back({{"path", path},
                         {"kind", kind},
                         {"mode", mode},
                         {"user", file.user},
                         {"group", file.group},
                         {"size", file.content.size()}});
        rows.push_back({mode_text(kind, mode), file.user + ":" + file.group,
                        std::to_string(file.content.size()),
                        path + (is_link ? " -> " + file.content : "")});
    }
    if (arguments.json) return print_json({{"ok", true}, {"files", files}});
    if (rows.empty()) print_line("the backup has no host files");
    print_lines(table_lines(rows));
}

/// Files in the mount are changed by `restore` alone, and would lose their modes there.
Status require_outside_mount(const Arguments& arguments, const HostFiles& host,
                             const HostInstall& install) {
    std::error_code error;
    std::string root;
    if (!install.root.empty()) root = std::filesystem::weakly_canonical(install.root, error);
    if (error) return fail_posix(error.value(), install.root);
    for (const auto& entry : host.files) {
        const auto selects = [&](const std::string& one) { return is_within(entry.first, one); };
        if (std::ranges::any_of(install.paths, selects) &&
            path_below(arguments.mount, root + entry.first)) {
            return fail(Errno::Invalid, root + entry.first + " is inside " + arguments.mount);
        }
    }
    return {};
}

/// The first selected file that must differ between hosts; empty if there is none.
std::string find_identity_file(const HostFiles& host, const HostInstall& install) {
    for (const auto& entry : host.files) {
        const auto selects = [&](const std::string& one) { return is_within(entry.first, one); };
        if (identifies_host(entry.first) && std::ranges::any_of(install.paths, selects))
            return entry.first;
    }
    return "";
}

Result<HostInstall> wanted_install(const Arguments& arguments) {
    if (arguments.has(kExtractHostFiles))
        return HostInstall{.root = arguments.text(kExtractHostFiles), .paths = {""}};
    HostInstall install{.root = host_root(arguments, kInstallRoot),
                        .paths = {},
                        .overwrite = arguments.has(kOverwriteHostFiles)};
    for (const std::string& path : arguments.texts(kInstallHostFiles)) {
        install.paths.push_back(CFSGATE_TRY(host_path(path)));
    }
    return install;
}

Status write_host_files(const Arguments& arguments, const HostFiles& host,
                        const HostInstall& install) {
    if (host.files.empty()) return fail(Errno::NotFound, "the backup has none");
    CFSGATE_TRY(require_outside_mount(arguments, host, install));
    // The owners keep their numbers, which can belong to other accounts here.
    if (arguments.has(kExtractHostFiles) && ::mkdir(install.root.c_str(), 0700) != 0)
        return fail_posix(errno, install.root);
    const auto changed = CFSGATE_TRY(install_host_files(host, install));
    if (arguments.json) {
        print_json({{"ok", true}, {"written", changed}});
        return {};
    }
    for (const std::string& path : changed) print_line("wrote " + path);
    if (changed.empty()) print_line("the files already match the backup");
    return {};
}

}  // namespace

Result<int> recover_host_files(const Arguments& arguments) {
    const std::string& file = arguments.operands[0];
    const auto install = wanted_install(arguments);
    if (!install) return report({kUsage, "--install: " + install.error().detail});
    const auto backup = CFSGATE_TRY(open_backup(arguments, file));
    auto host = decode_host_files(backup.host_files);
    if (!host) return report({kFailed, file + ": " + host.error().detail});
    if (arguments.has(kListHostFiles)) {
        list_host_files(arguments, *host);
        return report_unreadable(*host);
    }
    const std::string& node = backup.header.node;
    if (const std::string path = find_identity_file(*host, *install);
        !path.empty() && install->root.empty() && node != host_name() &&
        !arguments.has(kOtherNodesFiles)) {
        return report({kFailed, "cannot install " + path + ": the backup is from " + node +
                                    ", but this host is " + host_name() + "; if it replaces " +
                                    node + ", use --foreign"});
    }
    std::erase_if(host->unreadable, [&](const auto& entry) {
        return std::ranges::none_of(install->paths, [&](const std::string& path) {
            return is_within(entry.first, path) || is_within(path, entry.first);
        });
    });
    const int code = report_unreadable(*host);
    const Status written = write_host_files(arguments, *host, *install);
    return written ? code : report({kFailed, "cannot write host files: " + written.error().detail});
}

}  // namespace cfsgate::clients
