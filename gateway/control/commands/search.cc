// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <string_view>
#include <vector>

#include "gateway/control/command.h"
#include "gateway/file_system/by_path.h"
#include "gateway/queries/queries.h"
#include "store/base/text.h"
#include "store/model/path.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::size_t kLineBytesMax = 300;

/// The line around a place in a file, without what no text has.
responses::MatchedLine line_at(std::string_view content, std::size_t at) {
    const std::string_view before = content.substr(0, at);
    const std::size_t begin = before.rfind('\n') + 1;  // 0 where there is none
    const std::size_t end = std::min(content.find('\n', at), content.size());
    return {static_cast<std::uint64_t>(1 + std::count(before.begin(), before.end(), '\n')),
            std::string(content.substr(begin, std::min(end - begin, kLineBytesMax)))};
}

}  // namespace

Result<responses::Matches> respond(ControlContext& context, const requests::Search& request,
                                   const std::stop_token& stop) {
    if (request.text.empty()) return fail(Errno::Invalid, "the search text is empty");
    const std::string below = context.tree.stored_path(request.path.value_or(""));
    const std::uint64_t most = std::min(request.count, requests::Search::kCountMax);
    const MutexLock lock(context.past_mutex);
    const store::PastState state = CFSGATE_TRY(query_source(context).state_at(request.at));
    const std::string text = to_lower(request.text);
    std::vector<responses::Match> found;
    bool is_cut = false;
    const Status searched =
        state.tree->for_each([&](const Inode& inode, std::string_view content) -> Status {
            if (stop.stop_requested()) return fail(Errno::Interrupted, "the daemon is stopping");
            const auto at = state.is_purged(inode) ? text.npos : to_lower(content).find(text);
            if (at == text.npos && to_lower(inode.name).find(text) == text.npos) return {};
            const std::string path = CFSGATE_TRY(state.tree->path_of(inode.number));
            if (path.empty() || is_private_path(path) || !is_within(path, below)) return {};
            is_cut = found.size() == most;
            if (is_cut) return fail(Errno::Interrupted);
            found.push_back({queries::describe_entry(inode), path});
            if (at != text.npos) found.back().line = line_at(content, at);
            return {};
        });
    if (!searched && !is_cut) return tl::unexpected(searched.error());
    std::ranges::sort(found, {}, &responses::Match::path);
    return responses::Matches{std::move(found), is_cut};
}

}  // namespace cfsgate::gateway::daemon
