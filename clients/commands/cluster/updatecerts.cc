// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/updatecerts.h"

#include <memory>
#include <utility>

#include "clients/cluster/executor/inspection.h"
#include "clients/cluster/node/ssh_access.h"
#include "clients/cluster/node/tree_actions.h"
#include "clients/cluster/plans/node_setup.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/own_names.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"

namespace cfsgate::clients {
namespace {

constexpr Option kNewCertificate{
    .name = "force", .help = "issue a new node certificate even if the current one is valid"};
constexpr Option kRevokeFormerKeys{
    .name = "revoke-former-keys",
    .help = "revoke the SSH keys that root had on this node before it was reinstalled"};

Result<NodeSshFiles> read_node_ssh_files(LocalNode& local, const std::string& node) {
    const TreeFiles tree = local.tree();
    NodeSshFiles files;
    files.migration_key = local.read_file("/root/.ssh/id_rsa.pub").value_or("");
    files.host_key = local.read_file("/etc/ssh/ssh_host_rsa_key.pub").value_or("");
    files.shared_authorized_keys = CFSGATE_TRY(tree.read(kSharedAuthorizedKeys));
    files.published_host_key = CFSGATE_TRY(tree.read(host_key_file(node)));
    files.recorded_root_keys = CFSGATE_TRY(tree.read(root_keys_file(node)));
    return files;
}

}  // namespace

Result<int> run_cluster_updatecerts(const Arguments& arguments, Environment& environment) {
    ClusterState state = inspect_cluster(environment);
    if (!state.has_daemon()) return refuse(arguments, "the daemon does not respond", kNotReachable);
    if (state.member && !state.in_sync) {
        return refuse(arguments,
                      "this node has no quorum or is not in sync yet; see 'cfsgate status'",
                      kFailed);
    }
    const NodeNames names = names_of(environment, state);
    // Two nodes at once would sign with the same number, or each make an authority.
    std::unique_ptr<HeldLock> lock;
    if (!arguments.has(kDryRun)) lock = CFSGATE_TRY(environment.lock_cluster("certificates"));
    const auto there = CFSGATE_TRY(read_tree_keys(environment.local().tree(), state.local.name));
    auto plan =
        CFSGATE_TRY(plan_updatecerts(there, names, state.now, arguments.has(kNewCertificate)));
    const auto ssh = CFSGATE_TRY(read_node_ssh_files(environment.local(), state.local.name));
    add_node_setup(state, ssh, plan);
    if (arguments.has(kRevokeFormerKeys)) {
        const auto records = CFSGATE_TRY(
            read_ssh_key_records(environment.local().tree(), state, {state.local.name}));
        inspect_hosts(environment, state.others_online(), state);
        add_former_ssh_revocation(state, records, plan);
    }
    return run_plan(arguments, environment, state, plan);
}

const DeclaredCommand kClusterUpdateCertsCommand({
    .name = "cluster updatecerts",
    .summary = "Create or renew this node's certificates",
    .description =
        "Creates missing keys and certificates, and renews certificates that expire soon or name "
        "an outdated address. Certificates from another CA, including pve-root-ca.pem, are kept, "
        "with a warning for each that does not verify. On Proxmox VE, also publishes "
        "this node's SSH keys, and reloads pvedaemon and pveproxy after a change.",
    .examples = {"cfsgate cluster updatecerts", "cfsgate cluster updatecerts --force"},
    .options = change_options({kNewCertificate, kRevokeFormerKeys}),
    .run = on_this_host<run_cluster_updatecerts>,
    .listed = {Section::Keys, 1},
    .use = {Reach::Daemon, InShadow::Refused},
});

}  // namespace cfsgate::clients
