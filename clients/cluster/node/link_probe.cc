// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/link_probe.h"

#include <chrono>
#include <future>
#include <string>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/node/network_probe.h"

namespace cfsgate::clients {
namespace {

/// A side that cannot send, for example to a host name, has no report and finds no problem.
std::vector<Problem> probe_one_link(JoinEndpoint& endpoint, const std::string& member,
                                    unsigned number, const LinkProbe& link) {
    static constexpr std::chrono::seconds kProbeDuration{1};
    const auto remote =
        std::async(std::launch::async, [&] { return endpoint.probe(link); }).share();
    // Both sides wait for as long as the member takes to log in and run its part.
    const IsPending is_pending = [remote] {
        return remote.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
    };
    [[maybe_unused]] const auto responder = std::async(std::launch::async, [&link, is_pending] {
        return answer_trials(link.joining_address, kProbeDuration, Trials::One, is_pending);
    });
    const auto outbound = try_network(link.member_address, kProbeDuration, is_pending);
    const auto& inbound = remote.get();

    const std::string suffix = " (link " + std::to_string(number) + ")";
    std::vector<Problem> problems;
    if (outbound) {
        problems = problems_of_network(*outbound, "from here to " + link.member_address + suffix);
    }
    if (inbound) {
        append(problems, problems_of_network(
                             *inbound, "from " + member + " to " + link.joining_address + suffix));
    }
    return problems;
}

}  // namespace

std::vector<Problem> probe_links(JoinEndpoint& endpoint, const JoinInfo& info,
                                 const NewMember& wanted) {
    if (info.software != MemberSoftware::Cfsgate) return {};
    const auto members = members_in(info.configuration.value_or(""));
    const ListedNode* const member = find_member(members, info.node);
    if (member == nullptr) return {};
    std::vector<Problem> problems;
    for (const auto& [number, address] : member->addresses) {
        const auto own = wanted.links.find(number);
        if (own == wanted.links.end()) continue;
        append(problems,
               probe_one_link(endpoint, info.node, number, {address, own->second.address}));
    }
    return problems;
}

}  // namespace cfsgate::clients
