// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/plans/node_setup.h"

#include <vector>

#include "clients/cluster/formats/lists.h"
#include "clients/cluster/formats/ssh_keys.h"
#include "clients/cluster/plans/steps.h"

namespace cfsgate::clients {
namespace {

void add_proxmox_ssh(const std::string& node, const NodeSshFiles& files, Plan& plan) {
    if (with_ssh_keys(files.shared_authorized_keys, files.migration_key) !=
        files.shared_authorized_keys) {
        plan.steps.push_back(committed(AuthorizeSshKey{files.migration_key}));
    }
    const std::vector<SshKeyEntry> host_keys = parse_ssh_keys(files.host_key);
    if (!host_keys.empty()) {
        const std::string line = node + " " + host_keys[0].type + " " + host_keys[0].key;
        if (files.published_host_key != line && files.published_host_key != line + "\n") {
            plan.steps.push_back(committed(WriteTreeFile{host_key_file(node), line}));
        }
    }
    if (host_keys.empty() || ssh_keys_in(files.migration_key).empty()) {
        plan.notes.emplace_back(
            "guests cannot migrate, because root's id_rsa.pub or the RSA host key is missing; run "
            "'ssh-keygen -A' and 'pvecm updatecerts'");
    }
}

}  // namespace

void add_node_setup(const ClusterState& state, const NodeSshFiles& files, Plan& plan) {
    const LocalHost& local = state.local;
    if (local.is_proxmox) add_proxmox_ssh(local.name, files, plan);
    // Without a certificate, a reload would break the TLS that pveproxy still serves.
    if (local.is_proxmox && plan.shortfall.empty()) {
        if (!plan.steps.empty()) plan.steps.insert(plan.steps.begin(), mark_api_reload());
        if (!plan.steps.empty() || local.is_api_reload_pending) {
            append(plan.steps,
                   {committed(ReloadProxmoxApi{}), committed(RemoveFile{kApiReloadMarker})});
        }
    }
    // Earlier keys stay in the record, because other members may still accept them.
    const std::string record =
        with_ssh_keys(files.recorded_root_keys, state.own_facts().ssh.public_keys);
    if (record != files.recorded_root_keys) {
        plan.steps.push_back(committed(WriteTreeFile{root_keys_file(local.name), record}));
    }
}

Step mark_api_reload() { return {WriteHostFile{kApiReloadMarker, ""}}; }

}  // namespace cfsgate::clients
