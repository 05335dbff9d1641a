// SPDX-License-Identifier: Apache-2.0
// Update: u64 parent | u64 inode | u64 version | u32 writer | u32 mtime | u32 size | u32 name size
//         | u8 type | name with NUL | content
#include "replication/core/state_sync.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "store/base/bytes.h"

namespace cfsgate::replication {
namespace {

bool is_newer(const TreeHead& a, const TreeHead& b) {
    return a.version > b.version || (a.version == b.version && a.mtime > b.mtime);
}

/// The entries of `leader` that are not in `other` just so.
void collect_missing(const Index& leader, const Index& other, std::set<InodeNumber>& missing) {
    auto theirs = other.entries.begin();
    for (const IndexEntry& entry : leader.entries) {
        while (theirs != other.entries.end() && theirs->inode < entry.inode) ++theirs;
        if (theirs == other.entries.end() || !(*theirs == entry)) missing.insert(entry.inode);
    }
}

}  // namespace

Result<SyncDecision> decide_sync(const std::map<Member, std::string>& indexes,
                                 const Claims& claims) {
    SyncDecision decision;
    std::map<Member, Index> decoded;
    for (const auto& [member, bytes] : indexes) {
        auto index = decode_index(bytes);
        if (index) {
            decoded.emplace(member, std::move(*index));
        } else {
            decision.left_out.emplace(member, index.error().detail);
        }
    }
    if (decoded.empty()) return fail(Errno::BadMessage, "no member sent a valid state index");
    auto leader = decoded.begin();
    for (auto candidate = std::next(leader); candidate != decoded.end(); ++candidate) {
        if (is_newer(candidate->second.head, leader->second.head)) leader = candidate;
    }
    std::map<Member, TreeHead> heads;
    if (std::ranges::all_of(indexes, [&](const auto& one) { return claims.contains(one.first); })) {
        for (const auto& [member, index] : decoded) heads.emplace(member, index.head);
        Ranking ranking = rank_states(heads, claims);
        leader = decoded.find(ranking.winner);
        decision.heir = ranking.winner;
        decision.foreign = std::move(ranking.foreign);
    }
    decision.leader = leader->first;
    std::set<InodeNumber> missing;
    const std::string& best = indexes.at(leader->first);
    for (const auto& [member, index] : decoded) {
        if (decision.foreign.contains(member)) continue;
        if (indexes.at(member) == best) {
            decision.synced.insert(member);
            if (claims.contains(member)) heads.emplace(member, index.head);
        } else {
            collect_missing(leader->second, index, missing);
        }
    }
    if (!decision.heir && !heads.empty()) decision.heir = rank_states(heads, claims).winner;
    decision.send.assign(missing.begin(), missing.end());
    return decision;
}

Items items_of_index(std::string_view index) {
    Items items{std::string(index.substr(0, kIndexHeaderBytes))};
    items.reserve(1 + (index.size() / kIndexEntryBytes));
    for (std::size_t at = kIndexHeaderBytes; at < index.size(); at += kIndexEntryBytes) {
        items.emplace_back(index.substr(at, kIndexEntryBytes));
    }
    return items;
}

std::string index_of_items(const Items& items) {
    // The header is shorter than an entry, and an entry begins with its inode number.
    std::vector<std::tuple<std::size_t, std::uint64_t, std::string_view>> sorted;
    sorted.reserve(items.size());
    for (const std::string& item : items) {
        sorted.emplace_back(item.size(), ByteReader(item).take<std::uint64_t>(), item);
    }
    std::ranges::sort(sorted);
    std::string index;
    index.reserve(items.size() * kIndexEntryBytes);
    for (const auto& item : sorted) index += std::get<std::string_view>(item);
    return index;
}

std::string encode_update(const Entry& entry) {
    const Inode& inode = entry.inode;
    ByteWriter out;
    out.put(inode.parent.value());
    out.put(inode.number.value());
    out.put(inode.version.value());
    out.put(inode.writer.value());
    out.put(inode.mtime);
    out.put(inode.size);
    out.put(static_cast<std::uint32_t>(inode.name.size() + 1));
    out.put(static_cast<std::uint8_t>(inode.type));
    out.put_c_string(inode.name);
    out.put_bytes(entry.content);
    // A size without stored bytes: the receiver tells by the digest, which leaves them out.
    if (inode.unbacked) out.put_bytes(std::string(inode.size, '\0'));
    return out.take();
}

Result<Entry> decode_update(std::string_view body) {
    ByteReader in(body);
    Entry entry;
    Inode& inode = entry.inode;
    inode.parent = InodeNumber(in.take<std::uint64_t>());
    inode.number = InodeNumber(in.take<std::uint64_t>());
    inode.version = Version(in.take<std::uint64_t>());
    inode.writer = NodeId(in.take<std::uint32_t>());
    inode.mtime = in.take<std::uint32_t>();
    inode.size = in.take<std::uint32_t>();
    const auto name_size = in.take<std::uint32_t>();
    const auto type = in.take<std::uint8_t>();
    if (in.failed()) return fail(Errno::BadMessage, "update: truncated");
    if (type != static_cast<std::uint8_t>(EntryType::Directory) &&
        type != static_cast<std::uint8_t>(EntryType::File)) {
        return fail(Errno::BadMessage, "update: unknown type");
    }
    if (name_size == 0) return fail(Errno::BadMessage, "update: no name");
    inode.type = static_cast<EntryType>(type);
    inode.name = in.take_c_string(name_size);
    entry.content = in.take_bytes(inode.size);
    CFSGATE_TRY(in.finish("update"));
    return entry;
}

}  // namespace cfsgate::replication
