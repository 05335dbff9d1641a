// SPDX-License-Identifier: Apache-2.0
#include "gateway/file_system/reused_numbers.h"

#include "store/base/files.h"
#include "tests/support/takeover_of.h"
#include "tests/unit/gateway/file_system/file_system_fixture.h"

namespace cfsgate::gateway {
namespace {

using test::take;

/// This node and the winner share `common`. No change is reported, as in the moment after a transfer.
class ReusedNumbersTest : public FileSystemTest {
protected:
    ReusedNumbersTest() {
        make_file(kRootId, "common");
        win(CreateFile{"common"});
    }
    void win(const Operation& operation) { ASSERT_GE(test::result_of(*winner, operation), 0); }
    void transfer() { take(store->take_over(test::takeover_of(*winner, *store))); }
    Caller caller_of_now() const { return {.as_of = files->numbers().now()}; }

    test::StoreDirectory other_directory;
    std::unique_ptr<store::Store> winner = other_directory.open();
};

TEST_F(ReusedNumbersTest, AnOpenFileNeverReachesTheWinnersFile) {
    const auto kept = take(create(kRootId, "kept")).file;
    const auto removed = take(create(kRootId, "removed")).file;
    const auto common = take(files->open(root, id_of("common"), kReadWrite));
    take(unlink(kRootId, "removed"));
    win(CreateFile{"one"});
    win(CreateFile{"two"});
    transfer();
    ASSERT_EQ(std::pair(kept->id(), removed->id()), std::pair(id_of("one"), id_of("two")));
    for (const auto& file : {kept, removed}) {
        EXPECT_EQ(code_of(files->read(*file, 0, 9)), Errno::StaleHandle);
        EXPECT_EQ(code_of(files->attributes(*file)), Errno::StaleHandle);
        EXPECT_EQ(code_of(write(*file, 0, "x")), Errno::StaleHandle);
        EXPECT_EQ(content(file->id()), "");
    }
    EXPECT_EQ(code_of(write(*common, 0, "x")), kOk);
}

TEST_F(ReusedNumbersTest, NumbersAboveTheWinnersVersionAreReusedLater) {
    const auto lost = take(create(kRootId, "lost")).file;
    transfer();
    const auto next = take(create(kRootId, "next")).file;
    ASSERT_EQ(lost->id(), next->id());
    EXPECT_EQ(code_of(write(*next, 0, "new")), kOk);
    EXPECT_EQ(code_of(files->read(*lost, 0, 9)), Errno::StaleHandle);
}

TEST_F(ReusedNumbersTest, ARequestThatSpansTheTransferIsStale) {
    const Caller before = caller_of_now();
    const FileId id = make_directory(kRootId, "ours");
    win(MakeDirectory{"theirs"});
    transfer();
    ASSERT_EQ(id, id_of("theirs"));
    EXPECT_EQ(code_of(files->attributes(before, id)), Errno::StaleHandle);
    EXPECT_EQ(code_of(files->lookup(before, id, ".")), Errno::StaleHandle);
    EXPECT_EQ(files->numbers().issue(id, *before.as_of), std::nullopt);
    who = before;
    EXPECT_EQ(code_of(mkdir(id, "new")), Errno::StaleHandle);
    who = caller_of_now();
    EXPECT_EQ(code_of(mkdir(id, "new")), kOk);
}

/// Handles are the same on every node, so that a client can fail over.
TEST_F(ReusedNumbersTest, OnlyNumbersInHandlesGetAnotherGenerationAlsoAfterARestart) {
    options.generations_file = directory.path() + "/nfs-handles";
    start();
    const FileId issued = make_file(kRootId, "issued");
    const FileId unseen = make_file(kRootId, "unseen");
    EXPECT_EQ(files->numbers().issue(issued, files->numbers().now()), 0U);
    for (const char* name : {"one", "two", "three"}) win(CreateFile{name});
    transfer();
    for (int run = 0; run < 2; ++run, start()) {
        EXPECT_EQ(files->numbers().generation_of(issued), 1U);
        EXPECT_EQ(files->numbers().generation_of(unseen), 0U);
        EXPECT_EQ(files->numbers().generation_of(id_of("common")), 0U);
    }
}

TEST_F(ReusedNumbersTest, GenerationsOfFormat1AreReadAndExtended) {
    while (take(store->read())->head().version < Version(5)) take(set_mtime(id_of("common"), 1));
    const std::string path = directory.path() + "/nfs-handles";
    const std::string head = "1 " + std::to_string(files->id());
    const auto generations = [&](const std::string& record) {
        EXPECT_TRUE(write_file_atomically(path, record, 0600, Flush::No));
        const ReusedNumbers read(*store, path, null_logger());
        std::string digits;
        for (std::uint64_t id = 2; id <= 9; ++id)
            digits += std::to_string(read.generation_of(FileId(id)));
        return digits;
    };
    EXPECT_EQ(generations(head + " 5\n 2 9\n"), "00000000");
    EXPECT_EQ(generations(head + " 8 4 6\n"), "00112110");
    EXPECT_EQ(take(read_small_file(path)), head + " 5 4 6 6 8\n");
    for (const char* text : {"1 77 8 4 6\n", "2 77 8\n", "", "text"})
        EXPECT_EQ(generations(text), "00000000") << text;
}

}  // namespace
}  // namespace cfsgate::gateway
