// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/corosync_lint.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/formats/program_messages.h"
#include "tests/support/prng.h"
#include "tests/support/vectors.h"

namespace cfsgate::clients {
namespace {

std::string lint_sample(const std::string& from = "", const std::string& to = "") {
    std::string text =
        test::read_file(test::data_path("vectors/corosync-conf/after-qdevice-setup.conf"));
    return text.replace(text.find(from), from.size(), to);
}

TEST(CorosyncLint, AcceptsValidSettings) {
    for (const auto& [from, to] : std::vector<std::pair<std::string, std::string>>{
             {"", "# a comment: {with} \xC3\xA4nything\n"},
             {"secauth: on", "secauth:\toff\r\n  ip_dscp: cs6\n  knet_compression_level: -1"},
             {"  provider", "  expected_votes_tracking: 1\n  provider"},
             {"linknumber: 0", "linknumber: 0\n    knet_link_priority: 5"},
             {"model: net", "model: net\n heuristics {\n mode: on\n exec_a: /bin/true\n }"},
             {"debug: off", "debug: off\n logger_subsys {\n subsys: QUORUM\n debug: on\n }"},
             {"", "system {\n  allow_knet_handle_fallback: yes\n}\n"}}) {
        for (const Misreading& found : find_misreadings(lint_sample(from, to))) {
            ADD_FAILURE() << to << ": " << found.text;
        }
    }
}

TEST(CorosyncLint, ReportsEachKindOfMisreading) {
    using Kind = Misreading::Kind;
    struct Case {
        std::string from;
        std::string to;
        Kind kind;
        std::string text;
    };
    for (const Case& one : std::vector<Case>{
             {"secauth: on", "secauth: yes", Kind::Value, "would disable encryption"},
             {"secauth: on", "secauth: On", Kind::Value, "would disable encryption"},
             {"secauth: on", "secauth: \"on\"", Kind::Value, "would disable encryption"},
             {"secauth: on", "secauth: on # keep", Kind::Value, "comment as part of the value"},
             {"secauth: on", "secauth:", Kind::Value, "has no value"},
             {"secauth: on", "secauth:\xC2\xA0on", Kind::Value, "non-ASCII"},
             {"secauth: on", "secauth: on\n  secauth: off", Kind::Value, "set twice"},
             {"secauth: on", "block_unlisted_ips: off", Kind::Value, "invalid value 'off'"},
             {"secauth: on", "token: 10s", Kind::Value, "invalid value '10s' for 'token'"},
             {"nodeid: 2", "nodeid: 02", Kind::Value, "invalid value '02'"},
             {"name: node2", "name: 'node2'", Kind::Value, "quotes and semicolons"},
             {"name: node2", "name: node 2", Kind::Value, "not a single word"},
             {"name: node2", "name: node1", Kind::Value, "two nodes are named"},
             {"tls: on", "tls: require", Kind::Value, "invalid value 'require'"},
             {"", "\xEF\xBB\xBF", Kind::Value, "byte order mark"},
             {"", "# config_version: 1\n", Kind::Value, "even in a comment"},
             {"", "# config_version: 0\n", Kind::Value, "even in a comment"},
             {"secauth: on", "interface {\n linknumber: 0\n }", Kind::Value, "second interface"},
             {"secauth: on", "interface {\n linknumber: 1\n }", Kind::Value, "no node has"},
             {"secauth: on", "Secauth: on", Kind::Unknown, "does not know 'Secauth'"},
             {"debug: off", "secauth: on", Kind::Unknown, "in section logging"},
             {"linknumber: 0", "linknumber: 0\n knet_link_prio: 5", Kind::Unknown,
              "knet_link_prio"},
             {"", "totem.token: 5000\n", Kind::Unknown, "outside a section"},
             {"logging {", "loging {", Kind::Unknown, "unknown section 'loging'"},
             {"debug: off", "debug:off", Kind::Proxmox, "spacing around the colon"},
             {"debug: off", "debug : off", Kind::Proxmox, "spacing around the colon"},
             {"logging {", "logging{", Kind::Proxmox, "heading"},
             {"logging {", "logging: {", Kind::Proxmox, "heading"},
             {"", "logging {\n}\n", Kind::Proxmox, "second section 'logging'"},
             {"linknumber: 0", "knet_pong_count: 2", Kind::Proxmox, "without 'linknumber'"},
             {"  provider", "  auto_tie_breaker_node: 1 2\n  provider", Kind::Proxmox,
              "single word"}}) {
        const auto found = find_misreadings(lint_sample(one.from, one.to));
        ASSERT_EQ(found.size(), 1U) << one.to;
        EXPECT_EQ(found[0].kind, one.kind) << one.to;
        EXPECT_THAT(found[0].text, ::testing::HasSubstr(one.text)) << one.to;
    }
}

TEST(CorosyncLint, AnOldDefectIsNotNewWhenItsLineMoves) {
    const std::string before = lint_sample("debug: off", "debug:off");
    EXPECT_TRUE(new_misreadings(before, "\n\n" + before).empty());
    const auto added = new_misreadings(before, "\nx: 1\n" + before);
    ASSERT_EQ(added.size(), 1U);
    EXPECT_THAT(located_text(added[0]),
                ::testing::StartsWith("line 2: corosync does not know 'x'"));
}

// An inline comment in an appended line makes corosync's parser fail, which selects Proxmox VE's.
TEST(CorosyncLintProperty, BothParsersAgreeOnTextWithoutMisreadings) {
    const std::string_view inserted = "{}:#\n\r\t \xA0\"x0";
    int clean = 0;
    for (std::uint64_t seed = 0; seed < 3000; ++seed) {
        test::Prng random(seed);
        std::string text = lint_sample();
        for (std::size_t edits = 1 + random.below(2); edits > 0; --edits) {
            const std::size_t at = random.below(text.size());
            text.replace(at, random.below(2), random.below(2), random.pick(inserted));
        }
        const auto by_lines = parse_as_corosync(text);
        if (!by_lines || !find_misreadings(text).empty()) continue;
        ++clean;
        const auto by_words = parse_corosync_conf(text + "\nzz { # comment\n}\n");
        ASSERT_TRUE(by_words) << "seed " << seed << "\n" << text;
        ASSERT_EQ(to_text(*by_words), to_text(*by_lines) + "zz {\n}\n\n") << "seed " << seed;
        const std::uint64_t version = by_lines->section("totem").number("config_version", 0);
        EXPECT_EQ(config_version_of(text).value_or(0), version) << "seed " << seed;
    }
    EXPECT_GT(clean, 500);
}

TEST(CorosyncParser, ReadsNumbersAsCorosyncDoes) {
    const auto root = parse_corosync_conf(lint_sample("quorum_votes: 1", "quorum_votes: +2"));
    ASSERT_TRUE(root);
    EXPECT_EQ(members_of(*root).at(0).votes, 2U);
}

TEST(CorosyncParser, RejectsDeepNesting) {
    std::string text;
    for (int depth = 0; depth < 1000; ++depth) text = "a { " + text + "} ";
    EXPECT_FALSE(parse_corosync_conf(text));
}

TEST(CorosyncParser, WritesNoValueThatProxmoxVeWouldSplit) {
    for (const char* const name : {"a b", "a#b"}) {
        EXPECT_FALSE(with_name(lint_sample(), "node2", name)) << name;
    }
}

TEST(CorosyncOutput, FindsTheReason) {
    EXPECT_EQ(corosync_error_in("parser error: /run/x.7:28: Missing closing brace\n"
                                "error   [MAIN  ] Corosync Cluster Engine exiting with status 8\n"),
              "line 28: Missing closing brace");
    EXPECT_EQ(corosync_error_in("Dec 23 12:35:46.176 warning [MAIN  ] an error is deprecated\n"
                                "Dec 23 12:35:46.177 error   [MAIN  ] Could not open authkey\n"),
              "Could not open authkey");
    EXPECT_EQ(corosync_error_in("error   [MAIN  ] No valid name\n"), "No valid name");
    EXPECT_THAT(corosync_error_in(""), ::testing::HasSubstr("journalctl"));
}

}  // namespace
}  // namespace cfsgate::clients
