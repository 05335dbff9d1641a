// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/open_store.h"

#include <filesystem>
#include <fstream>
#include <functional>

#include <gtest/gtest.h>

#include "gateway/daemon/startup/database.h"
#include "gateway/daemon/startup/inspection.h"
#include "store/base/files.h"
#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/record.h"
#include "store/files/notices.h"
#include "store/files/state_file.h"
#include "store/history/history.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::gateway::daemon {
namespace {

namespace fs = std::filesystem;

void write_text(const std::string& path, const std::string& text) {
    std::ofstream(path, std::ios::binary) << text;
}

class DatabaseChoiceTest : public ::testing::Test {
protected:
    DatabaseChoiceTest() {
        database.store.directory = directory.path();
        database.corosync_conf = directory.file("corosync.conf");
    }

    void configure_corosync() const { write_text(database.corosync_conf, "totem {\n}\n"); }
    std::string notice_kinds() const {
        const auto notices = store::list_notices(directory.path()).value();
        std::string kinds;
        for (const store::Notice& notice : notices) kinds += notice.kind;
        return kinds;
    }

    void write_config_db(std::uint64_t version) {
        fs::remove(config_db);
        const store::ConfigDb tree{.head = {.version = Version(version), .writer = {}, .mtime = 1},
                                   .entries = {}};
        ASSERT_TRUE(store::write_config_db(config_db, tree));
        // Two writes within one tick of the file system's clock must look different, too.
        fs::last_write_time(config_db, fs::file_time_type(std::chrono::seconds(version)));
    }
    /// A start: opens what is to be served, and stops cleanly. The version of the tree; 0 where it is
    /// refused, with the reason in `refused`.
    std::uint64_t start(store::StartupChoice choice = store::StartupChoice::None) {
        database.choice = choice;
        auto opened = open_planned_store(database, null_logger());
        if (!opened) {
            refused = opened.error();
            return 0;
        }
        refused = {};
        const std::uint64_t version = (*opened)->read().value()->head().version.value();
        if (while_open) while_open(**opened);
        EXPECT_TRUE((*opened)->close());
        return version;
    }
    std::size_t folders() const {
        std::size_t count = 0;
        for (const auto& entry : fs::directory_iterator(directory.path())) {
            count += entry.is_directory() ? 1U : 0U;
        }
        return count;
    }

    test::TempDirectory directory;
    std::string config_db = directory.file("config.db");
    StartupOptions database;
    std::function<void(store::Store&)> while_open;
    Error refused{};
};

TEST_F(DatabaseChoiceTest, AnEmptyDirectoryGetsANewStore) { EXPECT_EQ(start(), 1U); }

TEST_F(DatabaseChoiceTest, AConfigDbAloneIsImportedOnce) {
    write_config_db(70);
    EXPECT_EQ(start(), 70U);
    EXPECT_EQ(start(), 70U);
}

TEST_F(DatabaseChoiceTest, AChangedConfigDbIsRefusedWithBothVersions) {
    write_config_db(70);
    ASSERT_EQ(start(), 70U);
    write_config_db(80);
    ASSERT_EQ(start(), 0U);
    EXPECT_EQ(refused.code, Errno::Busy);
    for (const char* part : {"version 70", "version 80", "--use=store", "--use=config.db"}) {
        EXPECT_NE(refused.detail.find(part), std::string::npos) << part;
    }
}

TEST_F(DatabaseChoiceTest, AStoreThatNeverKnewTheConfigDbIsRefusedToo) {
    EXPECT_EQ(start(), 1U);
    write_config_db(80);
    EXPECT_EQ(start(), 0U);
}

TEST_F(DatabaseChoiceTest, ATouchedConfigDbIsStillTheSame) {
    write_config_db(70);
    ASSERT_EQ(start(), 70U);
    fs::last_write_time(config_db, fs::file_time_type(std::chrono::seconds(1)));
    EXPECT_EQ(start(), 70U);
}

TEST_F(DatabaseChoiceTest, AMarkOfAnOlderVersionIsUnderstood) {
    write_config_db(70);
    ASSERT_EQ(start(), 70U);
    const std::string mark = read_small_file(directory.file("config.db.imported")).value();
    write_text(directory.file("config.db.imported"), mark.substr(0, mark.find(" sha256 ")) + "\n");
    EXPECT_EQ(start(), 70U);
}

TEST_F(DatabaseChoiceTest, ChoosingTheStoreSettlesTheQuestion) {
    write_config_db(70);
    ASSERT_EQ(start(), 70U);
    write_config_db(80);
    EXPECT_EQ(start(store::StartupChoice::Store), 70U);
    EXPECT_EQ(start(), 70U);
}

TEST_F(DatabaseChoiceTest, ChoosingTheConfigDbKeepsTheOldStoreAside) {
    write_config_db(70);
    ASSERT_EQ(start(), 70U);
    write_config_db(80);
    EXPECT_EQ(start(store::StartupChoice::ConfigDb), 80U);
    EXPECT_EQ(folders(), 1U);
    EXPECT_EQ(notice_kinds(), "store-replaced");
    EXPECT_EQ(start(), 80U);
}

TEST_F(DatabaseChoiceTest, ChoosingAnUnchangedConfigDbDoesNotThrowTheStoreAway) {
    write_config_db(70);
    ASSERT_EQ(start(), 70U);
    EXPECT_EQ(start(store::StartupChoice::ConfigDb), 70U);
    EXPECT_EQ(folders(), 0U);
}

TEST_F(DatabaseChoiceTest, AConfigDbThatIsRefusedChangesNothing) {
    write_config_db(70);
    ASSERT_EQ(start(), 70U);
    fs::resize_file(config_db, 100);
    EXPECT_EQ(start(store::StartupChoice::ConfigDb), 0U);
    EXPECT_EQ(start(store::StartupChoice::Store), 70U);
    EXPECT_EQ(folders(), 0U);
}

TEST_F(DatabaseChoiceTest, OneCannotChooseWhatIsNotThere) {
    EXPECT_EQ(start(store::StartupChoice::ConfigDb), 0U);
    EXPECT_EQ(refused.code, Errno::NotFound);
    EXPECT_EQ(start(store::StartupChoice::Store), 0U);
    EXPECT_EQ(refused.code, Errno::NotFound);
}

TEST_F(DatabaseChoiceTest, AnExportIntoTheDirectoryIsKnown) {
    EXPECT_EQ(start(), 1U);
    write_config_db(1);
    ASSERT_TRUE(store::mark_as_known(directory.path(), config_db));
    EXPECT_EQ(start(), 1U);
}

// --- In the place of the original ---

class KeptConfigDbTest : public DatabaseChoiceTest {
protected:
    KeptConfigDbTest() { database.use = ConfigDbUse::Keep; }

    /// A store at version 3 with this file.
    void make_store(const std::string& name = "ours") {
        while_open = [name](store::Store& store) {
            auto batch = store.begin().value();
            const Stamp stamp{NodeId(0), 1};
            ASSERT_TRUE(batch->apply(CreateFile{name}, stamp).ok);
            ASSERT_TRUE(batch->apply(WriteFile{name, "content"}, stamp).ok);
            ASSERT_TRUE(batch->commit());
        };
        ASSERT_EQ(start(), 1U);
        while_open = {};
    }
    /// As a daemon leaves it that has stopped cleanly.
    void leave_copy() {
        const auto opened = Database::open(database, null_logger(), null_logger()).value();
        ASSERT_TRUE(opened->close([](const char*) {}));
    }
    std::string snapshots() const {
        const auto found = store::list_snapshots(directory.path()).value();
        std::string names;
        for (const auto& snapshot : found) {
            if (snapshot.kind == store::SnapshotKind::Named) names += snapshot.name + "\n";
        }
        return names;
    }
    /// What a tree of before had at this path.
    std::string content_before(const std::string& path) const {
        const auto history = store::History::open(directory.path()).value();
        const auto found = history.snapshots().value();
        for (const auto& snapshot : found) {
            if (!snapshot.name.starts_with("before-config-db-")) continue;
            const auto tree = history.tree_at(snapshot.journal).value();
            const auto inode = tree.resolve(path);
            if (!inode) return "not there";
            return std::string(tree.content(tree.inode(*inode).value()).value());
        }
        return "no snapshot";
    }
};

TEST_F(KeptConfigDbTest, ACopyOfTheTreeIsNothingNew) {
    make_store();
    leave_copy();
    EXPECT_EQ(start(), 3U);
    EXPECT_EQ(start(), 3U);
    EXPECT_EQ(notice_kinds(), "");
    EXPECT_EQ(snapshots(), "");
}

TEST_F(KeptConfigDbTest, AnotherConfigDbIsTakenOverAndTheTreeOfBeforeIsKept) {
    make_store();
    leave_copy();
    write_config_db(80);
    EXPECT_EQ(start(), 80U);
    EXPECT_EQ(notice_kinds(), "state-replaced");
    EXPECT_EQ(content_before("ours"), "content");
    EXPECT_EQ(start(), 80U) << "taken over once";
    write_config_db(2);
    EXPECT_EQ(start(), 2U) << "an older one as well";
}

TEST_F(KeptConfigDbTest, HandlesOfTheTreeOfBeforeAreNotTakenForThoseOfTheNewOne) {
    std::uint64_t before = 0;
    make_store();
    while_open = [&](const store::Store& store) { before = store.file_system_id(); };
    start();
    write_config_db(80);
    while_open = [&](const store::Store& store) {
        EXPECT_NE(store.file_system_id(), before);
        EXPECT_FALSE(store.is_own_file_system_id(before));
    };
    EXPECT_EQ(start(), 80U);
}

TEST_F(KeptConfigDbTest, AConfigDbThatIsNoDatabaseIsRefusedAndChangesNothing) {
    make_store();
    write_text(config_db, "half a file");
    EXPECT_EQ(start(), 0U);
    EXPECT_EQ(start(store::StartupChoice::Store), 3U);
    EXPECT_EQ(snapshots(), "");
    EXPECT_FALSE(fs::exists(config_db)) << "put aside, as was asked";
}

TEST_F(KeptConfigDbTest, ADamagedStoreMakesRoomForAConfigDbThatIsPutThere) {
    make_store();
    for (const auto& entry : fs::directory_iterator(directory.path())) {
        const std::string name = entry.path().filename();
        if (name == "state" || name.starts_with("tree.") || name.starts_with("journal.")) {
            write_text(entry.path(), std::string(5000, 'x'));
        }
    }
    ASSERT_EQ(start(), 0U);
    write_config_db(80);
    EXPECT_EQ(start(), 80U);
    EXPECT_EQ(folders(), 1U);
}

TEST_F(KeptConfigDbTest, RemovingTheCopyOfACleanStopBeginsAnew) {
    make_store();
    leave_copy();
    configure_corosync();
    fs::remove(config_db);
    EXPECT_EQ(start(), 1U);
    EXPECT_EQ(content_before("ours"), "content");
}

TEST_F(KeptConfigDbTest, ABeginningThatWasInterruptedGoesOn) {
    make_store();
    leave_copy();
    fs::remove(config_db);
    write_text(directory.file("config.db.imported"), "begin anew\n");
    auto state = store::read_state_file(directory.path()).value();
    state.has_copy = false;
    ASSERT_TRUE(store::write_state_file(directory.path(), state));
    EXPECT_EQ(start(), 1U);
    EXPECT_FALSE(store::read_config_db_record(directory.path()).value().is_joining);
}

TEST_F(KeptConfigDbTest, AMissingConfigDbStartsEmptyOnlyIfItWasWritten) {
    make_store();
    EXPECT_EQ(start(), 3U) << "there never was one";
    leave_copy();
    fs::remove(config_db);
    EXPECT_EQ(start(), 1U);
    EXPECT_EQ(start(), 1U);
    EXPECT_EQ(folders(), 1U);
    EXPECT_EQ(notice_kinds(), "started-empty");
}

TEST_F(KeptConfigDbTest, WithoutAWrittenCopyNobodyKnowsWhetherItJoins) {
    make_store();
    configure_corosync();
    for (int attempt = 0; attempt < 2; ++attempt) {
        EXPECT_EQ(start(), 0U) << "it would be in the ring with a tree of its own";
        EXPECT_EQ(refused.code, Errno::Busy);
        for (const char* part :
             {"--use=store", "--use=config.db", "choose empty", "choose store"}) {
            EXPECT_NE(refused.detail.find(part), std::string::npos) << part;
        }
    }
    EXPECT_EQ(start(store::StartupChoice::ConfigDb), 1U);
    EXPECT_EQ(content_before("ours"), "content");
}

TEST_F(KeptConfigDbTest, WhoSaysThatTheStoreCountsIsNotAskedAgain) {
    make_store();
    leave_copy();
    fs::remove(config_db);
    configure_corosync();
    EXPECT_EQ(start(store::StartupChoice::Store), 3U);
    EXPECT_EQ(start(), 3U);
}

TEST_F(KeptConfigDbTest, AMemberIsNotAsked) {
    make_store("corosync.conf");
    configure_corosync();
    EXPECT_EQ(start(), 3U);
    EXPECT_EQ(start(store::StartupChoice::ConfigDb), 0U)
        << "an option that was left in a unit file";
    EXPECT_EQ(refused.code, Errno::NotFound);
    EXPECT_EQ(start(), 3U);
}

TEST_F(KeptConfigDbTest, ARecordedChoiceAppliesOnceAndOnlyToTheSameFile) {
    make_store();
    write_config_db(70);
    ASSERT_TRUE(store::record_choice(directory.path(), store::StartupChoice::Store));
    write_config_db(80);
    EXPECT_EQ(start(), 80U);
    write_config_db(90);
    ASSERT_TRUE(store::record_choice(directory.path(), store::StartupChoice::Store));
    EXPECT_EQ(start(), 80U);
    write_config_db(90);
    EXPECT_EQ(start(), 90U);
}

TEST(HasClusterConfigurationTest, CorosyncsExampleIsNone) {
    const test::TempDirectory directory;
    const std::string path = directory.file("corosync.conf");
    EXPECT_FALSE(has_cluster_configuration(path));
    const auto text = [](const std::string& address) {
        return "totem {\n  cluster_name: debian\n}\nnodelist {\n  node {\n    name: node1\n    "
               "ring0_addr: " +
               address + "\n  }\n}\n";
    };
    write_text(path, text("127.0.0.1"));
    EXPECT_FALSE(has_cluster_configuration(path));
    write_text(path, text("192.0.2.1"));
    EXPECT_TRUE(has_cluster_configuration(path));
    write_text(path, "damaged {");
    EXPECT_TRUE(has_cluster_configuration(path));
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
