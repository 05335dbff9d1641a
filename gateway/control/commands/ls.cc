// SPDX-License-Identifier: Apache-2.0
#include "gateway/control/command.h"
#include "gateway/file_system/by_path.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

const char* kind_name(FileKind kind) {
    switch (kind) {
        case FileKind::Directory: return "directory";
        case FileKind::File: return "file";
        case FileKind::Symlink: return "symlink";
    }
    return "";
}

json item_to_json(const TreeAccess::Item& item, const std::string& path) {
    json entry = {{"name", item.name},
                  {"private", is_private_path(path)},
                  {"kind", kind_name(item.attributes.kind)},
                  {"mode", item.attributes.mode},
                  {"gid", item.attributes.gid},
                  {"size", item.attributes.size},
                  {"mtime", item.attributes.mtime},
                  {"version", item.attributes.version.value()}};
    if (!item.target.empty()) entry["target"] = item.target;
    return entry;
}

}  // namespace

Result<json> respond(ControlContext& context, const requests::Ls& request, const std::stop_token&) {
    const auto listing = CFSGATE_TRY(context.tree.list(request.path, request.from, request.count));
    const std::string path = context.tree.stored_path(request.path);
    json entries = json::array();
    for (const auto& item : listing.items) {
        entries.push_back(
            item_to_json(item, listing.is_directory ? join_path(path, item.name) : path));
    }
    return json{{"kind", listing.is_directory ? "directory" : "file"},
                {"entries", std::move(entries)},
                {"total", listing.total}};
}

}  // namespace cfsgate::gateway::daemon
