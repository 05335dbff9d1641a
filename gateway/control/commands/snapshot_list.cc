// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "store/files/snapshot.h"
#include "store/history/snapshots.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::SnapshotList&,
                     const std::stop_token&) {
    json list = json::array();
    for (const store::SnapshotFile& snapshot :
         CFSGATE_TRY(store::list_snapshots(context.state_directory))) {
        json entry = {{"name", snapshot.name},
                      {"kind", std::string(to_string(snapshot.kind))},
                      {"sequence", snapshot.journal.value()},
                      {"bytes", snapshot.bytes},
                      {"written", snapshot.written}};
        const auto header =
            store::read_snapshot_header(context.state_directory + "/" + snapshot.file);
        if (!header && header.error().code == Errno::NotFound) continue;
        entry["version"] = header ? json(header->head.version.value()) : json();
        entry["entries"] = header ? json(header->entries) : json();
        list.push_back(std::move(entry));
    }
    return json{{"snapshots", std::move(list)}};
}

}  // namespace cfsgate::gateway::daemon
