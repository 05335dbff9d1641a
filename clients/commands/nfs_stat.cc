// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/nfs/commands.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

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
    int code = kOk;
    const auto nfs = open_nfs(arguments, code);
    if (!nfs) return code;
    const std::string path = nfs_path(arguments);
    const auto attributes = nfs->stat(path, Follow::No);
    if (!attributes) return report_nfs(attributes.error());
    const std::string target = target_of(*nfs, path, *attributes);
    if (arguments.json) {
        nlohmann::json value = to_json(*attributes);
        value["ok"] = true;
        value["path"] = "/" + path;
        if (attributes->kind == "symlink") value["target"] = target;
        print_json(value);
    } else {
        print_stat(path, *attributes, target);
    }
    return finish_output();
}

}  // namespace

const DeclaredCommand kNfsStatCommand({
    .name = "nfs stat",
    .operands = "PATH",
    .summary = "Show file attributes over NFS",
    .description = "Does not follow a symbolic link at PATH.",
    .examples = {"cfsgate nfs stat storage.cfg"},
    .options = with_nfs_options({kJson}),
    .run = run_nfs_stat,
    .common = Common::NfsServer,
    .listed = {Section::Exports, 6},
    .use = {Reach::Export, InShadow::Allowed},
});

}  // namespace cfsgate::clients
