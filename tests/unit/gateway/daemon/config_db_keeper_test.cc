// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/startup/config_db_keeper.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <functional>
#include <thread>

#include <gtest/gtest.h>

#include "store/config_db/config_db.h"
#include "store/config_db/known_config_db.h"
#include "store/files/state_file.h"
#include "tests/support/temp_directory.h"
#include "tests/support/wait_for.h"

namespace cfsgate::gateway::daemon {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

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
    std::unique_ptr<ConfigDbKeeper> keep(std::chrono::milliseconds age_max,
                                         std::optional<Sequence> copied = {}) const {
        auto keeper = std::make_unique<ConfigDbKeeper>(
            *store,
            ConfigDbKeeper::Options{
                .directory = directory.path(), .age_max = age_max, .copied = copied},
            null_logger());
        keeper->start();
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
    static void wait_for(const std::function<bool()>& condition) { test::wait_for(condition, 10s); }
    /// A clean end, as the daemon does it.
    void end(std::unique_ptr<ConfigDbKeeper> keeper) {
        keeper->stop();
        const auto tree = store->read().value();
        const Sequence last = store->journal_status().appended;
        ASSERT_TRUE(store->close());
        keeper->finish(*tree, last);
    }
    bool has_copy() const { return store::read_state_file(directory.path()).value().has_copy; }

    using Names = std::vector<std::string>;
    test::TempDirectory directory;
    std::string config_db = directory.file("config.db");
    std::unique_ptr<store::Store> store;
};

TEST_F(ConfigDbKeeperTest, CopiesAtOnceAndThenAfterChangesAlone) {
    change("first");
    const auto keeper = keep(1ms);
    wait_for([&] { return copied_names() == Names{"first"}; });
    const auto written = fs::last_write_time(config_db);
    std::this_thread::sleep_for(20ms);
    EXPECT_EQ(fs::last_write_time(config_db), written);
    change("second");
    wait_for([&] { return copied_names() == (Names{"first", "second"}); });
}

TEST_F(ConfigDbKeeperTest, TheLastCopyIsMadeAtACleanEndAndNoted) {
    auto keeper = keep(1h, store->journal_status().appended);
    change("first");
    end(std::move(keeper));
    EXPECT_EQ(copied_names(), Names{"first"});
    EXPECT_TRUE(has_copy());
}

TEST_F(ConfigDbKeeperTest, ACopyThatWasRemovedComesBack) {
    const auto keeper = keep(1ms);
    wait_for([&] { return fs::exists(config_db); });
    fs::remove(config_db);
    wait_for([&] { return fs::exists(config_db); });
}

TEST_F(ConfigDbKeeperTest, APurgeLeavesNothingInTheFormerCopy) {
    const auto keeper = keep(1h);
    wait_for([&] { return fs::exists(config_db); });
    const int former = ::open(config_db.c_str(), O_RDONLY | O_CLOEXEC);
    change("secret");
    ASSERT_TRUE(keeper->renew());
    EXPECT_EQ(copied_names(), Names{"secret"});
    std::array<char, 16> beginning{};
    EXPECT_EQ(::pread(former, beginning.data(), beginning.size(), 0), 16);
    EXPECT_EQ(beginning, (std::array<char, 16>{}));
    ::close(former);
}

TEST_F(ConfigDbKeeperTest, SomebodyElsesConfigDbStays) {
    auto keeper = keep(1ms);
    wait_for([&] { return fs::exists(config_db); });
    std::ofstream(config_db) << "an administrator's";
    change("first");
    wait_for([&] { return keeper->failure().has_value(); });
    end(std::move(keeper));
    EXPECT_EQ(fs::file_size(config_db), 18U);
    EXPECT_FALSE(has_copy());
    EXPECT_EQ(store::look_at_config_db(directory.path()).value(), store::ConfigDbState::Unknown);
}

TEST_F(ConfigDbKeeperTest, AnImportedConfigDbIsPutAsideNotOverwritten) {
    const store::ConfigDb imported{.head = {.version = Version(70), .writer = {}, .mtime = 1},
                                   .entries = {}};
    ASSERT_TRUE(store::write_config_db(config_db, imported));
    std::ofstream(config_db + "-wal") << "";
    ASSERT_TRUE(store::remember_config_db(directory.path()));
    change("first");
    const auto keeper = keep(1ms);
    wait_for([&] { return copied_names() == Names{"first"}; });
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
    const auto keeper = keep(1ms);
    wait_for([&] { return fs::exists(config_db); });
    // A folder can neither be read nor replaced, and root is stopped by it too.
    fs::remove(config_db);
    fs::create_directory(config_db);
    wait_for([&] { return keeper->failure().has_value(); });
    fs::remove(config_db);
    wait_for([&] { return fs::exists(config_db) && !keeper->failure(); });
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
