// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/unit_command.h"

#include <fstream>

#include <gtest/gtest.h>

#include "store/base/display.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::clients {
namespace {

TEST(UnitCommandTest, ExpandsOnlyPlainAssignments) {
    const test::TempDirectory directory;
    const Systemd::Unit unit{{{"Environment", "B=1 \"A=-x -y\""},
                              {"EnvironmentFiles", directory.file("env") + " (ignore_errors=no)"}}};
    EXPECT_EQ(expand_variable(unit, "A").error().code, Errno::NotFound);
    const auto expand = [&](const char* text) {
        std::ofstream(directory.file("env")) << text;
        const auto words = expand_variable(unit, "A");
        return words                              ? joined(*words, "|")
               : words.error().code == kNoVerdict ? "unchecked"
                                                  : "error";
    };
    for (const char* text : {"", "# A isn't set\n#A=1\n", "AB=1 \\\n 2\n"})
        EXPECT_EQ(expand(text), "-x|-y") << text;
    for (const char* text : {"A=-f -p", "A=1\r\nA=\"-f -p\"\r\n", " A='-f  -p' \n"})
        EXPECT_EQ(expand(text), "-f|-p") << text;
    EXPECT_EQ(expand("A=\"\"\n"), "");
    for (const char* text : {"A=-f \\\n -p\n", "A=\"-f\n-p\"\n", "B=1 \\\nA=2\n", "B='\nA=2\n'",
                             "# \\\nA=2\n", "export A=1\n", "A=\"-c 'a b'\"", "A\n", "\uFEFFA=1\n"})
        EXPECT_EQ(expand(text), "unchecked") << text;
}

TEST(UnitCommandTest, AMandatoryEnvironmentFileMustExistEvenIfNoVariableIsUsed) {
    const test::TempDirectory directory;
    const auto starts = [&](const char* name, const char* is_optional) {
        const Systemd::Unit unit{
            {{"LoadState", "loaded"},
             {"ExecStart", "{ path=/bin/true ; argv[]=/bin/true ; ignore_errors=no }"},
             {"EnvironmentFiles", directory.file(name) + " (ignore_errors=" + is_optional + ")"}}};
        const auto command = read_start_command(unit, "true");
        EXPECT_TRUE(command || command.error().code != kNoVerdict) << name;
        return command.has_value();
    };
    EXPECT_TRUE(starts("env", "yes"));
    EXPECT_FALSE(starts("env", "no"));
    EXPECT_FALSE(starts("e*", "no"));
    std::ofstream(directory.file("env")) << "A=1\n";
    EXPECT_TRUE(starts("env", "no"));
    EXPECT_TRUE(starts("e*", "no"));
}

TEST(UnitCommandTest, ListsTheHooksOfDropInsAndOfAReplacedUnit) {
    const test::TempDirectory directory;
    const std::string copy = directory.file("copy");
    const std::string drop_in = directory.file("a b.conf");
    std::ofstream(copy) << "[Service]\nExecStart=/bin/a\nExecStop=/bin/b\n";
    std::ofstream(drop_in) << "ExecStartPre=\n#ExecStop=/bin/c\n ExecCondition = /bin/d\r\n"
                              "ExecSearchPath=/opt\nExecStopPost=-/bin/e x=1";
    EXPECT_EQ(list_foreign_hooks({{{"FragmentPath", copy}, {"DropInPaths", '"' + drop_in + '"'}}}),
              (std::vector{"ExecStop=/bin/b in " + copy, "ExecCondition = /bin/d in " + drop_in,
                           "ExecStopPost=-/bin/e x=1 in " + drop_in}));
    EXPECT_TRUE(list_foreign_hooks({{{"FragmentPath", "/usr/lib/systemd/system/a"}}}).empty());
    EXPECT_EQ(list_foreign_hooks({{{"DropInPaths", directory.file("missing")}}}).size(), 1U);
}

TEST(SystemdTest, NoAnswerDiffersFromNoSystemd) {
    ProgramOutput answer{1, "", "Failed to connect to bus: Connection refused\n"};
    Systemd systemd([&](const auto&) -> Result<ProgramOutput> { return answer; });
    EXPECT_FALSE(systemd.is_active("corosync").has_value());
    EXPECT_FALSE(systemd.daemon_unit().has_value());
    EXPECT_EQ(systemd.show("corosync", "Id").error().code, Errno::InputOutput);
    answer.errors = "System has not been booted with systemd as init system (PID 1).\n";
    EXPECT_EQ(systemd.daemon_unit().value(), "");
    EXPECT_EQ(systemd.show("corosync", "Id").error().code, Errno::NotSupported);
    answer = {};
    EXPECT_FALSE(systemd.show("corosync", "Id").has_value());
    EXPECT_FALSE(Systemd::read_activity("").has_value());
    EXPECT_FALSE(Systemd::read_activity("3").value());
}

}  // namespace
}  // namespace cfsgate::clients
