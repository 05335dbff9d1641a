// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/cluster/pvecm_arguments.h"

#include <iterator>
#include <sstream>
#include <variant>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/commands/command_table.h"
#include "clients/terminal/output.h"

namespace cfsgate::clients {
namespace {

/// The equivalent cfsgate command line, or the error.
std::string translate_pvecm(const std::string& line) {
    std::istringstream words(line);
    const auto call = parse_pvecm({std::istream_iterator<std::string>(words), {}});
    return call ? joined(to_cfsgate_words(*call), " ") : call.error().detail;
}

TEST(PvecmArguments, TranslatesReleasedCalls) {
    EXPECT_EQ(translate_pvecm("status"), "cluster status");
    EXPECT_EQ(translate_pvecm("create lab -votes 2 --link0=10.0.0.1"),
              "cluster create --link0 10.0.0.1 --votes 2 -- lab");
    EXPECT_EQ(translate_pvecm("add n1 -ring0_addr 10.0.0.2 --use_ssh"),
              "cluster join --link0 10.0.0.2 -- n1");
    EXPECT_EQ(translate_pvecm("add --use_ssh n1 --allow loss --dry-run"),
              "cluster join --allow=loss --dry-run -- n1");
    EXPECT_EQ(translate_pvecm("add n1 --use_ssh 0 --fingerprint AA:BB"),
              "cluster join --fingerprint AA:BB --web -- n1");
    EXPECT_EQ(translate_pvecm("addnode n2 --force 1 --new_node_ip 10.0.0.2 --apiversion 1"),
              "cluster addnode --allow=leftovers --allow=member --allow=guests --allow=address "
              "--link0 10.0.0.2 --vote-later -- n2");
    EXPECT_EQ(translate_pvecm("updatecerts --force --silent 1"), "cluster updatecerts --force");
    EXPECT_EQ(translate_pvecm("ca rotate"), "cluster rotate-ca");
    EXPECT_EQ(translate_pvecm("delnode n2 n3"), "cluster delnode -- n2 n3");
    EXPECT_EQ(translate_pvecm("qdevice setup -"), "cluster qdevice-setup -- -");
    EXPECT_EQ(translate_pvecm("mtunnel -migration_network 10.0.0.0/24 -get_migration_ip"),
              "cluster mtunnel --get_migration_ip --migration_network 10.0.0.0/24");
    EXPECT_EQ(translate_pvecm("mtunnel --run-command 1 -- cat --silent"),
              "cluster mtunnel --run-command -- cat --silent");
}

TEST(PvecmArguments, AcceptsTheSpellingsOfProxmoxVe) {
    EXPECT_EQ(translate_pvecm("st"), "cluster status");
    EXPECT_EQ(translate_pvecm("e 1"), "cluster expected -- 1");
    EXPECT_EQ(translate_pvecm("c lab -TOK=5"), "cluster create --token-coefficient 5 -- lab");
    EXPECT_EQ(translate_pvecm("q s 10.0.0.9 -f --net 10.0.0.0/8"),
              "cluster qdevice-setup --allow=odd -- 10.0.0.9");
    EXPECT_EQ(translate_pvecm("add n1 -u YES -v 2 --votes 3"), "cluster join --votes 3 -- n1");
    EXPECT_EQ(translate_pvecm("up -f=off"), "cluster updatecerts");
    EXPECT_EQ(translate_pvecm("up --force=no --force="), "cluster updatecerts --force");
    EXPECT_EQ(translate_pvecm("addn n2 --new_node_ip 10.0.0.2 --link1 10.1.0.2"),
              "cluster addnode --link1 10.1.0.2 --vote-later -- n2");
}

TEST(PvecmArguments, ReportsErrorsAsProxmoxVeDoes) {
    using ::testing::StartsWith;
    EXPECT_THAT(translate_pvecm(""), StartsWith("ERROR: no command specified\nUSAGE: pvecm"));
    EXPECT_THAT(translate_pvecm("rename"), StartsWith("ERROR: unknown command 'pvecm rename'\n"));
    EXPECT_THAT(translate_pvecm("q x"), StartsWith("ERROR: unknown command 'pvecm qdevice x'\n"));
    EXPECT_THAT(translate_pvecm("ad n1"), StartsWith("ERROR: incomplete command 'pvecm ad'\n"));
    EXPECT_THAT(translate_pvecm("q"), StartsWith("ERROR: incomplete command 'pvecm qdevice'\n"));
    EXPECT_EQ(translate_pvecm("status x"), "400 too many arguments\npvecm status \n");
    EXPECT_EQ(translate_pvecm("delnode"), "400 not enough arguments\npvecm delnode <node>\n");
    EXPECT_THAT(
        translate_pvecm("add n1 -f"),
        StartsWith("Option f is ambiguous (fingerprint, force)\n400 unable to parse option"));
    EXPECT_THAT(translate_pvecm("add n1 --votes"), StartsWith("Option votes requires an argument"));
    EXPECT_THAT(translate_pvecm("up --force=2"), StartsWith("400 unable to parse boolean option"));
    EXPECT_THAT(translate_pvecm("status --js"), StartsWith("Unknown option: js\n"));
    EXPECT_THAT(translate_pvecm("create x -rrp_mode passive"), ::testing::HasSubstr("--link0"));
}

TEST(PvecmArguments, EveryOptionIsAcceptedByTheTargetCommand) {
    for (const PvecmCommand& command : pvecm_commands()) {
        if (command.target.empty()) continue;
        const Command* const target = find_command(command.target);
        ASSERT_NE(target, nullptr) << command.name;
        PvecmCall call{&command, {}, {}, {}};
        if (!command.operand.empty()) call.operands = {"1"};
        for (const PvecmOption& option : command.options) call.options[option.name] = "1";
        const auto words = to_cfsgate_words(call);
        const auto parsed = parse_arguments(*target, {words.begin() + 2, words.end()});
        EXPECT_TRUE(std::holds_alternative<Arguments>(parsed)) << joined(words, " ");
    }
}

}  // namespace
}  // namespace cfsgate::clients
