// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/tree_report.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "store/base/files.h"
#include "store/model/corosync_conf.h"
#include "store/model/limits.h"
#include "store/pve/ha_config.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Adds the names in the node list to `owners`.
responses::CorosyncConf describe_corosync_conf(std::string_view text,
                                               const responses::Status& status,
                                               std::set<std::string>& owners) {
    responses::CorosyncConf conf;
    conf.config_version = config_version_of(text).value_or(0);
    const auto root = parse_corosync_conf(text);
    if (!root) return conf;
    conf.cluster_name = root->section("totem").value("cluster_name");
    const ConfSection& device = root->section("quorum").section("device");
    if (!device.name.empty()) conf.qdevice_host = device.section("net").value("host");
    const auto& nodes = root->section("nodelist").sections;
    const std::uint32_t own_id = status.cluster ? status.cluster->node_id : 0;
    // corosync never gets a file without a version, so its node list removes nobody.
    conf.lists_this_node = nodes.empty() || conf.config_version == 0;
    for (const ConfSection& node : nodes) {
        const std::string name = node.value("name");
        owners.insert(node.value("name", node.value("ring0_addr")));
        const bool may_be_own = own_id == 0 ? name.empty() : node.number("nodeid", 0) == own_id;
        if (name == status.node || may_be_own) conf.lists_this_node = true;
    }
    return conf;
}

/// Only offline nodes are examined, so a complete cluster pays nothing.
Status find_nodes_that_may_be_off(const store::Store& store, const store::ReadView& view,
                                  responses::Cluster& cluster) {
    for (responses::Node& node : cluster.nodes) {
        node.may_be_off = !node.online && view.resolve("nodes/" + node.name + "/may-be-off");
        const auto resources =
            node.may_be_off ? view.resolve(pve::kHaResourcesFile) : fail(Errno::NotFound);
        if (!resources) continue;
        const Inode inode = CFSGATE_TRY(view.inode(*resources));
        if (inode.is_directory()) continue;
        const auto states = pve::ha_states(CFSGATE_TRY(view.content(inode)));
        for (const auto& [vmid, guest] : store.guests().list().guests) {
            const auto state = states.find(vmid);
            if (guest.node == node.name && state != states.end() && state->second.is_started)
                node.may_be_off = false;
        }
    }
    return {};
}

}  // namespace

Status report_tree_facts(const store::Store& store, const std::string& local_conf,
                         responses::Status& status) {
    std::set<std::string> owners;
    for (const responses::Node& node : status.nodes()) owners.insert(node.name);
    const auto view = CFSGATE_TRY(store.read());
    const auto number = view->resolve(kCorosyncConfFile);
    if (!number && number.error().code != Errno::NotFound) return tl::unexpected(number.error());
    status.has_corosync_conf = number.has_value();
    std::string text;
    if (number) {
        const Inode inode = CFSGATE_TRY(view->inode(*number));
        if (!inode.is_directory()) text = CFSGATE_TRY(view->content(inode));
        responses::CorosyncConf conf = describe_corosync_conf(text, status, owners);
        conf.modified = inode.mtime;
        if (status.cluster) status.cluster->corosync_conf = conf;
    }
    if (status.cluster) {
        CFSGATE_TRY(find_nodes_that_may_be_off(store, *view, *status.cluster));
        status.cluster->conf_mismatch = find_conf_mismatch(
            local_conf, read_small_file(local_conf, limits::kFileBytesMax), text);
    }
    std::map<std::string, std::uint64_t> counts;
    for (const auto& [vmid, guest] : store.guests().list().guests) ++counts[guest.node];
    status.own_guests = counts[status.node];
    // Without a node list, a member cannot tell which names belong to other members.
    if (owners.empty() && (status.cluster || status.has_corosync_conf)) return {};
    owners.insert(status.node);
    for (const auto& [node, count] : counts) {
        if (!owners.contains(node)) status.unowned_guests.push_back({node, count});
    }
    return {};
}

}  // namespace cfsgate::gateway::daemon
