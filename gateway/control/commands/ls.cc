// SPDX-License-Identifier: Apache-2.0
#include "gateway/api/responses_listing.h"
#include "gateway/control/command.h"
#include "gateway/file_system/by_path.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {
namespace {

const char* kind_name(FileKind kind) {
    switch (kind) {
        case FileKind::Directory: return "directory";
        case FileKind::File: return "file";
        case FileKind::Symlink: return "symlink";
    }
    return "";
}

}  // namespace

Result<nlohmann::json> respond(ControlContext& context, const requests::Ls& request,
                               const std::stop_token&) {
    const auto part = CFSGATE_TRY(context.tree.list(request.path, request.from, request.count));
    const std::string path = context.tree.stored_path(request.path);
    responses::Listing listing{part.is_directory ? "directory" : "file", part.total};
    for (const auto& [name, attributes, target] : part.items) {
        listing.entries.push_back(
            {name, is_private_path(part.is_directory ? join_path(path, name) : path),
             kind_name(attributes.kind), attributes.mode, attributes.gid, attributes.size,
             attributes.mtime, attributes.version.value(),
             target.empty() ? std::nullopt : std::optional(target)});
    }
    return codec::encode(listing);
}

}  // namespace cfsgate::gateway::daemon
