// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/stray_guests.h"

#include <gtest/gtest.h>

#include "tests/support/store_directory.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Guest 100 runs on n1, and has no configuration yet.
class StrayGuestFinderTest : public testing::Test {
protected:
    StrayGuestFinderTest() {
        for (const char* path :
             {"nodes", "nodes/n1", "nodes/n2", "nodes/n1/qemu-server", "nodes/n2/qemu-server"}) {
            test::apply_alone(*store, MakeDirectory{path});
        }
    }
    void configure(const std::string& node, const std::string& text) {
        for (const std::string old : {"n1", "n2"})
            test::apply_alone(*store, Delete{"nodes/" + old + "/qemu-server/100.conf"});
        const std::string path = "nodes/" + node + "/qemu-server/100.conf";
        test::apply_alone(*store, CreateFile{path});
        EXPECT_TRUE(test::apply_alone(*store, WriteFile{path, text, 0, true}).ok);
    }
    /// Scans now and after `wait`. Returns the reported owner, "gone", or "" without a report.
    std::string report_after(std::chrono::seconds wait) {
        test::take(finder.find({guest}, now));
        now += wait;
        const auto found = test::take(finder.find({guest}, now));
        return found.empty() ? "" : found[0].owner.value_or("gone");
    }

    static constexpr auto kShort = StrayGuestFinder::kConfirmation;
    static constexpr auto kLong = StrayGuestFinder::kMigrationCleanup;

    test::StoreDirectory directory;
    std::unique_ptr<store::Store> store = directory.open();
    StrayGuestFinder finder{*store, "n1"};
    StrayGuestFinder::Time now;
    RunningGuest guest{.vmid = 100, .pid = 42};
};

TEST_F(StrayGuestFinderTest, AGuestIsStrayUnlessItIsConfiguredHereWithItsType) {
    EXPECT_EQ(report_after({}), "");
    EXPECT_EQ(report_after(kShort), "gone");
    configure("n2", "lock: backup\n[snapshot]\nlock: migrate\n");
    EXPECT_EQ(report_after(kShort), "n2");
    configure("n1", "cores: 1\n");
    EXPECT_EQ(report_after(kLong), "");
    guest.type = GuestType::Lxc;
    EXPECT_EQ(report_after(kShort), "gone");
}

TEST_F(StrayGuestFinderTest, TheSourceOfAMigrationIsNotStrayWhileTheGuestIsLocked) {
    configure("n1", "lock: migrate\n");
    EXPECT_EQ(report_after(kLong), "");
    configure("n2", "lock: migrate\n");
    EXPECT_EQ(report_after(kLong), "");
}

TEST_F(StrayGuestFinderTest, TheTargetOfAFailedMigrationHasTimeToStop) {
    guest.is_incoming = true;
    configure("n2", "lock: migrate\n");
    EXPECT_EQ(report_after(kLong), "");
    configure("n2", "cores: 1\n");
    EXPECT_EQ(report_after(kShort), "");
    EXPECT_EQ(report_after(kLong), "n2");
}

TEST_F(StrayGuestFinderTest, AGuestThatMigratedHereEarlierIsReportedWithoutThatDelay) {
    guest.is_incoming = true;
    configure("n1", "cores: 1\n");
    EXPECT_EQ(report_after(kShort), "");
    configure("n2", "cores: 1\n");
    EXPECT_EQ(report_after(kShort), "n2");
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
