// SPDX-License-Identifier: Apache-2.0
// Changes, what is durable when, flushed requests, and locks.
#include <chrono>

#include "gateway/file_system/lock_table.h"
#include "tests/support/takeover_of.h"
#include "tests/unit/gateway/p9/session_fixture.h"

namespace cfsgate::gateway::p9 {
namespace {

using std::chrono::seconds;

class SessionChangesTest : public SessionTest {
protected:
    /// A file as open(2) with O_TRUNC leaves it: the kernel's client opens it, and then sets its size.
    void open_anew(std::uint32_t fid, const std::vector<std::string>& path) {
        ASSERT_EQ(walk(fid, path), 0);
        ASSERT_EQ(open(fid, kOpenWriteOnly), 0);
        ASSERT_EQ(set_size(fid, 0), 0);
    }
    static Fields lock_fields(std::uint32_t fid, LockKind kind, std::uint32_t flags,
                              std::uint32_t process, std::uint64_t start = 0,
                              std::uint64_t length = 0) {
        return Fields()
            .u32(fid)
            .u8(static_cast<std::uint8_t>(kind))
            .u32(flags)
            .u64(start)
            .u64(length)
            .u32(process)
            .text("host");
    }
    int lock(std::uint32_t fid, LockKind kind, std::uint32_t process = 1, std::uint64_t start = 0,
             std::uint64_t length = 0) {
        const auto reply =
            client->ask(Type::Tlock, lock_fields(fid, kind, 0, process, start, length));
        return reply.error() != 0 ? reply.error() : reply.body.at(0);
    }
    static constexpr int kSuccess = 0, kBlocked = 1;
    /// A program of this host, by FUSE.
    LockRequest local_lock(const std::string& path, LockType type = LockType::Exclusive) const {
        LockRequest request;
        request.file = take(files->resolve(path));
        request.owner = {LockOwner::Kind::Range, "", "a program"};
        request.type = type;
        request.pid = 4711;
        return request;
    }
};

TEST_F(SessionChangesTest, AFileIsMadeWrittenAndClosed) {
    ASSERT_EQ(walk(2, {"d"}), 0);
    ASSERT_EQ(create(2, "new"), 0);
    ASSERT_EQ(write(2, 0, "hello"), 0);
    ASSERT_EQ(write(2, 5, " world"), 0);
    EXPECT_EQ(read(2), "hello world");
    EXPECT_EQ(clunk(2), 0);
    EXPECT_EQ(content("d/new"), "hello world");
    ASSERT_EQ(walk(2, {"d"}), 0);
    EXPECT_EQ(create(2, "new", kOpenReadWrite | kOpenExclusive), EEXIST);
    EXPECT_EQ(create(2, "new", kOpenReadWrite), 0);
    EXPECT_EQ(read(2), "hello world");
}

TEST_F(SessionChangesTest, ACloseWaitsForTheDisk) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, kOpenReadWrite), 0);
    ASSERT_EQ(write(2, 0, "x"), 0);
    sequencer.hold();
    client->send(Type::Tclunk, 1, Fields().u32(2));
    EXPECT_FALSE(client->has_answer(1));
    sequencer.release();
    EXPECT_EQ(client->receive(1).error(), 0);
    // Nothing was written: there is nothing to wait for.
    sequencer.hold();
    ASSERT_EQ(walk(3, {"d", "f"}), 0);
    ASSERT_EQ(open(3, kOpenReadWrite), 0);
    EXPECT_EQ(clunk(3), 0);
    sequencer.release();
}

TEST_F(SessionChangesTest, AnOpenForWritingWaitsForTheSyncAndResolvesItsPathAgain) {
    sequencer.fall_behind();
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(walk(3, {"d", "f"}), 0);
    client->send(Type::Tlopen, 1, Fields().u32(2).u32(kOpenWriteOnly | kOpenAppend));
    EXPECT_EQ(open(3, 0), 0) << "readers do not wait";
    EXPECT_FALSE(client->has_answer(1));
    make(Delete{"d/f"});
    make_file("d/f", "new");
    sequencer.release();
    ASSERT_EQ(client->receive(1).error(), 0);
    ASSERT_EQ(write(2, 0, "+"), 0);
    EXPECT_EQ(content("d/f"), "new+");
}

TEST_F(SessionChangesTest, AppendingIgnoresTheOffset) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, kOpenWriteOnly | kOpenAppend), 0);
    ASSERT_EQ(write(2, 0, "+"), 0);
    EXPECT_EQ(content("d/f"), "1234567+");
    ASSERT_EQ(set_size(2, 3), 0);
    EXPECT_EQ(content("d/f"), "123");
}

TEST_F(SessionChangesTest, NamesComeAndGo) {
    ASSERT_EQ(walk(2, {"d"}), 0);
    ASSERT_EQ(client->ask(Type::Tmkdir, Fields().u32(2).text("g").u32(0755).u32(0)).error(), 0);
    ASSERT_EQ(client->ask(Type::Trenameat, Fields().u32(2).text("f").u32(2).text("h")).error(), 0);
    EXPECT_EQ(content("d/h"), "1234567");
    const auto unlink = [&](const char* name, std::uint32_t flags) {
        return client->ask(Type::Tunlinkat, Fields().u32(2).text(name).u32(flags)).error();
    };
    EXPECT_EQ(unlink("g", 0), EISDIR);
    EXPECT_EQ(unlink("h", kRemoveDirectory), ENOTDIR);
    EXPECT_EQ(unlink("g", kRemoveDirectory), 0);
    EXPECT_EQ(unlink("h", 0), 0);
    EXPECT_EQ(unlink("h", 0), ENOENT);
    // By the entry's own fid, which follows only the session's renames.
    make_file("one", "1");
    ASSERT_EQ(walk(3, {"one"}), 0);
    make(Rename{"one", "d/two"});
    EXPECT_EQ(client->ask(Type::Trename, Fields().u32(3).u32(kRoot).text("x")).error(), ENOENT);
    make(Rename{"d/two", "one"});
    ASSERT_EQ(client->ask(Type::Trename, Fields().u32(3).u32(kRoot).text("three")).error(), 0);
    EXPECT_EQ(content("three"), "1");
    EXPECT_EQ(client->ask(Type::Tremove, Fields().u32(3)).error(), 0);
    EXPECT_FALSE(exists("three"));
    EXPECT_EQ(clunk(3), EBADF);
    const auto file = Fields().u32(2).text("made").u32(0100640).u32(0).u32(0).u32(0);
    EXPECT_EQ(client->ask(Type::Tmknod, file).error(), 0);
    EXPECT_EQ(content("d/made"), "");
}

TEST_F(SessionChangesTest, TimesAreSet) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    const auto set = [&](std::uint32_t valid, std::uint64_t mtime) {
        return client
            ->ask(
                Type::Tsetattr,
                Fields().u32(2).u32(valid).bytes(std::string(12 + 8 + 16, '\0')).u64(mtime).u64(5))
            .error();
    };
    EXPECT_EQ(set(kSetMtime | kSetMtimeGiven, 1500000000), 0);
    EXPECT_EQ(test::inode_of(*store, "d/f").mtime, 1500000000U);
    EXPECT_EQ(set(kSetMtime, 77), 0);
    EXPECT_EQ(test::inode_of(*store, "d/f").mtime, directory.now);
    EXPECT_EQ(set(0x10 | 0x80, 77), 0);  // that of reading is not kept
    EXPECT_EQ(set(kSetMtime | kSetMtimeGiven, UINT64_MAX), EINVAL);
}

TEST_F(SessionChangesTest, ARemovedFileAnswersAsLongAsItIsOpen) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, kOpenReadWrite), 0);
    ASSERT_EQ(walk(3, {"d"}), 0);
    ASSERT_EQ(client->ask(Type::Tunlinkat, Fields().u32(3).text("f").u32(0)).error(), 0);
    EXPECT_EQ(write(2, 0, "X"), 0);
    EXPECT_EQ(read(2), "X234567");
    EXPECT_EQ(size_of(2), 7U);
    EXPECT_EQ(clunk(2), 0);
    EXPECT_FALSE(exists("d/f"));
}

// --- A file that is written anew ---

TEST_F(SessionChangesTest, OverwritingIsOneChange) {
    open_anew(2, {"d", "f"});
    const auto before = tree_version();
    EXPECT_EQ(content("d/f"), "1234567");  // for others
    EXPECT_EQ(size_of(2), 0U);             // for this client
    ASSERT_EQ(write(2, 0, "new"), 0);
    EXPECT_EQ(tree_version(), before + 1);
    EXPECT_EQ(content("d/f"), "new");
    ASSERT_EQ(write(2, 3, "er"), 0);
    EXPECT_EQ(content("d/f"), "newer");
    EXPECT_EQ(clunk(2), 0);
}

TEST_F(SessionChangesTest, AWriteBehindTheStartOfAFileAnewFollowsZeros) {
    open_anew(2, {"d", "f"});
    ASSERT_EQ(write(2, 2, "x"), 0);
    EXPECT_EQ(content("d/f"), std::string("\0\0x", 3));
}

TEST_F(SessionChangesTest, ATruncationWithoutAWriteIsPerformedAtTheClose) {
    open_anew(2, {"d", "f"});
    EXPECT_EQ(clunk(2), 0);
    EXPECT_EQ(content("d/f"), "");
}

TEST_F(SessionChangesTest, ATruncationWaitsNoLongerThanAMoment) {
    const SteadyTime start = std::chrono::steady_clock::now();
    client->tick(start);
    open_anew(2, {"d", "f"});
    ASSERT_EQ(walk(3, {"d", "f"}), 0);
    client->tick(start + seconds(5));
    EXPECT_EQ(content("d/f"), "1234567");
    sequencer.hold();
    client->tick(start + seconds(6));
    EXPECT_EQ(size_of(3), 0U);
    // What comes now must not overtake it.
    client->send(Type::Twrite, 1, write_fields(2, 0, "later"));
    client->send(Type::Twrite, 2, write_fields(2, 5, " on"));
    EXPECT_EQ(sequencer.held(), 1U);
    sequencer.release();
    EXPECT_EQ(client->receive(1).error(), 0);
    EXPECT_EQ(client->receive(2).error(), 0);
    EXPECT_EQ(content("d/f"), "later on");
}

TEST_F(SessionChangesTest, ATruncationSurvivesARefusedWriteAndALostConnection) {
    open_anew(2, {"d", "f"});
    EXPECT_EQ(write(2, 1U << 21, "x"), EFBIG);
    EXPECT_EQ(content("d/f"), "");
    make_file("other", "content");
    open_anew(3, {"other"});
    client.reset();
    EXPECT_EQ(content("other"), "");
}

TEST_F(SessionChangesTest, AFullServerRefusesChangesAndLosesNone) {
    open_anew(2, {"d", "f"});
    client->set_full(true);
    EXPECT_EQ(write(2, 0, "x"), EBUSY);
    EXPECT_EQ(content("d/f"), "1234567");
    EXPECT_EQ(size_of(2), 0U);
    EXPECT_EQ(clunk(2), 0);
    EXPECT_EQ(content("d/f"), "");
}

TEST_F(SessionChangesTest, AFailedTruncationIsHeldAgain) {
    const SteadyTime start = std::chrono::steady_clock::now();
    client->tick(start);
    open_anew(2, {"d", "f"});
    sequencer.set_quorate(false);
    client->tick(start + seconds(6));
    ASSERT_TRUE(client->deliver(seconds(60)));
    EXPECT_EQ(write(2, 0, "new"), EACCES);
    sequencer.set_quorate(true);
    EXPECT_EQ(content("d/f"), "1234567");
    ASSERT_EQ(write(2, 0, "new"), 0);
    EXPECT_EQ(content("d/f"), "new");
}

TEST_F(SessionChangesTest, ATruncationOfTheFirstSecondWaitsAsLong) {
    open_anew(2, {"d", "f"});
    client->tick(std::chrono::steady_clock::now());
    EXPECT_EQ(content("d/f"), "1234567");
}

TEST_F(SessionChangesTest, ATruncationIsPerformedThoughTheRemovalIsRefused) {
    open_anew(2, {"d", "f"});
    client->set_full(true);
    EXPECT_EQ(client->ask(Type::Tremove, Fields().u32(2)).error(), EBUSY);
    EXPECT_EQ(content("d/f"), "");
}

// --- A file that is written anew, and by others too ---

TEST_F(SessionChangesTest, ATruncationComesBeforeAWriteByAnotherFid) {
    open_anew(2, {"d", "f"});
    ASSERT_EQ(walk(3, {"d", "f"}), 0);
    ASSERT_EQ(open(3, kOpenWriteOnly), 0);
    ASSERT_EQ(write(3, 0, "y"), 0);
    EXPECT_EQ(content("d/f"), "y");
    ASSERT_EQ(clunk(3), 0);
    ASSERT_EQ(clunk(2), 0);
    EXPECT_EQ(content("d/f"), "y");
}

TEST_F(SessionChangesTest, OfTwoOverwritesTheLastWriteCounts) {
    open_anew(2, {"d", "f"});
    open_anew(3, {"d", "f"});
    const auto before = tree_version();
    ASSERT_EQ(write(3, 0, "yy"), 0);
    EXPECT_EQ(tree_version(), before + 1);
    ASSERT_EQ(clunk(3), 0);
    EXPECT_EQ(content("d/f"), "yy");
    ASSERT_EQ(write(2, 0, "x"), 0);
    ASSERT_EQ(clunk(2), 0);
    EXPECT_EQ(content("d/f"), "x");
}

TEST_F(SessionChangesTest, AWriteByAnotherFidIsRefusedIfTheTruncationBeforeItFails) {
    open_anew(2, {"d", "f"});
    ASSERT_EQ(walk(3, {"d", "f"}), 0);
    ASSERT_EQ(open(3, kOpenWriteOnly), 0);
    sequencer.set_quorate(false);
    EXPECT_EQ(write(3, 0, "y"), EBUSY);
    sequencer.set_quorate(true);
    EXPECT_EQ(write(3, 0, "y"), 0);
    EXPECT_EQ(content("d/f"), "y");
}

TEST_F(SessionChangesTest, ATruncationAloneErasesNothingThatOthersHaveWrittenSince) {
    open_anew(2, {"d", "f"});
    WriteFile write;
    write.path = "d/f";
    write.data = "others";
    write.truncate = true;
    ASSERT_EQ(test::result_of(*store, write, {NodeId(0), directory.now}), 6);
    ASSERT_EQ(clunk(2), 0);
    EXPECT_EQ(content("d/f"), "others");
}

TEST_F(SessionChangesTest, ANewTimeSavesNoOldContent) {
    open_anew(2, {"d", "f"});
    make(SetMtime{"d/f", 1400000000});  // by somebody else
    ASSERT_EQ(clunk(2), 0);
    EXPECT_EQ(content("d/f"), "");
    // As `cp -p` of an empty file.
    make_file("other", "content");
    open_anew(2, {"other"});
    const auto time = Fields()
                          .u32(2)
                          .u32(kSetMtime | kSetMtimeGiven)
                          .bytes(std::string(12 + 8 + 16, '\0'))
                          .u64(1500000000)
                          .u64(0);
    ASSERT_EQ(client->ask(Type::Tsetattr, time).error(), 0);
    ASSERT_EQ(clunk(2), 0);
    EXPECT_EQ(content("other"), "");
    EXPECT_EQ(test::inode_of(*store, "other").mtime, 1500000000U);
}

// --- The memory of requests that wait ---

TEST_F(SessionChangesTest, AReadThatWaitsCountsAsItsAnswer) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, kOpenReadWrite), 0);
    ASSERT_EQ(set_size(2, 0), 0);
    const Fields read = Fields().u32(2).u64(0).u32(1U << 19);
    sequencer.hold();
    client->send(Type::Tread, 1, read);  // performs the truncation
    client->send(Type::Tread, 2, read);
    client->send(Type::Tread, 3, read);
    EXPECT_GE(client->session().work_bytes(), 1U << 20);
    EXPECT_EQ(client->ask(Type::Tflush, Fields().u16(3)).error(), 0);
    EXPECT_LT(client->session().work_bytes(), 1U << 20);
    sequencer.release();
    EXPECT_EQ(client->receive(1).error(), 0);
    EXPECT_EQ(client->receive(2).error(), 0);
    EXPECT_EQ(client->session().work_bytes(), 0U);
}

TEST_F(SessionChangesTest, AWriteCountsTheZerosBeforeIt) {
    open_anew(2, {"d", "f"});
    sequencer.hold();
    client->send(Type::Twrite, 1, write_fields(2, 1U << 19, "x"));
    EXPECT_GT(client->session().work_bytes(), 1U << 19);
    sequencer.release();
    EXPECT_EQ(client->receive(1).error(), 0);
    EXPECT_EQ(client->session().work_bytes(), 0U);
}

// --- Flushed requests ---

TEST_F(SessionChangesTest, AFlushIsAnsweredWhileTheChangeWaits) {
    ASSERT_EQ(walk(2, {"d"}), 0);
    sequencer.hold();
    client->send(Type::Tlcreate, 1, Fields().u32(2).text("n").u32(2).u32(0).u32(0));
    EXPECT_EQ(client->ask(Type::Tflush, Fields().u16(1)).error(), 0);
    EXPECT_EQ(walk(3, {"d", "f"}), 0);  // others go on
    sequencer.release();
    // The fid is still that of the directory, and the tag is free.
    client->send(Type::Tmkdir, 1, Fields().u32(2).text("m").u32(0).u32(0));
    EXPECT_EQ(client->receive(1).error(), 0);
    EXPECT_TRUE(exists("d/m"));
    EXPECT_FALSE(client->has_answer(1));
    EXPECT_EQ(client->ask(Type::Tflush, Fields().u16(99)).error(), 0);  // unknown, or answered
}

TEST_F(SessionChangesTest, ATagInUseIsRefused) {
    ASSERT_EQ(walk(2, {"d"}), 0);
    sequencer.hold();
    client->send(Type::Tmkdir, 1, Fields().u32(2).text("n").u32(0).u32(0));
    client->send(Type::Tgetattr, 1, Fields().u32(2).u64(0));
    EXPECT_EQ(client->receive(1).error(), EPROTO);
    sequencer.release();
    EXPECT_EQ(client->receive(1).error(), 0);
}

// --- Locks ---

TEST_F(SessionChangesTest, LocksHoldAgainstProgramsOfTheMount) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    EXPECT_EQ(lock(2, LockKind::Write), EBADF);
    ASSERT_EQ(open(2, kOpenReadWrite), 0);
    EXPECT_EQ(lock(2, LockKind::Write, 1, 10, 5), kSuccess);
    LockRequest local = local_lock("d/f");
    EXPECT_EQ(files->locks().try_lock(local), LockOutcome::Conflict);
    local.range = {0, 9};
    EXPECT_EQ(files->locks().try_lock(local), LockOutcome::Granted);
    EXPECT_EQ(lock(2, LockKind::Read, 1, 9, 1), kBlocked);
    EXPECT_EQ(lock(2, LockKind::Read, 2, 14, 1), kBlocked);  // another process
    const auto asked = Fields().u32(2).u8(2).u64(0).u64(0).u32(1).text("host");
    const std::string held = Fields().u8(1).u64(0).u64(10).u32(4711).text("host");
    EXPECT_EQ(client->ask(Type::Tgetlock, asked).body, held);
    EXPECT_EQ(lock(2, LockKind::Unlock, 1), kSuccess);
    local.range = {};
    EXPECT_EQ(files->locks().try_lock(local), LockOutcome::Granted);
}

TEST_F(SessionChangesTest, LocksEndWithTheFidAndWithTheSession) {
    const auto is_free = [&] { return !files->locks().test(local_lock("d/f")); };
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, 0), 0);
    ASSERT_EQ(lock(2, LockKind::Write), kSuccess);
    EXPECT_FALSE(is_free());
    ASSERT_EQ(clunk(2), 0);
    EXPECT_TRUE(is_free());
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, 0), 0);
    ASSERT_EQ(lock(2, LockKind::Write), kSuccess);
    client.reset();
    EXPECT_TRUE(is_free());
}

TEST_F(SessionChangesTest, LockOwnersCountAsMemory) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, 0), 0);
    const std::size_t before = client->session().memory();
    const auto lock_as = [&](const std::string& name, LockKind kind) {
        const auto body =
            Fields().u32(2).u8(static_cast<std::uint8_t>(kind)).u32(0).u64(0).u64(0).u32(1);
        const auto reply = client->ask(Type::Tlock, Fields(body).text(name));
        return reply.error() != 0 ? reply.error() : reply.body.at(0);
    };
    EXPECT_EQ(lock_as(std::string(1025, 'x'), LockKind::Write), EINVAL);
    const std::string name(1024, 'x');
    EXPECT_EQ(lock_as(name, LockKind::Write), kSuccess);
    const std::size_t locked = client->session().memory();
    EXPECT_GT(locked, before + name.size());
    EXPECT_EQ(lock_as("another", LockKind::Write), kBlocked);
    EXPECT_EQ(client->session().memory(), locked);
    EXPECT_EQ(lock_as(name, LockKind::Unlock), kSuccess);
    EXPECT_EQ(client->session().memory(), before);
    EXPECT_EQ(lock_as(name, LockKind::Write), kSuccess);
    ASSERT_EQ(clunk(2), 0);
    EXPECT_LT(client->session().memory(), before);
}

TEST_F(SessionChangesTest, ALockIsWaitedFor) {
    const LockRequest local = local_lock("d/f");
    const SteadyTime start = std::chrono::steady_clock::now();
    client->tick(start);
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, 0), 0);
    const auto wait = [&] {
        ASSERT_EQ(files->locks().try_lock(local), LockOutcome::Granted);
        client->send(Type::Tlock, 1, lock_fields(2, LockKind::Write, kLockBlocks, 1));
        EXPECT_FALSE(client->has_answer(1));
    };
    wait();
    files->locks().unlock(local.file, local.owner, local.range);
    EXPECT_EQ(client->receive(1).body.at(0), kSuccess);
    EXPECT_EQ(lock(2, LockKind::Unlock), kSuccess);
    // A client that asks in vain for long asks again, so that its program can be interrupted.
    wait();
    client->tick(start + seconds(5));
    EXPECT_FALSE(client->has_answer(1));
    client->tick(start + seconds(6));
    EXPECT_EQ(client->receive(1).body.at(0), kBlocked);
    files->locks().unlock(local.file, local.owner, local.range);
    // Whoever gives up gets nothing.
    wait();
    EXPECT_EQ(client->ask(Type::Tflush, Fields().u16(1)).error(), 0);
    files->locks().unlock(local.file, local.owner, local.range);
    EXPECT_TRUE(files->locks().holders(local.file).empty());
}

TEST_F(SessionChangesTest, OnlyAnAppendFollowsThePathOfAFileThatOthersHaveReplaced) {
    for (const auto& [fid, flags] :
         {std::pair(2U, 0U), std::pair(3U, std::uint32_t{kOpenAppend})}) {
        ASSERT_EQ(walk(fid, {"d", "f"}), 0);
        ASSERT_EQ(open(fid, kOpenWriteOnly | flags), 0);
    }
    make_file("d/saved", "new");
    make(Rename{"d/saved", "d/f"});
    EXPECT_EQ(write(2, 0, "patch"), ESTALE);
    EXPECT_EQ(write(3, 0, "+"), 0);
    EXPECT_EQ(content("d/f"), "new+");
}

TEST_F(SessionChangesTest, NoFidReachesTheEntryThatHasItsNumberAfterAStateTransfer) {
    ASSERT_EQ(walk(2, {"d", "f"}), 0);
    ASSERT_EQ(open(2, 2), 0);
    ASSERT_EQ(walk(3, {"d", "f"}), 0);
    ASSERT_EQ(walk(4, {"d"}), 0);
    ASSERT_EQ(open(4, 0), 0);
    const FileId number = take(files->resolve("d/f"));
    test::StoreDirectory other_directory;
    const auto winner = other_directory.open();
    test::apply_alone(*winner, MakeDirectory{"priv"});
    test::apply_alone(*winner, CreateFile{"priv/key"});
    take(store->take_over(test::takeover_of(*winner, *store)));
    ASSERT_EQ(take(files->resolve("priv/key")), number);
    EXPECT_EQ(read(2), "error " + std::to_string(ESTALE));
    EXPECT_EQ(write(2, 0, "x"), ESTALE);
    EXPECT_EQ(client->ask(Type::Tgetattr, Fields().u32(3).u64(0x7ff)).error(), ESTALE);
    EXPECT_EQ(set_size(3, 5), ESTALE);
    EXPECT_EQ(client->ask(Type::Treaddir, Fields().u32(4).u64(0).u32(4096)).error(), ESTALE);
    EXPECT_EQ(content("priv/key"), "");
}

}  // namespace
}  // namespace cfsgate::gateway::p9
