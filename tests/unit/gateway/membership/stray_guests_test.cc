// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/stray_guests.h"

#include <gtest/gtest.h>

#include "store/base/files.h"
#include "tests/support/store_directory.h"
#include "tests/support/vectors.h"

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

class DisplacedGuestsTest : public StrayGuestFinderTest {
protected:
    DisplacedGuestsTest() {
        for (const char* path : {"priv", "priv/lock", kLock})
            test::apply_alone(*store, MakeDirectory{path});
    }
    void restart() {
        record = std::make_unique<DisplacedGuests>(*store, "n1", file, null_logger());
    }
    bool is_displaced() { return record->still_running({guest}, Uptime(9000)).contains(100); }
    void begin_transfer(std::optional<Version> split_since = Version(1)) {
        configure("n1", "cores: 1\n");
        restart();
        record->before_transfer(Uptime(5000), split_since);
    }
    void displace(std::optional<Version> split_since = Version(1)) {
        begin_transfer(split_since);
        EXPECT_FALSE(is_displaced());
        configure("n2", "cores: 1\n");
        record->after_transfer(Uptime(5000));
    }

    static constexpr const char* kLock = "priv/lock/ha_agent_n1_lock";

    std::string file = directory.path() + "/displaced-guests";
    std::unique_ptr<DisplacedGuests> record;
};

TEST_F(DisplacedGuestsTest, ACrashDuringATransferLosesNoGuestAndAddsNone) {
    begin_transfer();
    configure("n2", "cores: 1\n");
    restart();
    EXPECT_TRUE(is_displaced());

    begin_transfer();
    restart();
    configure("n2", "cores: 1\n");
    EXPECT_FALSE(is_displaced());
    EXPECT_FALSE(exists(file));
}

TEST_F(DisplacedGuestsTest, TheVerdictEndsWithTheProcessOrWhenTheConfigurationReturns) {
    displace();
    EXPECT_TRUE(record->still_running({}, Uptime(4000)).empty());
    EXPECT_TRUE(is_displaced()) << "that list was older than the transfer";
    configure("n1", "cores: 1\n");
    EXPECT_FALSE(is_displaced());
    configure("n2", "cores: 1\n");
    EXPECT_FALSE(is_displaced());

    displace();
    guest.started = Uptime(5010);
    EXPECT_FALSE(is_displaced());
    EXPECT_TRUE(record->is_empty());
}

TEST_F(DisplacedGuestsTest, OnlyANodeThatWroteItsAgentLockInASplitBrainIsAffected) {
    const Version after_lock = test::take(store->read())->head().version;
    displace(std::nullopt);
    EXPECT_FALSE(is_displaced());
    displace(after_lock);
    EXPECT_FALSE(is_displaced());
    test::apply_alone(*store, Delete{kLock});
    displace();
    EXPECT_FALSE(is_displaced());
    test::apply_alone(*store, MakeDirectory{kLock});
    displace(after_lock);
    EXPECT_TRUE(is_displaced());
}

TEST_F(DisplacedGuestsTest, Format2IsReadAndNoOtherTextFencesANode) {
    const std::string text =
        test::take(read_small_file(test::data_path("formats/displaced-guests-2/displaced-guests")));
    const auto read = [&](const std::string& content) {
        test::take(write_file_atomically(file, content, 0600, Flush::No));
        restart();
        return record->still_running({guest, {200, GuestType::Lxc}}, Uptime(9000));
    };
    const Displacements expected{{100, {GuestType::Qemu, Uptime(5000)}},
                                 {200, {GuestType::Lxc, Uptime(7000)}}};
    EXPECT_EQ(read(text), expected);
    const std::string format_1 =
        test::take(read_small_file(test::data_path("formats/displaced-guests-1/displaced-guests")));
    for (const std::string& other :
         {format_1, std::string(), "x" + text, text + "3", text.substr(0, 38)})
        EXPECT_TRUE(read(other).empty()) << other;
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
