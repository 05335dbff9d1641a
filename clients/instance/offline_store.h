// SPDX-License-Identifier: Apache-2.0
// A state directory that no daemon uses.
#pragma once

#include <optional>
#include <string>

#include "clients/cli/arguments.h"
#include "clients/instance/control_client.h"
#include "store/base/json.h"
#include "store/files/directory_lock.h"
#include "store/pve/export_filter.h"
#include "store/rescue/salvage.h"

namespace cfsgate::clients {

/// The lock of the state directory; or why not: kInUse with the process that has it, as far as the
/// pid file tells, kFailed with what the system says.
struct OfflineAccess {
    std::optional<store::DirectoryLock> lock;
    AskError error;
};
OfflineAccess lock_state(const Arguments& arguments);

/// Runs a request, encoded, on the daemon that holds the state directory. Returns `in_use` if that
/// daemon does not respond.
Answer ask_holder(const Arguments& arguments, const nlohmann::json& request,
                  const AskError& in_use);

/// The tree as the next start would have it. A corrupt store causes a warning on stderr, or an error
/// if changes may be lost and `loss` does not accept that. Nothing is written, not even a lock file.
struct OfflineTree {
    std::optional<store::DirectoryLock> lock;
    std::optional<store::Salvage> store;
    AskError error;  ///< where there is no tree
};
OfflineTree read_state(const Arguments& arguments, store::Loss loss = store::Loss::Refuse);
/// The same without loss, for a caller that keeps the lock from lock_state() to replace the store.
Result<store::Salvage> read_locked_state(const Arguments& arguments,
                                         const store::DirectoryLock& held);

/// Replaces a leading link (local, qemu-server, lxc, openvz) with its target, for the node that last
/// served the state directory, or else for this host. Errors: those of reading the settings.
Result<std::string> follow_links_offline(const Arguments& arguments, const std::string& path);

/// That of the daemon that last served the directory. Without its key, the hashes differ; without its
/// settings, no more is shown than by default.
Result<pve::ExportFilter> recorded_export_filter(const std::string& directory);

/// For a copy of that tree. Empty unless the daemon has stopped cleanly and the store is intact.
std::string stopped_lineage(const Arguments& arguments, const store::Salvage& found);

/// The result of a function in gateway/queries, in the form of the daemon's response.
template <class Response>
Answer as_answer(const Result<Response>& result) {
    if (!result) {
        return {{}, {kFailed, result.error().detail, std::string(to_string(result.error().code))}};
    }
    nlohmann::json response = responses::encode(*result);
    response["ok"] = true;
    return {std::move(response), {}};
}

/// Asks the daemon. If none responds and the command may read the store's files, it answers from
/// them, and holds their lock only meanwhile. offline_store.cc lists the requests.
template <class Request>
AnswerTo<Request> ask_store(const Arguments& arguments, const Request& request);

}  // namespace cfsgate::clients
