// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/config_db_keeper.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "store/base/files.h"
#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/files/notices.h"
#include "store/files/state_file.h"
#include "store/model/digest.h"
#include "tests/support/temp_directory.h"

namespace cfsgate::gateway::daemon {
namespace {

namespace fs = std::filesystem;

class ConfigDbKeeperTest : public ::testing::Test {
protected:
    ConfigDbKeeperTest() {
        store::StoreOptions options;
        options.directory = directory.path();
        store = store::Store::open(options, null_logger()).value();
    }

    void change(const std::string& name) {
        auto batch = store->begin().value();
        ASSERT_TRUE(batch->apply(CreateFile{name}, Stamp{NodeId(0), 1}).ok);
        ASSERT_TRUE(batch->commit());
    }
    std::unique_ptr<ConfigDbKeeper> keep() const {
        auto keeper = std::make_unique<ConfigDbKeeper>(*store, directory.path(), 1, null_logger());
        EXPECT_TRUE(keeper->update());
        return keeper;
    }
    /// The names in the copy; nothing without one.
    std::vector<std::string> copied_names() const {
        const auto copy = store::read_config_db(config_db);
        std::vector<std::string> names;
        if (copy) {
            for (const Entry& entry : copy->entries) names.push_back(entry.inode.name);
        }
        return names;
    }
    /// A clean end, as the daemon does it.
    void end(std::unique_ptr<ConfigDbKeeper> keeper) {
        keeper->stop();
        const auto tree = store->read().value();
        ASSERT_TRUE(store->close());
        keeper->finish(*tree);
    }
    bool has_copy() const { return store::read_state_file(directory.path()).value().has_copy; }

    using Names = std::vector<std::string>;
    test::TempDirectory directory;
    std::string config_db = directory.file("config.db");
    std::unique_ptr<store::Store> store;
};

TEST_F(ConfigDbKeeperTest, RuntimeStateAloneWritesNothing) {
    change("first");
    const auto keeper = keep();
    EXPECT_EQ(copied_names(), Names{"first"});
    const auto written = fs::last_write_time(config_db);
    const auto record = read_small_file(config_db + ".imported").value();
    change("second.tmp.7");
    ASSERT_TRUE(keeper->update());
    EXPECT_EQ(fs::last_write_time(config_db), written);
    EXPECT_EQ(read_small_file(config_db + ".imported").value(), record);
    EXPECT_FALSE(fs::exists(config_db + "-shm"));
    change("third");
    ASSERT_TRUE(keeper->update());
    EXPECT_EQ(copied_names(), (Names{"first", "second.tmp.7", "third"}));
}

TEST_F(ConfigDbKeeperTest, TheLastCopyIsMadeAtACleanEndAndNoted) {
    auto keeper = keep();
    change("first.tmp.7");
    end(std::move(keeper));
    EXPECT_EQ(copied_names(), Names{"first.tmp.7"});
    EXPECT_TRUE(has_copy());
    EXPECT_FALSE(fs::exists(config_db + "-wal"));
}

TEST_F(ConfigDbKeeperTest, ATakeoverThatChangesOnlyContentIsCopied) {
    {
        auto batch = store->begin().value();
        ASSERT_TRUE(batch->apply(CreateFile{"file"}, Stamp{NodeId(0), 1}).ok);
        ASSERT_TRUE(batch->apply(WriteFile{"file", "old"}, Stamp{NodeId(0), 1}).ok);
        ASSERT_TRUE(batch->commit());
    }
    const auto keeper = keep();
    ASSERT_TRUE(keeper->update());
    Entry entry = store::read_config_db(config_db).value().entries.at(0);
    entry.content = "new";
    Index index = store->index().value();
    index.entries.at(1).digest = index_digest(entry.inode, entry.content);
    ASSERT_TRUE(store->take_over({{}, {entry}, encode_index(index), "a peer"}));
    ASSERT_TRUE(keeper->update());
    EXPECT_EQ(store::read_config_db(config_db).value().entries.at(0).content, "new");
}

TEST_F(ConfigDbKeeperTest, ACopyThatWasRemovedComesBackWithANotice) {
    const auto keeper = keep();
    fs::remove(config_db);
    ASSERT_TRUE(keeper->update());
    EXPECT_TRUE(fs::exists(config_db));
    EXPECT_EQ(store::list_notices(directory.path()).value().at(0).kind, "deletion-ignored");
}

TEST_F(ConfigDbKeeperTest, ACopyThatTheDiskDamagedIsWrittenAgain) {
    change("first");
    const auto keeper = keep();
    const auto written = fs::last_write_time(config_db);
    std::fstream(config_db, std::ios::in | std::ios::out).seekp(4096) << "damage";
    fs::last_write_time(config_db, written);
    ASSERT_TRUE(keeper->update());
    EXPECT_EQ(copied_names(), Names{"first"});
}

TEST_F(ConfigDbKeeperTest, APurgeLeavesNothingInTheCopy) {
    change("secret");
    const auto keeper = keep();
    {
        auto batch = store->begin().value();
        ASSERT_TRUE(batch->apply(Delete{"secret"}, Stamp{NodeId(0), 1}).ok);
        ASSERT_TRUE(batch->commit());
    }
    ASSERT_TRUE(keeper->scrub());
    EXPECT_EQ(read_small_file(config_db).value().find("secret"), std::string::npos);
    EXPECT_EQ(fs::file_size(config_db + "-wal"), 0U);
}

TEST_F(ConfigDbKeeperTest, SomebodyElsesConfigDbStays) {
    auto keeper = keep();
    std::ofstream(config_db) << "an administrator's";
    change("first");
    EXPECT_FALSE(keeper->update());
    EXPECT_TRUE(keeper->condition().failure);
    end(std::move(keeper));
    EXPECT_EQ(fs::file_size(config_db), 18U);
    EXPECT_FALSE(has_copy());
    EXPECT_NE(store::survey_config_db(directory.path()).value().change,
              store::ConfigDbChange::None);
}

TEST_F(ConfigDbKeeperTest, ARenamedCopyOfTheCurrentGenerationIsAReplacement) {
    const auto keeper = keep();
    fs::copy_file(config_db, directory.file("backup"));
    change("first");
    fs::rename(directory.file("backup"), config_db);
    EXPECT_FALSE(keeper->update());
    EXPECT_EQ(copied_names(), Names{});
    EXPECT_EQ(store::survey_config_db(directory.path()).value().change,
              store::ConfigDbChange::Replaced);
}

TEST_F(ConfigDbKeeperTest, AnImportedConfigDbIsPutAsideNotOverwritten) {
    const store::ConfigDb imported{.head = {.version = Version(70), .writer = {}, .mtime = 1},
                                   .entries = {}};
    ASSERT_TRUE(store::write_config_db(config_db, imported));
    std::ofstream(config_db + "-wal") << "";
    ASSERT_TRUE(store::remember_config_db(directory.path()));
    change("first");
    const auto keeper = keep();
    EXPECT_EQ(copied_names(), Names{"first"});
    std::size_t aside = 0;
    for (const auto& entry : fs::directory_iterator(directory.path())) {
        const std::string name = entry.path().filename();
        if (!name.starts_with("config.db.replaced-")) continue;
        ++aside;
        if (!name.ends_with("-wal")) {
            EXPECT_EQ(store::read_config_db(entry.path()).value().head.version, Version(70));
        }
    }
    EXPECT_EQ(aside, 2U) << "with its log, which would be read into the new one";
    EXPECT_FALSE(fs::exists(config_db + "-wal"));
}

TEST_F(ConfigDbKeeperTest, AFailureIsToldAndTriedAgain) {
    const auto keeper = keep();
    // A folder can neither be read nor replaced, and root is stopped by it too.
    fs::remove(config_db);
    fs::create_directory(config_db);
    EXPECT_FALSE(keeper->update());
    EXPECT_TRUE(keeper->condition().failure);
    fs::remove(config_db);
    EXPECT_TRUE(keeper->update());
    EXPECT_TRUE(fs::exists(config_db));
    EXPECT_FALSE(keeper->condition().failure);
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
