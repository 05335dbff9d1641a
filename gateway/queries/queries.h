// SPDX-License-Identifier: Apache-2.0
// The queries about stored files and their history, each written once.
//
// The daemon answers them for its running store, and `cfsgate` for a stopped store or a backup. Both
// call these functions and differ only in the Source that they pass, so that a response depends on
// what is stored and not on who reads it.
//
// A query changes nothing and writes no file. The caller keeps a purge from running meanwhile: the
// daemon by ChangeContext::past_mutex, and a client by the lock of the state directory.
//
// `ls` and `cat` of a running daemon go through the file system layer instead, which adds virtual
// files, links and the modes without quorum. Both kinds of `ls` fill one responses::Listing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/api/requests.h"
#include "store/history/history.h"
#include "store/history/saves/edit_search.h"
#include "store/pve/export_filter.h"
#include "store/rescue/backup.h"
#include "store/rescue/checker.h"

namespace cfsgate::queries {

/// A store, running or stopped.
struct Source {
    std::string directory;
    store::IgnoredPaths ignored;
    /// The current tree. History stays readable if this fails.
    std::function<Result<std::unique_ptr<store::ReadView>>()> read;
    /// The newest journal record, which the current tree may not have yet.
    std::function<Sequence()> last;
    /// Replaces a link such as `local` with its target.
    std::function<Result<std::string>(const std::string&)> stored_path;
    /// Errors: the name is unknown.
    std::function<Result<std::string>(NodeId)> node_name;
    store::SharedIndex index = {};

    /// The state at a position of store::parse_position(), or without one the current state.
    Result<store::PastState> state_at(const std::optional<std::string>& position) const;
    /// For display. Local mode stamps changes with node 0.
    std::string name_of(NodeId node) const;
};

Result<responses::Shown> answer(const Source& source, const requests::Show& request);
Result<responses::Differences> answer(const Source& source, const requests::Diff& request);
Result<responses::Log> answer(const Source& source, const requests::Log& request);
Result<responses::Snapshots> answer(const Source& source, const requests::SnapshotList& request);
/// The daemon passes a function that continues the search of the previous page.
using FindEdits = std::function<Result<store::FoundEdits>(const store::SaveSource&,
                                                          const store::EditQuery&, std::size_t)>;
Result<responses::Edits> answer(const Source& source, const requests::History& request,
                                const FindEdits& find = store::find_edits);

// --- For states without a history, such as a backup. Paths are stored ones; positions are not used ---

Result<responses::Shown> show(const store::PastState& state, const requests::Show& request);
/// Omits contents beyond a total of `bytes_max`.
Result<responses::Differences> diff(const store::PastState& before, const store::PastState& after,
                                    const requests::Diff& request,
                                    std::uint64_t bytes_max = UINT64_MAX);
/// The stored entries, with the modes that they have with quorum. `name` is the path as requested.
Result<responses::Listing> list(const store::ReadView& tree, const requests::Ls& request,
                                const std::string& name, std::uint32_t gid);
Result<responses::Content> get(const store::ReadView& tree, const requests::Get& request);

// --- Parts of responses ---

responses::StoredEntry describe_entry(const Inode& inode);
/// None if it was not recorded.
std::optional<responses::Author> describe_author(const store::Origin& origin);
responses::BackedUp describe_backup(const store::BackupHeader& header);
responses::Checked describe_check(const store::CheckReport& report, const char* scope);
responses::Position describe_position(const store::HistoryPoint& point);
responses::Record describe_change(const Source& source, const store::HistoryRecord& record);
/// Adds one entry for each file. Only `patch` and `hide_credentials` of the request are used.
void describe_edit(const Source& source, const store::Edit& edit, const requests::History& request,
                   std::vector<responses::EditedFile>& entries);
/// In the state directory: this line, and the key of the hashes. It never leaves the host, except in a
/// copy of that directory.
inline constexpr const char* kExportKeyFile = "export-key";
inline constexpr std::string_view kExportKeyHeader = "format 1\n";
/// Errors: NotFound; Corrupt, also for a later format.
Result<std::string> read_export_key(const std::string& directory);
/// For output that leaves the host: filters both sides. False for a credential, whose contents it removes.
bool filter_difference(const pve::ExportFilter& filter, responses::Difference& change);
/// By the replicated corosync.conf. Errors: NotFound; those of parsing it.
Result<std::string> configured_node_name(const store::ReadView& tree, NodeId node);

}  // namespace cfsgate::queries
