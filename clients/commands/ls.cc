// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <cstdio>

#include "clients/commands/commands.h"
#include "clients/instance/offline_store.h"
#include "clients/instance/tree_path.h"
#include "clients/terminal/listing.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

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
    const Answer answer = ask_store(arguments, requests::Ls{.path = path});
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
