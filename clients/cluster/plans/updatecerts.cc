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

/// What can sign a node certificate after the plan's steps for the CA.
enum class Signer : std::uint8_t {
    Existing,  ///< the CA's key and subject stay
    New,       ///< the CA is new, so it vouches for no existing certificate
    None,      ///< the key of the CA certificate is not available
};

Result<Signer> add_authority(const Authority& authority, Moment now, Plan& plan) {
    const bool has_key = is_key_of(authority.key, authority.certificate);
    if (!authority.certificate.empty() && is_foreign_authority(authority.certificate)) {
        return has_key ? Signer::Existing : Signer::None;
    }
    const bool is_new = authority.key.empty() || authority.certificate.empty();
    if (is_new || CFSGATE_TRY(is_authority_old(authority, now))) {
        plan.steps.push_back({SignAuthority{}, {}, true});
    }
    return is_new ? Signer::New : Signer::Existing;
}

void report_kept_certificate(const TreeKeys& there, const std::string& node, Moment now,
                             Plan& plan) {
    const std::string file = tree_keys::node_certificate(node);
    const Status verified =
        verify_certificate(there.node_certificate, there.authority.certificate, now);
    if (!verified) {
        plan.unresolved.push_back(file + " does not verify against " + tree_keys::kAuthority +
                                  ": " + verified.error().detail);
    }
    if (!is_key_of(there.node_key, there.node_certificate)) {
        plan.unresolved.push_back(tree_keys::node_key(node) + " is not the key of " + file);
    }
}

/// A file that cannot be parsed is kept, as in Proxmox VE.
bool is_node_certificate_due(const TreeKeys& there, const NodeNames& names, Moment now) {
    return judge_node_certificate(there.node_certificate, there.authority, there.node_key, names,
                                  now)
               .value_or(Fitness::Foreign) == Fitness::Old;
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
    const Signer signer = CFSGATE_TRY(add_authority(there.authority, now, plan));
    const bool is_needed = force || there.node_key.empty() || there.node_certificate.empty();
    if (signer == Signer::None) {
        const std::string cause = std::string(tree_keys::kAuthority) + " is from another CA, and " +
                                  tree_keys::kAuthorityKey +
                                  " is not its key; install certificates from that CA, or replace "
                                  "it with 'cfsgate cluster rotate-ca'";
        if (is_needed) {
            plan.shortfall = "cannot issue a certificate for " + names.name + ": " + cause;
            return plan;
        }
        plan.unresolved.push_back("the cluster cannot issue or renew certificates: " + cause);
        report_kept_certificate(there, names.name, now, plan);
    } else if (is_needed || signer == Signer::New || is_node_certificate_due(there, names, now)) {
        plan.steps.push_back({SignNode{names}, {}, true});
    } else {
        report_kept_certificate(there, names.name, now, plan);
    }
    if (!plan.unresolved.empty()) plan.done = "the certificates were kept, but see the warnings";
    return plan;
}

}  // namespace cfsgate::clients
