// SPDX-License-Identifier: Apache-2.0
//
// Note: u8 2 | u8 door | u32 uid | program | login | user | host | reply. Each text is a u32 length and
// that many bytes. Any other first byte: all of the note is a reply.
//
// Earlier releases reject further fields, but skip a reply that they do not know. The mark is therefore
// a prefix of that field: u8 0x80 | u8 extent | u64 process | u64 operation | u32 began | task.
#include "store/model/origin.h"

#include "store/base/bytes.h"
#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::store {
namespace {

constexpr std::uint8_t kNoteWithOrigin = 2;
constexpr std::uint8_t kMarkFormat1 = 0x80;

std::string take_note_text(ByteReader& in) {
    return std::string(in.take_bytes(in.take<std::uint32_t>()));
}

std::string encode_mark(const OperationMark& mark) {
    if (!mark.is_known()) return {};
    ByteWriter out;
    out.put(kMarkFormat1);
    out.put(static_cast<std::uint8_t>(mark.extent));
    out.put(mark.process);
    out.put(mark.operation);
    out.put(mark.began);
    out.put_sized(mark.task);
    return out.take();
}

/// Moves the mark, if there is one, from the reply to the origin.
Status extract_mark(ChangeNote& note) {
    ByteReader in(note.reply);
    if (in.take<std::uint8_t>() != kMarkFormat1) return {};
    OperationMark& mark = note.origin.mark;
    const auto extent = in.take<std::uint8_t>();
    mark.process = in.take<std::uint64_t>();
    mark.operation = in.take<std::uint64_t>();
    mark.began = in.take<std::uint32_t>();
    mark.task = take_note_text(in);
    if (in.failed() || extent == 0 ||
        extent > static_cast<std::uint8_t>(OperationMark::Extent::Operation)) {
        return fail(Errno::BadMessage, "change annotation: invalid operation mark");
    }
    mark.extent = static_cast<OperationMark::Extent>(extent);
    note.reply = std::string(in.take_rest());
    return {};
}

}  // namespace

std::string_view to_string(Door door) {
    switch (door) {
        case Door::Unknown: return "";
        case Door::Mount: return "mount";
        case Door::Nfs: return "nfs";
        case Door::Command: return "command";
        case Door::P9: return "9p";
    }
    return "";
}

std::optional<TaskId> parse_task_id(std::string_view text, std::string_view prefix) {
    enum : std::uint8_t { kTime = 4, kType, kSubject, kUser, kRest };
    if (!text.starts_with(prefix) || !text.substr(prefix.size()).starts_with("UPID:")) return {};
    const auto fields = split_fields(text.substr(prefix.size()), ':');
    if (fields.size() <= kRest) return {};
    return TaskId{std::string(fields.front().begin(), fields[kRest].begin()),
                  parse_number<std::uint32_t>(fields[kTime], 16).value_or(0),
                  std::string(fields[kType]), std::string(fields[kSubject]),
                  std::string(fields[kUser])};
}

std::string encode_change_note(const ChangeNote& note) {
    ByteWriter out;
    out.put(kNoteWithOrigin);
    out.put(static_cast<std::uint8_t>(note.origin.door));
    out.put(note.origin.uid);
    out.put_sized(note.origin.program);
    out.put_sized(note.origin.login);
    out.put_sized(note.origin.user);
    out.put_sized(note.origin.host);
    out.put_sized(encode_mark(note.origin.mark) + note.reply);
    return out.take();
}

Result<ChangeNote> decode_change_note(std::string_view bytes) {
    ByteReader in(bytes);
    if (in.take<std::uint8_t>() != kNoteWithOrigin) return ChangeNote{{}, std::string(bytes)};
    ChangeNote note;
    note.origin.door = static_cast<Door>(in.take<std::uint8_t>());
    note.origin.uid = in.take<std::uint32_t>();
    note.origin.program = take_note_text(in);
    note.origin.login = take_note_text(in);
    note.origin.user = take_note_text(in);
    note.origin.host = take_note_text(in);
    note.reply = take_note_text(in);
    CFSGATE_TRY(in.finish("change annotation"));
    CFSGATE_TRY(extract_mark(note));
    return note;
}

}  // namespace cfsgate::store
