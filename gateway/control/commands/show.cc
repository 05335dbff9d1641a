// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <vector>

#include "gateway/changes/past_trees.h"
#include "gateway/control/change_reports.h"
#include "gateway/control/command.h"
#include "gateway/control/records.h"
#include "gateway/file_system/by_path.h"
#include "store/base/base64.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {
namespace {

using nlohmann::json;

Result<Inode> find_entry(const store::ReadView& view, const std::string& path) {
    const auto number = view.resolve(path);
    if (!number && number.error().code == Errno::NotFound) {
        return fail(Errno::NotFound, "'" + path + "' did not exist at that time");
    }
    return view.inode(CFSGATE_TRY(Result<InodeNumber>(number)));
}

/// The change that made the entry so. `then`: the place of its tree in the journal, if known. Null where the past does not
/// tell.
json last_change(const ControlContext& context, const std::string& path, const Inode& inode,
                 const std::optional<Sequence>& then) {
    const auto history = store::History::open(context.state_directory);
    if (!history) return {};
    const auto made_it = [&](const store::HistoryQuery& query) -> json {
        const auto records = history->find(query);
        if (!records) return {};
        for (const store::HistoryRecord& record : *records) {
            if (record.version == inode.version)
                return responses::encode(describe_change(context, record));
        }
        return {};
    };
    const auto at = history->locate(inode.version);
    if (at && *at != Sequence(0)) {
        return made_it(
            {.path = path, .oldest_first = true, .from = Sequence(at->value() - 1), .most = 1});
    }
    // Another tree has taken that one's place since, so its versions say nothing any more.
    return then ? made_it({.path = path, .from = Sequence(then->value() + 1)}) : json();
}

}  // namespace

Result<json> respond(ControlContext& context, const requests::Show& request,
                     const std::stop_token&) {
    const std::string path = context.tree.stored_path(request.path);
    const MutexLock lock(context.past_mutex);
    const TreeThen tree =
        CFSGATE_TRY(tree_at(context, CFSGATE_TRY(store::parse_position(request.at))));
    CFSGATE_TRY(tree.require_kept(path));
    const Inode inode = CFSGATE_TRY(find_entry(*tree.view, path));
    json answer = to_json(inode);
    answer["position"] = responses::encode(describe_position(tree.point()));
    if (request.change) answer["change"] = last_change(context, path, inode, tree.sequence);
    const bool is_private = is_private_path(path);
    answer["private"] = is_private;
    if (!inode.is_directory()) {
        if (is_private && request.hide_private) return answer;
        if (tree.is_purged(inode)) {
            return fail(Errno::NotFound,
                        "'" + path + "': the content of this version has been purged");
        }
        answer["data"] = encode_base64(CFSGATE_TRY(tree.view->content(inode)));
        return answer;
    }
    std::vector<Inode> children;
    CFSGATE_TRY(tree.view->headers(inode.number, kRootInode, [&](const Inode& child) {
        children.push_back(child);
        return true;
    }));
    std::sort(children.begin(), children.end(),
              [](const Inode& one, const Inode& other) { return one.name < other.name; });
    answer["entries"] = json::array();
    answer["total"] = children.size();
    for (std::uint64_t i = request.from; i < children.size() && i - request.from < request.count;
         ++i) {
        json entry = to_json(children[i]);
        entry["private"] = is_private_path(join_path(path, children[i].name));
        answer["entries"].push_back(std::move(entry));
    }
    return answer;
}

}  // namespace cfsgate::gateway::daemon
