// SPDX-License-Identifier: Apache-2.0
#include "gateway/shadow/replay.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "store/model/operation_text.h"
#include "store/model/path.h"
#include "store/model/path_rules.h"

namespace cfsgate::gateway::shadow {
namespace {

/// An operation changes at most three rows. Rebalancing pages adds no candidates.
constexpr std::size_t kCandidatesMax = 64;

/// Each inode's row, or nothing if it has none.
using Rows = std::map<InodeNumber, std::optional<Entry>>;

Result<Rows> read_pmxcfs_rows(const store::PrivateCopy& database,
                              const std::set<InodeNumber>& numbers) {
    Rows rows;
    for (const InodeNumber number : numbers) rows.try_emplace(number);
    for (Entry& entry : CFSGATE_TRY(database.rows(numbers))) {
        const InodeNumber number = entry.inode.number;
        rows[number] = std::move(entry);
    }
    return rows;
}

Result<std::optional<Entry>> own_row(const store::ReadView& view, InodeNumber number) {
    auto entry = store::entry_as_stored(view, number);
    if (!entry && entry.error().code == Errno::NotFound) return std::optional<Entry>();
    return std::optional(CFSGATE_TRY(std::move(entry)));
}

/// pmxcfs commits each write(2) and truncation of a save by itself. The history joins them into one
/// edit only if the later ones have an offset, so the write starts at the first byte that differs.
WriteFile write_between(std::string path, const std::string& before, const std::string& after) {
    const auto same = std::ranges::mismatch(before, after).in2 - after.begin();
    const auto offset = static_cast<std::uint32_t>(same);
    const bool shrinks = after.size() < before.size();
    // Only a write of the whole file both changes bytes and shrinks it.
    if (offset == 0 || (shrinks && offset < after.size())) {
        return {.path = std::move(path), .data = after, .truncate = true};
    }
    return {.path = std::move(path),
            .data = after.substr(offset),
            .offset = offset,
            .truncate = shrinks};
}

/// The operation that leads from `view` to the one written row. Errors: NotFound if there is none.
Result<Operation> operation_writing(const store::ReadView& view, const Entry& row, bool removes) {
    const Inode& inode = row.inode;
    const std::string path = join_path(CFSGATE_TRY(view.path_of(inode.parent)), inode.name);
    const auto before = CFSGATE_TRY(own_row(view, inode.number));
    if (!before) {
        if (removes || inode.number.value() != inode.version.value() || !row.content.empty()) {
            return fail(Errno::NotFound);
        }
        return inode.is_directory() ? Operation(MakeDirectory{path}) : Operation(CreateFile{path});
    }
    const bool is_moved = before->inode.parent != inode.parent || before->inode.name != inode.name;
    const bool is_written = before->content != row.content;
    if (before->inode.type != inode.type || (is_moved ? is_written : removes)) {
        return fail(Errno::NotFound);
    }
    if (is_moved) return Operation(Rename{CFSGATE_TRY(view.path_of(inode.number)), path});
    // A write of the same bytes leaves the same row as setting the time.
    if (!is_written) return Operation(SetMtime{path, inode.mtime});
    return Operation(write_between(path, before->content, row.content));
}

/// Errors: NotFound if there is none.
Result<Operation> derive_operation(const store::ReadView& view, const TreeHead& head,
                                   const Rows& rows) {
    std::vector<const Entry*> written;
    std::vector<InodeNumber> removed;
    for (const auto& [number, row] : rows) {
        if (CFSGATE_TRY(own_row(view, number)) == row) continue;
        row ? written.push_back(&*row) : removed.push_back(number);
    }
    if (head.version.value() != view.head().version.value() + 1 || removed.size() > 1) {
        return fail(Errno::NotFound);
    }
    if (written.empty() && !removed.empty()) {
        return Operation(Delete{CFSGATE_TRY(view.path_of(removed.front()))});
    }
    if (written.size() != 1 || written.front()->inode.version != head.version) {
        return fail(Errno::NotFound);
    }
    return operation_writing(view, *written.front(), !removed.empty());
}

/// Without the content, which can be a secret.
std::string row_text(const std::optional<Entry>& row) {
    if (!row) return "no row";
    const Inode& inode = row->inode;
    return "'" + inode.name + "' in " + std::to_string(inode.parent.value()) + ", version " +
           std::to_string(inode.version.value()) + ", writer " +
           std::to_string(inode.writer.value()) + ", mtime " + std::to_string(inode.mtime) + ", " +
           std::to_string(inode.size) + " bytes";
}

/// Empty if there is none.
Result<std::string> first_difference(const store::ReadView& view, const TreeHead& head,
                                     const Rows& rows) {
    for (const auto& [number, row] : rows) {
        const auto own = CFSGATE_TRY(own_row(view, number));
        if (own == row) continue;
        return "for inode " + std::to_string(number.value()) + ", pmxcfs has " + row_text(row) +
               "; cfsgate has " + row_text(own);
    }
    return std::string(view.head() == head ? "" : "the version rows differ");
}

bool is_same_call(const Operation& one, const Operation& other) {
    const auto path = [](const auto& operation) { return operation.path; };
    return one.index() == other.index() && std::visit(path, one) == std::visit(path, other);
}

/// Whether libfuse has turned the deletion `call` into `seen`, as it does if the file is open. A file
/// counts as open for a moment after close(2) has returned.
bool is_deferred_deletion(const Operation& call, const Operation& seen) {
    const auto* const deletion = std::get_if<Delete>(&call);
    const auto* const rename = std::get_if<Rename>(&seen);
    return deletion != nullptr && rename != nullptr && rename->path == deletion->path &&
           is_hidden_by_fuse(split_path(rename->target).name);
}

}  // namespace

Result<Replay> replay_transaction(store::Store& store, const store::PrivateCopy& after,
                                  std::set<InodeNumber> candidates, std::uint32_t now,
                                  const std::optional<AnnouncedChange>& own) {
    if (candidates.size() > kCandidatesMax) return Replay();
    candidates.insert(kRootInode);
    Rows rows = CFSGATE_TRY(read_pmxcfs_rows(after, candidates));
    const std::optional<Entry> root = std::move(rows.extract(kRootInode).mapped());
    if (!root) return Replay();
    const TreeHead head{root->inode.version, root->inode.writer, root->inode.mtime};

    const auto batch = CFSGATE_TRY(store.begin());
    const auto operation = derive_operation(batch->view(), head, rows);
    if (!operation && operation.error().code == Errno::NotFound) return Replay();
    if (!operation) return tl::unexpected(operation.error());
    const bool sets_time = std::holds_alternative<SetMtime>(*operation);
    const bool is_own = own && (is_same_call(own->operation, *operation) ||
                                is_deferred_deletion(own->operation, *operation));
    store::Store::Annotate annotate;
    if (is_own && !own->note.empty())
        annotate = [note = own->note](const store::ReadView&, const store::Applied&) {
            return note;
        };
    store::Applied applied =
        batch->apply(*operation, {head.writer, sets_time ? now : head.mtime}, annotate);
    if (applied.broken) return fail(applied.error, "cannot store a change");

    std::set<InodeNumber> others;
    for (const store::Change& change : applied.changes) {
        if (!rows.contains(change.inode)) others.insert(change.inode);
    }
    if (!others.empty()) rows.merge(CFSGATE_TRY(read_pmxcfs_rows(after, others)));
    const std::string difference =
        applied.ok ? CFSGATE_TRY(first_difference(batch->view(), head, rows))
                   : "cfsgate refuses it (" + std::string(to_string(applied.error)) + ")";
    if (!difference.empty()) {
        const store::OperationText text = store::describe(*operation);
        return Replay{Replay::Result::Differs, "version " + std::to_string(head.version.value()) +
                                                   ", " + text.what + " " + text.path + ": " +
                                                   difference};
    }
    CFSGATE_TRY(batch->commit());
    return Replay{Replay::Result::Recorded, {}, std::move(applied.changes)};
}

}  // namespace cfsgate::gateway::shadow
