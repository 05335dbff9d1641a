// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <set>
#include <thread>
#include <utility>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/moment.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kNewest{.name = "count,n",
                         .value = "COUNT",
                         .help = "number of recent messages to show",
                         .initial = "50",
                         .max = 1'000'000'000};
constexpr Option kFollow{.name = "follow,f", .help = "keep printing new messages"};

constexpr std::chrono::seconds kBetweenLogLooks{1};
/// More than any node reports between two looks.
constexpr int kFollowedMax = 1000;

void print_entry(const responses::LogMessage& entry, bool as_json) {
    if (as_json) {
        // One line for each, in ASCII, which no terminal obeys.
        std::puts(
            responses::encode(entry).dump(-1, ' ', true, json::error_handler_t::replace).c_str());
        return;
    }
    print_line(time_text(entry.time) + " " + entry.node + " " + entry.tag + "[" +
               std::to_string(entry.pid) + "] " + entry.user + ": " + entry.msg);
}

/// Prints the newest entries, and then what was not there at the look before, the oldest first, until
/// nobody reads any more.
int follow(const Arguments& arguments) {
    std::set<std::string> known;
    std::size_t shown_max = arguments.number(kNewest);
    while (true) {
        const auto answer = ask(arguments.control, requests::ClusterLog{.count = kFollowedMax});
        if (!answer.response) return report(answer.error);
        const auto entries = answer.decoded().entries;
        std::set<std::string> now;
        for (std::size_t i = entries.size(); i-- > 0;) {
            const responses::LogMessage& entry = entries[i];
            const std::string name =
                entry.node + " " + std::to_string(entry.time) + " " + std::to_string(entry.uid);
            if (i < shown_max && !known.contains(name)) print_entry(entry, arguments.json);
            now.insert(name);
        }
        if (std::fflush(stdout) != 0) return kOk;
        known = std::move(now);
        shown_max = kFollowedMax;
        std::this_thread::sleep_for(kBetweenLogLooks);
    }
}

int run_clusterlog(const Arguments& arguments) {
    if (arguments.has(kFollow)) return follow(arguments);
    const auto answer =
        ask(arguments.control, requests::ClusterLog{.count = arguments.number(kNewest)});
    if (!answer.response || arguments.json) return report(arguments, answer);
    const auto entries = answer.decoded().entries;
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry)
        print_entry(*entry, false);
    return kOk;
}

}  // namespace

const DeclaredCommand kClusterLogCommand({
    .name = "clusterlog",
    .summary = "Show the cluster log",
    .description =
        "Prints the messages that Proxmox VE services on all nodes have logged, oldest first. For "
        "changes to files, use \"cfsgate log\".",
    .examples = {"cfsgate clusterlog -n 20", "cfsgate clusterlog --follow"},
    .options = {kNewest, kFollow},
    .run = run_clusterlog,
    .listed = {Section::Status, 9},
    .use = {Reach::Socket, InShadow::Refused},
});

}  // namespace cfsgate::clients
