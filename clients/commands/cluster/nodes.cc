// SPDX-License-Identifier: Apache-2.0
// The members that there should be, and which of them are there.
#include <functional>
#include <future>
#include <map>

#include "clients/cluster/node/member_ssh.h"
#include "clients/cluster/node/ssh.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/host/command_process.h"
#include "clients/instance/status_client.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr Option kAskNodes{
    .name = "ask", .help = "query each member over SSH for its version and replication lag"};
constexpr std::chrono::seconds kForItsStatus{30};

struct MemberStatus {
    std::optional<responses::Status> status;
    std::string error;  ///< set if there is no status
};
/// By node name.
using MemberStatuses = std::map<std::string, MemberStatus>;

MemberStatus ask_member(const SshClient& ssh, const std::string& host) {
    const auto done = ssh.run(host, {"cfsgate", "status", "--json"}, kForItsStatus);
    if (!done) return {{}, done.error().detail};
    return {parse_status(done->output), done->errors};
}

/// Asks the online members in parallel.
MemberStatuses ask_members(const SshClient& ssh, const responses::Status& own) {
    MemberStatuses members;
    std::map<std::string, std::future<MemberStatus>> pending;
    for (const responses::Node& node : own.nodes()) {
        if (node.name == own.node) {
            members[node.name].status = own;
        } else if (node.online) {
            pending[node.name] = std::async(std::launch::async, ask_member, std::cref(ssh),
                                            node.ip.value_or(node.name));
        }
    }
    for (auto& [name, answer] : pending) members[name] = answer.get();
    return members;
}

json member_json(const MemberStatus& member) {
    if (!member.status) return {{"error", member.error}};
    const responses::Status& status = *member.status;
    return {{"version", status.version},
            {"tree", status.tree.version},
            {"lag_ms", status.cluster ? json(status.cluster->apply_lag_ms) : json()}};
}

/// Prints the node list as received, so that the keys of a newer daemon are kept.
void print_nodes_as_json(const StatusAnswer& answer, const MemberStatuses& members) {
    json nodes = field(answer.document, {responses::Status::kCluster, responses::Cluster::kNodes});
    const auto decoded = answer.status->nodes();
    for (std::size_t i = 0; i < decoded.size(); ++i) {
        const auto member = members.find(decoded[i].name);
        if (member != members.end()) nodes[i]["asked"] = member_json(member->second);
    }
    print_json({{"ok", true}, {"nodes", std::move(nodes)}});
}

/// The cells VERSION, TREE and LAG.
TableRow member_cells(const MemberStatuses& members, const std::string& name) {
    const auto member = members.find(name);
    if (member == members.end() || !member->second.status) return {"-", "-", "-"};
    const responses::Status& status = *member->second.status;
    return {or_dash(status.version), std::to_string(status.tree.version),
            status.cluster ? std::to_string(status.cluster->apply_lag_ms) + " ms" : "-"};
}

int run_cluster_nodes(const Arguments& arguments) {
    const StatusAnswer answer = ask_status(arguments.control);
    if (!answer.status) return report(answer.error);
    if (!answer.status->cluster)
        return refuse(arguments, "this node is not part of a cluster", kFailed);
    MemberStatuses members;
    if (arguments.has(kAskNodes)) members = ask_members(load_member_ssh(arguments), *answer.status);
    if (arguments.json) {
        print_nodes_as_json(answer, members);
        return kOk;
    }
    std::vector<TableRow> rows{{"NODE", "ID", "VOTES", "STATE", "ADDRESSES"}};
    if (arguments.has(kAskNodes)) {
        rows[0].insert(rows[0].end(), {"VERSION", "TREE", "LAG"});
    }
    for (const responses::Node& node : answer.status->nodes()) {
        rows.push_back({node.name, std::to_string(node.id), std::to_string(node.votes),
                        node.online ? "online" : "OFFLINE", joined(node.addresses)});
        if (!arguments.has(kAskNodes)) continue;
        const TableRow cells = member_cells(members, node.name);
        rows.back().insert(rows.back().end(), cells.begin(), cells.end());
    }
    print_lines(table_lines(std::move(rows)));
    return kOk;
}

}  // namespace

const DeclaredCommand kClusterNodesCommand({
    .name = "cluster nodes",
    .summary = "List the members and whether they are online",
    .examples = {"cfsgate cluster nodes --ask"},
    .options = {kAskNodes},
    .run = run_cluster_nodes,
    .listed = {Section::ClusterStatus, 2},
    .use = {Reach::Socket, InShadow::Refused},
});

}  // namespace cfsgate::clients
