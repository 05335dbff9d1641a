// SPDX-License-Identifier: Apache-2.0
#include "replication/values/text.h"

#include <gtest/gtest.h>

#include "store/base/fnv1a.h"
#include "tests/support/vectors.h"

namespace cfsgate::replication {
namespace {

TEST(ValueTextTest, JsonStringsOfTheOriginal) {
    const auto vectors = test::load_vectors("json-strings.json");
    ASSERT_FALSE(vectors["strings"].empty());
    for (const auto& one : vectors["strings"]) {
        const std::string input = test::from_hex(one["input_hex"].get<std::string>());
        EXPECT_EQ(test::to_hex(to_json_string(input)), one["json_hex"].get<std::string>());
    }
}

TEST(ValueTextTest, LogTextsOfTheOriginal) {
    const auto vectors = test::load_vectors("hash-and-text.json");
    ASSERT_FALSE(vectors["text_conversion"].empty());
    for (const auto& one : vectors["text_conversion"]) {
        const std::string input = test::from_hex(one["input_hex"].get<std::string>());
        EXPECT_EQ(test::to_hex(to_log_text(input, 4096)), one["quoted_hex"].get<std::string>());
    }
    for (const auto& one : vectors["fnv1a64"]) {
        const std::string text = one["string"].get<std::string>() + '\0';
        const auto digest =
            std::stoull(one["digest_over_string_plus_NUL"].get<std::string>(), nullptr, 16);
        EXPECT_EQ(fnv1a(text), digest);
    }
}

TEST(ValueTextTest, AStoredMessageIsValidJsonWithTheAuthorsBackslashes) {
    const auto shown = [](const std::string& message) {
        return nlohmann::json::parse(log_text_to_json(to_log_text(message, 4096)))
            .get<std::string>();
    };
    for (const char* message : {"plain", "say \"yes\"", "C:\\new\\table", "ends with \\", "\\\"",
                                "\\\\\"", "ä and €", ""}) {
        EXPECT_EQ(shown(message), message);
    }
    std::string all;
    for (int c = 1; c < 256; ++c) all.push_back(static_cast<char>(c));
    EXPECT_TRUE(nlohmann::json::accept(log_text_to_json(all)));
    EXPECT_TRUE(nlohmann::json::accept(to_json_string(all)));
}

}  // namespace
}  // namespace cfsgate::replication
