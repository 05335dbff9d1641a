// SPDX-License-Identifier: Apache-2.0
// Changes of the links of a running cluster. corosync never takes another address for one that is in use: the
// link goes and comes back, while another one carries the ring.
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/links.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/plans/plans.h"
#include "clients/command_process.h"
#include "clients/commands.h"
#include "store/base/numbers.h"

namespace cfsgate::clients {
namespace {

/// The change, and the look whether it has worked. Each begins with the text of the one before.
class LinkPlan {
public:
    LinkPlan(const Host& host, std::string done) : host_(host) {
        plan_.done = std::move(done);
        plan_.problems = problems_of_change(host);
        if (!may_go_on()) return;
        const std::string transport =
            parse_corosync_conf(text())->section("totem").value("transport", "knet");
        if (transport != "knet") {
            plan_.problems.push_back({"", "the transport " + transport + " has one link, for ever",
                                      "only a cluster with the transport knet has more"});
        }
        plan_.steps = steps_to_finish_change(host_);
    }

    bool may_go_on() const { return plan_.problems.empty(); }
    std::string text() const { return host_.tree.value_or(""); }
    void then(const Result<std::string>& text) {
        if (!may_go_on()) return;
        if (!text) {
            plan_.problems.push_back({"", text.error().detail, "cfsgate cluster nodes"});
            plan_.steps.clear();
            return;
        }
        plan_.steps.push_back(change_configuration(host_, *text));
        host_.tree = *text;
        await(links());
    }
    /// Before a link goes, the others must carry the ring.
    void await(std::set<unsigned> links) {
        auto wait = may_go_on() ? await_links(host_, std::move(links)) : std::nullopt;
        if (wait) plan_.steps.push_back(std::move(*wait));
    }
    std::set<unsigned> links() const { return links_in(members_of(host_)); }
    Plan take() { return std::move(plan_); }

private:
    Host host_;
    Plan plan_;
};

NodeAddresses addresses_on(const Host& host, unsigned number) {
    NodeAddresses addresses;
    for (const ListedNode& member : members_of(host)) {
        const auto own = member.addresses.find(number);
        if (own != member.addresses.end()) addresses[member.name] = own->second;
    }
    return addresses;
}

}  // namespace

Plan plan_link_add(const Host& host, unsigned number, const NodeAddresses& addresses,
                   unsigned priority) {
    LinkPlan plan(host, "the cluster has the link " + std::to_string(number));
    if (!addresses.empty() && addresses_on(host, number) == addresses) return plan.take();
    plan.then(with_link(plan.text(), number, addresses, priority));
    return plan.take();
}

Plan plan_link_remove(const Host& host, unsigned number) {
    LinkPlan plan(host, "the cluster has no link " + std::to_string(number));
    std::set<unsigned> others = plan.links();
    if (others.erase(number) == 0) return plan.take();
    plan.await(others);
    plan.then(without_link(plan.text(), number));
    return plan.take();
}

Plan plan_link_priority(const Host& host, unsigned number, unsigned priority) {
    LinkPlan plan(
        host, "link " + std::to_string(number) + " has the priority " + std::to_string(priority));
    const bool is_there = plan.links().contains(number);
    if (is_there && link_priority(plan.text(), number) == priority) return plan.take();
    plan.then(with_priority(plan.text(), number, priority));
    return plan.take();
}

Plan plan_link_address(const Host& host, unsigned number, const NodeAddresses& addresses) {
    LinkPlan plan(host, "link " + std::to_string(number) + " has the new addresses");
    if (!plan.may_go_on()) return plan.take();
    // The only link cannot go: another one carries the ring meanwhile, on the new addresses.
    const unsigned spare = number == 0 ? 1 : 0;
    const NodeAddresses own = addresses_on(host, number);
    const NodeAddresses of_spare = addresses_on(host, spare);
    NodeAddresses wanted = own.empty() ? of_spare : own;
    for (const auto& [name, address] : addresses) wanted[name] = address;
    // An earlier call was interrupted.
    const bool has_spare = of_spare == wanted;
    if (own == wanted && !has_spare) return plan.take();
    if (own.empty() && !has_spare) {
        plan.then(fail(Errno::NotFound, "there is no link " + std::to_string(number)));
        return plan.take();
    }
    // The section goes with the addresses: corosync takes one that has no addresses for a link.
    const ConfSection settings = link_settings(*host.tree, number);
    std::set<unsigned> others = plan.links();
    others.erase(number);
    const bool needs_spare = others.empty();
    plan.await(std::move(others));
    if (needs_spare) plan.then(with_link(plan.text(), spare, wanted, 0));
    if (!own.empty() && own != wanted) plan.then(without_link(plan.text(), number));
    if (own != wanted) plan.then(with_link(plan.text(), number, wanted, settings));
    if (needs_spare || has_spare) plan.then(without_link(plan.text(), spare));
    return plan.take();
}

namespace {

constexpr Option kLinkPriority{.name = "priority",
                               .value = "NUMBER",
                               .help = "link priority, 0 to 255; the highest is preferred",
                               .initial = "0",
                               .min = 0,
                               .max = 255};

/// "NODE=ADDRESS" for each operand behind the first.
Result<NodeAddresses> read_addresses(const Arguments& arguments) {
    NodeAddresses addresses;
    for (std::size_t i = 1; i < arguments.operands.size(); ++i) {
        const std::string& word = arguments.operands[i];
        const std::size_t equals = word.find('=');
        if (equals == 0 || equals == std::string::npos) {
            return fail(Errno::Invalid, word + ": not of the form NODE=ADDRESS");
        }
        const Link link = CFSGATE_TRY(read_link(std::string_view(word).substr(equals + 1)));
        addresses[word.substr(0, equals)] = link.address;
    }
    return addresses;
}

/// Nothing: the node cannot be asked.
std::optional<bool> has_address(const Host& host, const ListedNode& member,
                                const std::string& address) {
    if (member.name == host.name) return contains(host.interfaces, address);
    if (!is_online(host, member.name)) return {};
    const auto shown = host.ssh.run(address_of(member), {"ip", "-o", "addr", "show", "to", address},
                                    std::chrono::seconds(30));
    if (!shown || shown->code != 0) return {};
    return !shown->output.empty();
}

/// An address that no interface has would cut the node off.
std::vector<Problem> problems_of_addresses(const Host& host, const NodeAddresses& addresses) {
    std::vector<Problem> problems;
    for (const ListedNode& member : members_of(host)) {
        const auto wanted = addresses.find(member.name);
        if (wanted == addresses.end()) continue;
        const auto has_it = has_address(host, member, wanted->second);
        if (!has_it) {
            problems.push_back(
                {"address",
                 member.name + " cannot be asked by ssh whether an interface has " + wanted->second,
                 "start it, or look there: ip -brief address"});
        } else if (!*has_it) {
            problems.push_back(
                {"address", "no interface of " + member.name + " has " + wanted->second,
                 "give it to an interface there first; 'ip -brief address' shows them"});
        }
    }
    return problems;
}

int change_link(const Arguments& arguments,
                const std::function<Plan(const Host&, unsigned, const NodeAddresses&)>& plan) {
    const auto number = parse_number<unsigned>(arguments.operands[0]);
    const auto addresses = read_addresses(arguments);
    if (!number) return refuse(arguments, arguments.operands[0] + ": no number of a link");
    if (!addresses) return refuse(arguments, addresses.error().detail);
    return run_change(arguments, [&](const Host& host) {
        Plan made = plan(host, *number, *addresses);
        append(made.problems, problems_of_addresses(host, *addresses));
        return made;
    });
}

int run_link_add(const Arguments& arguments) {
    const unsigned priority = arguments.number(kLinkPriority);
    return change_link(arguments,
                       [&](const Host& host, unsigned number, const NodeAddresses& addresses) {
                           return plan_link_add(host, number, addresses, priority);
                       });
}

int run_link_remove(const Arguments& arguments) {
    return change_link(arguments, [](const Host& host, unsigned number, const NodeAddresses&) {
        return plan_link_remove(host, number);
    });
}

int run_link_address(const Arguments& arguments) {
    return change_link(arguments, plan_link_address);
}

int run_link_priority(const Arguments& arguments) {
    const auto number = parse_number<unsigned>(arguments.operands[0]);
    const auto priority = parse_number<unsigned>(arguments.operands[1]);
    if (!number || !priority || *priority > 255) {
        return refuse(arguments, "a link has a number from 0 to 7, and a priority from 0 to 255");
    }
    return run_change(
        arguments, [&](const Host& host) { return plan_link_priority(host, *number, *priority); });
}

}  // namespace

const Command kClusterLinkAddCommand{
    .name = "cluster link-add",
    .operands = "NUMBER [NODE=ADDRESS...]",
    .summary = "Add a corosync link",
    .description =
        "Adds link NUMBER (0 to 7) to the running cluster. Give an address for every node, and "
        "configure it on an interface first. The previous configuration is restored if the nodes "
        "cannot reach each other afterwards.",
    .examples = {"cfsgate cluster link-add 1 n1=10.10.10.1 n2=10.10.10.2 n3=10.10.10.3"},
    .options = change_options({kLinkPriority}),
    .run = run_link_add,
};

const Command kClusterLinkRemoveCommand{
    .name = "cluster link-remove",
    .operands = "NUMBER",
    .summary = "Remove a corosync link",
    .description =
        "Removes the link from the running cluster. Another link must remain. The previous "
        "configuration is restored if the nodes cannot reach each other afterwards.",
    .examples = {"cfsgate cluster link-remove 1"},
    .options = change_options(),
    .run = run_link_remove,
};

const Command kClusterLinkPriorityCommand{
    .name = "cluster link-priority",
    .operands = "NUMBER PRIORITY",
    .summary = "Set the priority of a link",
    .description =
        "corosync uses the working link with the highest PRIORITY (0 to 255). The change applies "
        "to all members.",
    .examples = {"cfsgate cluster link-priority 1 10"},
    .options = change_options(),
    .run = run_link_priority,
};

const Command kClusterLinkAddressCommand{
    .name = "cluster link-address",
    .operands = "NUMBER [NODE=ADDRESS...]",
    .summary = "Change node addresses on a link",
    .description =
        "Removes the link and adds it again while another link carries the traffic, creating a "
        "temporary one if necessary. Configure the new addresses on the interfaces first.",
    .examples = {"cfsgate cluster link-address 1 n2=10.10.10.22"},
    .options = change_options(),
    .run = run_link_address,
};

}  // namespace cfsgate::clients
