// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/rename_node.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/plans/checks.h"
#include "clients/cluster/plans/reference_checks.h"
#include "clients/cluster/plans/steps.h"
#include "clients/terminal/output.h"
#include "store/model/corosync_conf.h"
#include "store/pve/ceph_config.h"
#include "store/pve/ha_config.h"
#include "store/pve/hosts_file.h"
#include "store/pve/references.h"

namespace cfsgate::clients {
namespace {

/// Problems that leave nothing to plan.
std::vector<Problem> problems_of_names(const ClusterState& state, const Renaming& wanted) {
    const bool is_standalone = state.has_daemon() && !state.member && !state.configuration;
    if (!is_standalone) {
        if (auto problems = problems_of_change(state); !problems.empty()) return problems;
        const auto members = state.members();
        const bool has_from = find_member(members, wanted.from) != nullptr;
        const bool has_to = find_member(members, wanted.to) != nullptr;
        if (!has_from && !has_to) {
            return {{"", wanted.from + " is not a member of the cluster", "cfsgate cluster nodes"}};
        }
        if (has_from && has_to) {
            return {{"", wanted.to + " is the name of another member", "choose an unused name"}};
        }
    }
    if (state.local.name == wanted.from || state.local.name == wanted.to) return {};
    return {{"", "cannot rename " + wanted.from + " from " + state.local.name,
             is_standalone ? "one of the two names must be this host's"
                           : "on " + wanted.from + ": cfsgate cluster rename-node " + wanted.from +
                                 " " + wanted.to}};
}

class RenamePlanner {
public:
    RenamePlanner(const ClusterState& state, const Renaming& wanted, Plan& plan)
        : state_(state),
          wanted_(wanted),
          plan_(plan),
          has_new_name_(state.local.name == wanted.to) {
        for (const Target& other : state.others_online()) {
            // The node list has this host under one of the two names.
            if (other.name != wanted.from && other.name != wanted.to) others_.push_back(other);
        }
    }

    void run() {
        check_host();
        // Links that use the old name get addresses before that name stops resolving.
        rename_member();
        if (!has_new_name_) {
            for (const Target& other : others_) rename_in_hosts_file(other);
        }
        rename_references();
        move_directory();
        rename_host();
        if (plan_.steps.empty() && wanted_.has_certificate) return;
        rename_for_ha();
        append(plan_.problems, problems_of_sdn_lock(wanted_.files, plan_.steps));
        const std::string snapshot = timestamped(state_, "rename-node-");
        plan_.steps.insert(plan_.steps.begin(), {KeepSnapshot{snapshot}});
        plan_.notes.push_back("the snapshot " + snapshot + " has the previous state");
        plan_.notes.emplace_back("running shells and other programs still show the old name");
        restart_services();
    }

private:
    /// If the host already has the new name, there is no consistent state to return to.
    Step reversible(Action action, Action undo) const {
        if (has_new_name_) return committed(std::move(action));
        return {std::move(action), {std::move(undo)}};
    }

    Step rename_in(const std::string& path) const {
        return reversible(EditReferences{path, {pve::Object::Node, {wanted_.from}, wanted_.to}},
                          EditReferences{path, {pve::Object::Node, {wanted_.to}, wanted_.from}});
    }

    void check_host() {
        if (!wanted_.resolves && !has_new_name_) {
            plan_.problems.push_back({"",
                                      wanted_.to + " does not resolve to an address of this host",
                                      "map it to this host's address in /etc/hosts or DNS"});
        }
        std::vector<Guest> running = wanted_.old_guests;
        std::erase_if(running, [](const Guest& guest) { return !guest.runs; });
        if (!running.empty()) {
            plan_.problems.push_back(
                {"running",
                 "running guests keep the old node name until they are restarted: " +
                     ids_of(running),
                 "migrate them, or shut them down"});
        }
        append(plan_.problems, problems_of_unit(state_));
    }

    /// The address that corosync has chosen for a host name.
    std::optional<std::string> address_for(const std::string& name) const {
        const auto parsed = parse_corosync_conf(state_.configuration.value_or(""));
        const auto found = wanted_.link_names.find(name);
        if (!parsed || found == wanted_.link_names.end()) return {};
        const bool prefers_ipv6 = !parsed->section("totem").value("ip_version").starts_with("ipv4");
        std::vector<std::string> preferred = found->second;
        std::erase_if(preferred, [&](const std::string& address) {
            return (address.find(':') != std::string::npos) != prefers_ipv6;
        });
        const std::vector<std::string>& addresses = preferred.empty() ? found->second : preferred;
        return addresses.size() == 1 ? std::optional(addresses[0]) : std::nullopt;
    }

    void rename_member() {
        const auto members = state_.members();
        const ListedNode* const member = find_member(members, wanted_.from);
        if (member == nullptr) return;
        std::map<unsigned, std::string> addresses;
        for (const auto& [link, name] : member->addresses) {
            if (!pve::is_name_of_node(name, wanted_.from)) continue;
            const std::string subject = "the address of link " + std::to_string(link);
            if (const auto address = address_for(name)) {
                addresses[link] = *address;
                plan_.notes.push_back(subject + " is now " + *address);
                continue;
            }
            plan_.problems.push_back(
                {"", subject + " is a host name that does not resolve to exactly one local address",
                 "correct " + name + " in /etc/hosts or DNS"});
        }
        const auto text =
            with_name(state_.configuration.value_or(""), wanted_.from, wanted_.to, addresses);
        if (text) {
            plan_.steps.push_back(change_configuration(state_, *text));
        } else {
            plan_.problems.push_back({"", text.error().detail, "cfsgate cluster nodes"});
        }
    }

    void rename_in_hosts_file(const Target& node) {
        const std::vector<std::string>& addresses = state_.own_facts().interfaces;
        plan_.steps.push_back({{node, RenameInHostsFile{wanted_.from, wanted_.to, addresses}},
                               {{node, RenameInHostsFile{wanted_.to, wanted_.from, addresses}}}});
    }

    void rename_references() {
        for (const auto& [path, text] : wanted_.files) {
            if (path == pve::kHaManagerFile) continue;
            const auto edited =
                pve::edit_references(path, text, {pve::Object::Node, {wanted_.from}, wanted_.to});
            if (!edited) {
                plan_.problems.push_back(problem_of_unclear_file(edited.error().detail));
                continue;
            }
            if (edited->text != text) plan_.steps.push_back(rename_in(path));
            if (!edited->remaining.empty()) report_remaining(path, edited->remaining);
        }
    }

    void report_remaining(const std::string& path,
                          const std::vector<pve::EditedFile::Entry>& entries) {
        std::vector<std::string> places;
        places.reserve(entries.size());
        for (const auto& entry : entries) places.push_back(entry.description);
        const std::string found = path + " refers to " + wanted_.from + " (" + joined(places) + ")";
        if (path == pve::kCephFile) {
            plan_.problems.push_back({"ceph", found + ", and Ceph services cannot be renamed",
                                      "remove them from this node, and recreate them afterwards"});
        } else {
            plan_.problems.push_back(
                problem_of_unclear_file(found + " in a form that cannot be edited"));
        }
    }

    void move_directory() {
        if (!wanted_.has_old_directory) return;
        const std::string from = "nodes/" + wanted_.from;
        const std::string to = "nodes/" + wanted_.to;
        // A host that has started under its new name has created that directory with updatecerts.
        const bool is_own = has_new_name_ && wanted_.new_guests.empty();
        if (wanted_.has_new_directory && !is_own &&
            find_member(state_.members(), wanted_.from) != nullptr) {
            plan_.problems.push_back(
                {"", "/etc/pve/" + to + " exists already",
                 "if a node of this name is permanently lost: cfsgate cluster remove " +
                     wanted_.to});
        } else if (!wanted_.conflicts.empty()) {
            plan_.problems.push_back({"",
                                      "these files differ between " + from + " and " + to + ": " +
                                          joined(wanted_.conflicts),
                                      "delete the copy that you do not need"});
        } else if (!state_.member && !has_new_name_ && !wanted_.new_guests.empty()) {
            plan_.problems.push_back(
                {"guests",
                 "this host would adopt the guests in " + to + ": " + ids_of(wanted_.new_guests),
                 "choose another name, unless they are this host's own"});
        }
        plan_.steps.push_back(reversible(MoveTreeDirectory{from, to}, MoveTreeDirectory{to, from}));
    }

    /// The daemon starts only if the host name resolves, so /etc/hosts and the name are rolled back
    /// together.
    void rename_host() {
        Step save_name = reversible(WriteHostFile{kHostNameFile, wanted_.to + "\n"},
                                    WriteHostFile{kHostNameFile, wanted_.from + "\n"});
        if (has_new_name_) {
            if (wanted_.saved_name != wanted_.to) plan_.steps.push_back(std::move(save_name));
            return;
        }
        rename_in_hosts_file(Target());
        std::vector<Action> undo = plan_.steps.back().undo;
        std::vector<Action> restart{RestartService{Service::Daemon}};
        if (state_.member) restart.emplace_back(AwaitMember{});
        undo.emplace_back(SetHostName{wanted_.from});
        append(undo, restart);
        plan_.steps.push_back(std::move(save_name));
        plan_.steps.push_back({SetHostName{wanted_.to}, std::move(undo)});
        for (Action& action : restart) plan_.steps.push_back({std::move(action)});
    }

    /// If the HA manager had services on the old name, it would fence that node and then fail to
    /// find their configurations. The edit makes --stop-ha stop the HA services of every node.
    void rename_for_ha() {
        const auto placed =
            pve::ha_services_on(wanted_.from, pve::text_of(wanted_.files, pve::kHaManagerFile));
        if (!placed) {
            plan_.problems.push_back(problem_of_unclear_file(placed.error().detail));
            return;
        }
        std::vector<std::string> services = *placed;
        for (const auto* const guests : {&wanted_.old_guests, &wanted_.new_guests}) {
            for (const Guest& guest : *guests) {
                const std::string id = pve::ha_resource_of(
                    guest.id, pve::text_of(wanted_.files, pve::kHaResourcesFile));
                if (!id.empty() && !contains(services, id)) services.push_back(id);
            }
        }
        if (services.empty()) return;
        plan_.steps.insert(plan_.steps.begin(), rename_in(pve::kHaManagerFile));
        if (wanted_.may_stop_ha) return;
        plan_.problems.push_back(
            {"", "HA manages guests on this node: " + joined(services),
             "migrate them, or stop the HA services on all nodes during the change: --stop-ha"});
    }

    void restart_services() {
        // Every node keeps the metrics of all nodes. They move before pvestatd uses the new name.
        const RenameRrdFiles metrics{wanted_.from, wanted_.to};
        plan_.steps.push_back(committed(metrics));
        for (const Target& other : others_) plan_.steps.push_back(committed({other, metrics}));
        plan_.steps.push_back(committed(RestartHaServices{}));
        plan_.steps.push_back(make_certificates());
        plan_.steps.push_back(committed(RestartProxmoxServices{}));
    }

    const ClusterState& state_;
    const Renaming& wanted_;
    Plan& plan_;
    bool has_new_name_;
    std::vector<Target> others_;
};

}  // namespace

Plan plan_rename_node(const ClusterState& state, const Renaming& wanted) {
    Plan plan;
    plan.done = "this node is named " + wanted.to;
    plan.problems = problems_of_names(state, wanted);
    if (plan.problems.empty()) RenamePlanner(state, wanted, plan).run();
    return plan;
}

}  // namespace cfsgate::clients
