// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/crash_guard.h"

#include <fcntl.h>
#include <sys/mman.h>

#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>

#include "tests/support/temp_directory.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Reads a page beyond the end of an empty file.
int raise_bus_error(const test::TempDirectory& state, const std::string& name, int access) {
    if (!install_crash_guard(state.path())) return 0;
    const int fd = ::open(state.file(name).c_str(), O_RDWR | O_CREAT, 0600);
    return *static_cast<volatile char*>(::mmap(nullptr, 1, access, MAP_SHARED, fd, 0));
}

TEST(CrashGuardTest, OnlyABusErrorInAReadOnlyMappingSetsTheTreeAside) {
    const test::TempDirectory state;
    std::ofstream(state.file("tree.mdb")).close();
    EXPECT_DEATH(raise_bus_error(state, "config.db-shm", PROT_READ | PROT_WRITE),
                 "other than tree.mdb");
    EXPECT_TRUE(std::filesystem::exists(state.file("tree.mdb")));
    EXPECT_DEATH(raise_bus_error(state, "tree.mdb", PROT_READ), "moved aside");
    EXPECT_TRUE(std::filesystem::exists(state.file("damaged.tree.mdb")));
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
