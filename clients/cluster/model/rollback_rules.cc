// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/rollback_rules.h"

#include <algorithm>
#include <cstdint>
#include <tuple>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/model/cluster_state.h"
#include "clients/cluster/model/quorum.h"

namespace cfsgate::clients {
namespace {

/// Nodes that run one text and reach each other.
struct RingSide {
    std::string text;
    std::vector<std::string> nodes;

    VoteCount count(bool has_qdevice_vote) const {
        ClusterState state;
        state.configuration = text;
        state.qdevice_votes = has_qdevice_vote;
        for (const std::string& name : nodes) state.nodes[name].corosync = Health::Up;
        return count_votes(state);
    }

    /// Also by the settings that count_votes() does not follow.
    bool may_have_quorum(bool has_qdevice_vote) const {
        if (nodes.empty()) return false;
        const auto parsed = parse_corosync_conf(text);
        const VoteCount votes = count(has_qdevice_vote);
        if (!parsed || votes.is_quorate) return true;
        const ConfSection& quorum = parsed->section("quorum");
        return 2 * votes.present > quorum.number("expected_votes", votes.expected) ||
               (quorum.number("last_man_standing", 0) == 1 && votes.present > 1) ||
               (quorum.value("auto_tie_breaker_node", "lowest") != "lowest" &&
                2 * votes.present == votes.expected);
    }
};

/// The members of `text` that are, or are not, among `nodes`. corosync knows nodes by ID.
RingSide side_under(const std::string& text, const Rollback& rollback,
                    const std::vector<std::string>& nodes, bool is_among) {
    const std::vector<ListedNode> restored = members_in(rollback.restored);
    RingSide side{text, {}};
    for (const ListedNode& member : members_in(text)) {
        const auto is_it = [&](const ListedNode& one) {
            return contains(nodes, one.name) &&
                   (member.id != 0 ? one.id == member.id : one.name == member.name);
        };
        if (std::ranges::any_of(restored, is_it) == is_among) side.nodes.push_back(member.name);
    }
    return side;
}

/// A QNetd server votes for one partition of the nodes that use it under one cluster name.
bool shares_arbiter(const std::string& one, const std::string& other) {
    const auto first = parse_corosync_conf(one);
    const auto second = parse_corosync_conf(other);
    const auto arbiter = [](const ConfSection& root) {
        const ConfSection& net = root.section("quorum").section("device").section("net");
        return std::tuple(net.value("host"), net.value("port", "5403"),
                          root.section("totem").value("cluster_name"));
    };
    return first && second && arbiter(*first) == arbiter(*second);
}

/// Whether `nodes` under `text` and all other members under `other` can both have quorum.
bool can_split(const Rollback& rollback, const std::vector<std::string>& nodes,
               const std::string& text, const std::string& other) {
    const RingSide side = side_under(text, rollback, nodes, true);
    const RingSide rest = side_under(other, rollback, nodes, false);
    if (side.may_have_quorum(false)) return rest.may_have_quorum(true);
    return side.may_have_quorum(true) && rest.may_have_quorum(!shares_arbiter(text, other));
}

}  // namespace

bool has_own_majority(const Rollback& rollback, const std::vector<std::string>& nodes) {
    return RingSide{rollback.restored, nodes}.count(false).is_quorate;
}

bool regains_quorum(const Rollback& rollback, const std::vector<std::string>& nodes) {
    return RingSide{rollback.restored, nodes}.count(rollback.had_qdevice_vote).is_quorate;
}

bool risks_second_quorum(const Rollback& rollback, const std::vector<std::string>& nodes) {
    return std::ranges::any_of(rollback.replaced, [&](const std::string& text) {
        return members_in(text).empty() || (can_split(rollback, nodes, rollback.restored, text) &&
                                            !can_split(rollback, nodes, text, text));
    });
}

std::optional<std::string> next_to_restore(const Rollback& rollback, std::vector<std::string> done,
                                           const std::vector<std::string>& unsure,
                                           const std::vector<std::string>& pending) {
    for (const std::string& name : pending) {
        done.push_back(name);
        std::vector<std::string> at_most = done;
        append(at_most, unsure);
        if (!risks_second_quorum(rollback, done) && !risks_second_quorum(rollback, at_most))
            return name;
        done.pop_back();
    }
    return {};
}

bool can_restore_without_quorum(const Rollback& rollback,
                                const std::vector<std::string>& reachable) {
    std::vector<std::string> texts = rollback.replaced;
    texts.push_back(rollback.restored);
    for (const std::string& text : texts) {
        if (members_in(text).empty()) return false;
        if (side_under(text, rollback, reachable, false).nodes.empty()) continue;
        if (!regains_quorum(rollback, reachable) ||
            can_split(rollback, reachable, rollback.restored, text))
            return false;
    }
    std::vector<std::string> done;
    std::vector<std::string> pending = reachable;
    while (const auto next = next_to_restore(rollback, done, {}, pending)) {
        done.push_back(*next);
        std::erase(pending, *next);
    }
    return pending.empty();
}

}  // namespace cfsgate::clients
