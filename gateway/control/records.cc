// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/records.h"

#include <string>

#include "replication/cluster_sequencer.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;
using store::HistoryRecord;

std::string node_name(const ControlContext& context, NodeId id) {
    if (id == NodeId(0)) return "local";
    if (context.cluster != nullptr) {
        for (const auto& node : context.cluster->cluster_status().nodes) {
            if (node.id == id) return node.name;
        }
    }
    return "node " + std::to_string(id.value());
}

json to_json(const store::Origin& origin) {
    json who = {{"door", std::string(to_string(origin.door))}, {"uid", origin.uid}};
    const auto add = [&](const char* name, const std::string& text) {
        if (!text.empty()) who[name] = text;
    };
    add("program", origin.program);
    add("login", origin.login);
    add("user", origin.user);
    add("host", origin.host);
    return who;
}

json to_json(const ControlContext& context, const HistoryRecord& record) {
    const bool is_takeover = record.kind == HistoryRecord::Kind::Takeover;
    json entry = {{"sequence", record.sequence.value()},
                  {"version", record.version.value()},
                  {"node", record.stamp.node.value()},
                  {"node_name", is_takeover ? "" : node_name(context, record.stamp.node)},
                  {"time", record.stamp.time},
                  {"what", std::string(to_string(record.kind))}};
    if (record.origin.door != store::Door::Unknown) entry["by"] = to_json(record.origin);
    if (is_takeover) {
        entry["from"] = record.from;
        entry["removed"] = record.removed;
        entry["entries"] = record.put;
        return entry;
    }
    entry["path"] = record.path;
    if (record.kind == HistoryRecord::Kind::Rename) entry["target"] = record.target;
    if (record.kind == HistoryRecord::Kind::SetMtime) entry["mtime"] = record.mtime;
    if (record.kind == HistoryRecord::Kind::Write) {
        entry["offset"] = record.offset;
        entry["bytes"] = record.bytes;
        entry["truncate"] = record.truncate;
    }
    return entry;
}

}  // namespace cfsgate::gateway::daemon
