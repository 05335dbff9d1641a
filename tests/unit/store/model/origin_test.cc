// SPDX-License-Identifier: Apache-2.0
#include "store/model/origin.h"

#include <gtest/gtest.h>

namespace cfsgate::store {
namespace {

const ChangeNote kFull{{.door = Door::Nfs,
                        .uid = 1000,
                        .program = "a \"b\"",
                        .login = "kim",
                        .user = "kim@pve",
                        .host = "192.0.2.7"},
                       std::string("a\0reply", 7)};

TEST(ChangeNoteTest, ComesBack) {
    for (const ChangeNote& note : {ChangeNote{}, kFull}) {
        const auto read = decode_change_note(encode_change_note(note));
        ASSERT_TRUE(read);
        EXPECT_EQ(read->origin, note.origin);
        EXPECT_EQ(read->reply, note.reply);
    }
}

TEST(ChangeNoteTest, AMarkOfFormat1PrecedesTheReply) {
    using std::literals::operator""s;
    const std::string stored = "\x80\2\7\0\0\0\0\0\0\0\x09\0\0\0\0\0\0\0\5\0\0\0\2\0\0\0qmreply"s;
    const ChangeNote marked{{.mark = {OperationMark::Extent::Operation, 7, 9, 5, "qm"}}, "reply"};
    EXPECT_EQ(encode_change_note(marked), encode_change_note({{}, stored}));
    const auto read = decode_change_note(encode_change_note({{}, stored}));
    ASSERT_TRUE(read);
    EXPECT_EQ(read->origin, marked.origin);
    EXPECT_EQ(read->reply, "reply");
    EXPECT_FALSE(decode_change_note(encode_change_note({{}, stored.substr(0, 12)})));
}

TEST(ChangeNoteTest, AnEarlierVersionsNoteIsAReply) {
    const std::string reply("\1what NFS answered", 18);
    const auto read = decode_change_note(reply);
    ASSERT_TRUE(read);
    EXPECT_EQ(read->origin, Origin{});
    EXPECT_EQ(read->reply, reply);
}

TEST(ChangeNoteTest, WhatIsCutShortOrTooLongIsRefused) {
    const std::string whole = encode_change_note(kFull);
    for (std::size_t size = 1; size < whole.size(); ++size) {
        EXPECT_FALSE(decode_change_note(whole.substr(0, size))) << size;
    }
    EXPECT_FALSE(decode_change_note(whole + "x"));
}

}  // namespace
}  // namespace cfsgate::store
