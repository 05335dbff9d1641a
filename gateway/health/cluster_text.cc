// SPDX-License-Identifier: Apache-2.0
#include "gateway/health/cluster_text.h"

namespace cfsgate::health {

std::string group_state_text(responses::GroupState state) {
    using responses::GroupState;
    switch (state) {
        case GroupState::Disconnected: return "not connected";
        case GroupState::Joining: return "joining";
        case GroupState::CollectingIndexes: return "collecting indexes";
        case GroupState::AwaitingUpdates: return "awaiting updates";
        case GroupState::ApplyingUpdates: return "applying updates";
        case GroupState::InSync: return "synced";
        case GroupState::Left: return "left";
        case GroupState::Unknown: break;
    }
    return "unknown";
}

std::string qdevice_text(const responses::QDeviceFlags& flags) {
    return std::string("registered") + (flags.alive ? ", alive" : ", not alive") +
           (flags.casts_vote ? ", voting" : ", not voting") +
           (flags.master_wins ? ", master wins" : "");
}

std::string member_text(const responses::Cluster& cluster, std::uint32_t id) {
    const responses::Node* const node = cluster.find_node(id);
    return node != nullptr ? node->name + " (" + std::to_string(id) + ")" : std::to_string(id);
}

std::string ack_limit_text(replication::AckLimit limit) {
    using replication::AckLimit;
    switch (limit) {
        case AckLimit::Configured: return "as set by the ack option";
        case AckLimit::OlderMembers: return "a member runs pmxcfs or an older cfsgate";
        case AckLimit::TooFewDaemons: return "too few daemons are running";
        case AckLimit::NewStores:
            return "stores are new or restored, and not all nodes have been online since";
        case AckLimit::RelaxedMember: return "a member has durability = relaxed";
        case AckLimit::StalledMembers: return "the other nodes are not flushing their disks";
        case AckLimit::MinorityOfNodes: return "the nodes in contact are not a majority";
        case AckLimit::None:
        case AckLimit::Unknown: break;
    }
    return "";
}

}  // namespace cfsgate::health
