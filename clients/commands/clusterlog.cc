// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <set>
#include <thread>
#include <utility>

#include "clients/commands/commands.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/listing.h"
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

void print_entry(const json& entry, bool as_json) {
    if (as_json) {
        // One line for each, in ASCII, which no terminal obeys.
        std::puts(entry.dump(-1, ' ', true, json::error_handler_t::replace).c_str());
        return;
    }
    const auto time = static_cast<std::time_t>(number_field(entry, {"time"}).value_or(0));
    print_line(time_text(time) + " " + text_field(entry, {"node"}) + " " +
               text_field(entry, {"tag"}) + "[" + text_field(entry, {"pid"}) + "] " +
               text_field(entry, {"user"}) + ": " + text_field(entry, {"msg"}));
}

/// Prints the newest entries, and then what was not there at the look before, the oldest first, until
/// nobody reads any more.
int follow(const Arguments& arguments) {
    std::set<std::string> known;
    std::size_t shown_max = arguments.number(kNewest);
    while (true) {
        const Answer answer = ask(arguments.control, requests::ClusterLog{.count = kFollowedMax});
        if (!answer.response) return report(answer.error);
        const auto& entries = list_field(*answer.response, {"entries"});
        std::set<std::string> now;
        for (std::size_t i = entries.size(); i-- > 0;) {
            const json& entry = entries[i];
            const std::string name = text_field(entry, {"node"}) + " " +
                                     text_field(entry, {"time"}) + " " + text_field(entry, {"uid"});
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
    int code = kOk;
    const auto response =
        ask_and_report(arguments, requests::ClusterLog{.count = arguments.number(kNewest)}, code);
    if (!response || arguments.json) return code;
    const auto& entries = list_field(*response, {"entries"});
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry)
        print_entry(*entry, false);
    return code;
}

}  // namespace

const Command kClusterLogCommand{
    .name = "clusterlog",
    .summary = "Show the cluster log",
    .description =
        "Prints the messages that Proxmox VE services on all nodes have logged, oldest first. For "
        "changes to files, use \"cfsgate log\".",
    .examples = {"cfsgate clusterlog -n 20", "cfsgate clusterlog --follow"},
    .options = {kNewest, kFollow},
    .run = run_clusterlog,
};

}  // namespace cfsgate::clients
