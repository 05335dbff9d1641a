// SPDX-License-Identifier: Apache-2.0
// This node's directories in the tree, and the keys and certificates that the management stack uses.
#include <ctime>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/model/tree_keys.h"
#include "clients/cluster/node/lock.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "store/base/files.h"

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
    while (!resolv_conf.empty()) {
        std::string_view line = resolv_conf.substr(0, resolv_conf.find('\n'));
        resolv_conf.remove_prefix(std::min(line.size() + 1, resolv_conf.size()));
        if (!line.starts_with("search ") && !line.starts_with("domain ")) continue;
        line = line.substr(0, line.find_last_not_of(" \t.") + 1);
        domain = line.substr(line.find_last_of(" \t") + 1);
    }
    return domain;
}

NodeNames names_of(const Host& host) {
    const std::string domain = domain_in(read_small_file("/etc/resolv.conf").value_or(""));
    return {host.name, domain.empty() ? host.name : host.name + "." + domain,
            host.addresses.empty() ? "" : host.addresses[0]};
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

namespace {

constexpr Option kNewCertificate{
    .name = "force", .help = "issue a new node certificate even if the current one is valid"};

int run_cluster_updatecerts(const Arguments& arguments) {
    Machine machine(arguments);
    const Host host = machine.look();
    if (!host.daemon) return refuse(arguments, "the daemon does not answer", kNotReachable);
    if (host.member && !host.in_step) {
        return refuse(arguments,
                      "this node has no quorum, or not the cluster's tree yet, so nothing can be "
                      "changed; cfsgate status says why",
                      kFailed);
    }
    const NodeNames names = names_of(host);
    // Two nodes at once would sign with the same number, or each make an authority.
    std::optional<ClusterLock> lock;
    if (!arguments.has(kDryRun)) {
        auto taken = ClusterLock::take(arguments.control, arguments.mount, "certificates");
        if (!taken) return refuse(arguments, taken.error().detail, kFailed);
        lock.emplace(std::move(*taken));
    }
    const auto there = TreeKeyFiles(machine.tree()).look(host.name);
    if (!there) return refuse(arguments, there.error().detail, kFailed);
    const auto plan =
        plan_updatecerts(*there, names, std::time(nullptr), arguments.has(kNewCertificate));
    if (!plan) return refuse(arguments, plan.error().detail, kFailed);
    return run_plan(arguments, *plan, machine);
}

}  // namespace

const Command kClusterUpdateCertsCommand{
    .name = "cluster updatecerts",
    .summary = "Create or renew this node's certificates",
    .description =
        "Creates missing keys and certificates, and renews certificates that expire soon or name "
        "an outdated address. Certificates from another CA are kept.",
    .examples = {"cfsgate cluster updatecerts", "cfsgate cluster updatecerts --force"},
    .options = change_options({kNewCertificate}),
    .run = run_cluster_updatecerts,
};

}  // namespace cfsgate::clients
