// SPDX-License-Identifier: Apache-2.0
// Another name for a node, while the others go on. Its name is in corosync.conf, in the tree (its directory and the
// files that call it), and on hosts. The daemon takes the host's own, so it restarts; all that comes before needs the
// daemon, and names nobody else.
#include <algorithm>
#include <ctime>
#include <utility>

#include "clients/cluster/commands/options.h"
#include "clients/cluster/executor/run.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/node_names.h"
#include "clients/cluster/node/machine.h"
#include "clients/cluster/node/ssh.h"
#include "clients/cluster/plans/plans.h"
#include "clients/commands.h"
#include "clients/host_names.h"
#include "store/base/files.h"

namespace cfsgate::clients {
namespace {

constexpr const char* kNameFile = "/etc/hostname";
constexpr const char* kHostsFile = "/etc/hosts";
/// Programs of the management stack, which read the host's name when they start. Not those that would stop guests.
constexpr const char* kRestartPrograms =
    "for unit in pvedaemon pveproxy spiceproxy pvestatd pvescheduler pve-firewall; do "
    "if systemctl --quiet is-active $unit; then systemctl restart $unit || exit; fi; done";

std::vector<Problem> problems_of_renaming(const Host& host, const Renaming& wanted) {
    std::vector<Problem> problems = problems_of_change(host);
    if (!problems.empty()) return problems;
    const std::string command = "cfsgate cluster rename-node " + wanted.from + " " + wanted.to;
    const auto members = members_of(host);
    const bool has_from = find_member(members, wanted.from) != nullptr;
    const bool has_to = find_member(members, wanted.to) != nullptr;
    if (!has_from && !has_to) {
        return {{"", wanted.from + " is no member of the cluster", "cfsgate cluster nodes"}};
    }
    if (has_from && has_to) {
        return {{"", wanted.to + " is another member", "choose a name that nobody has"}};
    }
    if (host.name != wanted.from && host.name != wanted.to) {
        return {{"", "this is " + host.name + ", and a node is renamed on itself",
                 "on " + wanted.from + ": " + command}};
    }
    if (has_from && wanted.has_new_directory) {
        problems.push_back(
            {"", "the tree has a directory nodes/" + wanted.to + " already",
             "if a node of this name is gone for good: cfsgate cluster remove " + wanted.to});
    }
    if (!wanted.resolves) {
        problems.push_back({"", wanted.to + " does not resolve to an address of this host",
                            "give it this host's address in /etc/hosts or in the DNS"});
    }
    if (!wanted.running.empty()) {
        problems.push_back(
            {"running",
             "guests run here, and programs that look after them know the old name until they are "
             "restarted: " +
                 ids_of(wanted.running),
             "migrate them, or shut them down"});
    }
    if (wanted.has_ceph) {
        problems.push_back(
            {"ceph", "ceph.conf names " + wanted.from + ", and services of Ceph cannot be renamed",
             "remove them from this node, and make them anew afterwards"});
    }
    append(problems, problems_of_services(host, wanted.from));
    return problems;
}

Step rename_hosts_file_on(const std::string& other, const Renaming& wanted) {
    const auto there = [&](const std::string& from, const std::string& to) {
        std::vector<std::string> words = rename_in_hosts(from, to);
        for (std::string& word : words) {
            if (word.find('(') != std::string::npos) word = clients::quoted(word);
        }
        return RunOn{other, std::move(words)};
    };
    return {there(wanted.from, wanted.to), {there(wanted.to, wanted.from)}};
}

void rename_in_tree(const Host& host, const Renaming& wanted, Plan& plan) {
    const std::string old_directory = "nodes/" + wanted.from;
    const std::string new_directory = "nodes/" + wanted.to;
    for (const auto& [path, text] : wanted.files) {
        if (with_node_renamed(path, text, wanted.from, wanted.to) == text) continue;
        plan.steps.push_back({RenameInFile{path, wanted.from, wanted.to},
                              {RenameInFile{path, wanted.to, wanted.from}}});
    }
    if (find_member(members_of(host), wanted.from) != nullptr) {
        const auto text = with_name(*host.tree, wanted.from, wanted.to);
        if (!text) {
            // A plan with problems has said why already.
            if (plan.problems.empty())
                plan.problems.push_back({"", text.error().detail, "cfsgate cluster nodes"});
            return;
        }
        plan.steps.push_back(change_configuration(host, *text));
    }
    if (wanted.has_old_directory) {
        plan.steps.push_back({MoveTreeDirectory{old_directory, new_directory},
                              {MoveTreeDirectory{new_directory, old_directory}}});
    }
}

/// From the host's name to the daemon that has it. The daemon starts only if its name resolves: so /etc/hosts and the
/// name change together, and are taken back together.
void rename_host(const Host& host, const Renaming& wanted, Plan& plan) {
    const Run old_hosts{rename_in_hosts(wanted.to, wanted.from)};
    const Run restart{{"systemctl", "restart", host.unit}};
    const Step save_name{WriteHostFile{kNameFile, wanted.to + "\n"},
                         {WriteHostFile{kNameFile, wanted.from + "\n"}}};
    if (host.name == wanted.to) {
        if (wanted.saved_name != wanted.to) plan.steps.push_back(save_name);
        return;
    }
    plan.steps.push_back({Run{rename_in_hosts(wanted.from, wanted.to)}, {old_hosts}});
    plan.steps.push_back(save_name);
    plan.steps.push_back({Run{{"hostname", wanted.to}},
                          {old_hosts, Run{{"hostname", wanted.from}}, restart, AwaitMember{}}});
    plan.steps.push_back({restart});
    plan.steps.push_back({AwaitMember{}});
}

}  // namespace

Plan plan_rename_node(const Host& host, const Renaming& wanted) {
    Plan plan;
    plan.done = "this node's name is " + wanted.to;
    plan.problems = problems_of_renaming(host, wanted);
    if (host.unit.empty()) {
        plan.problems.push_back(
            {"", "systemd runs no cfsgated here, and the daemon has to be restarted",
             way_to_start(host)});
    }
    if (!host.member || !host.tree) return plan;
    rename_in_tree(host, wanted, plan);
    rename_host(host, wanted, plan);
    if (plan.steps.empty() && wanted.has_certificate) return plan;

    if (host.name != wanted.to) {
        std::vector<Step> first{{KeepSnapshot{"rename-node"}}};
        for (const auto& [name, address] : others_online(host)) {
            if (name != wanted.to) first.push_back(rename_hosts_file_on(address, wanted));
        }
        plan.steps.insert(plan.steps.begin(), first.begin(), first.end());
    }
    plan.steps.push_back({Run{{"sh", "-c", kRestartPrograms}}, {}, true});
    plan.steps.push_back(make_certificates());
    plan.notes = {"shells and other programs that run here since before show the old name",
                  "the tree from before is in a snapshot; its name begins with rename-node"};
    return plan;
}

namespace {

/// Whether the name leads to this host, or will do so when /etc/hosts has it in the place of the old one.
bool will_resolve(const Host& host, const std::string& from, const std::string& to) {
    const auto hosts = read_small_file(kHostsFile);
    if (hosts && is_in_hosts(*hosts, from) && !host.addresses.empty()) return true;
    const auto addresses = resolve(to);
    return addresses && std::any_of(addresses->begin(), addresses->end(), [&](const auto& one) {
               return !is_loopback(one) && std::find(host.interfaces.begin(), host.interfaces.end(),
                                                     one) != host.interfaces.end();
           });
}

Result<Renaming> look_at_names(const Host& host, const TreeFiles& tree, const std::string& from,
                               const std::string& to) {
    Renaming found;
    found.from = from;
    found.to = to;
    found.saved_name = CFSGATE_TRY(read_small_file(kNameFile));
    found.saved_name.erase(std::min(found.saved_name.find('\n'), found.saved_name.size()));
    found.resolves = will_resolve(host, from, to);
    found.has_old_directory = tree.list("nodes/" + from).has_value();
    found.has_new_directory = tree.list("nodes/" + to).has_value();
    for (const std::string& path : files_calling(from))
        found.files[path] = CFSGATE_TRY(tree.read(path));
    found.has_ceph = has_word(CFSGATE_TRY(tree.read("ceph.conf")), from);
    for (Guest& guest : CFSGATE_TRY(look_at_guests(tree, from))) {
        if (runs_here(guest)) found.running.push_back(std::move(guest));
    }
    Host renamed = host;
    renamed.name = to;
    const auto keys = CFSGATE_TRY(TreeKeyFiles(tree).look(to));
    const auto lacking = plan_updatecerts(keys, names_of(renamed), std::time(nullptr), false);
    found.has_certificate = lacking && lacking->steps.empty();
    return found;
}

int run_cluster_rename_node(const Arguments& arguments) {
    const std::string& from = arguments.operands[0];
    const std::string& to = arguments.operands[1];
    for (const std::string& name : {from, to}) {
        if (!is_name(name)) return refuse(arguments, name + ": no name of a node");
    }
    if (from == to) return refuse(arguments, "both names are the same");
    return run_change(arguments, [&](const Host& host) {
        const auto wanted = look_at_names(host, TreeFiles(arguments.control), from, to);
        if (wanted) return plan_rename_node(host, *wanted);
        Plan none;
        none.problems = {{"", wanted.error().detail, "cfsgate status"}};
        return none;
    });
}

}  // namespace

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
    .run = run_cluster_rename_node,
};

}  // namespace cfsgate::clients
