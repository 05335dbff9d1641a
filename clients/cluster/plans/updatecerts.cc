// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/updatecerts.h"

#include <algorithm>

#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr int kKeyBits = 2048;
constexpr int kAuthorityKeyBits = 4096;
constexpr Moment kExpiryWarningDays = 14;

void add_key_if_missing(const std::string& key, const std::string& path, int bits, Plan& plan) {
    if (key.empty()) plan.steps.push_back({MakeTreeKey{path, bits}, {}, true});
}

void add_login_keys(const TreeKeys& there, Plan& plan) {
    add_key_if_missing(there.login_key, tree_keys::kLoginKey, kKeyBits, plan);
    if (there.login_key.empty() || there.login_public.empty()) {
        plan.steps.push_back(
            {PublishTreeKey{tree_keys::kLoginKey, tree_keys::kLoginPublic}, {}, true});
    }
    add_key_if_missing(there.web_secret, tree_keys::kWebSecret, kKeyBits, plan);
}

/// Fails if pve-root-ca.pem is the administrator's, and cannot sign this node's certificate.
Status check_foreign_signer(const TreeKeys& there, const NodeNames& names, Moment now) {
    const Authority& authority = there.authority;
    if (authority.certificate.empty() || !is_foreign_authority(authority.certificate)) return {};
    std::string cause = std::string(tree_keys::kAuthorityKey) + " is not its key";
    if (is_key_of(authority.key, authority.certificate)) {
        // The result is discarded, so any key can stand in for the node's.
        const auto trial = make_node_certificate(authority, authority.key, names, 1, now);
        if (trial) return {};
        cause = trial.error().detail;
    }
    return fail(Errno::Invalid, std::string(tree_keys::kAuthority) + " is from another CA, and " +
                                    cause + "; install certificates from that CA, or replace " +
                                    "it with 'cfsgate cluster rotate-ca'");
}

/// What can sign a node certificate after the plan's steps for the CA.
enum class Signer : std::uint8_t {
    Existing,  ///< the CA's key and subject stay
    New,       ///< the CA is new, so it vouches for no existing certificate
};

Result<Signer> add_authority(const Authority& authority, Moment now, Plan& plan) {
    if (!authority.certificate.empty() && is_foreign_authority(authority.certificate)) {
        return Signer::Existing;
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
    } else if (!verify_certificate(there.node_certificate, there.authority.certificate,
                                   now + kExpiryWarningDays * 24 * 60 * 60)) {
        plan.unresolved.push_back(file + " or its CA expires within " +
                                  std::to_string(kExpiryWarningDays) +
                                  " days; install a new certificate");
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
    for (const std::string_view line : split_lines(resolv_conf)) {
        const auto words = split_words(line);
        if (words.size() < 2 || (words[0] != "search" && words[0] != "domain")) continue;
        domain = words[1].substr(0, words[1].find_last_not_of('.') + 1);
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
    add_login_keys(there, plan);
    const bool is_needed = force || there.node_key.empty() || there.node_certificate.empty();
    const Status can_sign = check_foreign_signer(there, names, now);
    if (is_needed && !can_sign) {
        plan.shortfall =
            "cannot issue a certificate for " + names.name + ": " + can_sign.error().detail;
        // A new node needs its directories and SSH keys even if the administrator certifies it.
        if (there.node_key.empty() && there.node_certificate.empty()) return plan;
        return fail(Errno::Invalid, plan.shortfall);
    }
    add_key_if_missing(there.node_key, tree_keys::node_key(names.name), kKeyBits, plan);
    add_key_if_missing(there.authority.key, tree_keys::kAuthorityKey, kAuthorityKeyBits, plan);
    const Signer signer = CFSGATE_TRY(add_authority(there.authority, now, plan));
    if (!can_sign) {
        plan.unresolved.push_back("the cluster cannot issue or renew certificates: " +
                                  can_sign.error().detail);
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
