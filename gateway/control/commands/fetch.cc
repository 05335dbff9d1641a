// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <utility>

#include "gateway/control/command.h"
#include "gateway/control/server.h"
#include "gateway/file_system/activity.h"
#include "gateway/file_system/by_path.h"
#include "store/model/path.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

Result<nlohmann::json> stored_names(const store::ReadView& view, InodeNumber directory) {
    nlohmann::json names = nlohmann::json::array();
    CFSGATE_TRY(view.children(directory, InodeNumber(), [&](const store::ReadView::Child& child) {
        if (directory != kRootInode || !find_virtual(child.name)) names.emplace_back(child.name);
        return true;
    }));
    return names;
}

}  // namespace

Result<nlohmann::json> respond(ControlContext& context, const requests::Fetch& request,
                               const std::stop_token&) {
    const std::string path = context.tree.stored_path(request.path);
    nlohmann::json answer{{"path", path}, {"kind", find_virtual(path) ? "virtual" : "missing"}};
    if (find_virtual(path)) return answer;
    const auto view = CFSGATE_TRY(context.store.read());
    const auto number = view->resolve(path);
    if (!number) {
        const Errno code = number.error().code;
        if (code == Errno::NotFound || code == Errno::NotDirectory) return answer;
        return tl::unexpected(number.error());
    }
    const Inode inode = CFSGATE_TRY(view->inode(*number));
    answer["version"] = inode.version.value();
    answer["mtime"] = inode.mtime;
    if (inode.is_directory()) {
        answer["kind"] = "directory";
        answer["names"] = CFSGATE_TRY(stored_names(*view, *number));
        return answer;
    }
    const std::string_view content = CFSGATE_TRY(view->content(inode));
    answer["kind"] = "file";
    answer["open_for_writing"] = Activity(context.files).has_writer(*number);
    answer[kBody] = nlohmann::json::binary({content.begin(), content.end()});
    return answer;
}

}  // namespace cfsgate::gateway::daemon
