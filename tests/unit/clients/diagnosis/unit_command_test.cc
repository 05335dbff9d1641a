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
