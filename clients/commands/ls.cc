// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <cstdio>

#include "clients/commands/commands.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"
#include "store/model/mode.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// As the mount would show it, but for what is not stored: virtual files and links.
json to_json(const Entry& entry, const std::string& path) {
    const bool directory = entry.inode.is_directory();
    return {{"name", entry.inode.name},
            {"kind", directory ? "directory" : "file"},
            {"mode", mode_with_quorum(path, directory)},
            {"size", entry.inode.size},
            {"mtime", entry.inode.mtime},
            {"version", entry.inode.version.value()}};
}

Answer list_offline(const Arguments& arguments, const std::string& path) {
    const OfflineTree offline = read_state(arguments, store::Loss::Accept);
    if (!offline.store) return {{}, offline.error};
    const store::SavedTree& tree = offline.store->tree;
    const auto stored = follow_links_offline(arguments, path);
    if (!stored) return {{}, {kFailed, stored.error().detail}};
    const auto found = store::resolve(tree, *stored);
    if (!found) return {{}, {kFailed, found.error().detail}};
    json entries = json::array();
    const Entry* entry = store::find_entry(tree, *found);
    if (entry != nullptr && !entry->inode.is_directory()) {
        entries.push_back(to_json(*entry, *stored));
    } else {
        for (const Entry* child : store::children_of(tree, *found)) {
            entries.push_back(to_json(*child, join_path(*stored, child->inode.name)));
        }
    }
    return {json{{"ok", true}, {"entries", std::move(entries)}}, {}};
}

void print_entry(const json& entry) {
    const std::string target = entry.value("target", "");
    std::printf(
        "%s %9llu %s %s%s%s\n", mode_text(entry.value("kind", ""), entry.value("mode", 0U)).c_str(),
        static_cast<unsigned long long>(entry.value("size", std::uint64_t{0})),
        time_text(entry.value("mtime", 0U)).c_str(), printable(entry.value("name", "")).c_str(),
        target.empty() ? "" : " -> ", printable(target).c_str());
}

int run_ls(const Arguments& arguments) {
    const std::string path =
        arguments.operands.empty() ? "" : tree_path(arguments, arguments.operands[0]);
    Answer answer;
    if (is_for_files(arguments, encode(requests::Ls{.path = path}), answer)) {
        answer = list_offline(arguments, path);
    }
    if (!answer.response) return report(answer.error);
    if (arguments.json) {
        print_json(*answer.response);
        return kOk;
    }
    for (const auto& entry : answer.response->value("entries", json::array())) print_entry(entry);
    return kOk;
}

}  // namespace

const Command kLsCommand{
    .name = "ls",
    .operands = "[PATH]",
    .summary = "List a directory",
    .description =
        "PATH is relative to /etc/pve. Reads the store directly if the daemon is not running, or "
        "if --state selects another store.",
    .examples = {"cfsgate ls nodes"},
    .run = run_ls,
};

}  // namespace cfsgate::clients
