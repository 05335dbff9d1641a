// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/quorum.h"

#include <algorithm>
#include <cstddef>

namespace cfsgate::clients {

VoteCount count_votes(const ClusterState& state) {
    VoteCount count;
    const auto parsed = parse_corosync_conf(state.configuration.value_or(""));
    if (!parsed) return count;
    const ConfSection& quorum = parsed->section("quorum");
    if (const ConfSection& device = quorum.section("device"); !device.name.empty()) {
        // votequorum cannot be asked about a configuration that it has not loaded.
        const bool is_lms = device.section("net").value("algorithm") == "lms";
        const std::uint64_t planned =
            device.number("votes", is_lms ? members_of(*parsed).size() - 1 : 1);
        count.expected = state.qdevice_weight > 0 ? state.qdevice_weight : planned;
        if (state.qdevice_votes) count.present = count.expected;
    }
    std::size_t connected = 0;
    std::uint32_t lowest_id = UINT32_MAX;
    bool has_lowest = false;
    for (const ListedNode& member : members_of(*parsed)) {
        const bool is_connected = state.is_connected(member.name);
        if (member.id < lowest_id) has_lowest = is_connected;
        lowest_id = std::min(lowest_id, member.id);
        count.expected += member.votes;
        if (is_connected) {
            count.present += member.votes;
            ++connected;
        } else if (member.votes > 0) {
            count.missing.push_back(member.name);
        }
    }
    if (2 * count.present > count.expected) {
        count.is_quorate = true;
    } else if (quorum.number("two_node", 0) == 1) {
        // One vote is enough, unless a third node is connected.
        count.is_quorate = connected <= 2 && count.present > 0;
    } else if (quorum.number("auto_tie_breaker", 0) == 1) {
        count.is_quorate = 2 * count.present == count.expected && has_lowest;
    }
    return count;
}

bool has_forced_quorum(const ClusterState& state) {
    return state.quorate && !count_votes(state).is_quorate;
}

}  // namespace cfsgate::clients
