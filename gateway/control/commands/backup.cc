// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/backup.h"

#include <filesystem>
#include <utility>

#include "gateway/control/command.h"
#include "gateway/control/server.h"
#include "gateway/control/target_file.h"

namespace cfsgate::gateway::daemon {

Result<nlohmann::json> respond(ControlContext&, const requests::Tree&, const std::stop_token&);

using nlohmann::json;

/// The response of `tree`, with its body written to a file.
Result<json> respond(ControlContext& context, const requests::Backup& request,
                     const std::stop_token& stop) {
    const store::BackupTarget target{
        .file = request.file,
        .temporary = request.temporary.value_or(store::temporary_beside(request.file)),
        .replace = request.force,
        .progress = [stop](std::uint64_t, std::uint64_t) -> Status {
            if (!stop.stop_requested()) return {};
            return fail(Errno::Interrupted,
                        "cannot finish the backup: the daemon is stopping; repeat the request");
        }};
    if (std::filesystem::path(target.temporary).parent_path() !=
        std::filesystem::path(target.file).parent_path()) {
        return fail(Errno::Invalid, "invalid temporary file '" + target.temporary +
                                        "': expected a path in the directory of " + target.file);
    }
    json response;
    const auto prepare = [&]() -> Result<TargetWriter> {
        response = CFSGATE_TRY(respond(context, requests::Tree(), stop));
        const json::binary_t& body = response[kBody].get_binary();
        std::string bytes(body.begin(), body.end());
        response.erase(kBody);
        return [target, bytes = std::move(bytes)] { return store::save_backup(target, bytes); };
    };
    CFSGATE_TRY(write_target_file(context, {target.file, target.temporary}, prepare, stop));
    response["file"] = target.file;
    return response;
}

}  // namespace cfsgate::gateway::daemon
