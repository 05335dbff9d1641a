// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/control/server.h"
#include "replication/lineage/lineage_file.h"
#include "store/base/clock.h"
#include "store/files/state_file.h"
#include "store/rescue/backup.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

/// The tree as it is now, as the bytes of a backup (store/rescue/backup.h). The command writes them where
/// they are wanted: the daemon writes to no place that it does not own, since a disk that hangs would
/// keep the daemon from ending, and its transaction would keep all old pages of the tree.
Result<json> respond(ControlContext& context, const requests::Tree&, const std::stop_token&) {
    store::BackupHeader header;
    header.time = system_wall_clock()();
    header.file_system = context.store.file_system_id();
    header.former = CFSGATE_TRY(store::read_state_file(context.state_directory)).former;
    header.node = CFSGATE_TRY(context.status(false)).node;
    std::string bytes;
    {
        const auto view = CFSGATE_TRY(
            replication::read_with_lineage(context.state_directory, context.store, header.lineage));
        bytes = CFSGATE_TRY(store::encode_backup(header, *view));
    }
    json answer{{"node", header.node},          {"cluster", header.cluster},
                {"program", header.program},    {"time", header.time},
                {"entries", header.entries},    {"version", header.head.version.value()},
                {"bytes", header.content_bytes}};
    answer[kBody] = json::binary({bytes.begin(), bytes.end()});
    return answer;
}

}  // namespace cfsgate::gateway::daemon
