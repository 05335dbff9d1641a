// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rename_node.h"

#include <algorithm>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/node/guest_files.h"
#include "clients/cluster/node/tree_actions.h"
#include "clients/cluster/plans/reference_checks.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/own_names.h"
#include "clients/commands/cluster/remaining_mentions.h"
#include "clients/commands/cluster/run.h"
#include "clients/commands/command_table.h"
#include "clients/host/host_names.h"
#include "store/base/display.h"
#include "store/pve/hosts_file.h"

namespace cfsgate::clients {
namespace {

/// The addresses of a name that belong to this host, except loopback addresses.
std::vector<std::string> local_addresses_of(LocalNode& local, const ClusterState& state,
                                            const std::string& name) {
    auto addresses = local.resolve_name(name).value_or(std::vector<std::string>());
    std::erase_if(addresses, [&](const std::string& address) {
        return is_loopback(address) || !contains(state.own_facts().interfaces, address);
    });
    return addresses;
}

Result<bool> will_resolve(LocalNode& local, const ClusterState& state, const Renaming& wanted) {
    const std::vector<std::string>& own = state.own_facts().interfaces;
    const std::string hosts = CFSGATE_TRY(local.read_file(pve::kHostsFile));
    bool is_listed = false;
    for (const pve::HostsEntry& entry : pve::parse_hosts(hosts)) {
        const std::string address(entry.address);
        const bool is_own = contains(own, address) || contains(state.local.addresses, address);
        if (entry.has_name(wanted.to) && !is_own && !is_loopback(address)) return false;
        is_listed = is_listed || entry.has_name(wanted.from) || entry.has_name(wanted.to);
    }
    if (is_listed && (!state.member || !state.local.addresses.empty())) return true;
    return !local_addresses_of(local, state, wanted.to).empty();
}

Result<std::vector<std::string>> conflicting_files(const TreeFiles& tree, const Renaming& wanted) {
    const std::vector<std::string> generated{"pve-ssl.key", "pve-ssl.pem", "ssh_known_hosts",
                                             "ssh_root_keys", "lrm_status"};
    const std::string from = "nodes/" + wanted.from + "/";
    const std::string to = "nodes/" + wanted.to + "/";
    const auto existing = CFSGATE_TRY(file_names_in(tree, "nodes/" + wanted.to));
    std::vector<std::string> conflicts;
    for (const std::string& name : CFSGATE_TRY(file_names_in(tree, "nodes/" + wanted.from))) {
        if (!contains(existing, name) || contains(generated, name)) continue;
        const std::string text = CFSGATE_TRY(tree.read(from + name));
        if (text != CFSGATE_TRY(tree.read(to + name))) conflicts.push_back(name);
    }
    return conflicts;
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
    found.resolves = CFSGATE_TRY(will_resolve(local, state, found));
    for (const ListedNode& member : state.members()) {
        for (const auto& [link, name] : member.addresses) {
            if (member.name != from || !pve::is_name_of_node(name, from)) continue;
            found.link_names[name] = local_addresses_of(local, state, name);
        }
    }
    const auto directories = CFSGATE_TRY(directory_names_in(tree, "nodes"));
    found.has_old_directory = contains(directories, from);
    found.has_new_directory = contains(directories, to);
    found.files = CFSGATE_TRY(read_referring_files(tree, from));
    found.old_guests = CFSGATE_TRY(look_at_guests(tree, from));
    found.new_guests = CFSGATE_TRY(look_at_guests(tree, to));
    for (Guest& guest : found.old_guests) guest.runs = local.is_running(guest);
    found.conflicts = CFSGATE_TRY(conflicting_files(tree, found));
    ClusterState renamed = state;
    renamed.local.name = to;
    const auto keys = CFSGATE_TRY(read_tree_keys(tree, to));
    const auto lacking = plan_updatecerts(keys, names_of(environment, renamed), state.now, false);
    found.has_certificate = lacking && lacking->steps.empty() && lacking->shortfall.empty();
    return found;
}

}  // namespace

Result<int> run_cluster_rename_node(const Arguments& arguments, Environment& environment) {
    const std::string& from = arguments.operands[0];
    const std::string& to = arguments.operands[1];
    for (const std::string& name : {from, to}) {
        if (!is_name(name)) return refuse(arguments, name + " is not a valid node name");
    }
    if (from == to) return refuse(arguments, "the old and the new name are the same");
    const auto check = [&](const Plan& pending) {
        return remaining_mentions(environment.local(), {from}, to, pending);
    };
    const auto plan = [&](const ClusterState& state) {
        auto wanted = look_at_names(environment, state, from, to);
        if (!wanted) return failure_to_read(state, wanted.error());
        wanted->may_stop_ha = arguments.has(kRestHa);
        return plan_rename_node(state, *wanted);
    };
    return run_change(arguments, environment, plan, check);
}

const DeclaredCommand kClusterRenameNodeCommand({
    .name = "cluster rename-node",
    .operands = "OLD NEW",
    .summary = "Rename this node",
    .description =
        "Updates the host name, corosync.conf, the node's directory, certificate and RRD files, "
        "/etc/hosts on all nodes, and the configuration that refers to the node. Stop or migrate "
        "its guests first. The other nodes keep running, and the previous state is saved as a "
        "snapshot. On a standalone host whose name was already changed to NEW, it moves the guests "
        "and settings of OLD. It lists the files that still contain OLD, also in a dry run.",
    .examples = {"cfsgate cluster rename-node n3 alpha"},
    .options = restart_options(),
    .run = on_this_host<run_cluster_rename_node>,
    .listed = {Section::Membership, 10},
    .help_list = preflight_help,
});

}  // namespace cfsgate::clients
