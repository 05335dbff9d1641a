// SPDX-License-Identifier: Apache-2.0
// What a start makes of config.db after an update, a merge or an earlier start was interrupted.
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "gateway/daemon/startup/database.h"
#include "gateway/daemon/startup/open_store.h"
#include "store/base/list_files.h"
#include "store/config_db/copy.h"
#include "store/config_db/known_config_db.h"
#include "store/config_db/new_database.h"
#include "store/config_db/record.h"
#include "store/config_db/sqlite.h"
#include "store/files/file_io.h"
#include "store/files/notices.h"
#include "store/files/state_file.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::gateway::daemon {
namespace {

/// Starts with a stopped store whose copy has the files `a` and `b`.
class ConfigDbFaultTest : public ::testing::Test {
protected:
    ConfigDbFaultTest() {
        options.store.directory = directory.path();
        options.corosync_conf = directory.file("corosync.conf");
        options.use = ConfigDbUse::Keep;
        start();
        create("a");
        create("b");
        stop();
    }

    void start() { database = Database::open(options, null_logger(), null_logger()).value(); }
    void stop() {
        ASSERT_TRUE(database->close([](const char*) {}));
        database.reset();
    }
    void apply(const Operation& operation) {
        auto batch = database->store().begin().value();
        ASSERT_TRUE(batch->apply(operation, Stamp{NodeId(0), 1}).ok);
        ASSERT_TRUE(batch->commit());
    }
    void create(const std::string& name) { apply(CreateFile{name}); }
    bool serves(const std::string& name) const {
        return database->store().read().value()->resolve(name).has_value();
    }
    std::string notice_kinds() const {
        const auto notices = store::list_notices(directory.path()).value();
        std::string kinds;
        for (const store::Notice& notice : notices) kinds += notice.kind;
        return kinds;
    }

    /// Leaves its changes in the WAL, unless `statements` checkpoints.
    void sql(const std::string& statements) const {
        const auto connection = store::sqlite::open(file, SQLITE_OPEN_READWRITE, file).value();
        sqlite3_db_config(connection.get(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
        ASSERT_TRUE(store::sqlite::execute(connection.get(), statements.c_str(), file));
    }
    /// As an update that ends before its checkpoint.
    void commit_next_generation() const {
        const auto generations =
            store::read_config_db_record(directory.path()).value().generations.value();
        sql("BEGIN; UPDATE tree SET mtime = 7; PRAGMA user_version = " +
            std::to_string(generations.next) +
            "; PRAGMA application_id = " + std::to_string(generations.current) + "; COMMIT");
    }
    static void overwrite(const std::string& path, std::uintmax_t offset) {
        std::fstream(path, std::ios::in | std::ios::out).seekp(static_cast<std::streamoff>(offset))
            << "overwritten";
    }
    void expect_updates_to_continue() {
        start();
        create("later");
        EXPECT_TRUE(database->update_copy());
        create("last");
        stop();
        start();
        EXPECT_TRUE(serves("later") && serves("last"));
        EXPECT_EQ(notice_kinds(), "");
    }

    /// Merges an inserted row, and leaves a running daemon that cannot write a new copy.
    void merge_without_new_copy() {
        sql("INSERT INTO tree VALUES (9000, 0, 1, 0, 1, 8, 'inserted', 'x')");
        ASSERT_TRUE(open_planned_store(options, null_logger()).value()->close());
        std::filesystem::create_directories(file + store::kNewDatabaseSuffix + "/obstacle");
        start();
        ASSERT_TRUE(serves("inserted"));
        create("later");
        ASSERT_FALSE(database->update_copy());
    }
    void restart_with_new_copy() {
        stop();
        std::filesystem::remove_all(file + store::kNewDatabaseSuffix);
        start();
        EXPECT_TRUE(database->update_copy());
    }

    /// The start fails at its first step after opening the store: posting a notice.
    void interrupt_start() {
        const std::string folder = directory.file("store-leftovers-1");
        const std::string notice = directory.file("notice.store-leftovers-1");
        std::filesystem::create_directories(folder);
        std::filesystem::create_directories(notice + "/obstacle");
        ASSERT_FALSE(open_planned_store(options, null_logger()));
        ASSERT_FALSE(store::read_state_file(directory.path()).value().has_copy);
        std::filesystem::remove_all(folder);
        std::filesystem::remove_all(notice);
    }
    void prepare_join() const {
        std::filesystem::remove(file);
        std::ofstream(options.corosync_conf) << "totem {\n}\n";
    }

    test::TempDirectory directory;
    std::string file = directory.file("config.db");
    std::string wal = file + "-wal";
    StartupOptions options;
    std::unique_ptr<Database> database;
};

TEST_F(ConfigDbFaultTest, AnUpdateWithoutItsCommitFrameDoesNotCount) {
    constexpr std::uintmax_t kFrameBytes = 24 + 4096;
    commit_next_generation();
    std::filesystem::resize_file(wal, std::filesystem::file_size(wal) - kFrameBytes);
    expect_updates_to_continue();
}

TEST_F(ConfigDbFaultTest, AnUpdateWithAWrongChecksumDoesNotCount) {
    commit_next_generation();
    overwrite(wal, std::filesystem::file_size(wal) - 100);
    expect_updates_to_continue();
}

TEST_F(ConfigDbFaultTest, ACommittedUpdateCounts) {
    commit_next_generation();
    expect_updates_to_continue();
}

TEST_F(ConfigDbFaultTest, LosingAnUnflushedWalLeavesARecognizedFile) {
    commit_next_generation();
    ASSERT_TRUE(store::ConfigDbCopy(directory.path(), 1).refresh());
    std::filesystem::resize_file(wal, 0);
    EXPECT_EQ(store::survey_config_db(directory.path()).value().change,
              store::ConfigDbChange::None);
}

TEST_F(ConfigDbFaultTest, VacuumingAMergedCopyAppliesNothingAgain) {
    merge_without_new_copy();
    apply(Delete{"inserted"});
    sql("VACUUM; PRAGMA wal_checkpoint(TRUNCATE)");
    restart_with_new_copy();
    EXPECT_TRUE(serves("later"));
    EXPECT_FALSE(serves("inserted"));
    EXPECT_EQ(notice_kinds(), "");
}

TEST_F(ConfigDbFaultTest, ASecondEditOfAMergedCopyIsMergedToo) {
    merge_without_new_copy();
    sql("DELETE FROM tree WHERE name = 'a'");
    restart_with_new_copy();
    EXPECT_TRUE(serves("later") && serves("inserted"));
    EXPECT_FALSE(serves("a"));
    EXPECT_EQ(notice_kinds(), "");
}

TEST_F(ConfigDbFaultTest, ACopyWithCorruptPagesIsSetAsideUnlessPmxcfsMayHaveUsedIt) {
    overwrite(file, 4096);
    EXPECT_FALSE(open_planned_store(options, null_logger()));
    // As in an archive of a running daemon's directory.
    store::StateFile state = store::read_state_file(directory.path()).value();
    state.has_copy = false;
    ASSERT_TRUE(store::write_state_file(directory.path(), state));
    ASSERT_NO_THROW(start());
    EXPECT_TRUE(serves("a") && serves("b"));
    ASSERT_EQ(notice_kinds(), "config-db-corrupt");
    EXPECT_TRUE(
        std::filesystem::exists(store::list_notices(directory.path()).value().at(0).location));
    EXPECT_EQ(store::read_config_db(file).value().entries.size(), 2U);
}

TEST_F(ConfigDbFaultTest, ADatabaseThatTheAdministratorHasStagedIsKept) {
    std::filesystem::copy_file(file, file + ".new");
    sql("UPDATE tree SET data = 'edited' WHERE name = 'a'");
    start();
    database.reset();
    EXPECT_TRUE(std::filesystem::exists(file + ".new"));
}

TEST_F(ConfigDbFaultTest, ACopyWithAnInvalidRowIsRefused) {
    sql("UPDATE tree SET parent = 999 WHERE name = 'a'");
    EXPECT_FALSE(open_planned_store(options, null_logger()));
    EXPECT_EQ(notice_kinds(), "");
}

TEST_F(ConfigDbFaultTest, AnInterruptedStartStillTakesTheVersionsOfPmxcfs) {
    sql("UPDATE tree SET version = 500 WHERE inode = 0");
    interrupt_start();
    start();
    EXPECT_EQ(database->store().read().value()->head().version, Version(500));
}

TEST_F(ConfigDbFaultTest, AHostWithoutGuestsJoinsWithASnapshotButNoNotice) {
    prepare_join();
    ASSERT_TRUE(open_planned_store(options, null_logger()));
    EXPECT_EQ(notice_kinds(), "");
    EXPECT_EQ(list_files(directory.path(), "named.before-config-db-").value().size(), 1U);
}

TEST_F(ConfigDbFaultTest, AnInterruptedStartStillJoins) {
    start();
    for (const char* const path : {"nodes", "nodes/n1", "nodes/n1/lxc"}) apply(MakeDirectory{path});
    create("nodes/n1/lxc/100.conf");
    stop();
    ASSERT_TRUE(store::forget_config_db_written(directory.path()));  // as in a store of 56b277a
    prepare_join();
    interrupt_start();
    ASSERT_TRUE(open_planned_store(options, null_logger()));
    EXPECT_EQ(notice_kinds(), "reset-for-join");
}

TEST_F(ConfigDbFaultTest, AJoinIsNoMassDeletion) {
    start();
    for (int number = 0; number < 200; ++number) create("file" + std::to_string(number));
    stop();
    prepare_join();
    EXPECT_FALSE(open_planned_store(options, null_logger()).value()->past().last_removal_burst());
}

TEST_F(ConfigDbFaultTest, AMemberThatLosesItsCopyIsNotJoining) {
    start();
    create("corosync.conf");
    stop();
    prepare_join();
    ASSERT_TRUE(open_planned_store(options, null_logger()));
    EXPECT_EQ(notice_kinds(), "reset-for-resync");
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
