// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/updatecerts.h"

#include <algorithm>
#include <sstream>

namespace cfsgate::clients {
namespace {

constexpr int kKeyBits = 2048;
constexpr int kAuthorityKeyBits = 4096;

void add_keys(const TreeKeys& there, const std::string& node, Plan& plan) {
    const auto make_if_missing = [&](const std::string& key, const std::string& path, int bits) {
        if (key.empty()) plan.steps.push_back({MakeTreeKey{path, bits}, {}, true});
    };
    make_if_missing(there.login_key, tree_keys::kLoginKey, kKeyBits);
    if (there.login_key.empty() || there.login_public.empty()) {
        plan.steps.push_back(
            {PublishTreeKey{tree_keys::kLoginKey, tree_keys::kLoginPublic}, {}, true});
    }
    make_if_missing(there.web_secret, tree_keys::kWebSecret, kKeyBits);
    make_if_missing(there.node_key, tree_keys::node_key(node), kKeyBits);
    make_if_missing(there.authority.key, tree_keys::kAuthorityKey, kAuthorityKeyBits);
}

}  // namespace

std::string domain_in(std::string_view resolv_conf) {
    std::string domain;
    std::istringstream lines{std::string(resolv_conf)};
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        std::string keyword;
        std::string first;
        if (!(words >> keyword >> first) || (keyword != "search" && keyword != "domain")) continue;
        domain = first.substr(0, first.find_last_not_of('.') + 1);
    }
    return domain;
}

Result<Plan> plan_updatecerts(const TreeKeys& there, const NodeNames& names, Moment now,
                              bool force) {
    Plan plan;
    plan.done = "this node has its keys and certificates";
    for (const std::string& directory : there.missing_directories) {
        plan.steps.push_back({MakeTreeDirectory{directory}, {}, true});
    }
    add_keys(there, names.name, plan);
    const Authority& authority = there.authority;
    const bool new_authority = authority.key.empty() || authority.certificate.empty();
    if (new_authority || CFSGATE_TRY(is_authority_old(authority, now))) {
        plan.steps.push_back({SignAuthority{}, {}, true});
    }
    Fitness fitness = Fitness::Old;
    if (!new_authority && !there.node_key.empty() && !there.node_certificate.empty()) {
        fitness = CFSGATE_TRY(
            judge_node_certificate(there.node_certificate, authority, there.node_key, names, now));
    }
    if (fitness == Fitness::Old || force) plan.steps.push_back({SignNode{names}, {}, true});
    return plan;
}

}  // namespace cfsgate::clients
