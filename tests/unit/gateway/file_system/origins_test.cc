// SPDX-License-Identifier: Apache-2.0
// Against a /proc of files, and once against the real one.
#include "gateway/file_system/origins.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "tests/support/temp_directory.h"

namespace cfsgate::gateway {
namespace {

struct ProcessFiles {
    std::string name = "bash";
    std::string login = "4294967295";
    std::string environment = {};
    std::string title = "bash";
    pid_t parent = 1;
};

class OriginsTest : public testing::Test {
protected:
    void put(pid_t pid, const ProcessFiles& process) const {
        const std::string folder = proc_.file(std::to_string(pid));
        std::filesystem::create_directories(folder);
        const auto write = [&](const char* name, const std::string& text) {
            std::ofstream(folder + "/" + name) << text;
        };
        write("comm", process.name + "\n");
        write("loginuid", process.login);
        write("environ", process.environment);
        write("cmdline", process.title);
        write("stat",
              std::to_string(pid) + " (odd ) name) S " + std::to_string(process.parent) + " 0");
    }
    static Caller caller(pid_t pid) {
        return {.uid = 0, .gid = 0, .pid = pid, .door = store::Door::Mount};
    }

    const test::TempDirectory proc_;
    Origins origins_{proc_.path(), std::chrono::seconds(60)};
};

TEST(UserOfTask, StandsInTheTitle) {
    const auto parse_task_title = [](const char* title) {
        return store::parse_task_id(title, "task ");
    };
    EXPECT_EQ(parse_task_title("task UPID:n1:00001F2A:00B4C5D6:5F3E2D1C:qmstart:100:kim@pve:")
                  .value()
                  .user,
              "kim@pve");
    EXPECT_EQ(
        parse_task_title("task UPID:n1:1:2:3:srvreload:networking:root@pam!robot:").value().user,
        "root@pam!robot");
    for (const char* other :
         {"", "bash", "task", "task UPID:", "task UPID:n1:1:2:3:qmstart:100:kim"}) {
        EXPECT_FALSE(parse_task_title(other)) << other;
    }
}

TEST_F(OriginsTest, TheProgramAndWhoHadLoggedIn) {
    put(10, {.name = "vi", .login = "1000"});
    const store::Origin origin = origins_.of(caller(10));
    EXPECT_EQ(origin,
              (store::Origin{.door = store::Door::Mount, .program = "vi", .login = "1000"}));
}

TEST_F(OriginsTest, WithoutALoginOfTheKernelSudoTells) {
    put(10, {.environment = std::string("HOME=/root\0SUDO_USERS=no\0SUDO_USER=kim\0", 39)});
    EXPECT_EQ(origins_.of(caller(10)).login, "kim");
}

TEST_F(OriginsTest, ATaskOfTheManagementStackAndWhatItCalls) {
    put(10, {.name = "task UPID:n1:00", .title = "task UPID:n1:1:2:3:vzdump:100:kim@pve:"});
    put(11, {.parent = 10});
    put(12, {.name = "cp", .title = "cp", .parent = 11});
    EXPECT_EQ(origins_.of(caller(10)).user, "kim@pve");
    EXPECT_EQ(origins_.of(caller(12)).user, "kim@pve");
    EXPECT_EQ(origins_.of(caller(12)).program, "cp");
}

TEST_F(OriginsTest, ATitleOfSomebodyWhoHasLoggedInIsNotBelieved) {
    put(10, {.login = "1000", .title = "task UPID:n1:1:2:3:qmset:100:admin@pam:"});
    put(11, {.name = "cp", .login = "1000", .title = "cp", .parent = 10});
    EXPECT_EQ(origins_.of(caller(11)).user, "");
    EXPECT_EQ(origins_.of(caller(11)).login, "1000");
}

TEST_F(OriginsTest, AProcessThatBecomesAnotherProgramIsLookedAtAgain) {
    put(10, {.name = "pvedaemon worke"});
    EXPECT_EQ(origins_.of(caller(10)).user, "");
    put(10, {.name = "task UPID:n1:00", .title = "task UPID:n1:1:2:3:vzdump:100:kim@pve:"});
    EXPECT_EQ(origins_.of(caller(10)).user, "kim@pve");
}

TEST_F(OriginsTest, OfAProcessThatHasEndedNothingIsKnown) {
    EXPECT_EQ(origins_.of(caller(10)), store::Origin{.door = store::Door::Mount});
    EXPECT_EQ(origins_.of(caller(0)), store::Origin{.door = store::Door::Mount});
}

/// The lock of its memory is held, by a thread that waits for this very mount.
TEST_F(OriginsTest, AProcessWhoseMemoryCannotBeReadHoldsUpAChangeOnlyOnce) {
    put(10, {.name = "vi", .login = "1000"});
    put(11, {.name = "nano"});
    const std::string environment = proc_.file("10/environ");
    std::filesystem::remove(environment);
    ASSERT_EQ(::mkfifo(environment.c_str(), 0600), 0);
    Origins origins(proc_.path(), std::chrono::milliseconds(20));
    EXPECT_EQ(origins.of(caller(10)).login, "1000");
    EXPECT_EQ(origins.of(caller(11)).program, "nano");
    // The reader goes on with what it began.
    EXPECT_TRUE(std::ofstream(environment).is_open());
}

TEST(Origins, KnowsThisProcess) {
    Origins origins;
    const auto origin = origins.of({.pid = ::getpid(), .door = store::Door::Command});
    EXPECT_FALSE(origin.program.empty());
}

}  // namespace
}  // namespace cfsgate::gateway
