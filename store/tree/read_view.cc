// SPDX-License-Identifier: Apache-2.0
#include "store/tree/read_view.h"

#include <algorithm>

#include "store/model/digest.h"
#include "store/model/limits.h"
#include "store/model/path.h"

namespace cfsgate::store {
namespace {

/// A path deeper than this can only be a cycle: paths end at 4096 bytes.
constexpr int kDepthMax = 4096;

}  // namespace

Result<std::string_view> ReadView::content(const Inode& inode) const {
    if (inode.unbacked) {
        static const std::string zeros(limits::kFileBytesMax, '\0');
        return std::string_view(zeros).substr(0, inode.size);
    }
    return stored_content(inode);
}

Result<InodeNumber> ReadView::resolve(std::string_view path) const {
    InodeNumber at = kRootInode;
    if (path == ".") return at;
    for (auto name = take_component(path); !name.empty(); name = take_component(path)) {
        at = CFSGATE_TRY(lookup(at, name));
    }
    return at;
}

Result<std::string> ReadView::path_of(InodeNumber number) const {
    constexpr std::size_t kUsualBytes = 64;
    std::string path;
    path.reserve(kUsualBytes);
    for (int depth = 0; number != kRootInode; ++depth) {
        if (depth > kDepthMax) return damaged(number, "its parent directories form a cycle");
        const Inode entry = CFSGATE_TRY(inode(number));
        if (!path.empty()) path.insert(0, 1, '/');
        path.insert(0, entry.name);
        number = entry.parent;
    }
    return path;
}

Result<bool> ReadView::has_children(InodeNumber directory) const {
    bool found = false;
    CFSGATE_TRY(children(directory, kRootInode, [&](const Child&) {
        found = true;
        return false;
    }));
    return found;
}

Result<std::vector<Inode>> ReadView::children_by_name(InodeNumber directory) const {
    std::vector<Inode> found;
    CFSGATE_TRY(headers(directory, kRootInode, [&](const Inode& child) {
        found.push_back(child);
        return true;
    }));
    std::ranges::sort(found, {}, &Inode::name);
    return found;
}

tl::unexpected<Error> ReadView::damaged(InodeNumber number, const char* what) const {
    return fail(Errno::Corrupt, "inode " + std::to_string(number.value()) + ": " + what);
}

Inode root_with(const TreeHead& head) {
    Inode root;
    root.type = EntryType::Directory;
    root.version = head.version;
    root.writer = head.writer;
    root.mtime = head.mtime;
    return root;
}

Result<Entry> entry_as_stored(const ReadView& view, InodeNumber inode) {
    Entry entry;
    entry.inode = CFSGATE_TRY(view.inode(inode));
    if (!entry.inode.unbacked) entry.content = CFSGATE_TRY(view.content(entry.inode));
    return entry;
}

Result<std::vector<Entry>> copy_entries(const ReadView& view) {
    std::vector<Entry> entries;
    CFSGATE_TRY(view.for_each([&](const Inode& inode, std::string_view content) -> Status {
        if (inode.number != kRootInode) entries.push_back({inode, std::string(content)});
        return {};
    }));
    return entries;
}

Result<Digest> compute_checksum(const ReadView& view) {
    Sha256 sum;
    CFSGATE_TRY(view.for_each([&](const Inode& inode, std::string_view content) -> Status {
        add_to_tree_checksum(sum, inode, content);
        return {};
    }));
    return sum.finish();
}

}  // namespace cfsgate::store
