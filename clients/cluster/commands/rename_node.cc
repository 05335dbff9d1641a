// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rename_node.h"

#include <algorithm>
#include <utility>

#include "clients/cluster/commands/cluster_commands.h"
#include "clients/cluster/commands/options.h"
#include "clients/cluster/commands/own_names.h"
#include "clients/cluster/commands/run.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/node_names.h"
#include "clients/cluster/node/guest_files.h"
#include "clients/cluster/node/tree_key_files.h"
#include "clients/cluster/plans/checks.h"
#include "clients/commands.h"
#include "clients/host_names.h"

namespace cfsgate::clients {
namespace {

/// Whether the name leads to this host, or will do so when /etc/hosts has it in the place of the old one.
bool will_resolve(LocalNode& local, const ClusterState& state, const std::string& from,
                  const std::string& to) {
    const auto hosts = local.read_file("/etc/hosts");
    if (hosts && is_in_hosts(*hosts, from) && !state.local.addresses.empty()) return true;
    const auto addresses = local.resolve_name(to);
    return addresses && std::any_of(addresses->begin(), addresses->end(), [&](const auto& one) {
               return !is_loopback(one) && contains(state.own_facts().interfaces, one);
           });
}

Result<Renaming> look_at_names(Environment& environment, const ClusterState& state,
                               const std::string& from, const std::string& to) {
    LocalNode& local = environment.local();
    const TreeFiles tree = local.tree();
    Renaming found;
    found.from = from;
    found.to = to;
    found.saved_name = CFSGATE_TRY(local.read_file(kHostNameFile));
    found.saved_name.erase(std::min(found.saved_name.find('\n'), found.saved_name.size()));
    found.resolves = will_resolve(local, state, from, to);
    found.has_old_directory = tree.list("nodes/" + from).has_value();
    found.has_new_directory = tree.list("nodes/" + to).has_value();
    for (const std::string& path : files_calling(from))
        found.files[path] = CFSGATE_TRY(tree.read(path));
    found.has_ceph = has_word(CFSGATE_TRY(tree.read("ceph.conf")), from);
    for (Guest& guest : CFSGATE_TRY(look_at_guests(tree, from))) {
        if (local.is_running(guest)) found.running.push_back(std::move(guest));
    }
    ClusterState renamed = state;
    renamed.local.name = to;
    const auto keys = CFSGATE_TRY(TreeKeyFiles(tree).look(to));
    const auto lacking = plan_updatecerts(keys, names_of(environment, renamed), state.now, false);
    found.has_certificate = lacking && lacking->steps.empty();
    return found;
}

}  // namespace

int run_cluster_rename_node(const Arguments& arguments, Environment& environment) {
    const std::string& from = arguments.operands[0];
    const std::string& to = arguments.operands[1];
    for (const std::string& name : {from, to}) {
        if (!is_name(name)) return refuse(arguments, name + " is not a valid node name");
    }
    if (from == to) return refuse(arguments, "the old and the new name are the same");
    return run_change(arguments, environment, [&](const ClusterState& state) {
        const auto wanted = look_at_names(environment, state, from, to);
        if (wanted) return plan_rename_node(state, *wanted);
        return refusal(wanted.error().detail, "see 'cfsgate status'");
    });
}

const Command kClusterRenameNodeCommand{
    .name = "cluster rename-node",
    .operands = "OLD NEW",
    .summary = "Rename this node",
    .description =
        "Updates corosync.conf, the node's directory and certificate, /etc/hosts on all nodes, and "
        "the configuration that refers to the node. Stop or migrate its guests first. The other "
        "nodes keep running, and the previous state is saved as a snapshot.",
    .examples = {"cfsgate cluster rename-node n3 alpha"},
    .options = restart_options(),
    .run = on_this_host<run_cluster_rename_node>,
};

}  // namespace cfsgate::clients
