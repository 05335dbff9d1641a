// SPDX-License-Identifier: Apache-2.0
#include "store/lmdb/environment.h"

#include <chrono>
#include <filesystem>

#include <gtest/gtest.h>

#include "tests/support/store_directory.h"
#include "tests/support/temp_directory.h"
#include "tests/support/wait_for.h"

namespace cfsgate::store::lmdb {
namespace {

using test::take;

class EnvironmentTest : public testing::Test {
protected:
    std::unique_ptr<Environment> open(const std::string& name = "tree.mdb") const {
        return take(try_open(name));
    }
    Result<std::unique_ptr<Environment>> try_open(const std::string& name) const {
        return Environment::open({.file = directory.file(name), .map_bytes = 16 << 20});
    }
    static void write(Environment& environment) {
        const auto txn = take(Transaction::write(environment));
        take(txn->put(Table::Meta, "key", "value"));
        take(txn->commit());
    }

    test::TempDirectory directory;
};

// LMDB from 0.9.26 on would let the next write of the first fail with EINVAL when the second closes.
TEST_F(EnvironmentTest, ASecondOneOfTheSameFileIsRefused) {
    const auto first = open();
    for (const bool read_only : {false, true}) {
        const auto second = Environment::open(
            {.file = directory.file("tree.mdb"), .map_bytes = 16 << 20, .read_only = read_only});
        ASSERT_FALSE(second);
        EXPECT_EQ(second.error().code, Errno::Busy);
        EXPECT_NE(second.error().detail.find("already open in this process"), std::string::npos);
    }
    write(*first);
}

TEST_F(EnvironmentTest, AfterTheFirstOneItOpensAgain) {
    auto environment = open();
    write(*environment);
    environment.reset();
    environment = open();
    write(*environment);
}

TEST_F(EnvironmentTest, AFileThatCannotBeOpenedIsNotTakenForAnOpenOne) {
    test::write_file(directory.file("tree.mdb"), std::string(100000, 'x'));
    for (int i = 0; i < 2; ++i) EXPECT_EQ(try_open("tree.mdb").error().code, Errno::Corrupt);
    test::write_file(directory.file("tree.mdb"), "");
    write(*open());
}

TEST_F(EnvironmentTest, OthersAreOpenBesideIt) {
    const auto first = open();
    open("other.mdb");
    write(*first);
}

// Its old handle is closed while the new one is in use.
TEST_F(EnvironmentTest, ARenewedOneWritesOn) {
    const auto environment = open();
    for (int i = 0; i < 2; ++i) {
        write(*environment);
        take(environment->renew());
    }
    write(*environment);
    EXPECT_EQ(try_open("tree.mdb").error().code, Errno::Busy);
}

/// Once it is opened anew nothing can be written until they have ended.
TEST_F(EnvironmentTest, WhileSomebodyReadsForLongItIsNotRenewed) {
    const auto environment = open();
    write(*environment);
    auto reader = take(Transaction::read(*environment));
    test::wait_for([&] { return environment->oldest_reader()->age_ms > 200; });
    EXPECT_EQ(environment->renew().error().code, Errno::Busy);
    EXPECT_FALSE(environment->is_stuck());
    write(*environment);
    reader.reset();
    take(environment->renew());
    write(*environment);
}

// --- Those who read ---

TEST_F(EnvironmentTest, TheOldestReaderIsNamed) {
    const auto environment = open();
    write(*environment);
    EXPECT_FALSE(environment->oldest_reader());
    const auto read = [&](const char* purpose) {
        const ReadingFor reading(purpose);
        return take(Transaction::read(*environment));
    };
    auto first = read("a backup");
    auto second = read("a listing");
    EXPECT_EQ(environment->oldest_reader()->purpose, "a backup");
    first.reset();
    EXPECT_EQ(environment->oldest_reader()->purpose, "a listing");
    second = take(Transaction::read(*environment));
    EXPECT_NE(environment->oldest_reader()->purpose, "a listing") << "the name of this thread";
    second.reset();
    EXPECT_FALSE(environment->oldest_reader());
}

/// Else a single one that hangs fills the map.
TEST_F(EnvironmentTest, AReaderWhoMakesTheFileGrowTooMuchIsEnded) {
    const auto environment = open();
    write(*environment);
    const auto bytes = [&] { return std::filesystem::file_size(directory.file("tree.mdb")); };
    const auto change = [&] {
        const auto txn = take(Transaction::write(*environment));
        take(txn->put(Table::Content, "key", std::string(40000, 'x')));
        take(txn->commit());
    };
    for (int i = 0; i < 100; ++i) change();
    const auto before = bytes();
    const auto reader = take(Transaction::read(*environment));
    while (reader->get(Table::Meta, "key")) {
        change();
        ASSERT_LT(bytes(), before + (2 << 20));
    }
    EXPECT_GT(bytes(), before + (1 << 20));
    EXPECT_EQ(reader->get(Table::Meta, "key").error().code, Errno::Busy);
    EXPECT_EQ(reader->scan(Table::Meta, {}, [](auto, auto) { return true; }).error().code,
              Errno::Busy);
    EXPECT_EQ(Transaction::Lookups(*reader, Table::Meta).get("key").error().code, Errno::Busy);
    EXPECT_TRUE(take(Transaction::read(*environment))->get(Table::Meta, "key"));
}

}  // namespace
}  // namespace cfsgate::store::lmdb
