// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/connection.h"

#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <vector>

#include <gtest/gtest.h>

namespace cfsgate::gateway::fuse {
namespace {

constexpr std::uint64_t kSentAgainBit = 1ULL << 63;
constexpr std::uint64_t kRequestNumber = 34;

/// A process with a request under way ends, and another one takes its place. The test is the kernel.
class ConnectionTest : public testing::Test {
protected:
    ConnectionTest() {
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends.data()), 0);
        first = std::make_unique<Connection>(UniqueFd(ends[1]), std::move(*MountMemory::create()));
        first->memory().greeting().answered = 1;
    }
    ~ConnectionTest() override {
        ::close(ends[0]);
        std::free(buffer.mem);
    }

    void send(std::uint64_t number, fuse_opcode operation = FUSE_MKDIR) {
        fuse_in_header header{};
        header.len = sizeof header;
        header.opcode = operation;
        header.unique = number;
        EXPECT_EQ(::send(ends[0], &header, sizeof header, 0), sizeof header);
    }
    void answer(Connection& by, std::uint64_t number) {
        fuse_out_header header{};
        header.len = sizeof header;
        header.unique = number;
        iovec part{&header, sizeof header};
        EXPECT_EQ(by.answer(&part, 1), sizeof header);
    }
    fuse_out_header answered() {
        fuse_out_header header{};
        EXPECT_EQ(::recv(ends[0], &header, sizeof header, MSG_DONTWAIT), sizeof header);
        return header;
    }
    std::unique_ptr<Connection> replace(Version head) {
        auto second = Connection::take_over(std::move(*first->descriptors()), head);
        EXPECT_TRUE(second) << second.error().detail;
        first.reset();
        return std::move(*second);
    }

    std::array<int, 2> ends{};
    fuse_buf buffer{};
    std::unique_ptr<Connection> first;
};

TEST_F(ConnectionTest, AChangeThatTheTreeHasIsKnownWhenItsRequestComesAgain) {
    for (const std::uint64_t head : {4U, 5U}) {
        send(kRequestNumber);
        EXPECT_GT(first->receive(buffer), 0);
        EXPECT_EQ(first->under_way(), 1U);
        Connection::note_of_change()({.file = FileId(7), .version = Version(5), .bytes = 3});

        first = replace(Version(head));
        first->ask_again(Logger());
        EXPECT_EQ(answered().error, 7) << "the kernel is to send again what was not answered";
        EXPECT_EQ(first->under_way(), 0U);
        first->memory().end_gap(head);
        send(kRequestNumber | kSentAgainBit);
        EXPECT_GT(first->receive(buffer), 0);
        const auto change = Connection::change_from_before();
        ASSERT_EQ(change.has_value(), head == 5);
        EXPECT_EQ(change.value_or(Connection::Change()).file, FileId(head == 5 ? 7 : 0));
        EXPECT_EQ(Connection::request_name().since, Version(head));
        answer(*first, kRequestNumber | kSentAgainBit);
        EXPECT_EQ(answered().unique, kRequestNumber | kSentAgainBit);
        EXPECT_EQ(first->under_way(), 0U);
    }
}

TEST_F(ConnectionTest, ItIsStillKnownAfterOneMoreEnd) {
    send(kRequestNumber);
    EXPECT_GT(first->receive(buffer), 0);
    Connection::note_of_change()({.file = FileId(7), .version = Version(5), .bytes = 3});
    for (const std::uint64_t head : {5U, 9U}) {
        first = replace(Version(head));
        first->ask_again(Logger());
        answered();
        send(kRequestNumber | kSentAgainBit);
        EXPECT_GT(first->receive(buffer), 0);
        EXPECT_TRUE(Connection::change_from_before());
        EXPECT_EQ(Connection::request_name().since, Version(5));
    }
}

TEST_F(ConnectionTest, ADiscardedChangeStaysDiscardedForEveryLaterProcess) {
    for (const std::uint64_t kept : {4U, 5U}) {
        send(kRequestNumber);
        EXPECT_GT(first->receive(buffer), 0);
        Connection::note_of_change()({.file = FileId(7), .version = Version(5), .bytes = 3});
        first = replace(Version(5));
        first->note_discard(Version(kept));
        first = replace(Version(9));
        send(kRequestNumber | kSentAgainBit);
        EXPECT_GT(first->receive(buffer), 0);
        EXPECT_EQ(Connection::change_from_before().value().is_discarded, kept == 4);
        answer(*first, kRequestNumber | kSentAgainBit);
        answered();
        first->memory().end_gap(9);
    }
}

TEST_F(ConnectionTest, AProcessThatEndsBeforeItServesChangesNothing) {
    for (const bool was_made : {true, false}) {
        send(kRequestNumber);
        EXPECT_GT(first->receive(buffer), 0);
        Connection::note_of_change()({.file = FileId(7), .version = Version(5), .bytes = 3});
        // The tree has grown since by the changes of others.
        for (const std::uint64_t head : {was_made ? 5U : 4U, 9U}) first = replace(Version(head));
        send(kRequestNumber | kSentAgainBit);
        EXPECT_GT(first->receive(buffer), 0);
        EXPECT_EQ(Connection::change_from_before().has_value(), was_made);
        EXPECT_EQ(Connection::request_name().since, Version(was_made ? 5 : 4));
        answer(*first, kRequestNumber | kSentAgainBit);
        answered();
        first->memory().end_gap(9);
    }
}

TEST_F(ConnectionTest, ARequestThatEndsOneProcessAfterTheOtherIsRefused) {
    send(kRequestNumber);
    EXPECT_GT(first->receive(buffer), 0);
    int processes = 0;
    do {
        first = replace(Version(4));
        ++processes;
        send(kRequestNumber | kSentAgainBit);
    } while (first->receive(buffer) > 0);
    EXPECT_EQ(processes, 6);
    EXPECT_EQ(answered().error, -EIO);
}

TEST_F(ConnectionTest, ThePagesForAnyRequestAreThereBeforeTheFirstOne) {
    send(kRequestNumber);
    EXPECT_GT(first->receive(buffer), 0);
    const auto page = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
    const auto begin = reinterpret_cast<std::uintptr_t>(buffer.mem) / page * page;
    std::vector<unsigned char> is_there(limits::kFileBytesMax / page);
    ASSERT_EQ(::mincore(reinterpret_cast<void*>(begin), limits::kFileBytesMax, is_there.data()), 0);
    EXPECT_EQ(std::count(is_there.begin(), is_there.end(), 0), 0);
}

TEST_F(ConnectionTest, OnlyProcessesThatHadARequestCanHaveEndedByIt) {
    send(kRequestNumber);
    EXPECT_GT(first->receive(buffer), 0);
    Connection::note_of_change()({.file = FileId(7), .version = Version(5), .bytes = 3});
    // None of them gets as far as to serve.
    for (int i = 0; i < 80; ++i) first = replace(Version(5));
    send(kRequestNumber | kSentAgainBit);
    EXPECT_GT(first->receive(buffer), 0);
    EXPECT_TRUE(Connection::change_from_before());
}

TEST_F(ConnectionTest, ARequestThatWaitsForALockOutlivesAnyNumberOfProcesses) {
    send(kRequestNumber, FUSE_SETLKW);
    EXPECT_GT(first->receive(buffer), 0);
    for (int i = 0; i < 20; ++i) {
        Connection::done_with_request();
        first = replace(Version(4));
        first->memory().end_gap(4);
        send(kRequestNumber | kSentAgainBit, FUSE_SETLKW);
        EXPECT_GT(first->receive(buffer), 0);
    }
}

TEST_F(ConnectionTest, AProcessThatIsReplacedOnPurposeDoesNotEndByARequest) {
    send(kRequestNumber);
    EXPECT_GT(first->receive(buffer), 0);
    for (int i = 0; i < 20; ++i) {
        first->fall_silent();
        first = replace(Version(4));
        first->memory().end_gap(4);
        send(kRequestNumber | kSentAgainBit);
        EXPECT_GT(first->receive(buffer), 0);
    }
}

TEST_F(ConnectionTest, AnAnswerEndsTheRequestAndASilentOneLeavesIt) {
    send(kRequestNumber);
    EXPECT_GT(first->receive(buffer), 0);
    first->fall_silent();
    answer(*first, kRequestNumber);
    EXPECT_EQ(first->under_way(), 1U);
    char nothing = 0;
    EXPECT_LT(::recv(ends[0], &nothing, 1, MSG_DONTWAIT), 0);
}

TEST_F(ConnectionTest, MemoryOfAnotherLayoutIsRefused) {
    UniqueFd other(::memfd_create("other", MFD_CLOEXEC));
    const auto opened = MountMemory::open(std::move(other));
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, Errno::NotSupported);
}

TEST_F(ConnectionTest, AMountWithAnotherGreetingIsLeftToTheReleaseThatMadeIt) {
    Greeting& greeting = first->memory().greeting();
    greeting.header.len = sizeof greeting.header + sizeof greeting.request;
    greeting.header.opcode = FUSE_INIT;
    greeting.header.unique = kRequestNumber;
    greeting.request.major = FUSE_KERNEL_VERSION;
    greeting.request.minor = FUSE_KERNEL_MINOR_VERSION;
    greeting.answer.max_write = 1;  // no release of today answers that
    first = replace(Version(1));

    std::string program = "test";
    std::array<char*, 2> words{program.data(), nullptr};
    fuse_args arguments = FUSE_ARGS_INIT(1, words.data());
    const fuse_lowlevel_ops operations{};
    fuse_session* const session =
        fuse_session_new(&arguments, &operations, sizeof operations, first.get());
    fuse_opt_free_args(&arguments);
    ASSERT_NE(session, nullptr);
    const Status attached =
        first->attach(session, [](int, iovec* parts, int count, void* connection) {
            return static_cast<Connection*>(connection)->answer(parts, count);
        });
    fuse_session_destroy(session);
    ASSERT_FALSE(attached);
    EXPECT_EQ(attached.error().code, Errno::NotImplemented);
}

}  // namespace
}  // namespace cfsgate::gateway::fuse
