// SPDX-License-Identifier: Apache-2.0
#include "replication/node/own_cluster.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "store/base/quoting.h"
#include "store/model/corosync_conf.h"

namespace cfsgate::replication {
namespace {

bool lists_most_stored_nodes(const ClusterConfig& running, std::string_view stored) {
    const auto root = parse_corosync_conf(stored);
    if (!root) return false;
    const auto& nodes = root->section("nodelist").sections;
    const auto listed = std::ranges::count_if(nodes, [&](const ConfSection& node) {
        const std::string name = node.value("name", node.value("ring0_addr"));
        return std::ranges::count(running.nodes, name, &ConfiguredNode::name) > 0;
    });
    return 2 * static_cast<std::size_t>(listed) > nodes.size();
}

bool lists_only_loopback(const ClusterConfig& running) {
    return !running.nodes.empty() && std::ranges::all_of(running.nodes, [](const auto& node) {
        return std::ranges::all_of(node.addresses, is_loopback_link);
    });
}

}  // namespace

Status check_own_cluster(std::string_view stored, const Result<ClusterConfig>& running) {
    const auto name = cluster_name_of(stored);
    if (!name) return {};
    if (!running) {
        return fail(running.error().code,
                    "cannot identify the cluster that corosync runs: " + running.error().detail);
    }
    const bool is_sample = lists_only_loopback(*running) && !is_example(stored);
    if (!is_sample &&
        (running->cluster_name == *name || lists_most_stored_nodes(*running, stored))) {
        return {};
    }
    return fail(Errno::NoAccess, std::string("corosync runs ") +
                                     (is_sample ? "the loopback-only cluster '" : "the cluster '") +
                                     printable(running->cluster_name) +
                                     "', but this node is a member of '" + printable(*name) + "'");
}

bool CorosyncIdentity::identify(const Result<std::string>& stored,
                                const Result<ClusterConfig>& running, const Logger& log) {
    const Status own =
        stored ? check_own_cluster(*stored, running) : tl::unexpected(stored.error());
    if (!own && !refusal_) log->error("ignoring corosync: {}", own.error().detail);
    refusal_ = own ? std::nullopt : std::optional(own.error());
    is_own_ = own.has_value();
    return is_own_;
}

}  // namespace cfsgate::replication
