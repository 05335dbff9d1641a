// SPDX-License-Identifier: Apache-2.0
#include "gateway/p9/message.h"

#include <algorithm>
#include <utility>

namespace cfsgate::gateway::p9 {
namespace {

/// A buffer of this size is kept for the next message.
constexpr std::size_t kKeptMessageBytes = 4096;

Message parse_whole(std::string_view whole) {
    ByteReader in(whole);
    in.take<std::uint32_t>();
    Message message;
    message.type = static_cast<MessageType>(in.take<std::uint8_t>());
    message.tag = in.take<std::uint16_t>();
    message.body = in.take_rest();
    return message;
}

}  // namespace

Result<std::optional<Message>> MessageReader::next(std::string_view& input,
                                                   std::uint32_t size_max) {
    if (std::exchange(delivered_, false)) {
        held_.clear();
        // By exchange: an assignment may keep the memory.
        if (held_.capacity() > kKeptMessageBytes) std::string().swap(held_);
    }
    const auto take_up_to = [&](std::size_t size) {
        const std::size_t count = std::min(input.size(), size - held_.size());
        held_.append(input.substr(0, count));
        input.remove_prefix(count);
        return held_.size() == size;
    };
    const bool begins_here = held_.empty() && input.size() >= kHeaderBytes;
    if (!begins_here && held_.size() < kHeaderBytes && !take_up_to(kHeaderBytes)) {
        return std::optional<Message>();
    }
    const std::uint32_t size = ByteReader(begins_here ? input : held_).take<std::uint32_t>();
    if (size < kHeaderBytes || size > size_max) {
        return fail(Errno::BadMessage, "invalid message size: " + std::to_string(size) + " bytes");
    }
    if (begins_here && input.size() >= size) {
        const std::string_view whole = input.substr(0, size);
        input.remove_prefix(size);
        return parse_whole(whole);
    }
    if (!take_up_to(size)) return std::optional<Message>();
    delivered_ = true;
    return parse_whole(held_);
}

Reply refusal(int error) { return {{}, {}, error}; }
Reply refusal(const Error& error) { return refusal(to_file_error(error.code)); }

void append_reply(ByteQueue& out, MessageType request, std::uint16_t tag, Reply reply) {
    ByteWriter head;
    auto type = static_cast<std::uint8_t>(static_cast<std::uint8_t>(request) + 1);
    if (reply.error != 0) {
        type = static_cast<std::uint8_t>(MessageType::Rlerror);
        ByteWriter code;
        code.put(static_cast<std::uint32_t>(reply.error));
        reply = {code.take(), {}, 0};
    }
    head.put(static_cast<std::uint32_t>(kHeaderBytes + reply.body.size() + reply.data.size()));
    head.put(type);
    head.put(tag);
    out.append(head.take());
    if (!reply.body.empty()) out.append(std::move(reply.body));
    if (!reply.data.empty()) out.append(std::move(reply.data));
}

std::string_view take_text(ByteReader& in) { return in.take_bytes(in.take<std::uint16_t>()); }

void put_text(ByteWriter& out, std::string_view text) {
    out.put(static_cast<std::uint16_t>(text.size()));
    out.put_bytes(text);
}

QidType qid_type(FileKind kind) {
    switch (kind) {
        case FileKind::Directory: return kQidDirectory;
        case FileKind::Symlink: return kQidSymlink;
        case FileKind::File: return kQidFile;
    }
    return kQidFile;
}

void put_qid(ByteWriter& out, const Attributes& attributes) {
    const bool is_virtual = to_virtual(attributes.id).has_value();
    out.put(static_cast<std::uint8_t>(qid_type(attributes.kind)));
    out.put(is_virtual ? 0U : static_cast<std::uint32_t>(attributes.version.value()));
    out.put(attributes.id.value());
}

}  // namespace cfsgate::gateway::p9
