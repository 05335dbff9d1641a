// SPDX-License-Identifier: Apache-2.0
#include "replication/corosync/link_states.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <utility>

#include <corosync/cmap.h>

#include "replication/corosync/corosync_error.h"

namespace cfsgate::replication {
namespace {

/// 0 if the configuration has none.
Result<std::uint64_t> read_running_config_version() {
    cmap_handle_t map = 0;
    CFSGATE_TRY(check_corosync(cmap_initialize_map(&map, CMAP_MAP_ICMAP), "cmap_initialize_map"));
    std::uint64_t version = 0;
    const cs_error_t answer = cmap_get_uint64(map, "totem.config_version", &version);
    cmap_finalize(map);
    if (answer != CS_ERR_NOT_EXIST) CFSGATE_TRY(check_corosync(answer, "totem.config_version"));
    return version;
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

Result<std::vector<LinkStates::Key>> LinkStates::list_keys(std::uint64_t map) {
    cmap_iter_handle_t names = 0;
    CFSGATE_TRY(check_corosync(cmap_iter_init(map, "stats.knet.node", &names), "cmap_iter_init"));
    std::vector<Key> keys;
    std::array<char, CMAP_KEYNAME_MAXLEN + 1> name{};
    cs_error_t answer = CS_OK;
    while ((answer = cmap_iter_next(map, names, name.data(), nullptr, nullptr)) == CS_OK) {
        // "stats.knet.node2.link0.connected"; the node's own ones are always connected.
        unsigned node = 0;
        unsigned link = 0;
        int end = 0;
        const int found =
            std::sscanf(name.data(), "stats.knet.node%u.link%u.connected%n", &node, &link, &end);
        if (found != 2 || end == 0 || name[static_cast<std::size_t>(end)] != '\0') continue;
        const std::string key = name.data();
        keys.push_back({key.substr(0, key.rfind('.')), node, link});
    }
    cmap_iter_finalize(map, names);
    if (answer != CS_ERR_NO_SECTIONS) CFSGATE_TRY(check_corosync(answer, "cmap_iter_next"));
    return keys;
}

Result<std::vector<LinkState>> LinkStates::read() {
    std::vector<LinkState> previous = std::exchange(previous_, {});
    const std::uint64_t version = CFSGATE_TRY(read_running_config_version());
    if (std::exchange(config_version_, version) != version) {
        readings_left_ = 0;
        previous.clear();
    }
    cmap_handle_t map = 0;
    CFSGATE_TRY(check_corosync(cmap_initialize_map(&map, CMAP_MAP_STATS), "cmap_initialize_map"));
    const auto finalize = [](const cmap_handle_t* open) { cmap_finalize(*open); };
    const std::unique_ptr<const cmap_handle_t, decltype(finalize)> owner(&map, finalize);
    if (readings_left_ == 0) {
        keys_ = CFSGATE_TRY(list_keys(map));
        readings_left_ = kReadingsOfOneList;
    }
    --readings_left_;
    std::vector<LinkState> links;
    for (const Key& key : keys_) {
        std::uint8_t connected = 0;
        if (cmap_get_uint8(map, (key.name + ".connected").c_str(), &connected) == CS_OK) {
            LinkState& link = links.emplace_back(LinkState{key.node, key.link, connected != 0});
            for (const LinkState& last : previous) {
                if (last.node == link.node && last.link == link.link) link.flaps = last.flaps;
            }
            link.flaps = read_counter(cmap_get_uint32, map, key.name + ".down_count", link.flaps);
        } else {
            readings_left_ = 0;  // the node or its link was taken away
        }
    }
    for (LinkState& link : links) {
        link.failed =
            is_down_while_node_is_up(links, link) && is_down_while_node_is_up(previous, link);
    }
    ring_ = {
        read_counter(cmap_get_uint64, map, "stats.srp.mcast_retx", ring_.retransmits),
        read_counter(cmap_get_uint64, map, "stats.srp.operational_token_lost", ring_.lost_tokens)};
    previous_ = links;
    return links;
}

}  // namespace cfsgate::replication
