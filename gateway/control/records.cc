// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/records.h"

#include <string>

#include "replication/cluster_sequencer.h"
#include "store/model/corosync_conf.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;
using store::HistoryRecord;

Result<std::string> configured_node_name(const store::Store& store, NodeId id) {
    const auto view = CFSGATE_TRY(store.read());
    const Inode file = CFSGATE_TRY(view->inode(CFSGATE_TRY(view->resolve(kCorosyncConfFile))));
    const ConfSection root = CFSGATE_TRY(parse_corosync_conf(CFSGATE_TRY(view->content(file))));
    for (const ConfSection& node : root.section("nodelist").sections) {
        if (node.number("nodeid", 0) == id.value())
            return node.value("name", node.value("ring0_addr"));
    }
    return fail(Errno::NotFound);
}

std::string node_name(const ControlContext& context, NodeId id) {
    if (id == NodeId(0)) return "local";
    if (context.cluster != nullptr) {
        for (const auto& node : context.cluster->cluster_status().nodes) {
            if (node.id == id) return node.name;
        }
    }
    if (context.catch_up_shadow) {
        if (auto name = configured_node_name(context.store, id)) return std::move(*name);
    }
    return "node " + std::to_string(id.value());
}

json to_json(const Inode& inode) {
    return {{"name", inode.name},
            {"kind", inode.is_directory() ? "directory" : "file"},
            {"size", inode.size},
            {"mtime", inode.mtime},
            {"version", inode.version.value()},
            {"inode", inode.number.value()},
            {"writer", inode.writer.value()}};
}

std::optional<responses::Author> describe_author(const store::Origin& origin) {
    if (origin.door == store::Door::Unknown) return {};
    const auto if_known = [](const std::string& text) {
        return text.empty() ? std::nullopt : std::optional(text);
    };
    return responses::Author{.door = std::string(to_string(origin.door)),
                             .uid = origin.uid,
                             .program = if_known(origin.program),
                             .login = if_known(origin.login),
                             .user = if_known(origin.user),
                             .host = if_known(origin.host),
                             .task = if_known(origin.mark.task)};
}

responses::Record describe_change(const ControlContext& context, const HistoryRecord& record) {
    const bool is_takeover = record.kind == HistoryRecord::Kind::Takeover;
    responses::Record entry{{.sequence = record.sequence.value(),
                             .version = record.version.value(),
                             .time = record.stamp.time,
                             .what = std::string(to_string(record.kind)),
                             .node = record.stamp.node.value(),
                             .node_name = is_takeover ? "" : node_name(context, record.stamp.node),
                             .by = describe_author(record.origin)}};
    if (is_takeover) {
        entry.from = record.from;
        entry.removed = record.removed;
        entry.entries = record.put;
        return entry;
    }
    entry.path = record.path;
    if (record.kind == HistoryRecord::Kind::Rename) entry.target = record.target;
    if (record.kind == HistoryRecord::Kind::SetMtime) entry.mtime = record.mtime;
    if (record.kind == HistoryRecord::Kind::Write) {
        entry.offset = record.offset;
        entry.bytes = record.bytes;
        entry.truncate = record.truncate;
    }
    return entry;
}

}  // namespace cfsgate::gateway::daemon
