// SPDX-License-Identifier: Apache-2.0
// Log entry: 'L' | the body of a log message
// Value:     'V' | u32 node | u32 key size | key | value
#include "replication/values/state_items.h"

#include <cstdint>
#include <string_view>

#include "store/base/bytes.h"

namespace cfsgate::replication {
namespace {

constexpr char kLogItem = 'L';
constexpr char kValueItem = 'V';

Status take_value(std::string_view body, ValuesState& state) {
    ByteReader in(body);
    const NodeId node(in.take<std::uint32_t>());
    const std::string key(in.take_bytes(in.take<std::uint32_t>()));
    state.values[node][key] = in.take_rest();
    return in.finish("node value");
}

}  // namespace

Items to_items(const ValuesState& state) {
    Items items;
    for (const LogEntry& entry : state.log) items.push_back(kLogItem + encode_log_entry(entry));
    for (const auto& [node, values] : state.values) {
        for (const auto& [key, value] : values) {
            ByteWriter out;
            out.put(node.value());
            out.put_sized(key);
            out.put_bytes(value);
            items.push_back(kValueItem + out.take());
        }
    }
    return items;
}

Result<ValuesState> from_items(const Items& items) {
    ValuesState state;
    for (const std::string_view item : items) {
        if (item.starts_with(kLogItem)) {
            state.log.push_back(CFSGATE_TRY(decode_log_entry(item.substr(1))));
        } else if (item.starts_with(kValueItem)) {
            CFSGATE_TRY(take_value(item.substr(1), state));
        }
    }
    return state;
}

}  // namespace cfsgate::replication
