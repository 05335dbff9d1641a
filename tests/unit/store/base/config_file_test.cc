// SPDX-License-Identifier: Apache-2.0
#include "store/base/config_file.h"

#include <filesystem>
#include <fstream>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "store/base/files.h"
#include "tests/support/prng.h"
#include "tests/support/temp_directory.h"

namespace cfsgate {
namespace {

/// "KEY=VALUE" for the last entry, or the error.
std::string last_entry(const std::string& text) {
    const auto entries = parse_config(text, "f");
    if (!entries) return entries.error().detail;
    return entries->empty() ? "" : entries->back().key + "=" + entries->back().value;
}

TEST(ConfigFileTest, OrdinarySpellingsGiveTheSameValue) {
    for (const char* text : {"state=/s", " state\t=  /s \n\n", "state = \"/s\"",
                             "state = '/s' # Tom's", "state = /s#x", "state = /s # a \"b",
                             "\xef\xbb\xbf# x\r\nstate = /s\r\n", "state =\xc2\xa0/s"}) {
        EXPECT_EQ(last_entry(text), "state=/s") << text;
    }
    EXPECT_EQ(last_entry("[ backup ] # x\nkeep = 3"), "backup.keep=3");
    EXPECT_EQ(last_entry("state = \"/a #b\""), "state=/a #b");
}

TEST(ConfigFileTest, CommentsInACommandFollowShellRules) {
    for (const std::string command :
         {"curl -T- https://h/a#b", "tag '# 1' \"a #b\"", "cat >${F#x} \\ #", "'/a b' \"c\""}) {
        EXPECT_EQ(last_entry("[backup]\ncommand = " + command + " # it's a comment"),
                  "backup.command=" + command);
    }
    EXPECT_EQ(last_entry("backup.command = \"ssh h 'cat >f'\" # x"),
              "backup.command=ssh h 'cat >f'");
}

TEST(ConfigFileTest, QuotesAroundAProgramAreKept) {
    const test::TempDirectory directory;
    const std::string program = directory.file("my program");
    ASSERT_TRUE(write_file_atomically(program, "", 0700, Flush::No));
    EXPECT_EQ(last_entry("backup.command = '" + program + "'"), "backup.command='" + program + "'");
}

TEST(ConfigFileTest, ErrorsNameTheLineAndTheKey) {
    for (const char* value : {"\"/s", "'/s' x", "/s\"", "/s ; x", "~/s", "$S", "\u201c/s\u201d"}) {
        EXPECT_THAT(last_entry(std::string("\nstate = ") + value),
                    testing::StartsWith("f:2: state: "));
    }
    for (const char* text : {"state /s", "[backup", "\xff\xfe#", "# x\rstate = /s\r", "a # = b"}) {
        EXPECT_THAT(last_entry(text), testing::StartsWith("f:1: "));
    }
}

TEST(ConfigFileTest, AStoreCreatedUnderAQuotedNameStaysSelected) {
    namespace fs = std::filesystem;
    const test::TempDirectory directory;
    const std::string store = directory.file("\"/s\"");
    fs::create_directories(store + "/journal");
    const fs::path previous = fs::current_path();
    fs::current_path(directory.file(""));
    const auto entries = parse_config("state = \"/s\"", "f");
    fs::current_path(previous);
    ASSERT_TRUE(entries);
    EXPECT_EQ(entries->at(0).value, store);
    EXPECT_THAT(entries->at(0).warning, testing::HasSubstr(store));
}

TEST(ConfigFileTest, QuotedValuesAreReadBack) {
    test::Prng random(1);
    constexpr std::string_view kBytes = "a/ #='[]\\\t";
    for (int i = 0; i < 2000; ++i) {
        std::string value(random.below(8), ' ');
        for (char& byte : value) byte = random.pick(kBytes);
        ASSERT_EQ(last_entry("mount = " + quote_config_value(value)), "mount=" + value);
    }
}

TEST(ConfigFileTest, OnlyAMissingOptionalFileIsEmpty) {
    const test::TempDirectory directory;
    EXPECT_TRUE(read_config_file(directory.file("missing"), false));
    EXPECT_FALSE(read_config_file(directory.file("missing"), true));
    EXPECT_EQ(read_config_file(directory.file(""), false).error().code, Errno::IsDirectory);
    EXPECT_EQ(read_config_file("/dev/zero", false).error().code, Errno::FileTooBig);
}

TEST(ConfigFileTest, DefaultsApplyOnlyToKeysThatAreNotSet) {
    const test::TempDirectory directory;
    const std::string file = directory.file("conf");
    std::ofstream(file + ".defaults") << "port = 1\nlisten = a\nlisten = b\n";
    std::ofstream(file) << "listen = c\nlisten = d\n";
    const auto entries = read_config_with_defaults(file, true);
    ASSERT_TRUE(entries);
    std::string merged;
    for (const ConfigEntry& entry : *entries) merged += entry.key + "=" + entry.value + " ";
    EXPECT_EQ(merged, "port=1 listen=c listen=d ");
    EXPECT_EQ(entries->front().location, file + ".defaults:1");
}

TEST(ConfigFileTest, Booleans) {
    for (const char* text : {"yes", "On", "TRUE", "1"}) EXPECT_EQ(parse_boolean(text), true);
    for (const char* text : {"No", "off", "false", "0"}) EXPECT_EQ(parse_boolean(text), false);
    for (const char* text : {"", "2", "maybe"}) EXPECT_FALSE(parse_boolean(text).has_value());
}

}  // namespace
}  // namespace cfsgate
