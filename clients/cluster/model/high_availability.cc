// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/high_availability.h"

#include <algorithm>
#include <ctime>
#include <set>
#include <utility>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/formats/section_text.h"
#include "clients/cluster/plans/plans.h"
#include "clients/text/json_fields.h"
#include "clients/text/output.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr const char* kAgentUnit = "pve-ha-lrm";
constexpr const char* kManagerUnit = "pve-ha-crm";
/// An agent writes its state every ten seconds. One that was ended has left the last one behind.
constexpr Moment kSilentAfter = 120;

bool is_active_agent(const json& state, Moment now) {
    const auto written = number_field(state, {"timestamp"});
    const bool is_old = written && static_cast<Moment>(*written) + kSilentAfter < now;
    return !is_old && text_field(state, {"state"}) == "active";
}

}  // namespace

HaAgents agents_in(const HaFiles& files, Moment now) {
    HaAgents agents;
    const auto resources = read_sections(files.resources);
    const bool has_services = std::any_of(resources.begin(), resources.end(),
                                          [](const TextSection& one) { return !one.type.empty(); });
    if (!has_services) return agents;
    for (const auto& [node, text] : files.nodes) {
        if (!text.empty())
            agents[node].is_active = is_active_agent(json::parse(text, nullptr, false), now);
    }
    const json manager = json::parse(files.manager, nullptr, false);
    for (const auto& [service, state] : field(manager, {"service_status"}).items()) {
        const auto agent = agents.find(text_field(state, {"node"}));
        if (agent != agents.end()) agent->second.services.push_back(service);
    }
    return agents;
}

std::string ha_resource_of(const std::string& vmid, const std::string& resources) {
    std::map<std::string, std::string> states;  // by type; the last section of a resource counts
    for (const TextSection& section : read_sections(resources)) {
        if (section.name == vmid) states[section.type] = section.value("state");
    }
    for (const char* const type : {"vm", "ct"}) {
        const auto state = states.find(type);
        if (state != states.end() && state->second != "ignored") return state->first + ":" + vmid;
    }
    return "";
}

Result<HaAgents> look_at_agents(const TreeFiles& tree, const std::vector<std::string>& nodes) {
    HaFiles files;
    files.resources = CFSGATE_TRY(tree.read("ha/resources.cfg"));
    if (files.resources.empty()) return HaAgents();
    files.manager = CFSGATE_TRY(tree.read("ha/manager_status"));
    for (const std::string& node : nodes) {
        files.nodes[node] = CFSGATE_TRY(tree.read("nodes/" + node + "/lrm_status"));
    }
    return agents_in(files, std::time(nullptr));
}

// --- Plans ---

namespace {

using NodeSet = std::set<std::string>;

/// Settings of the ring itself. Other changes of corosync.conf keep the ring: members, addresses, votes, a quorum
/// device and priorities.
std::map<std::string, std::string> ring_settings(const std::string& text) {
    std::map<std::string, std::string> settings;
    const auto parsed = parse_corosync_conf(text);
    if (!parsed) return settings;
    const ConfSection& totem = parsed->section("totem");
    for (const ConfValue& one : totem.values) {
        if (one.key != "config_version") settings[one.key] = one.value;
    }
    for (const ConfSection& link : totem.sections) {
        const std::string of_link = " of link " + link.value("linknumber", "0");
        for (const ConfValue& one : link.values) {
            if (one.key == "linknumber" || one.key == "knet_link_priority") continue;
            settings[one.key + of_link] = one.value;
        }
    }
    return settings;
}

/// Whether the program parts this host from its cluster or its tree.
bool stops_unit_here(const std::vector<std::string>& words, const Host& host) {
    if (words.size() < 3 || words[0] != "systemctl") return false;
    if (words[1] != "stop" && words[1] != "restart") return false;
    return std::any_of(words.begin() + 2, words.end(), [&](const std::string& unit) {
        return unit == "corosync" || unit == host.unit;
    });
}

/// The member whose corosync it ends; empty: none.
std::string node_ended_by(const std::vector<std::string>& words, const Host& host) {
    if (words.size() != 3 || words[0] != "corosync-cfgtool" || words[1] != "-k") return "";
    for (const ListedNode& member : members_of(host)) {
        if (std::to_string(member.id) == words[2]) return member.name;
    }
    return "";
}

/// Each may be without quorum or its tree until something is mended: for longer than a watchdog waits.
NodeSet nodes_at_risk(const Host& host, const Plan& plan) {
    NodeSet nodes;
    std::string text = host.tree.value_or("");
    for (const Step& step : plan.steps) {
        if (const auto* const run = std::get_if<Run>(&step.action)) {
            if (stops_unit_here(run->words, host)) nodes.insert(host.name);
            nodes.insert(node_ended_by(run->words, host));
        }
        const auto* const change = std::get_if<ChangeConfiguration>(&step.action);
        if (change == nullptr) continue;
        if (ring_settings(text) != ring_settings(change->text)) {
            for (const auto& [node, agent] : host.agents) nodes.insert(node);
        }
        text = change->text;
    }
    return nodes;
}

Action on_node(const Host& host, const std::string& node, std::vector<std::string> words) {
    const auto members = members_of(host);
    const ListedNode* const member = find_member(members, node);
    if (node == host.name || member == nullptr) return Run{std::move(words)};
    return RunOn{address_of(*member), std::move(words)};
}

/// The same for each of the units in turn.
std::vector<Action> for_units(const Host& host, const NodeSet& nodes, const char* what,
                              const std::vector<const char*>& units) {
    std::vector<Action> actions;
    for (const char* const unit : units) {
        for (const std::string& node : nodes)
            actions.push_back(on_node(host, node, {"systemctl", what, unit}));
    }
    return actions;
}

}  // namespace

std::vector<Problem> problems_of_services(const Host& host, const std::string& node) {
    const auto agent = host.agents.find(node);
    if (agent == host.agents.end() || agent->second.services.empty()) return {};
    return {{"ha",
             node +
                 " runs services of high availability, which others would start a second time: " +
                 joined(agent->second.services, ", "),
             "move them to another node, or: ha-manager remove SERVICE"}};
}

Plan with_agents_at_rest(const Host& host, Plan plan, bool may_rest) {
    if (host.agents.empty()) return plan;
    NodeSet nodes = nodes_at_risk(host, plan);
    std::erase_if(nodes, [&](const std::string& node) { return !host.agents.contains(node); });
    if (may_rest) {
        std::vector<Step> first;
        for (Action& action : for_units(host, nodes, "stop", {kAgentUnit, kManagerUnit}))
            first.push_back({std::move(action)});
        // With nobody to stop they may still be at rest, since a command was killed.
        for (const auto& [node, agent] : host.agents) {
            if (first.empty()) nodes.insert(node);
        }
        plan.steps.insert(plan.steps.begin(), first.begin(), first.end());
        plan.afterwards = for_units(host, nodes, "start", {kManagerUnit, kAgentUnit});
        return plan;
    }
    std::erase_if(nodes, [&](const std::string& node) { return !host.agents.at(node).is_active; });
    if (nodes.empty()) return plan;
    plan.problems.push_back(
        {"ha",
         "high availability is active on " + joined({nodes.begin(), nodes.end()}, ", ") +
             ", and resets a node that is without quorum or its tree for a minute",
         "stop the HA services during the change: --stop-ha"});
    return plan;
}

}  // namespace cfsgate::clients
