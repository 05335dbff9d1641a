// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rename_node.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/node/guest_files.h"
#include "clients/cluster/node/tree_actions.h"
#include "clients/cluster/plans/reference_checks.h"
#include "clients/commands/cluster/cluster_commands.h"
#include "clients/commands/cluster/options.h"
#include "clients/commands/cluster/own_names.h"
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

/// As a whole word, and not as a part of the new name.
bool has_old_name(std::string_view text, const std::string& from, const std::string& to) {
    const auto is_word_at = [&](std::size_t at, const std::string& word) {
        const auto is_letter = [&](std::size_t i) {
            return i < text.size() && std::isalnum(static_cast<unsigned char>(text[i])) != 0;
        };
        return at < text.size() && text.substr(at).starts_with(word) && !is_letter(at - 1) &&
               !is_letter(at + word.size());
    };
    for (auto at = text.find(from); at != std::string_view::npos; at = text.find(from, at + 1)) {
        const bool is_new =
            to.find(from) != std::string::npos && is_word_at(at - to.find(from), to);
        if (is_word_at(at, from) && !is_new) return true;
    }
    return false;
}

Status find_old_name(const TreeFiles& tree, const std::string& directory, const std::string& from,
                     const std::string& to, std::vector<std::string>& paths) {
    for (const TreeFiles::Item& item : CFSGATE_TRY(tree.list(directory))) {
        // The virtual files begin with a dot.
        if (directory.empty() && item.name.starts_with('.')) continue;
        const std::string path = (directory.empty() ? "" : directory + "/") + item.name;
        if (item.is_directory) {
            CFSGATE_TRY(find_old_name(tree, path, from, to, paths));
            continue;
        }
        auto text = tree.read_virtual(path);
        if (!text) text = tree.read(path);  // slower, but it accepts a file that was just deleted
        if (has_old_name(path + "\n" + CFSGATE_TRY(text), from, to)) paths.push_back(path);
    }
    return {};
}

}  // namespace

Result<int> run_cluster_rename_node(const Arguments& arguments, Environment& environment) {
    const std::string& from = arguments.operands[0];
    const std::string& to = arguments.operands[1];
    for (const std::string& name : {from, to}) {
        if (!is_name(name)) return refuse(arguments, name + " is not a valid node name");
    }
    if (from == to) return refuse(arguments, "the old and the new name are the same");
    const auto check = [&]() -> std::vector<std::string> {
        std::vector<std::string> paths;
        const Status searched = find_old_name(environment.local().tree(), "", from, to, paths);
        if (!searched)
            return {"cannot search /etc/pve for the old name: " + searched.error().detail};
        if (paths.empty()) return {};
        return {"these files in /etc/pve still contain '" + from +
                "'; edit those that mean this node: " + joined(paths)};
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
        "and settings of OLD. At the end, it lists the files that still contain OLD.",
    .examples = {"cfsgate cluster rename-node n3 alpha"},
    .options = restart_options(),
    .run = on_this_host<run_cluster_rename_node>,
    .listed = {Section::Membership, 10},
});

}  // namespace cfsgate::clients
