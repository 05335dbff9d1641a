// SPDX-License-Identifier: Apache-2.0
#include "gateway/nfs/reply_cache.h"

#include <algorithm>

#include "gateway/net/socket_address.h"
#include "store/base/bytes.h"

namespace cfsgate::gateway::nfs {
namespace {

constexpr std::uint8_t kNfsReplyNote = 1;

std::string take_sized(ByteReader& in) {
    return std::string(in.take_bytes(in.take<std::uint32_t>()));
}

}  // namespace

std::string address_in(const RequestKey& key) {
    ByteReader in(key);
    const std::string bytes = take_sized(in).substr(0, 16);
    std::array<std::uint8_t, 16> address{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};  // IPv4-mapped
    std::ranges::copy_backward(bytes, address.end());
    return IpAddress::v6(address).to_string();
}

std::uint32_t procedure_in(const RequestKey& key) {
    // Only the size and the checksum of the arguments follow it.
    const std::size_t at = key.size() - std::min(key.size(), 3 * sizeof(std::uint32_t));
    return ByteReader(std::string_view(key).substr(at)).take<std::uint32_t>();
}

ReplyCache::Begun ReplyCache::begin(const RequestKey& key, Time now) {
    drop_old(now);
    const auto [entry, is_new] = entries_.try_emplace(key);
    if (is_new) return {Found::New, nullptr};
    if (!entry->second.done) return {Found::InProgress, nullptr};
    return {Found::Done, &entry->second.reply, entry->second.unconfirmed};
}

void ReplyCache::forget(const RequestKey& key) {
    const auto entry = entries_.find(key);
    if (entry != entries_.end() && !entry->second.done) entries_.erase(entry);
}

void ReplyCache::finish(const RequestKey& key, std::string reply, Time now,
                        std::optional<EarlierChange> unconfirmed) {
    Entry& entry = entries_[key];
    entry.done = true;
    entry.reply = std::move(reply);
    entry.unconfirmed = unconfirmed;
    entry.serial = ++serials_;
    done_.push_back({key, entry.serial, now});
    drop_old(now);
}

void ReplyCache::drop_old(Time now) {
    while (!done_.empty() &&
           (done_.size() > limits_.replies || now - done_.front().when > limits_.age)) {
        const auto entry = entries_.find(done_.front().key);
        // It may have been answered once more since.
        if (entry != entries_.end() && entry->second.serial == done_.front().serial) {
            entries_.erase(entry);
        }
        done_.pop_front();
    }
}

std::string encode_reply_note(const ReplyNote& note) {
    ByteWriter out;
    out.put(kNfsReplyNote);
    out.put_sized(note.key);
    out.put_sized(note.reply);
    out.put_sized(note.verifier);
    out.put(note.file.value());
    return out.take();
}

Result<ReplyNote> decode_reply_note(std::string_view bytes) {
    ByteReader in(bytes);
    if (in.take<std::uint8_t>() != kNfsReplyNote) {
        return fail(Errno::BadMessage, "reply note: unknown kind");
    }
    ReplyNote note;
    note.key = take_sized(in);
    note.reply = take_sized(in);
    note.verifier = take_sized(in);
    note.file = FileId(in.take<std::uint64_t>());
    CFSGATE_TRY(in.finish("reply note"));
    return note;
}

}  // namespace cfsgate::gateway::nfs
