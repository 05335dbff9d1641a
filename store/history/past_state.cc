// SPDX-License-Identifier: Apache-2.0
#include "store/history/past_state.h"

#include <map>
#include <set>
#include <utility>

#include "store/model/path.h"
#include "store/tree/memory_tree.h"

namespace cfsgate::store {
namespace {

/// Above every number that a tree assigns.
constexpr std::uint64_t kFirstSpareInode = 1ULL << 62;

}  // namespace

Status PastState::require_kept(const std::string& path) const {
    if (!omits(normalized_path(path))) return {};
    return fail(
        Errno::NotFound,
        "'" + path + "' is runtime state, which the history no longer has at that position");
}

Result<PastState> build_past_state(const SavedState& state) {
    std::map<std::string, SavedEntry> sorted(state.tree.begin(), state.tree.end());
    for (const auto& [path, entry] : state.tree) {
        for (auto end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1)) {
            const SavedEntry directory{{}, {}, {}, entry.mtime, 0, EntryType::Directory};
            const auto place = sorted.try_emplace(path.substr(0, end), directory).first;
            if (!place->second.is_directory()) {
                return fail(Errno::Corrupt, "the history has '" + path + "' below a file");
            }
        }
    }

    PastState past{.tree = nullptr, .purged = {}, .omitted = state.ignored};
    const Sequence at = state.point.sequence;
    std::set<InodeNumber> used{kRootInode};
    std::uint64_t spare = kFirstSpareInode;
    MemoryTree tree({state.point.version, NodeId(), state.point.time}, at);
    for (auto& [path, entry] : sorted) {
        if (!used.insert(entry.inode).second) entry.inode = InodeNumber(spare++);
        if (entry.purged) past.purged.add(entry.inode, {at, Sequence(at.value() + 1)});
        const SplitPath split = split_path(path);
        const bool in_root = path.find('/') == std::string::npos;
        if (!entry.content) entry.content = std::make_shared<const std::string>(entry.size, '\0');
        tree.put({.number = entry.inode,
                  .parent = in_root ? kRootInode : sorted.at(std::string(split.directory)).inode,
                  .version = entry.version,
                  .writer = entry.writer,
                  .mtime = entry.mtime,
                  .size = entry.size,
                  .type = entry.type,
                  .name = std::string(split.name)},
                 entry.content);
    }
    past.tree = std::make_unique<MemoryTree>(std::move(tree));
    return past;
}

}  // namespace cfsgate::store
