// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/inspection.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "clients/cluster/executor/procedures.h"
#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/saved_qdevice.h"
#include "clients/cluster/model/qdevice_rules.h"
#include "clients/host/host_names.h"

namespace cfsgate::clients {
namespace {

Health health_of(bool is_up) { return is_up ? Health::Up : Health::Down; }

/// A daemon that is stopping can answer one request and fail the next.
Status read_cluster_files(const TreeFiles& tree, const std::vector<std::string>& online,
                          ClusterState& state) {
    std::string configuration = CFSGATE_TRY(tree.read("corosync.conf"));
    if (!configuration.empty()) state.configuration = std::move(configuration);
    const std::string vmlist = CFSGATE_TRY(tree.read_virtual(".vmlist"));
    for (const std::uint64_t vmid : vmids_in_vmlist(vmlist))
        state.guests.push_back(std::to_string(vmid));
    if (!state.member) {
        for (const TreeFiles::Item& item : CFSGATE_TRY(tree.list(""))) {
            // The virtual files begin with a dot.
            if (!item.is_directory && !item.name.starts_with('.')) state.files.push_back(item.name);
        }
    }
    if (tree.list(saved_qdevice::kDirectory))
        state.saved_qdevice = CFSGATE_TRY(tree.read(saved_qdevice::kConfiguration));
    HaFiles files;
    files.resources = CFSGATE_TRY(tree.read("ha/resources.cfg"));
    files.manager = CFSGATE_TRY(tree.read("ha/manager_status"));
    for (const std::string& node : online) {
        files.nodes[node] = CFSGATE_TRY(tree.read("nodes/" + node + "/lrm_status"));
    }
    for (auto& [node, ha] : ha_states_in(files, state.now)) state.nodes[node].ha = std::move(ha);
    return {};
}

/// Returns whether the daemon answered every request.
bool add_daemon_view(Environment& environment, const DaemonStatus& status, ClusterState& state) {
    state.member = status.member;
    state.quorate = status.quorate;
    state.stays_out = status.stays_out;
    state.in_sync = status.in_sync;
    state.qdevice_votes = status.qdevice_votes;
    state.qdevice_weight = status.qdevice_weight;
    state.misnamed = status.misnamed;
    const auto online = status.member ? status.online : std::vector{status.node};
    const Status read = read_cluster_files(environment.local().tree(), online, state);
    std::vector<std::string> names;
    for (const ListedNode& member : state.members()) names.push_back(member.name);
    const std::string text = state.configuration.value_or("");
    const std::uint64_t version = config_version_of(text).value_or(0);
    if ((names.empty() || version == 0) && status.member) {
        // The file is missing, invalid or was never loaded, but corosync knows its members.
        append(names, status.online);
        append(names, status.connected);
    }
    for (const std::string& name : names) {
        NodeState& node = state.nodes[name];
        const bool is_online = contains(status.online, name);
        node.daemon = health_of(is_online);
        node.corosync = health_of(is_online || contains(status.connected, name));
    }
    if (const auto devices =
            has_qdevice(text) ? environment.local().qdevice_states() : fail(Errno::NotFound)) {
        for (const std::string& name : names) {
            const DeviceState device = devices->contains(name) ? devices->at(name) : DeviceState();
            state.nodes[name].has_qdevice_vote = device && device->is_voting();
        }
    }
    if (state.in_sync && state.configuration) {
        state.why_not_applied = status.ring.config_version <= version
                                    ? outdated_member(environment, status, version, version)
                                    : "corosync on " + status.node +
                                          " runs the discarded config version " +
                                          std::to_string(status.ring.config_version);
        state.config_applied = state.why_not_applied.empty();
    }
    return read.has_value();
}

}  // namespace

ClusterState inspect_cluster(Environment& environment) {
    LocalNode& local = environment.local();
    ClusterState state;
    state.now = environment.clock().wall_time();
    state.local = local.installation();
    const auto status = local.daemon_status();
    if (status) state.local.name = status->node;
    const bool has_daemon = status && add_daemon_view(environment, *status, state);
    for (const std::string& address :
         local.resolve_name(state.local.name).value_or(std::vector<std::string>())) {
        if (!is_loopback(address)) state.local.addresses.push_back(address);
    }

    NodeState& self = state.nodes[state.local.name];
    self.daemon = health_of(has_daemon);
    if (auto facts = local.inspect()) {
        self.corosync = state.quorate ? Health::Up : facts->corosync;
        self.facts = std::move(*facts);
    }
    return state;
}

void inspect_hosts(Environment& environment, const std::vector<Target>& hosts,
                   ClusterState& state) {
    std::vector<std::pair<const Target*, NodeState*>> unknown;
    for (const Target& host : hosts) {
        NodeState& node = state.nodes[host.name];
        if (node.ssh == Health::Unknown) unknown.emplace_back(&host, &node);
    }
    environment.run_parallel(unknown.size(), [&](std::size_t i) {
        NodeState& node = *unknown[i].second;
        auto facts = environment.remote(*unknown[i].first)->inspect();
        node.ssh = health_of(facts.has_value());
        if (facts) {
            node.facts = std::move(*facts);
        } else {
            node.ssh_error = facts.error().detail;
        }
    });
}

}  // namespace cfsgate::clients
