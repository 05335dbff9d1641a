// SPDX-License-Identifier: Apache-2.0
#include "gateway/changes/guest_traces.h"

#include <algorithm>
#include <ranges>

#include "gateway/changes/past_trees.h"
#include "store/changeset/change_set.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"
#include "store/pve/guest_progress.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::size_t kTracedEditsPerPage = 4096;

/// Sees the edits of one VMID, newest first.
struct GuestTracer {
    std::uint32_t vmid = 0;
    store::GuestTrace trace = {};
    std::string content = {};  ///< the oldest so far, without its lock
    bool is_created = false;   ///< by the last edit seen
    /// That edit may have been a restore, or the second half of a save.
    bool may_have_returned = false;

    void weaken(pve::Identity identity) {
        if (trace.identity != pve::Identity::Other) trace.identity = identity;
    }

    void add(const store::Edit& edit, const store::FileEdit& file, Sequence since) {
        const auto guest = parse_guest_path(file.path);
        const auto source = parse_guest_path(file.earlier_path());
        const bool existed = file.before && source && source->vmid == vmid;
        const bool exists = file.after && guest && guest->vmid == vmid;
        if (trace.last_node.empty()) trace.last_node = (exists || !source ? guest : source)->node;
        if (edit.transferred || edit.is_partial) weaken(pve::Identity::Unknown);
        // Only a restore creates a guest that exists.
        const bool is_restored = file.guest_lock == "create" && (existed || file.previous < since);
        if (!trace.overwritten_by && (is_restored || file.guest_lock == "rollback"))
            trace.overwritten_by = edit.version;
        if (existed) {
            const std::string before = pve::without_guest_lock(file.before->text());
            if (is_created && before != content)
                weaken(may_have_returned ? pve::Identity::Unknown : pve::Identity::Other);
            content = before;
        }
        is_created = !existed;
        may_have_returned = edit.origin.door == store::Door::Command || edit.transferred ||
                            !edit.other_beginnings.empty();
        if (is_created) content = exists ? pve::without_guest_lock(file.after->text()) : "";
    }
};

}  // namespace

Result<std::map<std::uint32_t, store::GuestTrace>> trace_guests(
    const ChangeContext& context, const store::PathListing& now, const store::PathListing& then,
    std::optional<Sequence> since, const std::set<std::string>& paths) {
    const bool has_references = std::ranges::any_of(
        store::kReferringFiles, [&](const char* path) { return paths.contains(path); });
    std::set<std::uint32_t> named;
    for (const std::string& path : paths) named.insert(guest_of(path).value_or(0));
    const auto present = store::guest_paths_in(now);
    const auto earlier = store::guest_paths_in(then);
    std::map<std::uint32_t, GuestTracer> tracers;
    for (const auto& [vmid, path] : earlier) {
        const bool exists = present.contains(vmid);
        const std::string_view content = exists ? store::content_at(now, present.at(vmid)) : "";
        if (exists ? since && (has_references || named.contains(vmid)) &&
                         content != store::content_at(then, path)
                   : named.contains(vmid)) {
            tracers[vmid] = {.vmid = vmid,
                             .trace = {since ? pve::Identity::Same : pve::Identity::Unknown},
                             .content = pve::without_guest_lock(content)};
        }
    }
    std::map<std::uint32_t, store::GuestTrace> traces;
    if (tracers.empty()) return traces;

    const auto history =
        CFSGATE_TRY(store::History::open(context.state_directory, context.store.journal_index()));
    const Sequence start = since.value_or(Sequence());
    auto search = CFSGATE_TRY(
        store::EditSearch::open(save_source(context, history), {.path = "nodes", .after = start}));
    bool has_gaps = false;
    for (bool more = true; more;) {
        const store::FoundEdits found = CFSGATE_TRY(search.thorough().next(kTracedEditsPerPage));
        for (const store::Edit& edit : found.edits) {
            for (const store::FileEdit& file : edit.files | std::views::reverse) {
                std::set<std::uint32_t> vmids;
                for (const std::string& path : {file.path, file.moved_from}) {
                    const auto guest = parse_guest_path(path);
                    if (guest && tracers.contains(guest->vmid) && vmids.insert(guest->vmid).second)
                        tracers.at(guest->vmid).add(edit, file, start);
                }
            }
        }
        has_gaps = has_gaps || !found.gaps.empty();
        more = found.more && (since || std::ranges::any_of(tracers, [](const auto& one) {
                                  return one.second.trace.last_node.empty();
                              }));
    }
    for (auto& [vmid, tracer] : tracers) {
        // Otherwise the history does not reach back to `then`.
        const bool arrives =
            tracer.content == pve::without_guest_lock(store::content_at(then, earlier.at(vmid)));
        if (has_gaps || !arrives) tracer.weaken(pve::Identity::Unknown);
        traces[vmid] = tracer.trace;
    }
    return traces;
}

}  // namespace cfsgate::gateway::daemon
