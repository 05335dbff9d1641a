// SPDX-License-Identifier: Apache-2.0
// The queries about one state, or two: show, diff, ls and cat.
#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "gateway/queries/queries.h"
#include "store/base/base64.h"
#include "store/changeset/diff.h"
#include "store/model/mode.h"
#include "store/model/path.h"

namespace cfsgate::queries {
namespace {

constexpr std::uint64_t kDiffBytesMax = 64ULL << 20;  ///< of contents in one answer

Result<Inode> find_entry(const store::ReadView& tree, const std::string& path,
                         const std::string& if_missing) {
    const auto number = tree.resolve(path);
    if (!number && number.error().code == Errno::NotFound) return fail(Errno::NotFound, if_missing);
    return tree.inode(CFSGATE_TRY(Result<InodeNumber>(number)));
}

std::span<const Inode> page_of(std::span<const Inode> all, std::uint64_t from,
                               std::uint64_t count) {
    all = all.subspan(std::min(from, all.size()));
    return all.first(std::min(count, all.size()));
}

const char* kind_of(const Inode& inode) { return inode.is_directory() ? "directory" : "file"; }

/// The change that made the entry so. `then`: the place of its tree in the journal. None where the past does not
/// tell.
std::optional<responses::Record> last_change(const Source& source, const std::string& path,
                                             Version version, Sequence then) {
    const auto history = store::History::open(source.directory, source.index);
    if (!history) return {};
    const auto made_it = [&](const store::HistoryQuery& query) -> std::optional<responses::Record> {
        const auto records = history->find(query);
        if (!records) return {};
        for (const store::HistoryRecord& record : *records) {
            if (record.version == version) return describe_change(source, record);
        }
        return {};
    };
    const auto at = history->locate(version);
    if (at && *at != Sequence(0)) {
        return made_it(
            {.path = path, .oldest_first = true, .from = Sequence(at->value() - 1), .most = 1});
    }
    // Another tree has taken that one's place since, so its versions say nothing any more.
    return made_it({.path = path, .from = Sequence(then.value() + 1)});
}

/// What `tree` has at or below `path`, as if it lay at `place`, without what either tree omits.
Result<store::PathListing> part_to_compare(const store::PastState& tree, const std::string& path,
                                           const store::PastState& other,
                                           const std::string& place) {
    CFSGATE_TRY(tree.require_kept(path));
    store::PathListing part;
    for (auto& [own, entry] : CFSGATE_TRY(store::list_tree(tree))) {
        if (!is_within(own, path) || tree.omits(own)) continue;
        std::string moved = normalized_path(place + "/" + own.substr(path.size()));
        if (!other.omits(moved)) part.emplace(std::move(moved), std::move(entry));
    }
    return part;
}

}  // namespace

Result<store::PastState> Source::state_at(const std::optional<std::string>& position) const {
    if (position)
        return store::load_state_at(directory, CFSGATE_TRY(store::parse_position(*position)), last,
                                    index);
    auto tree = CFSGATE_TRY(read());
    return store::PastState{std::move(tree)};
}

responses::StoredEntry describe_entry(const Inode& inode) {
    return {.kind = kind_of(inode),
            .size = inode.size,
            .name = inode.name,
            .mtime = inode.mtime,
            .version = inode.version.value(),
            .inode = inode.number.value(),
            .writer = inode.writer.value()};
}

responses::BackedUp describe_backup(const store::BackupHeader& header) {
    return {header.node,
            header.cluster,
            header.program,
            header.time,
            header.head.version.value(),
            header.entries,
            header.content_bytes};
}

responses::Checked describe_check(const store::CheckReport& report, const char* scope) {
    return {scope,          report.entries,       report.content_bytes,
            report.version, report.tree_checksum, report.findings,
            report.notes};
}

responses::Position describe_position(const store::HistoryPoint& point) {
    return {point.sequence.value(), point.version.value(), point.time};
}

Result<responses::Shown> show(const store::PastState& state, const requests::Show& request) {
    const std::string& path = request.path;
    CFSGATE_TRY(state.require_kept(path));
    const Inode inode =
        CFSGATE_TRY(find_entry(*state.tree, path, "'" + path + "' did not exist at that time"));
    responses::Shown shown{{describe_entry(inode), is_private_path(path)},
                           describe_position(state.point())};
    if (!inode.is_directory()) {
        if (is_private_path(path) && request.hide_private) return shown;
        if (state.is_purged(inode)) {
            return fail(Errno::NotFound,
                        "'" + path + "': the content of this version has been purged");
        }
        shown.data = encode_base64(CFSGATE_TRY(state.tree->content(inode)));
        return shown;
    }
    const std::vector<Inode> children = CFSGATE_TRY(state.tree->children_by_name(inode.number));
    shown.entries.emplace();
    shown.total = children.size();
    for (const Inode& child : page_of(children, request.from, request.count)) {
        shown.entries->push_back(
            {describe_entry(child), is_private_path(join_path(path, child.name))});
    }
    return shown;
}

Result<responses::Shown> answer(const Source& source, const requests::Show& request) {
    requests::Show stored = request;
    stored.path = CFSGATE_TRY(source.stored_path(request.path));
    const store::PastState state = CFSGATE_TRY(source.state_at(request.at));
    responses::Shown shown = CFSGATE_TRY(show(state, stored));
    if (request.change) {
        const Version version(shown.version.value_or(0));
        shown.change.emplace(last_change(source, stored.path, version, state.tree->journal()));
    }
    return shown;
}

Result<responses::Differences> diff(const store::PastState& before, const store::PastState& after,
                                    const requests::Diff& request, std::uint64_t bytes_max) {
    const std::string& path = request.path;
    const std::string other_path = request.other_path.value_or(path);
    std::uint64_t bytes = 0;
    const auto side = [&](const store::ListedEntry* listed) -> std::optional<responses::Side> {
        if (listed == nullptr) return {};
        const Inode* const inode = &listed->inode;
        responses::Side entry = describe_entry(*inode);
        if (inode->is_directory() || request.names) return entry;
        if (listed->is_purged) {
            entry.purged = true;
            return entry;
        }
        bytes += inode->size;
        if (bytes <= bytes_max) {
            entry.data = encode_base64(listed->content);
        }
        return entry;
    };
    responses::Differences found;
    const store::PathListing from = CFSGATE_TRY(part_to_compare(before, path, after, path));
    const store::PathListing to = CFSGATE_TRY(part_to_compare(after, other_path, before, path));
    if (from.empty() && to.empty() && !path.empty())
        return fail(Errno::NotFound, "'" + path + "' does not exist in either version");
    for (const std::string& one : store::differing_paths(from, to)) {
        responses::Difference& change = found.changes.emplace_back();
        change.path = one;
        change.is_private = is_private_path(one);
        change.before = side(store::entry_at(from, one));
        change.after = side(store::entry_at(to, one));
    }
    return found;
}

Result<responses::Differences> answer(const Source& source, const requests::Diff& request) {
    requests::Diff stored = request;
    stored.path = CFSGATE_TRY(source.stored_path(request.path));
    if (request.other_path)
        stored.other_path = CFSGATE_TRY(source.stored_path(*request.other_path));
    const store::PastState before = CFSGATE_TRY(source.state_at(request.at));
    return diff(before, CFSGATE_TRY(source.state_at(request.other_at)), stored, kDiffBytesMax);
}

Result<responses::Listing> list(const store::ReadView& tree, const requests::Ls& request,
                                const std::string& name, std::uint32_t gid) {
    const Inode top = CFSGATE_TRY(find_entry(tree, request.path, request.path + ": no such entry"));
    responses::Listing listing{kind_of(top), 1};
    const auto add = [&](const std::string& as, const std::string& path, const Inode& inode) {
        listing.entries.push_back({as, is_private_path(path), kind_of(inode),
                                   mode_with_quorum(path, inode.is_directory()), gid, inode.size,
                                   inode.mtime, inode.version.value()});
    };
    if (!top.is_directory()) {
        add(name, request.path, top);
        return listing;
    }
    const std::vector<Inode> children = CFSGATE_TRY(tree.children_by_name(top.number));
    listing.total = children.size();
    for (const Inode& child : page_of(children, request.from, request.count))
        add(child.name, join_path(request.path, child.name), child);
    return listing;
}

Result<responses::Content> get(const store::ReadView& tree, const requests::Get& request) {
    const Inode file =
        CFSGATE_TRY(find_entry(tree, request.path, request.path + ": no such entry"));
    if (file.is_directory()) return fail(Errno::IsDirectory, request.path + ": is a directory");
    return responses::Content{encode_base64(CFSGATE_TRY(tree.content(file)))};
}

}  // namespace cfsgate::queries
