// SPDX-License-Identifier: Apache-2.0
// The requests that gateway/queries answers.
#include "gateway/queries/queries.h"

#include <algorithm>
#include <functional>
#include <list>
#include <memory>
#include <utility>

#include "gateway/control/command.h"
#include "gateway/control/purge_worker.h"
#include "gateway/file_system/by_path.h"
#include "replication/cluster_sequencer.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

/// By the cluster's node list. In shadow mode, only the replicated corosync.conf has the names.
Result<std::string> known_node_name(const ControlContext& context, NodeId id) {
    if (context.cluster != nullptr) {
        for (const auto& node : context.cluster->cluster_status().nodes) {
            if (node.id == id.value()) return node.name;
        }
    }
    if (!context.catch_up_shadow) return fail(Errno::NotFound);
    return queries::configured_node_name(*CFSGATE_TRY(context.store.read()), id);
}

/// Continues the search of the previous page if it was kept. That one holds no pin, so it is started
/// again if it finds files missing.
Result<store::FoundEdits> next_page(ControlContext& context, const store::SaveSource& source,
                                    const store::EditQuery& query, std::size_t count) {
    constexpr std::size_t kSearchesKept = 2;
    std::list<KeptSearch>& kept = context.searches;
    kept.remove_if([&](const KeptSearch& one) { return one.purges != context.purges.count(); });
    const auto previous = std::ranges::find(
        kept, query, [](const KeptSearch& one) { return one.search->remaining(); });
    std::shared_ptr<store::EditSearch> search;
    Result<store::FoundEdits> found = fail(Errno::NotFound);
    if (previous != kept.end()) {
        search = previous->search;
        kept.erase(previous);
        found = search->next(count);
    }
    if (!found || !found->gaps.empty()) {
        search = std::make_shared<store::EditSearch>(
            CFSGATE_TRY(store::EditSearch::open(source, query)));
        found = search->next(count);
    }
    if (found && found->more &&
        (count == requests::History::kCountMax || found->edits.size() < count)) {
        kept.push_front({std::move(search), context.purges.count()});
        if (kept.size() > kSearchesKept) kept.pop_back();
    }
    return found;
}

}  // namespace

queries::Source query_source(const ControlContext& context) {
    return {.directory = context.state_directory,
            .ignored = context.store.past().ignored(),
            .read = [&context] { return context.store.read(); },
            .last = [&context] { return context.store.journal_status().appended; },
            .stored_path =
                [&context](const std::string& path) { return context.tree.stored_path(path); },
            .node_name = [&context](NodeId id) { return known_node_name(context, id); },
            .index = context.store.journal_index()};
}

Result<responses::Shown> respond(ControlContext& context, const requests::Show& request,
                                 const std::stop_token&) {
    const MutexLock lock(context.past_mutex);
    return queries::answer(query_source(context), request);
}

Result<responses::Differences> respond(ControlContext& context, const requests::Diff& request,
                                       const std::stop_token&) {
    const MutexLock lock(context.past_mutex);
    return queries::answer(query_source(context), request);
}

Result<responses::Edits> respond(ControlContext& context, const requests::History& request,
                                 const std::stop_token&) {
    const MutexLock lock(context.past_mutex);
    return queries::answer(query_source(context), request,
                           std::bind_front(next_page, std::ref(context)));
}

Result<responses::Log> respond(ControlContext& context, const requests::Log& request,
                               const std::stop_token&) {
    return queries::answer(query_source(context), request);
}

Result<responses::Snapshots> respond(ControlContext& context, const requests::SnapshotList& request,
                                     const std::stop_token&) {
    return queries::answer(query_source(context), request);
}

}  // namespace cfsgate::gateway::daemon
