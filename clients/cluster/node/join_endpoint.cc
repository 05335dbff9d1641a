// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/join_endpoint.h"

#include <algorithm>

#include "clients/cluster/formats/cluster_facts.h"
#include "gateway/api/responses.h"

namespace cfsgate::clients {

JoinInfo join_info_of(const responses::Status& status) {
    JoinInfo info;
    info.software = MemberSoftware::Cfsgate;
    info.node = status.node;
    if (!status.cluster) return info;
    info.in_sync = status.cluster->quorate && status.cluster->is_in_sync();
    info.qdevice_votes = status.cluster->has_qdevice_vote();
    const auto links = status.cluster->links.value_or(std::vector<responses::Link>());
    for (const responses::Node& node : status.nodes()) {
        const bool has_link = std::any_of(links.begin(), links.end(), [&](const auto& link) {
            return link.connected && link.node == node.id;
        });
        if (node.online || has_link) info.connected.insert(node.name);
    }
    return info;
}

Status check_grant(const JoinGrant& grant, const NewMember& member, const std::string& endpoint) {
    if (grant.authkey.empty()) return fail(Errno::BadMessage, endpoint + " sent an empty authkey");
    if (has_member(grant.configuration, member.name)) return {};
    return fail(Errno::BadMessage,
                endpoint + " sent a corosync.conf that does not list " + member.name);
}

std::vector<std::pair<std::string, std::string>> pvecm_addnode_options(const NewMember& member,
                                                                       Admission admission) {
    std::vector<std::pair<std::string, std::string>> options;
    if (admission == Admission::Rejoin) {
        // Not for a new node: it would replace another host that has taken the name meanwhile.
        options.emplace_back("force", "1");
    } else {
        // Proxmox VE omits a plain 0 from corosync.conf, and corosync's default is one vote.
        options.emplace_back("votes", member.votes == 0 ? "00" : std::to_string(member.votes));
    }
    if (member.id) options.emplace_back("nodeid", std::to_string(*member.id));
    for (const auto& [number, link] : member.links) {
        options.emplace_back("link" + std::to_string(number), link.address);
    }
    return options;
}

}  // namespace cfsgate::clients
