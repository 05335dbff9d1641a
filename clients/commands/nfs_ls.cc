// SPDX-License-Identifier: Apache-2.0
#include <cstdio>
#include <utility>

#include "clients/commands/command_table.h"
#include "clients/nfs/commands.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kLong{.name = "long,l",
                       .help = "also show mode, owner, size and modification time"};

json to_json(const NfsEntry& entry, const std::string& target) {
    json value = to_json(entry.attributes);
    value["name"] = entry.name;
    if (entry.attributes.kind == "symlink") value["target"] = target;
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

/// Lists a directory; for anything else, the entry itself.
Result<std::vector<NfsEntry>> listing(NfsConnection& nfs, const std::string& path,
                                      std::string& directory) {
    const NfsAttributes attributes = CFSGATE_TRY(nfs.stat(path, Follow::Yes));
    if (attributes.kind != "directory") {
        const NfsAttributes own = CFSGATE_TRY(nfs.stat(path, Follow::No));
        return std::vector<NfsEntry>{{path, own}};
    }
    directory = path.empty() ? "" : path + "/";
    return nfs.list(path);
}

void print_listing(NfsConnection& nfs, const Arguments& arguments, const std::string& directory,
                   const std::vector<NfsEntry>& entries) {
    json list = json::array();
    for (const NfsEntry& entry : entries) {
        const bool whole = arguments.json || arguments.has(kLong);
        const std::string target =
            whole ? target_of(nfs, directory + entry.name, entry.attributes) : "";
        if (arguments.json) {
            list.push_back(to_json(entry, target));
        } else if (arguments.has(kLong)) {
            print_long(entry, target);
        } else {
            print_line(entry.name);
        }
    }
    if (arguments.json) print_json({{"ok", true}, {"entries", list}});
}

int run_nfs_ls(const Arguments& arguments) {
    int code = kOk;
    const auto nfs = open_nfs(arguments, code);
    if (!nfs) return code;
    std::string directory;
    const auto entries = listing(*nfs, nfs_path(arguments), directory);
    if (!entries) return report_nfs(entries.error());
    print_listing(*nfs, arguments, directory, *entries);
    return finish_output();
}

}  // namespace

const DeclaredCommand kNfsLsCommand({
    .name = "nfs ls",
    .operands = "[PATH]",
    .summary = "List a directory over NFS",
    .description = "PATH is relative to the root of the export.",
    .examples = {"cfsgate nfs ls -l nodes"},
    .options = with_nfs_options({kJson, kLong}),
    .run = run_nfs_ls,
    .common = Common::NfsServer,
    .listed = {Section::Exports, 4},
    .use = {Reach::Export, InShadow::Allowed},
});

}  // namespace cfsgate::clients
