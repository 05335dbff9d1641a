// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/ssh_keys.h"

#include <array>
#include <cstdint>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "tests/support/prng.h"

namespace cfsgate::clients {
namespace {

using KeySet = std::set<std::string>;

TEST(SshKeys, AreFoundAfterOptionsButNotInsideThem) {
    const std::string text =
        "# ssh-rsa DISABLED root@n1\n"
        "command=\"echo \\\" ssh-rsa QUOTED\",no-pty ssh-ed25519 AAAA root@n1\r\n"
        "\tecdsa-sha2-nistp256\tBBBB  a comment with ssh-rsa CCCC\n"
        "ssh-rsa DDDD root@n1.example.org\n"
        "ssh-rsa EEEE root@n10";
    EXPECT_EQ(ssh_keys_in(text), (KeySet{"AAAA", "BBBB", "DDDD", "EEEE"}));
    EXPECT_EQ(ssh_keys_named_for(text, "n1"), (KeySet{"AAAA", "DDDD"}));
}

TEST(SshKeys, MergingKeepsTheRestrictionsOfAnExistingEntry) {
    const std::string restricted = "no-pty ssh-rsa AAAA backup";
    EXPECT_EQ(with_ssh_keys(restricted, "ssh-rsa AAAA root@n1\n"), restricted);
    EXPECT_EQ(with_ssh_keys(restricted, "no-pty ssh-rsa BBBB root@n2"),
              restricted + "\nno-pty ssh-rsa BBBB root@n2\n");
}

TEST(SshKeys, TheFingerprintIsThatOfSshKeygen) {
    EXPECT_EQ(
        ssh_key_fingerprint("AAAAC3NzaC1lZDI1NTE5AAAAIIDp678uUlPoqoyTWzsYFT07YcRrRP8g8cqaN4NLL1d9"),
        "SHA256:ZABZO6TU3PotawnPutDeknavenUvlTXpqR0DrGRIpdY");
}

TEST(SshKeys, RevokingDeletesExactlyTheLinesWithTheKey) {
    const std::array<std::string, 3> keys{"AAAA", "AAAAB", "CC+/"};
    const std::array<std::string, 4> prefixes{"", " ", "restrict ", "from=\"a b\",no-pty\t"};
    const std::array<std::string, 4> suffixes{"\n", " root@n1\n", " AAAA\n", "\r\n"};
    const std::array<std::string, 4> noise{"\n", "# ssh-rsa AAAA\n", "ssh-rsa\n", "\" AAAA\n"};
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
        test::Prng random(seed);
        std::string text;
        std::string expected;
        for (std::size_t count = random.below(8); count > 0; --count) {
            const bool is_entry = !random.one_in(4);
            const std::string& key = random.pick(keys);
            std::string line = random.pick(is_entry ? prefixes : noise);
            if (is_entry) line.append("ssh-rsa ").append(key).append(random.pick(suffixes));
            text += line;
            if (!is_entry || key != "AAAA") expected += line;
        }
        ASSERT_EQ(without_ssh_key(text, "AAAA"), expected) << "seed " << seed;
        ASSERT_EQ(ssh_keys_in(with_ssh_keys(expected, text)), ssh_keys_in(text)) << "seed " << seed;
    }
}

}  // namespace
}  // namespace cfsgate::clients
