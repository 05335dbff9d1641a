// SPDX-License-Identifier: Apache-2.0
#include "replication/corosync/link_states.h"

#include <algorithm>
#include <string>
#include <utility>

#include <corosync/cmap.h>

#include "replication/corosync/corosync_error.h"
#include "replication/corosync/handle_tables.h"

namespace cfsgate::replication {
namespace {

/// KNET_MAX_LINK
constexpr std::uint32_t kLinksMax = 8;

std::string key_of(const LinkState& link, const char* field) {
    return "stats.knet.node" + std::to_string(link.node) + ".link" + std::to_string(link.link) +
           field;
}

/// Empty if corosync has no such link.
std::optional<bool> is_connected(cmap_handle_t map, const LinkState& link) {
    std::uint8_t connected = 0;
    if (cmap_get_uint8(map, key_of(link, ".connected").c_str(), &connected) != CS_OK) return {};
    return connected != 0;
}

std::vector<LinkState> list_links(cmap_handle_t map, const ClusterConfig& config) {
    std::vector<LinkState> links;
    for (const ConfiguredNode& node : config.nodes) {
        for (LinkState link{node.id.value()}; link.link < kLinksMax; ++link.link)
            if (is_connected(map, link).has_value()) links.push_back(link);
    }
    return links;
}

/// Returns the counter after this reading.
template <class Number>
NetworkCounter read_counter(cs_error_t (*get)(cmap_handle_t, const char*, Number*),
                            cmap_handle_t map, const std::string& key, const NetworkCounter& last) {
    Number value = 0;
    if (get(map, key.c_str(), &value) != CS_OK) return {};
    NetworkCounter next{.total = value};
    next.rises.emplace();
    if (last.rises) next.rises = (*last.rises << 1).set(0, value > last.total);
    next.recent = static_cast<std::uint32_t>(next.rises->count());
    return next;
}

bool is_down_while_node_is_up(const std::vector<LinkState>& links, const LinkState& wanted) {
    const auto has = [&](bool is_wanted_link, bool connected) {
        return std::ranges::any_of(links, [&](const LinkState& one) {
            return one.node == wanted.node && (one.link == wanted.link) == is_wanted_link &&
                   one.connected == connected;
        });
    };
    return has(true, false) && has(false, true);
}

}  // namespace

LinkStates::~LinkStates() {
    if (map_) change_cmap_handles(cmap_finalize, *map_);
}

Status LinkStates::connect() {
    nodes_.reset();
    links_.reset();
    if (map_) change_cmap_handles(cmap_finalize, *std::exchange(map_, {}));
    cmap_handle_t map = 0;
    CFSGATE_TRY(check_corosync(change_cmap_handles(cmap_initialize_map, &map, CMAP_MAP_STATS),
                               "cmap_initialize_map"));
    map_ = map;
    nodes_ = CFSGATE_TRY(NodeList::connect([this] { links_.reset(); }));
    return {};
}

Result<std::vector<LinkState>> LinkStates::read() {
    if (!nodes_ || !nodes_->dispatch()) CFSGATE_TRY(connect());
    const cmap_handle_t map = map_.value();
    if (!links_) links_ = list_links(map, CFSGATE_TRY(nodes_->read()));
    std::vector<LinkState>& links = *links_;
    const std::vector<LinkState> previous = links;
    for (LinkState& link : links) {
        link.connected = is_connected(map, link).value_or(false);
        link.flaps = read_counter(cmap_get_uint32, map, key_of(link, ".down_count"), link.flaps);
    }
    for (LinkState& link : links) {
        link.failed =
            is_down_while_node_is_up(links, link) && is_down_while_node_is_up(previous, link);
    }
    ring_ = {
        read_counter(cmap_get_uint64, map, "stats.srp.mcast_retx", ring_.retransmits),
        read_counter(cmap_get_uint64, map, "stats.srp.operational_token_lost", ring_.lost_tokens)};
    return links;
}

}  // namespace cfsgate::replication
