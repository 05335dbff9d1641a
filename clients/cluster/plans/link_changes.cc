// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/link_changes.h"

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/steps.h"

namespace cfsgate::clients {
namespace {

/// A sequence of configuration changes, each followed by a wait for its links.
class LinkPlan {
public:
    LinkPlan(const ClusterState& state, std::string done) : state_(state) {
        plan_.done = std::move(done);
        plan_.problems = problems_of_change(state);
        if (!may_go_on()) return;
        const std::string transport = parse_corosync_conf(text())
                                          .value_or(ConfSection())
                                          .section("totem")
                                          .value("transport", "knet");
        if (transport != "knet") {
            plan_.problems.push_back({"", "cannot change links with the transport " + transport,
                                      "only the knet transport supports link changes"});
        }
        plan_.steps = steps_to_finish_change(state_);
    }

    bool may_go_on() const { return plan_.problems.empty(); }
    std::string text() const { return state_.configuration.value_or(""); }
    void then(const Result<std::string>& text) {
        if (!may_go_on()) return;
        if (!text) {
            plan_.problems.push_back(
                {"", text.error().detail, "see the links with 'cfsgate cluster nodes'"});
            plan_.steps.clear();
            return;
        }
        plan_.steps.push_back(change_configuration(state_, *text));
        state_.configuration = *text;
        await(links());
    }
    /// The remaining links must be up before one is removed.
    void await(std::set<unsigned> links) {
        auto wait = may_go_on() ? await_links(state_, std::move(links)) : std::nullopt;
        if (wait) plan_.steps.push_back(std::move(*wait));
    }
    std::set<unsigned> links() const { return links_in(state_.members()); }
    Plan take() { return std::move(plan_); }

private:
    ClusterState state_;
    Plan plan_;
};

NodeAddresses addresses_on(const std::string& configuration, unsigned number) {
    NodeAddresses addresses;
    for (const ListedNode& member : members_in(configuration)) {
        const auto own = member.addresses.find(number);
        if (own != member.addresses.end()) addresses[member.name] = own->second;
    }
    return addresses;
}

}  // namespace

Plan plan_link_add(const ClusterState& state, unsigned number, const NodeAddresses& addresses,
                   unsigned priority) {
    LinkPlan plan(state, "the cluster has link " + std::to_string(number));
    if (!addresses.empty() && addresses_on(plan.text(), number) == addresses) return plan.take();
    plan.then(with_link(plan.text(), number, addresses, priority));
    return plan.take();
}

Plan plan_link_remove(const ClusterState& state, unsigned number) {
    LinkPlan plan(state, "the cluster has no link " + std::to_string(number));
    std::set<unsigned> others = plan.links();
    if (others.erase(number) == 0) return plan.take();
    plan.await(others);
    plan.then(without_link(plan.text(), number));
    return plan.take();
}

Plan plan_link_priority(const ClusterState& state, unsigned number, unsigned priority) {
    LinkPlan plan(state,
                  "link " + std::to_string(number) + " has priority " + std::to_string(priority));
    const bool is_there = plan.links().contains(number);
    if (is_there && link_priority(plan.text(), number) == priority) return plan.take();
    plan.then(with_priority(plan.text(), number, priority));
    return plan.take();
}

Plan plan_link_address(const ClusterState& state, unsigned number, const NodeAddresses& addresses) {
    LinkPlan plan(state, "link " + std::to_string(number) + " has the new addresses");
    if (!plan.may_go_on()) return plan.take();
    // If this is the only link, a temporary one on the new addresses carries the traffic.
    const unsigned spare = number == 0 ? 1 : 0;
    const NodeAddresses own = addresses_on(plan.text(), number);
    const NodeAddresses of_spare = addresses_on(plan.text(), spare);
    const std::string with_it = own.empty() ? state.kept_configuration : plan.text();
    const NodeAddresses former = addresses_on(with_it, number);
    NodeAddresses wanted = former.empty() ? of_spare : former;
    for (const auto& [name, address] : addresses) wanted[name] = address;
    // An earlier call was interrupted.
    const bool has_spare = of_spare == wanted;
    if (own == wanted && !has_spare) return plan.take();
    if (former.empty() && !has_spare) {
        plan.then(fail(Errno::NotFound, "there is no link " + std::to_string(number)));
        return plan.take();
    }
    // The interface section is removed too, because corosync would treat it as a link.
    const ConfSection settings = link_settings(with_it, number);
    std::set<unsigned> others = plan.links();
    others.erase(number);
    const bool needs_spare = others.empty();
    plan.await(std::move(others));
    if (needs_spare) plan.then(with_link(plan.text(), spare, wanted, 0));
    if (!own.empty() && own != wanted) plan.then(without_link(plan.text(), number));
    if (own != wanted) plan.then(with_link(plan.text(), number, wanted, settings));
    if (needs_spare || has_spare) plan.then(without_link(plan.text(), spare));
    Plan made = plan.take();
    made.kept_configuration = with_it;
    return made;
}

void note_lost_links(const ClusterState& state, Plan& plan) {
    if (plan.kept_configuration == state.kept_configuration) return;
    const std::string* const final_text = final_configuration(plan);
    const auto remaining_links =
        links_in(final_text != nullptr ? members_in(*final_text) : state.members());
    for (const unsigned number : links_in(members_in(state.kept_configuration))) {
        if (remaining_links.contains(number) || links_in(state.members()).contains(number))
            continue;
        std::string command = "cfsgate cluster link-add " + std::to_string(number) +
                              " --priority " +
                              std::to_string(link_priority(state.kept_configuration, number));
        for (const auto& [name, address] : addresses_on(state.kept_configuration, number))
            command += " " + name + "=" + address;
        plan.unresolved.push_back("an interrupted command removed link " + std::to_string(number) +
                                  "; to restore it: " + command);
    }
}

std::vector<Problem> problems_of_addresses(const ClusterState& state,
                                           const NodeAddresses& addresses) {
    std::vector<Problem> problems;
    for (const ListedNode& member : state.members()) {
        const auto wanted = addresses.find(member.name);
        if (wanted == addresses.end()) continue;
        const std::optional<NodeFacts>& facts = state.node(member.name).facts;
        if (!facts) {
            problems.push_back({"address",
                                "cannot verify that " + member.name + " has the address " +
                                    wanted->second + ": it is offline or unreachable over SSH",
                                "start it, or check there with 'ip -brief address'"});
        } else if (!contains(facts->interfaces, wanted->second)) {
            problems.push_back(
                {"address", "no interface of " + member.name + " has " + wanted->second,
                 "configure the address there first, and check with 'ip -brief address'"});
        }
    }
    return problems;
}

}  // namespace cfsgate::clients
