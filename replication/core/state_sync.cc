// SPDX-License-Identifier: Apache-2.0
// Update: u64 parent | u64 inode | u64 version | u32 writer | u32 mtime | u32 size | u32 name size
//         | u8 type | name with NUL | content
#include "replication/core/state_sync.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "replication/core/foreign_states.h"
#include "store/base/bytes.h"

namespace cfsgate::replication {
namespace {

/// The entries of `leader` that are not in `other` just so.
void collect_missing(const Index& leader, const Index& other, std::set<InodeNumber>& missing) {
    auto theirs = other.entries.begin();
    for (const IndexEntry& entry : leader.entries) {
        while (theirs != other.entries.end() && theirs->inode < entry.inode) ++theirs;
        if (theirs == other.entries.end() || !(*theirs == entry)) missing.insert(entry.inode);
    }
}

template <class ClaimMap>
Contenders contenders_among(const std::map<Member, Index>& indexes, const ClaimMap& claims) {
    Contenders contenders;
    for (const auto& [member, index] : indexes) {
        const auto claim = claims.find(member);
        if (claim != claims.end()) contenders.push_back({member, index.head, &claim->second});
    }
    return contenders;
}

void choose_by_claims(const std::map<Member, Index>& indexes, const Claims& claims,
                      SyncDecision& decision) {
    Contenders contenders = contenders_among(indexes, claims);
    decision.foreign = set_foreign_states_aside(contenders);
    decision.rule = SyncDecision::Rule::Ranked;
    decision.heir = choose_winner(contenders);
    decision.leader = decision.heir->winner;
    decision.rank = decision.heir->rank;
}

void choose_by_legacy_claims(const std::map<Member, Index>& indexes, const LegacyClaims& claims,
                             SyncDecision& decision) {
    Contenders contenders = contenders_among(indexes, claims);
    decision.foreign = set_foreign_states_aside(contenders);
    decision.rule = SyncDecision::Rule::Legacy;
    decision.leader = choose_legacy_winner(contenders, claims);
    decision.rank = claims.at(decision.leader).rank;
    if (decision.rank) decision.rank->protected_change = indexes.at(decision.leader).head.version;
}

}  // namespace

Result<SyncDecision> decide_sync(const std::map<Member, std::string>& indexes, const Claims& claims,
                                 const LegacyClaims& legacy) {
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
    const auto is_from_all = [&](const auto& sent) {
        return std::ranges::all_of(indexes,
                                   [&](const auto& one) { return sent.contains(one.first); });
    };
    if (is_from_all(claims)) {
        choose_by_claims(decoded, claims, decision);
    } else if (is_from_all(legacy)) {
        choose_by_legacy_claims(decoded, legacy, decision);
    } else {
        const auto head = [](const auto& one) {
            return std::pair(one.second.head.version, one.second.head.mtime);
        };
        decision.leader = std::ranges::max_element(decoded, {}, head)->first;
    }
    std::set<InodeNumber> missing;
    for (const auto& [member, index] : decoded) {
        if (decision.excludes(member)) continue;
        if (indexes.at(member) == indexes.at(decision.leader)) {
            decision.synced.insert(member);
        } else {
            collect_missing(decoded.at(decision.leader), index, missing);
        }
    }
    decision.send.assign(missing.begin(), missing.end());
    Contenders heirs = contenders_among(decoded, claims);
    std::erase_if(heirs, [&](const auto& one) { return !decision.synced.contains(one.member); });
    if (!decision.heir && !heirs.empty()) decision.heir = choose_winner(heirs);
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
