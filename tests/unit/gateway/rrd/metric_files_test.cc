// SPDX-License-Identifier: Apache-2.0
#include "gateway/rrd/metric_files.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <memory>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/temp_directory.h"
#include "tests/support/wait_for.h"

namespace cfsgate::gateway::rrd {
namespace {

class MetricFilesTest : public testing::Test {
protected:
    void start() {
        metrics = std::make_unique<MetricFiles>(
            MetricFilesOptions{.directory = directory.file("db"),
                               .socket = directory.file("rrdcached"),
                               .package_database = directory.file("dpkg")},
            null_logger());
    }
    void install(const std::string& version) const {
        std::filesystem::create_directories(directory.file("dpkg"));
        std::ofstream(directory.file("dpkg/new"))
            << "Package: pve-manager\nStatus: install ok installed\nArchitecture: all\n"
            << "Maintainer: x\nDescription: x\nVersion: " << version << "\n";
        std::filesystem::rename(directory.file("dpkg/new"), directory.file("dpkg/status"));
    }
    bool exists(const std::string& name) const {
        return std::filesystem::exists(directory.file("db/" + name));
    }

    const test::TempDirectory directory;
    std::unique_ptr<MetricFiles> metrics;
};

/// An rrdcached that takes nobody, and has no room left for those who wait.
std::vector<UniqueFd> make_hanging_socket(const std::string& path) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path.copy(address.sun_path, sizeof address.sun_path - 1);
    const auto* const generic = reinterpret_cast<const sockaddr*>(&address);
    std::vector<UniqueFd> sockets;
    sockets.emplace_back(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    EXPECT_EQ(::bind(sockets[0].get(), generic, sizeof address), 0);
    EXPECT_EQ(::listen(sockets[0].get(), 0), 0);
    do {
        sockets.emplace_back(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    } while (::connect(sockets.back().get(), generic, sizeof address) == 0);
    EXPECT_EQ(errno, EAGAIN);
    return sockets;
}

TEST_F(MetricFilesTest, TheEndDoesNotWaitForAnRrdcachedThatHangs) {
    const auto sockets = make_hanging_socket(directory.file("rrdcached"));
    start();
    metrics->add("pve-storage-9.0/n1/local", "1700000000:1000:500");
    test::wait_for([&] { return exists("pve-storage-9.0/n1"); });  // the next step is to ask it
    metrics.reset();
}

TEST_F(MetricFilesTest, BesideRelease8ItsFilesAreWrittenUntilTheHostIsUpgraded) {
    install("8.4.1");
    start();
    metrics->add("pve2-storage/n1/local", "1700000000:1000:500");
    test::wait_for([&] { return exists("pve2-storage/n1"); });
    EXPECT_FALSE(exists("pve-node-9.0"));
    EXPECT_FALSE(exists("pve-storage-9.0"));

    std::filesystem::create_directories(directory.file("db/pve2-node"));
    install("9.2.11");
    test::wait_for([&] {
        metrics->add("pve2-storage/n1/local", "1700000060:1000:500");
        return exists("pve-storage-9.0/n1");
    });
}

TEST_F(MetricFilesTest, TheFirstSampleCreatesAllDirectoriesOfRelease9) {
    start();
    metrics->add("pve2-storage/n1/local", "1700000000:1000:500");
    test::wait_for([&] { return exists("pve-storage-9.0/n1"); });
    for (const char* name : replication::kMetricDirectories) EXPECT_TRUE(exists(name)) << name;
}

}  // namespace
}  // namespace cfsgate::gateway::rrd
