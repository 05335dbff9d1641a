// SPDX-License-Identifier: Apache-2.0
#include "store/tree/digest_cache.h"

#include <algorithm>

#include "store/model/digest.h"

namespace cfsgate::store {
namespace {

constexpr std::size_t kMarksMax = 16384;

/// Puts these digests (ascending) in the place of the old ones, and a new one of the root, whose record is
/// another one after every change.
Status update_index(Index& index, const TreeReader& tree,
                    const std::vector<DigestCache::NewDigest>& changed) {
    std::vector<IndexEntry> entries;
    entries.reserve(index.entries.size() + changed.size());
    const Inode root = CFSGATE_TRY(tree.inode(kRootInode));
    entries.push_back({kRootInode, index_digest(root, {})});
    auto old = index.entries.begin();
    if (old != index.entries.end()) ++old;
    for (const auto& [number, digest] : changed) {
        if (number == kRootInode) continue;
        const auto next = std::lower_bound(
            old, index.entries.end(), number,
            [](const IndexEntry& entry, InodeNumber wanted) { return entry.inode < wanted; });
        entries.insert(entries.end(), old, next);
        old = next;
        if (old != index.entries.end() && old->inode == number) ++old;
        if (digest) entries.push_back({number, *digest});
    }
    entries.insert(entries.end(), old, index.entries.end());
    index.entries = std::move(entries);
    index.head = tree.head();
    index.last_inode = index.entries.back().inode;
    return {};
}

/// Hashes these inodes, ascending.
Result<std::vector<DigestCache::NewDigest>> hash(const TreeReader& tree,
                                                 const std::vector<InodeNumber>& changed) {
    std::vector<DigestCache::NewDigest> digests;
    digests.reserve(changed.size());
    for (const InodeNumber number : changed) {
        const auto inode = tree.inode(number);
        if (inode) {
            const auto content = CFSGATE_TRY(tree.stored_content(*inode));
            digests.emplace_back(number, index_digest(*inode, content));
        } else if (inode.error().code == Errno::NotFound) {
            digests.emplace_back(number, std::nullopt);
        } else {
            return tl::unexpected(inode.error());
        }
    }
    return digests;
}

}  // namespace

Result<Index> compute_index(const ReadView& tree) {
    Index index;
    index.head = tree.head();
    CFSGATE_TRY(tree.for_each([&](const Inode& inode, std::string_view content) -> Status {
        index.entries.push_back({inode.number, index_digest(inode, content)});
        return {};
    }));
    index.last_inode = index.entries.back().inode;
    return index;
}

Status DigestCache::refresh() {
    {
        MutexLock lock(marks_mutex_);
        marking_ = true;
    }
    // Opened after the one before, so never older than what index_ is made from; and what it shows
    // was marked before it was published.
    const auto tree = CFSGATE_TRY(open_());
    const Sequence seen = tree->journal();
    if (index_at_ == seen) return {};
    const std::vector<InodeNumber> changed = take_marked(seen);
    if (!index_at_) {
        index_ = CFSGATE_TRY(compute_index(*tree));
    } else {
        const auto digests = hash(*tree, changed);
        const Status updated =
            digests ? update_index(index_, *tree, *digests) : tl::unexpected(digests.error());
        if (!updated) {
            index_at_.reset();  // the marks are gone
            return updated;
        }
    }
    index_at_ = seen;
    return {};
}

Result<Index> DigestCache::index() {
    MutexLock lock(mutex_);
    CFSGATE_TRY(refresh());
    return index_;
}

Result<std::string> DigestCache::encoded_index() {
    MutexLock lock(mutex_);
    CFSGATE_TRY(refresh());
    return encode_index(index_);
}

Result<Index> DigestCache::index_of(const TreeReader& tree, const std::vector<NewDigest>& changed) {
    Index index = CFSGATE_TRY(this->index());
    CFSGATE_TRY(update_index(index, tree, changed));
    return index;
}

Result<Digest> DigestCache::tree_checksum() {
    MutexLock lock(mutex_);
    const auto tree = CFSGATE_TRY(open_());
    if (checksum_at_ == tree->journal()) return checksum_;
    checksum_ = CFSGATE_TRY(compute_checksum(*tree));
    checksum_at_ = tree->journal();
    return checksum_;
}

void DigestCache::mark(Sequence record, const std::vector<InodeNumber>& changed) {
    MutexLock lock(marks_mutex_);
    if (!marking_) return;
    for (const InodeNumber inode : changed) {
        const auto [mark, added] = marks_.try_emplace(inode, Mark{record, record});
        if (!added) mark->second.last = record;
    }
}

void DigestCache::forget() {
    MutexLock lock(mutex_);
    index_at_.reset();
    checksum_at_.reset();
}

bool DigestCache::is_behind() const {
    MutexLock lock(marks_mutex_);
    return marks_.size() > kMarksMax;
}

std::vector<InodeNumber> DigestCache::take_marked(Sequence seen) {
    std::vector<InodeNumber> marked;
    MutexLock lock(marks_mutex_);
    for (auto at = marks_.begin(); at != marks_.end();) {
        Mark& mark = at->second;
        if (mark.first > seen) {
            ++at;
            continue;
        }
        marked.push_back(at->first);
        if (mark.last <= seen) {
            at = marks_.erase(at);
        } else {
            mark.first = Sequence(seen.value() + 1);  // or later: too early costs one hash more
            ++at;
        }
    }
    return marked;
}

}  // namespace cfsgate::store
