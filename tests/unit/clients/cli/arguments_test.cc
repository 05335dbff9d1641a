// SPDX-License-Identifier: Apache-2.0
#include "clients/cli/arguments.h"

#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <set>

#include <gtest/gtest.h>

#include "clients/cli/settings.h"
#include "clients/commands/command_table.h"
#include "clients/terminal/exit_code.h"
#include "store/base/instance_file.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::clients {
namespace {

constexpr Option kCount{.name = "count,n", .value = "COUNT", .initial = "5", .max = 10};
constexpr Option kName{.name = "name", .value = "NAME", .file_key = "node-name"};
constexpr Option kQuick{.name = "quick"};
constexpr Option kWeight{.name = "weight", .value = "NUMBER", .min = 0, .max = UINT32_MAX};
constexpr Option kWord{.name = "word,w", .value = "WORD", .repeats = true};

class ArgumentsTest : public ::testing::Test {
protected:
    ArgumentsTest() { ::unsetenv("CFSGATE_INSTANCE"); }

    /// With a configuration file of this text.
    std::variant<Arguments, EarlyExit> parse(const Command& command, std::vector<std::string> words,
                                             const std::string& text = "") const {
        const std::string file = directory.file("cfsgate.conf");
        std::ofstream(file) << text;
        words.insert(words.begin(), {"--config", file});
        return parse_arguments(command, words);
    }
    static Arguments good(const std::variant<Arguments, EarlyExit>& result) {
        if (const auto* exit = std::get_if<EarlyExit>(&result)) ADD_FAILURE() << exit->error;
        return std::holds_alternative<Arguments>(result) ? std::get<Arguments>(result)
                                                         : Arguments{};
    }
    Arguments parsed(const std::vector<std::string>& words, const std::string& text = "") const {
        return good(parse(daemon, words, text));
    }
    Arguments over_nfs(const std::vector<std::string>& words, const std::string& text = "") const {
        return good(parse(nfs, words, text));
    }
    int refused(const Command& command, const std::vector<std::string>& words) const {
        const auto result = parse(command, words);
        return std::holds_alternative<EarlyExit>(result) ? std::get<EarlyExit>(result).code : kOk;
    }

    test::TempDirectory directory;
    Command daemon{.name = "x",
                   .operands = "[PATH]",
                   .summary = "",
                   .options = {kCount, kName, kQuick, kWeight, kWord}};
    Command nfs{
        .name = "y", .summary = "", .options = {kNfsServer, kNfsPort}, .common = Common::NfsServer};
};

TEST_F(ArgumentsTest, ThePortIsTheConfiguredOneUnlessNamed) {
    EXPECT_EQ(over_nfs({}).number(kNfsPort), 2049U);
    EXPECT_EQ(over_nfs({}, "nfs-port = 3049\n").number(kNfsPort), 3049U);
    EXPECT_EQ(over_nfs({"--port", "4049"}, "nfs-port = 3049\n").number(kNfsPort), 4049U);
}

TEST_F(ArgumentsTest, RulesForRemoteHostsAreNotForCommands) {
    const std::string text =
        "nfs-port = 3049\n[export]\nallow = 192.0.2.0/24 rw\nallow = 2001:db8::/32 squash=all\n";
    EXPECT_EQ(over_nfs({}, text).number(kNfsPort), 3049U);
    EXPECT_EQ(parsed({}, text).state, default_paths::kState);
}

TEST_F(ArgumentsTest, NumbersHaveTheirRange) {
    for (const char* port : {"0", "-1", "65536", "nfs", "1x", ""}) {
        EXPECT_EQ(refused(nfs, {"--port", port}), kUsage) << port;
    }
    EXPECT_EQ(parsed({}).number(kCount), 5U);
    EXPECT_EQ(parsed({"-n", "10"}).number(kCount), 10U);
    EXPECT_EQ(refused(daemon, {"-n", "11"}), kUsage);
    EXPECT_EQ(parsed({"--weight", "0"}).number(kWeight), 0U);
    EXPECT_EQ(refused(daemon, {"--weight", "4294967296"}), kUsage);
}

TEST_F(ArgumentsTest, ACommandHasItsOwnOptionsAndThoseOfItsKind) {
    const Arguments arguments = parsed({"--quick", "--json", "-w", "a", "-w", "b,c", "path"});
    EXPECT_TRUE(arguments.has(kQuick) && arguments.json);
    EXPECT_EQ(arguments.texts(kWord), (std::vector<std::string>{"a", "b,c"}));
    EXPECT_EQ(arguments.operands, std::vector<std::string>{"path"});
    EXPECT_FALSE(parsed({}).has(kQuick));
    EXPECT_EQ(refused(nfs, {"--json"}), kUsage);
    EXPECT_EQ(refused(nfs, {"--quick"}), kUsage);
    EXPECT_EQ(refused(daemon, {"--server", "x"}), kUsage);
    EXPECT_EQ(refused(daemon, {"--name", "a", "--name", "b"}), kUsage);
}

TEST_F(ArgumentsTest, OperandsAreCounted) {
    EXPECT_EQ(refused(daemon, {"a"}), kOk);
    EXPECT_EQ(refused(daemon, {"a", "b"}), kUsage);
    EXPECT_EQ(refused(nfs, {"a"}), kUsage);
    const Command put{.name = "put", .operands = "PATH [FILE]", .summary = ""};
    EXPECT_EQ(refused(put, {}), kUsage);
    EXPECT_EQ(refused(put, {"a", "b"}), kOk);
    const Command values{.name = "values", .operands = "[NODE [KEY]]", .summary = ""};
    EXPECT_EQ(refused(values, {}), kOk);
    EXPECT_EQ(refused(values, {"a", "b"}), kOk);
    EXPECT_EQ(refused(values, {"a", "b", "c"}), kUsage);
}

TEST_F(ArgumentsTest, AnOptionCanBeAKeyOfTheFile) {
    EXPECT_EQ(parsed({}, "node-name = n1\n").text(kName), "n1");
    EXPECT_EQ(parsed({"--name", "n2"}, "node-name = n1\n").text(kName), "n2");
    EXPECT_FALSE(parsed({}).has(kName));
    EXPECT_FALSE(parsed({"--name", ""}).has(kName));
}

TEST_F(ArgumentsTest, AValueKnowsItsSource) {
    EXPECT_EQ(parsed({}).source(kStateOption), Source::Default);
    EXPECT_EQ(parsed({"--state", "/s"}, "state = /t\n").source(kStateOption), Source::CommandLine);
    EXPECT_EQ(parsed({}, "state = /s\n").source(kStateOption), Source::ConfigFile);
    EXPECT_EQ(refused(daemon, {"--state", ""}), kUsage);
}

TEST_F(ArgumentsTest, AnInstanceSaysWhereItsDaemonIs) {
    const std::string& state = directory.path();
    std::ofstream(directory.file(kInstanceFile))
        << "# a remark\ncontrol = /c\nmount = /m\npid-file = /p\nnfs-port = 3049\n";
    const Arguments there = good(parse_arguments(daemon, {"--instance", state}));
    EXPECT_EQ(there.state, state);
    EXPECT_EQ(there.source(kStateOption), Source::InstanceFile);
    EXPECT_EQ(there.control, "/c");
    EXPECT_EQ(there.mount, "/m");
    EXPECT_EQ(there.pid_file, "/p");
    EXPECT_EQ(good(parse_arguments(nfs, {"--instance", state})).number(kNfsPort), 3049U);
    EXPECT_EQ(good(parse_arguments(daemon, {"--instance", state, "--control", "/d"})).control,
              "/d");

    ::setenv("CFSGATE_INSTANCE", state.c_str(), 1);
    EXPECT_EQ(good(parse_arguments(daemon, {})).control, "/c");
    EXPECT_EQ(good(parse_arguments(daemon, {"--instance", "/other"})).state, "/other");
    EXPECT_EQ(parsed({}, "control = /e\n").control, "/e") << "the file was named by the call";
    ::unsetenv("CFSGATE_INSTANCE");
    EXPECT_EQ(refused(daemon, {"--instance", state}), kUsage) << "beside --config";
}

TEST_F(ArgumentsTest, WhereNoDaemonHasRunNoOtherOneIsAsked) {
    const Arguments there = good(parse_arguments(daemon, {"--instance", "/nowhere"}));
    EXPECT_EQ(there.control, "/nowhere/control");
}

TEST_F(ArgumentsTest, AnInstanceWithoutASlashIsAConfigurationFile) {
    const auto result = parse_arguments(daemon, {"--instance", "no-such-instance"});
    ASSERT_TRUE(std::holds_alternative<EarlyExit>(result));
    const EarlyExit& exit = std::get<EarlyExit>(result);
    EXPECT_EQ(exit.code, kUsage);
    EXPECT_NE(exit.error.find("/etc/cfsgate/no-such-instance.conf"), std::string::npos)
        << exit.error;
}

TEST(CommandsTest, EachHasItsName) {
    std::set<std::string> names;
    for (const Command* command : all_commands()) {
        EXPECT_TRUE(names.insert(command->name).second) << command->name;
        EXPECT_NE(command->run, nullptr) << command->name;
        EXPECT_FALSE(command->summary.empty() || command->summary.ends_with('.')) << command->name;
    }
}

TEST(CommandsTest, EachListedOneHasItsOwnPlaceInHelp) {
    std::set<std::pair<Section, int>> places;
    for (const Command* command : all_commands()) {
        if (command->listed.first == Section::Hidden) continue;
        EXPECT_TRUE(places.insert(command->listed).second) << command->name;
    }
    EXPECT_TRUE(places.contains({Section::Guests, 1}));
}

TEST(CommandsTest, EachHasInitialValuesThatItWouldTake) {
    for (const Command* command : all_commands()) {
        bool taken = false;
        std::string refusal;
        for (const std::vector<std::string>& operands :
             {std::vector<std::string>{}, {"x"}, {"x", "y"}}) {
            std::vector<std::string> words{"--config", "/dev/null"};
            words.insert(words.end(), operands.begin(), operands.end());
            const auto result = parse_arguments(*command, words);
            if (const auto* exit = std::get_if<EarlyExit>(&result)) {
                refusal = exit->error;
            } else {
                taken = true;
            }
        }
        EXPECT_TRUE(taken) << command->name << ": " << refusal;
    }
}

}  // namespace
}  // namespace cfsgate::clients
