// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/past_trees.h"
#include "gateway/control/change_reports.h"
#include "gateway/control/command.h"
#include "gateway/control/server.h"
#include "store/rescue/backup.h"

namespace cfsgate::gateway::daemon {

/// An earlier state in the format of a backup, and the inodes in it whose content was purged.
Result<nlohmann::json> respond(ControlContext& context, const requests::Checkout& request,
                               const std::stop_token&) {
    const MutexLock lock(context.past_mutex);
    const TreeThen tree =
        CFSGATE_TRY(tree_at(context, CFSGATE_TRY(store::parse_position(request.at))));
    nlohmann::json purged = nlohmann::json::array();
    CFSGATE_TRY(tree.view->for_each_header([&](const Inode& inode) {
        if (tree.is_purged(inode)) purged.push_back(inode.number.value());
        return Status();
    }));
    store::BackupHeader header;
    const std::string bytes = CFSGATE_TRY(store::encode_backup(header, *tree.view));
    nlohmann::json answer{{"position", responses::encode(describe_position(tree.point()))},
                          {"purged", std::move(purged)}};
    answer[kBody] = nlohmann::json::binary({bytes.begin(), bytes.end()});
    return answer;
}

}  // namespace cfsgate::gateway::daemon
