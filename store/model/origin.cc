// SPDX-License-Identifier: Apache-2.0
//
// Note: u8 2 | u8 door | u32 uid | program | login | user | host | reply. Each text is a u32 length and
// that many bytes. Any other first byte: all of the note is a reply.
#include "store/model/origin.h"

#include "store/base/bytes.h"

namespace cfsgate::store {
namespace {

constexpr std::uint8_t kNoteWithOrigin = 2;

std::string take_note_text(ByteReader& in) {
    return std::string(in.take_bytes(in.take<std::uint32_t>()));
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

std::string encode_change_note(const ChangeNote& note) {
    ByteWriter out;
    out.put(kNoteWithOrigin);
    out.put(static_cast<std::uint8_t>(note.origin.door));
    out.put(note.origin.uid);
    out.put_sized(note.origin.program);
    out.put_sized(note.origin.login);
    out.put_sized(note.origin.user);
    out.put_sized(note.origin.host);
    out.put_sized(note.reply);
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
    return note;
}

}  // namespace cfsgate::store
