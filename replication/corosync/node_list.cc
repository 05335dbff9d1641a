// SPDX-License-Identifier: Apache-2.0
#include "replication/corosync/node_list.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <optional>
#include <string_view>

#include <corosync/cmap.h>

#include "replication/corosync/corosync_error.h"
#include "replication/corosync/handle_tables.h"
#include "store/base/numbers.h"

namespace cfsgate::replication {

namespace {

constexpr std::string_view kNodePrefix = "nodelist.node.";
constexpr std::int32_t kAnyChange = CMAP_TRACK_ADD | CMAP_TRACK_DELETE | CMAP_TRACK_MODIFY;

Result<std::uint32_t> read_u32(cmap_handle_t handle, const std::string& key) {
    std::uint32_t value = 0;
    CFSGATE_TRY(check_corosync(cmap_get_uint32(handle, key.c_str(), &value), key.c_str()));
    return value;
}

Result<std::uint64_t> read_u64(cmap_handle_t handle, const std::string& key) {
    std::uint64_t value = 0;
    CFSGATE_TRY(check_corosync(cmap_get_uint64(handle, key.c_str(), &value), key.c_str()));
    return value;
}

Result<std::string> read_string(cmap_handle_t handle, const std::string& key) {
    char* raw = nullptr;
    CFSGATE_TRY(check_corosync(cmap_get_string(handle, key.c_str(), &raw), key.c_str()));
    const std::unique_ptr<char, decltype(&std::free)> owner(raw, &std::free);
    return std::string(raw);
}

constexpr const char* kReloadInProgressKey = "config.totemconfig_reload_in_progress";

/// corosync answers no request during a reload, so the flag is set only if a parser error has
/// aborted one. Other errors are in the status. Neither key exists before the first reload.
bool was_reload_rejected(cmap_handle_t handle) {
    std::uint8_t aborted = 0;
    std::int32_t status = CS_OK;
    return (cmap_get_uint8(handle, kReloadInProgressKey, &aborted) == CS_OK && aborted != 0) ||
           (cmap_get_int32(handle, "config.reload_status", &status) == CS_OK && status != CS_OK);
}

/// For a key that corosync need not have: 0 then.
template <class T>
Result<T> zero_if_missing(Result<T> value) {
    if (!value && value.error().code == Errno::NotFound) return T{0};
    return value;
}

/// Whether the key is the address of a link, as `ring1_addr`; its number then.
std::optional<unsigned> link_of(std::string_view field) {
    constexpr std::string_view before = "ring";
    constexpr std::string_view behind = "_addr";
    if (!field.starts_with(before) || !field.ends_with(behind)) return std::nullopt;
    field.remove_suffix(behind.size());
    return parse_number<unsigned>(field.substr(before.size()));
}

/// The fields of each node that corosync has keys for, by its position in the node list.
using Fields = std::map<unsigned, std::vector<std::string>>;

/// Adds a key such as `nodelist.node.3.ring0_addr`.
void add_key(std::string_view key, Fields& fields) {
    key.remove_prefix(std::min(key.size(), kNodePrefix.size()));
    const std::size_t dot = key.find('.');
    const auto position = parse_number<unsigned>(key.substr(0, dot));
    if (position && dot != std::string_view::npos)
        fields[*position].emplace_back(key.substr(dot + 1));
}

Result<Fields> list_fields(cmap_handle_t handle) {
    cmap_iter_handle_t keys = 0;
    CFSGATE_TRY(
        check_corosync(cmap_iter_init(handle, kNodePrefix.data(), &keys), "cmap_iter_init"));
    Fields fields;
    std::array<char, CMAP_KEYNAME_MAXLEN + 1> key{};
    cs_error_t answer = CS_OK;
    while ((answer = cmap_iter_next(handle, keys, key.data(), nullptr, nullptr)) == CS_OK) {
        add_key(key.data(), fields);
    }
    cmap_iter_finalize(handle, keys);
    if (answer != CS_ERR_NO_SECTIONS) CFSGATE_TRY(check_corosync(answer, "cmap_iter_next"));
    return fields;
}

/// Nothing if the node lacks an id or every name. All of its fields were there a moment ago, so one that cannot be
/// read is no missing one.
Result<std::optional<ConfiguredNode>> read_node(cmap_handle_t handle, unsigned position,
                                                const std::vector<std::string>& fields) {
    const std::string prefix = std::string(kNodePrefix) + std::to_string(position) + ".";
    ConfiguredNode node;
    std::optional<NodeId> id;
    std::map<unsigned, std::string> addresses;
    for (const auto& field : fields) {
        const std::string key = prefix + field;
        if (field == "nodeid") {
            id = NodeId(CFSGATE_TRY(read_u32(handle, key)));
        } else if (field == "name") {
            node.name = CFSGATE_TRY(read_string(handle, key));
        } else if (field == "quorum_votes") {
            node.votes = CFSGATE_TRY(read_u32(handle, key));
        } else if (const auto link = link_of(field)) {
            addresses[*link] = CFSGATE_TRY(read_string(handle, key));
        }
    }
    if (node.name.empty() && addresses.contains(0)) node.name = addresses[0];
    if (!id || node.name.empty()) return std::nullopt;
    node.id = *id;
    for (auto& [link, address] : addresses) node.addresses.push_back(std::move(address));
    return node;
}

}  // namespace

Result<std::unique_ptr<NodeList>> NodeList::connect(std::function<void()> on_change) {
    std::unique_ptr<NodeList> made(new NodeList(std::move(on_change)));
    cmap_handle_t map = 0;
    CFSGATE_TRY(check_corosync(change_cmap_handles(cmap_initialize, &map), "cmap_initialize"));
    made->handle_ = map;
    CFSGATE_TRY(check_corosync(cmap_fd_get(map, &made->descriptor_), "cmap_fd_get"));

    const auto notify = [](cmap_handle_t, cmap_track_handle_t, std::int32_t, const char*,
                           cmap_notify_value, cmap_notify_value,
                           void* list) noexcept { static_cast<NodeList*>(list)->changed_ = true; };
    const auto track = [&](const char* key, std::int32_t changes) {
        cmap_track_handle_t tracker = 0;  // ends with the handle
        return check_corosync(
            change_cmap_handles(cmap_track_add, map, key, changes, notify, made.get(), &tracker),
            "cmap_track_add");
    };
    CFSGATE_TRY(track(kNodePrefix.data(), kAnyChange | CMAP_TRACK_PREFIX));
    for (const char* const key : {"totem.config_version", kReloadInProgressKey})
        CFSGATE_TRY(track(key, kAnyChange));
    return made;
}

NodeList::~NodeList() {
    if (handle_) change_cmap_handles(cmap_finalize, *handle_);
}

Status NodeList::dispatch() {
    CFSGATE_TRY(check_corosync(cmap_dispatch(handle_.value(), CS_DISPATCH_ALL), "cmap_dispatch"));
    if (changed_) {
        changed_ = false;
        on_change_();
    }
    return {};
}

Result<ClusterConfig> NodeList::read() const {
    const cmap_handle_t map = handle_.value();
    const Fields fields = CFSGATE_TRY(list_fields(map));
    ClusterConfig config;
    config.cluster_name = CFSGATE_TRY(read_string(map, "totem.cluster_name"));
    config.config_version = CFSGATE_TRY(zero_if_missing(read_u64(map, "totem.config_version")));
    for (const auto& [position, of_node] : fields) {
        auto node = CFSGATE_TRY(read_node(map, position, of_node));
        if (node) config.nodes.push_back(std::move(*node));
    }
    const auto number = [map](const char* key) { return zero_if_missing(read_u32(map, key)); };
    config.self = NodeId(CFSGATE_TRY(number("runtime.votequorum.this_node_id")));
    config.expected_votes = CFSGATE_TRY(number("quorum.expected_votes"));
    config.reload_rejected = was_reload_rejected(map);
    return config;
}

}  // namespace cfsgate::replication
