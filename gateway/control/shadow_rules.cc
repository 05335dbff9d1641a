// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/shadow_rules.h"

#include <algorithm>
#include <initializer_list>
#include <string>

namespace cfsgate::gateway::daemon {

Status prepare_shadow_request(const ControlContext& context, std::string_view command) {
    namespace r = requests;
    const auto is_one_of = [command](std::initializer_list<std::string_view> commands) {
        return std::find(commands.begin(), commands.end(), command) != commands.end();
    };
    if (is_one_of({r::Verify::kCommand, r::Values::kCommand, r::ClusterLog::kCommand,
                   r::ForceQuorum::kCommand, r::NfsClients::kCommand, r::Merge::kCommand})) {
        return fail(Errno::NotSupported, std::string(command) +
                                             " is not available in shadow mode: cfsgate only "
                                             "follows pmxcfs's database on this host");
    }
    // These must answer even while the follower waits for the disk.
    if (is_one_of({r::Status::kCommand, r::Metrics::kCommand, r::Watch::kCommand,
                   r::Confirm::kCommand})) {
        return {};
    }
    Status current = context.catch_up_shadow();
    // The past stays readable, and purging or deleting a snapshot frees space.
    if (is_one_of({r::Log::kCommand, r::History::kCommand, r::Show::kCommand, r::Diff::kCommand,
                   r::Search::kCommand, r::Checkout::kCommand, r::Ls::kCommand, r::Get::kCommand,
                   r::Check::kCommand, r::SnapshotList::kCommand, r::SnapshotDelete::kCommand,
                   r::HistoryPurge::kCommand, r::SavedState::kCommand, r::Saves::kCommand})) {
        return {};
    }
    return current;
}

}  // namespace cfsgate::gateway::daemon
