// SPDX-License-Identifier: Apache-2.0
#include <utility>

#include "gateway/control/command.h"
#include "gateway/control/target_file.h"
#include "replication/lineage/lineage_file.h"
#include "store/config_db/config_db.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {

using nlohmann::json;

Result<json> respond(ControlContext& context, const requests::Export& request,
                     const std::stop_token& stop) {
    json response;
    const auto prepare = [&]() -> Result<TargetWriter> {
        std::string lineage;
        const auto view = CFSGATE_TRY(
            replication::read_with_lineage(context.state_directory, context.store, lineage));
        store::ConfigDb database{
            .head = view->head(), .entries = {}, .lineage = std::move(lineage)};
        database.entries = CFSGATE_TRY(store::copy_entries(*view));
        response = {{"version", database.head.version.value()},
                    {"entries", database.entries.size()}};
        return [file = request.file, database = std::move(database)] {
            return store::write_config_db(file, database);
        };
    };
    CFSGATE_TRY(write_target_file(context, {request.file}, prepare, stop));
    return response;
}

}  // namespace cfsgate::gateway::daemon
