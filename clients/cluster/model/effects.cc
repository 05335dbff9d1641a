// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/model/effects.h"

#include <map>
#include <utility>

#include "clients/cluster/model/qdevice_rules.h"
#include "clients/cluster/model/quorum.h"
#include "store/pve/ha_config.h"

namespace cfsgate::clients {
namespace {

/// Changes `state` as an action on `node` does.
struct Effect {
    ClusterState& state;
    std::string node;

    void operator()(const auto&) const {}

    void operator()(const StartService& start) const { set_service(start.service, Health::Up); }
    void operator()(const RestartService& again) const { set_service(again.service, Health::Up); }
    void operator()(const StopService& stop) const { set_service(stop.service, Health::Down); }
    void operator()(const ExpelNode& expel) const { set_corosync(expel.name, Health::Down); }
    void operator()(const SetHostName& set) const {
        state.nodes[set.name] = state.node(node);
        if (node == state.local.name) state.local.name = set.name;
    }

    void operator()(const ReloadCorosync&) const { recount(); }
    void operator()(const ForceQuorum&) const { state.quorate = true; }
    void operator()(const EndForcedQuorum&) const { recount(); }
    void operator()(const AwaitDevice&) const {
        state.qdevice_votes = true;
        state.quorate = state.quorate || count_votes(state).is_quorate;
    }

    void operator()(const StoreConfiguration& store) const { load(store.text); }
    void operator()(const DropConfiguration&) const { state.configuration.reset(); }
    void operator()(const ChangeConfiguration& change) const { load(change.text); }
    void operator()(const RepairConfiguration& repair) const { load(repair.text); }
    void operator()(const RestoreConfiguration& restore) const { load(restore.text); }

    // Another command makes these changes, and makes none if the edit fails.
    // It suspends the QDevice first; see plans/qdevice_suspension.h.
    void operator()(const AddMember& add) const {
        edit(with_member(without_device(text()).value_or(text()), add.member));
    }
    void operator()(const RemoveMember& remove) const { delist(remove.member.name); }
    void operator()(const DelistNode& leaving) const { delist(leaving.node); }
    void operator()(const GrantVotes& grant) const {
        edit(with_votes(text(), grant.member.name, grant.member.votes));
    }
    void operator()(const AssignVotes& assign) const {
        edit(with_votes(text(), assign.node, assign.votes));
    }

private:
    std::string text() const { return state.configuration.value_or(""); }
    void recount() const { state.quorate = count_votes(state).is_quorate; }
    void edit(const Result<std::string>& edited) const {
        if (edited) load(*edited);
    }

    void load(const std::string& next) const {
        // corosync knows nodes by ID, so a renamed node stays connected.
        const std::vector<ListedNode> before = state.members();
        for (const ListedNode& member : members_in(next)) {
            for (const ListedNode& old : before) {
                if (old.id == member.id && old.name != member.name) {
                    state.nodes[member.name] = state.node(old.name);
                }
            }
        }
        if (!has_qdevice(next) || !problems_of_qdevice_votes(text(), next).empty()) {
            state.qdevice_votes = false;
        }
        state.configuration = next;
        state.qdevice_weight = 0;
        recount();
    }

    void delist(const std::string& name) const {
        state.nodes[name].corosync = Health::Down;
        if (!has_lms_qdevice(text())) edit(without_device(text()));
        edit(without_member(text(), name));
    }

    void set_corosync(const std::string& name, Health health) const {
        if (std::exchange(state.nodes[name].corosync, health) != health) recount();
    }

    void set_service(Service service, Health health) const {
        std::optional<HaState>& ha = state.nodes[node].ha;
        switch (service) {
            case Service::Corosync: set_corosync(node, health); break;
            case Service::Daemon: state.nodes[node].daemon = health; break;
            case Service::QDevice:
                if (health == Health::Down && std::exchange(state.qdevice_votes, false)) recount();
                break;
            case Service::HaLrm:
                if (ha && health == Health::Down) ha->lrm_armed = false;
                break;
            case Service::HaCrm:
                if (ha && health == Health::Down) ha->crm_armed = false;
                break;
        }
    }
};

/// The settings whose change can partition the cluster. Changes of members, addresses, votes, the
/// QDevice and link priorities cannot.
std::map<std::string, std::string> totem_settings(const std::string& text) {
    std::map<std::string, std::string> settings;
    const auto parsed = parse_corosync_conf(text);
    if (!parsed) return settings;
    const ConfSection& totem = parsed->section("totem");
    for (const ConfValue& one : totem.values) {
        if (one.key != "config_version") settings[one.key] = one.value;
    }
    for (const ConfSection& link : totem.sections) {
        const std::string prefix = link.value("linknumber", "0") + ".";
        for (const ConfValue& one : link.values) {
            if (one.key == "linknumber" || one.key == "knet_link_priority") continue;
            settings[prefix + one.key] = one.value;
        }
    }
    return settings;
}

bool serves_file_system(Service service) {
    return service == Service::Corosync || service == Service::Daemon;
}

}  // namespace

ClusterState apply(ClusterState state, const Action& action) {
    action.visit(Effect{state, state.name_of(action.target)});
    return state;
}

std::set<std::string> nodes_at_risk(const ClusterState& state, const Action& action) {
    const auto* const stop = action.as<StopService>();
    const auto* const restart = action.as<RestartService>();
    if ((stop != nullptr && serves_file_system(stop->service)) ||
        (restart != nullptr && serves_file_system(restart->service))) {
        return {state.name_of(action.target)};
    }
    if (const auto* const expel = action.as<ExpelNode>()) return {expel->name};
    if (const auto* const delist = action.as<DelistNode>()) return {delist->node};
    const auto* const change = action.as<ChangeConfiguration>();
    const bool may_partition =
        change != nullptr &&
        totem_settings(state.configuration.value_or("")) != totem_settings(change->text);
    // Any running CRM can become the manager, and would overwrite the edit.
    const auto* const edit = action.as<EditReferences>();
    if (!may_partition && (edit == nullptr || edit->path != pve::kHaManagerFile)) return {};
    std::set<std::string> all;
    for (const auto& [name, node] : state.nodes) all.insert(name);
    return all;
}

}  // namespace cfsgate::clients
