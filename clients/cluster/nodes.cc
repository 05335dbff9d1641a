// SPDX-License-Identifier: Apache-2.0
// The members that there should be, and which of them are there.
#include <functional>
#include <future>

#include "clients/cluster/member_ssh.h"
#include "clients/cluster/run.h"
#include "clients/cluster/ssh.h"
#include "clients/command_process.h"
#include "clients/commands.h"
#include "clients/control_client.h"
#include "clients/text/json_fields.h"
#include "clients/text/output.h"
#include "clients/text/table.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

std::string addresses_of(const json& node) {
    std::string text;
    for (const json& address : list_field(node, {"addresses"})) {
        text += (text.empty() ? "" : ", ") + address.get<std::string>();
    }
    return text;
}

constexpr Option kAskNodes{.name = "ask",
                           .help = "ask each member for its versions and its lag (by ssh)"};
constexpr std::chrono::seconds kForItsStatus{30};

json versions_in(const json& status) {
    return {{"version", field(status, {"version"})},
            {"tree", field(status, {"tree", "version"})},
            {"lag_ms", field(status, {"cluster", "apply_lag_ms"})}};
}

json ask_member(const SshClient& ssh, const std::string& host) {
    const auto done = ssh.run(host, {"cfsgate", "status", "--json"}, kForItsStatus);
    if (!done) return {{"error", done.error().detail}};
    const json status = json::parse(done->output, nullptr, false);
    return status.is_object() ? versions_in(status) : json{{"error", done->errors}};
}

/// Adds to each member that is there what it says of itself, or why it says nothing.
void ask_members(const SshClient& ssh, const json& own, json& nodes) {
    std::vector<std::pair<json*, std::future<json>>> asked;
    for (json& node : nodes) {
        if (text_field(node, {"name"}) == text_field(own, {"node"})) {
            node["asked"] = versions_in(own);
        } else if (is_true(node, {"online"})) {
            const std::string address = text_field(node, {"ip"});
            const std::string host = address.empty() ? text_field(node, {"name"}) : address;
            asked.emplace_back(&node,
                               std::async(std::launch::async, ask_member, std::cref(ssh), host));
        }
    }
    for (auto& [node, answer] : asked) (*node)["asked"] = answer.get();
}

int run_cluster_nodes(const Arguments& arguments) {
    const Answer answer = ask(arguments.control, requests::Status{});
    if (!answer.response) return report(answer.error);
    const json& cluster = field(*answer.response, {"cluster"});
    if (!cluster.is_object()) return refuse(arguments, "this node is in no cluster", kFailed);
    json nodes = field(cluster, {"nodes"});
    if (arguments.has(kAskNodes)) ask_members(load_member_ssh(arguments), *answer.response, nodes);
    if (arguments.json) {
        print_json({{"ok", true}, {"nodes", std::move(nodes)}});
        return kOk;
    }
    std::vector<TableRow> rows{{"NODE", "ID", "VOTES", "STATE", "ADDRESSES"}};
    if (arguments.has(kAskNodes)) {
        rows[0].insert(rows[0].end(), {"VERSION", "TREE", "LAG"});
    }
    for (const json& node : nodes) {
        rows.push_back({text_field(node, {"name"}), text_field(node, {"id"}),
                        text_field(node, {"votes"}),
                        is_true(node, {"online"}) ? "online" : "OFFLINE", addresses_of(node)});
        if (!arguments.has(kAskNodes)) continue;
        const std::string lag = text_field(node, {"asked", "lag_ms"});
        rows.back().insert(rows.back().end(), {or_dash(text_field(node, {"asked", "version"})),
                                               or_dash(text_field(node, {"asked", "tree"})),
                                               lag.empty() ? "-" : lag + " ms"});
    }
    print_lines(table_lines(std::move(rows)));
    return kOk;
}

}  // namespace

const Command kClusterNodesCommand{
    .name = "cluster nodes",
    .summary = "Lists the members, and which are there.",
    .options = {kAskNodes},
    .run = run_cluster_nodes,
};

}  // namespace cfsgate::clients
