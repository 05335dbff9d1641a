// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/output.h"

#include <gtest/gtest.h>

#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

TEST(Printable, WhatATerminalWouldObeyIsShown) {
    EXPECT_EQ(printable("100.conf"), "100.conf");
    EXPECT_EQ(printable("gr\u00fc\u00dfe \u65e5\u672c \U0001f600 a\\b"),
              "gr\u00fc\u00dfe \u65e5\u672c \U0001f600 a\\b");
    EXPECT_EQ(printable("\x1b[2J\r\n\t\x7f"), "\\x1b[2J\\x0d\\x0a\\x09\\x7f");
    EXPECT_EQ(printable("\u009b2J"), "\\xc2\\x9b2J") << "CSI of ISO 8859, in UTF-8";
    EXPECT_EQ(printable("\x9b"
                        "2J"),
              "\\x9b2J")
        << "and as it is";
    EXPECT_EQ(printable("a\u202e"
                        "fnoc.001"),
              "a\\xe2\\x80\\xae"
              "fnoc.001");
    EXPECT_EQ(printable(std::string("a\0b", 3)), "a\\x00b");
}

TEST(Printable, WhatIsNoUtf8) {
    EXPECT_EQ(printable("\xc0\xaf"), "\\xc0\\xaf") << "longer than it need be";
    EXPECT_EQ(printable("\xed\xa0\x80"), "\\xed\\xa0\\x80") << "half of a pair";
    EXPECT_EQ(printable("\xf4\x90\x80\x80"), "\\xf4\\x90\\x80\\x80") << "beyond the last one";
    EXPECT_EQ(printable("x\xe6\x97"), "x\\xe6\\x97") << "cut short";
    EXPECT_EQ(printable("\xff\xc3"), "\\xff\\xc3");
}

TEST(Printable, ColumnsAreAsWideAsWhatIsShown) {
    EXPECT_EQ(table_lines({{"\x1b", "1"}, {"abcdef", "2"}}),
              (std::vector<std::string>{"\\x1b    1", "abcdef  2"}));
}

TEST(PrintJson, IsExactAndHarmless) {
    testing::internal::CaptureStdout();
    const nlohmann::json names{"\x1b[2J", "\u009b\x7f", "\u202e", "\u00fc"};
    print_json(names);
    const std::string text = testing::internal::GetCapturedStdout();
    EXPECT_EQ(text,
              "[\n  \"\\u001b[2J\",\n  \"\\u009b\\u007f\",\n  \"\\u202e\",\n  \"\u00fc\"\n]\n");
    EXPECT_EQ(nlohmann::json::parse(text), names);
}

}  // namespace
}  // namespace cfsgate::clients
