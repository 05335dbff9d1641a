// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/cluster_state.h"

namespace cfsgate::clients {

const NodeState& ClusterState::node(const std::string& name) const {
    static const NodeState unknown;
    const auto found = nodes.find(name);
    return found == nodes.end() ? unknown : found->second;
}

const NodeFacts& ClusterState::own_facts() const {
    static const NodeFacts none;
    const std::optional<NodeFacts>& facts = self().facts;
    return facts ? *facts : none;
}

std::vector<ListedNode> ClusterState::members() const {
    return members_in(configuration.value_or(""));
}

std::vector<Target> ClusterState::others_online() const {
    std::vector<Target> others;
    for (const ListedNode& listed : members()) {
        if (listed.name != local.name && is_online(listed.name)) {
            others.push_back(Target::member(listed));
        }
    }
    return others;
}

Target ClusterState::target(const std::string& name) const {
    if (name == local.name) return {};
    const std::vector<ListedNode> all = members();
    const ListedNode* const listed = find_member(all, name);
    return listed == nullptr ? Target::host(name) : Target::member(*listed);
}

const std::string& ClusterState::name_of(const Target& target) const {
    return target.kind == Target::Kind::Local ? local.name : target.name;
}

std::vector<ListedNode> members_in(const std::string& configuration) {
    const auto parsed = parse_corosync_conf(configuration);
    return parsed ? members_of(*parsed) : std::vector<ListedNode>();
}

std::string address_of(const ListedNode& member) {
    return member.addresses.empty() ? member.name : member.addresses.begin()->second;
}

}  // namespace cfsgate::clients
