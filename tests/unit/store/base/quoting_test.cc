// SPDX-License-Identifier: Apache-2.0
#include "store/base/quoting.h"

#include <cstdio>
#include <string>

#include <gtest/gtest.h>

#include "store/base/files.h"
#include "store/base/json_bytes.h"
#include "tests/support/prng.h"
#include "tests/support/temp_directory.h"

namespace cfsgate {
namespace {

/// Any bytes except NUL. Half of them are special to a shell.
std::string random_name(test::Prng& random) {
    constexpr std::string_view kSpecial = "'\"\\$` *!#;x1f";
    std::string name(random.below(12), ' ');
    const bool plain = random.one_in(3);
    for (char& byte : name) {
        byte = plain || random.one_in(2) ? random.pick(kSpecial)
                                         : static_cast<char>(1 + random.below(255));
    }
    return name;
}

TEST(ShellQuoteTest, Examples) {
    EXPECT_EQ(shell_quote(""), "''");
    EXPECT_EQ(shell_quote("Tom's files"), R"('Tom'\''s files')");
    EXPECT_EQ(shell_quote("a'\n\\"), R"($'a\x27\x0a\\')");
}

TEST(ShellQuoteTest, BashReadsBackEveryName) {
    test::Prng random(1);
    std::string script = "printf '%s\\0'";
    std::string expected;
    for (int i = 0; i < 2000; ++i) {
        const std::string name = random_name(random);
        const std::string word = shell_quote(name);
        ASSERT_EQ(printable(word), word);
        script += " " + word;
        expected += name + '\0';
    }
    const test::TempDirectory directory;
    const std::string output = directory.file("output");
    // NOLINTNEXTLINE(bugprone-command-processor): the shell is the reference
    std::FILE* const shell = ::popen(("bash >" + shell_quote(output)).c_str(), "w");
    ASSERT_NE(shell, nullptr);
    EXPECT_GE(std::fputs(script.c_str(), shell), 0);
    ASSERT_EQ(::pclose(shell), 0);
    EXPECT_EQ(read_small_file(output), expected);
}

TEST(ByteStringsTest, EveryNameSurvivesSerialization) {
    test::Prng random(2);
    for (int i = 0; i < 500; ++i) {
        const nlohmann::json original = {
            {"path", random_name(random)},
            {"paths", nlohmann::json::array({random_name(random), 1})}};
        nlohmann::json sent = original;
        encode_byte_strings(sent);
        nlohmann::json received = nlohmann::json::parse(sent.dump());
        decode_byte_strings(received);
        ASSERT_TRUE(received == original) << sent.dump();
    }
}

TEST(ByteStringsTest, OnlyInvalidUtf8IsEncoded) {
    nlohmann::json names = {"gr\u00fcn\n", "\xff"};
    encode_byte_strings(names);
    EXPECT_EQ(names.dump(), "[\"gr\u00fcn\\n\",{\"base64\":\"/w==\"}]");
}

}  // namespace
}  // namespace cfsgate
