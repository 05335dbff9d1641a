// SPDX-License-Identifier: Apache-2.0
#include "replication/values/log_ring.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <tuple>
#include <utility>

#include "replication/values/text.h"
#include "store/base/bytes.h"
#include "store/base/fnv1a.h"

namespace cfsgate::replication {
namespace {

// The strings begin 4 bytes before the end of what counts as the header: the original's compiler has
// padded its structure. So each entry ends with 4 bytes without meaning.
constexpr std::size_t kHeaderBytes = 48;
constexpr std::size_t kPaddingBytes = 4;
constexpr std::size_t kStringBytesMax = 255;  // with the NUL

// The ring: u32 size | u32 offset of the newest entry, 0 for none | entries, each at a multiple of 8.
constexpr std::size_t kNewestAt = 4;
constexpr std::uint32_t kFirstEntry = 8;
constexpr std::size_t kPreviousAt = 0;
constexpr std::size_t kNextAt = 4;
/// A merge stops here, so that the next entry never overwrites the oldest one at once.
constexpr std::size_t kMergeBytesMax = kLogRingBytes - kFirstEntry - kLogEntryBytesMax;

std::size_t entry_bytes(const LogEntry& entry) {
    return kHeaderBytes + entry.node.size() + entry.user.size() + entry.tag.size() +
           entry.message.size() + 4;
}

std::uint32_t aligned(std::size_t bytes) { return static_cast<std::uint32_t>((bytes + 7) / 8 * 8); }

auto order_of(const LogEntry& entry) {
    return std::tuple(entry.time, entry.node_digest, entry.uid);
}

/// Digests cover the text with its NUL, but at most 255 bytes.
std::uint64_t digest_of(const std::string& text) {
    return fnv1a({text.c_str(), std::min(text.size() + 1, kStringBytesMax)});
}

void cut(std::string& text) {
    text.resize(std::min({text.size(), text.find('\0'), kStringBytesMax - 1}));
}

}  // namespace

LogEntry make_log_entry(LogEntry entry) {
    for (std::string* text : {&entry.node, &entry.user, &entry.tag}) {
        text->resize(std::min(text->size(), text->find('\0')));
    }
    entry.node_digest = digest_of(entry.node);
    entry.user_digest = digest_of(entry.user);
    for (std::string* text : {&entry.node, &entry.user, &entry.tag}) cut(*text);
    const std::size_t strings = entry.node.size() + entry.user.size() + entry.tag.size() + 3;
    const std::size_t room = kLogEntryBytesMax - (kHeaderBytes - kPaddingBytes) - strings;
    // The padding counts too.
    entry.message = to_log_text(entry.message, room, room - kPaddingBytes - 1);
    return entry;
}

std::string encode_log_entry(const LogEntry& entry) {
    ByteWriter out;
    out.put(std::uint32_t{0});  // previous and next are the ring's
    out.put(std::uint32_t{0});
    out.put(entry.uid);
    out.put(entry.time);
    out.put(entry.node_digest);
    out.put(entry.user_digest);
    out.put(entry.pid);
    out.put(entry.priority);
    for (const std::string* text : {&entry.node, &entry.user, &entry.tag}) {
        out.put(static_cast<std::uint8_t>(text->size() + 1));
    }
    out.put(static_cast<std::uint32_t>(entry.message.size() + 1));
    for (const std::string* text : {&entry.node, &entry.user, &entry.tag, &entry.message}) {
        out.put_c_string(*text);
    }
    out.put(std::uint32_t{0});
    return out.take();
}

Result<LogEntry> decode_log_entry(std::string_view bytes) {
    // A longer one would leave no room for others in the ring.
    if (bytes.size() > kLogEntryBytesMax) return fail(Errno::BadMessage, "log entry: too long");
    ByteReader in(bytes);
    LogEntry entry;
    in.take<std::uint32_t>();
    in.take<std::uint32_t>();
    entry.uid = in.take<std::uint32_t>();
    entry.time = in.take<std::uint32_t>();
    entry.node_digest = in.take<std::uint64_t>();
    entry.user_digest = in.take<std::uint64_t>();
    entry.pid = in.take<std::uint32_t>();
    entry.priority = in.take<std::uint8_t>();
    const std::size_t node = in.take<std::uint8_t>();
    const std::size_t user = in.take<std::uint8_t>();
    const std::size_t tag = in.take<std::uint8_t>();
    const std::size_t message = in.take<std::uint32_t>();
    if (node == 0 || user == 0 || tag == 0 || message == 0) {
        return fail(Errno::BadMessage, "log entry: unterminated string");
    }
    entry.node = in.take_c_string(node);
    entry.user = in.take_c_string(user);
    entry.tag = in.take_c_string(tag);
    entry.message = in.take_c_string(message);
    in.take_bytes(kPaddingBytes);
    CFSGATE_TRY(in.finish("log entry"));
    return entry;
}

LogRing::LogRing() : bytes_(kLogRingBytes, '\0') { set_field(0, kLogRingBytes); }

Result<LogRing> LogRing::read(std::string_view bytes) {
    LogRing ring;
    if (bytes.size() != kLogRingBytes) return fail(Errno::BadMessage, "log ring: unexpected size");
    ring.bytes_ = bytes;
    const std::uint32_t newest = ring.field(kNewestAt);
    if (ring.field(0) != kLogRingBytes || newest + kHeaderBytes > kLogRingBytes ||
        (newest != 0 && newest < kFirstEntry)) {
        return fail(Errno::BadMessage, "log ring: the newest entry is out of bounds");
    }
    return ring;
}

std::uint32_t LogRing::field(std::size_t at) const {
    return ByteReader(std::string_view(bytes_).substr(at, 4)).take<std::uint32_t>();
}

void LogRing::set_field(std::size_t at, std::uint32_t value) {
    ByteWriter out;
    out.put(value);
    bytes_.replace(at, 4, out.bytes());
}

void LogRing::append(const LogEntry& entry) {
    const std::uint32_t newest = field(kNewestAt);
    const std::string bytes = encode_log_entry(entry);
    const std::uint32_t taken = aligned(bytes.size());
    std::uint32_t at = newest == 0 ? kFirstEntry : field(newest + kNextAt);
    if (at + taken >= kLogRingBytes) at = kFirstEntry;
    bytes_.replace(at, bytes.size(), bytes);
    set_field(at + kPreviousAt, newest);
    set_field(at + kNextAt, at + taken);
    set_field(kNewestAt, at);
}

/// Goes from each entry to the one before it. What the newest entries have overwritten ends the walk:
/// it begins right behind the newest one, and an entry can be that long.
std::vector<LogEntry> LogRing::entries() const {
    std::vector<LogEntry> found;
    const std::uint32_t newest = field(kNewestAt);
    bool wrapped = false;
    for (std::uint32_t at = newest; at != 0;) {
        if (at < kFirstEntry || at + kHeaderBytes > kLogRingBytes) break;
        if (at > newest && at <= newest + kLogEntryBytesMax) break;
        const std::string_view rest = std::string_view(bytes_).substr(at);
        ByteReader lengths(rest.substr(37, 7));
        std::size_t size = kHeaderBytes;
        for (int i = 0; i < 3; ++i) size += lengths.take<std::uint8_t>();
        size += lengths.take<std::uint32_t>();
        if (size > rest.size()) break;
        // The original can cut off the end of a long message's text, and keeps such an entry in its own ring.
        auto entry = decode_log_entry(rest.substr(0, size));
        if (entry) found.push_back(std::move(*entry));
        const std::uint32_t previous = field(at + kPreviousAt);
        if (previous >= at) {
            if (previous <= newest || std::exchange(wrapped, true)) break;
        }
        at = previous;
    }
    return found;
}

LogRing sorted_ring(std::vector<LogEntry> entries) {
    std::sort(entries.begin(), entries.end(),
              [](const LogEntry& a, const LogEntry& b) { return order_of(a) < order_of(b); });
    const auto same = [](const LogEntry& a, const LogEntry& b) {
        return order_of(a) == order_of(b);
    };
    entries.erase(std::unique(entries.begin(), entries.end(), same), entries.end());
    LogRing ring;
    for (const LogEntry& entry : entries) ring.append(entry);
    return ring;
}

LogRing merge_rings(const std::vector<const LogRing*>& rings) {
    std::vector<std::vector<LogEntry>> left;  // each with its newest entry at the end
    for (const LogRing* ring : rings) {
        left.push_back(ring->entries());
        std::reverse(left.back().begin(), left.back().end());
    }
    std::set<std::tuple<std::uint32_t, std::uint64_t, std::uint32_t>> known;
    std::vector<LogEntry> taken;
    for (std::size_t bytes = 0; bytes < kMergeBytesMax;) {
        std::vector<LogEntry>* newest = nullptr;
        for (auto& entries : left) {
            if (entries.empty() || entries.back().time == 0) continue;
            if (newest == nullptr || entries.back().time > newest->back().time) newest = &entries;
        }
        if (newest == nullptr) break;
        if (known.insert(order_of(newest->back())).second) {
            bytes += aligned(entry_bytes(newest->back()));
            taken.push_back(std::move(newest->back()));
        }
        newest->pop_back();
    }
    return sorted_ring(std::move(taken));
}

}  // namespace cfsgate::replication
