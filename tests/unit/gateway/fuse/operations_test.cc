// SPDX-License-Identifier: Apache-2.0
// What the kernel asks only in moments that a mounted test cannot choose.
#include <fcntl.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "gateway/fuse/adapter.h"
#include "gateway/fuse/request_loop.h"
#include "replication/sequencer.h"
#include "tests/support/store_directory.h"
#include "tests/support/wait_for.h"
#include "tests/unit/gateway/fuse/played_kernel.h"
#include "tests/unit/gateway/fuse/signaled_process.h"

namespace cfsgate::gateway::fuse {
namespace {

/// Takes no changes while it refuses, and performs none while it holds them.
class SlowSequencer final : public replication::Sequencer {
public:
    SlowSequencer(store::Store& store, WallClock clock)
        : local_(replication::make_local_sequencer(store, std::move(clock))) {}

    std::atomic<bool> refuses{false};
    std::atomic<bool> holds{false};

    void go_on() {
        holds = false;
        for (auto& [submission, done] : std::exchange(held_, {}))
            local_->submit(std::move(submission), std::move(done));
    }
    /// The node is behind until a caller waits for the state sync, which then makes this change.
    void fall_behind(std::function<void()> change) {
        missed_change_ = std::move(change);
        is_behind_ = true;
    }

    bool quorate() const override { return local_->quorate(); }
    bool shows_quorum() const override { return !is_behind_; }
    void catch_up(replication::SyncCompletion done) override {
        if (is_behind_.exchange(false)) missed_change_();
        done({});
    }
    void submit(replication::Submission submission, replication::Completion done) override {
        if (refuses) return done(fail(Errno::NoSpace));
        if (holds) return held_.emplace_back(std::move(submission), std::move(done)), void();
        local_->submit(std::move(submission), std::move(done));
    }
    void sync(Sequence upto, replication::SyncCompletion done) override {
        local_->sync(upto, std::move(done));
    }
    void observe_changes(replication::ChangeObserver observer) override {
        local_->observe_changes(std::move(observer));
    }
    replication::SequencerStatus status() const override { return local_->status(); }

private:
    const std::unique_ptr<replication::Sequencer> local_;
    std::vector<std::pair<replication::Submission, replication::Completion>> held_;
    std::function<void()> missed_change_;
    std::atomic<bool> is_behind_{false};
};

class OperationsTest : public testing::Test {
protected:
    OperationsTest() {
        fuse_args args = FUSE_ARGS_INIT(0, nullptr);
        fuse_opt_add_arg(&args, "test");
        session = fuse_session_new(&args, &operations(), sizeof(fuse_lowlevel_ops), &adapter);
        fuse_opt_free_args(&args);
        EXPECT_TRUE(connection.attach(session, [](int, iovec* parts, int count, void* data) {
            return static_cast<MountAdapter*>(data)->connection.answer(parts, count);
        }));
        loop = std::make_unique<RequestLoop>(session, connection);
        serving = std::thread([this] { loop->run(); });
        kernel.greet();
    }
    ~OperationsTest() override {
        loop->end();
        serving.join();
        adapter.held.stop();
        adapter.locks.stop();
        adapter.interrupts.stop();
        fuse_session_destroy(session);
    }

    struct Created {
        std::uint64_t node = 0;
        std::uint64_t handle = 0;
    };
    /// As the kernel does it when it has found no such name.
    Created create(const std::string& name, int flags) {
        fuse_create_in body{};
        body.flags = static_cast<std::uint32_t>(O_CREAT | O_WRONLY | flags);
        body.mode = S_IFREG | 0640;
        kernel.ask(FUSE_CREATE, FUSE_ROOT_ID, body, name + '\0');
        const PlayedKernel::Answer answer = kernel.answer();
        EXPECT_EQ(answer.header.error, 0);
        fuse_entry_out entry{};
        fuse_open_out open{};
        EXPECT_EQ(answer.body.size(), sizeof entry + sizeof open);
        std::memcpy(&entry, answer.body.data(), sizeof entry);
        std::memcpy(&open, answer.body.data() + sizeof entry, sizeof open);
        return {entry.nodeid, open.fh};
    }
    void write(const Created& file, const std::string& data) {
        fuse_write_in body{};
        body.fh = file.handle;
        body.size = static_cast<std::uint32_t>(data.size());
        body.flags = O_WRONLY;
        kernel.ask(FUSE_WRITE, file.node, body, data);
        EXPECT_EQ(kernel.answer().header.error, 0);
    }
    void release(const Created& file) {
        fuse_release_in body{};
        body.fh = file.handle;
        kernel.ask(FUSE_RELEASE, file.node, body);
        EXPECT_EQ(kernel.answer().header.error, 0);
        // The answer does not wait for a truncation that the release has submitted.
        test::wait_for([this] {
            const replication::SequencerStatus status = sequencer.status();
            return status.completed == status.submitted;
        });
    }
    std::uint64_t look_up(char name) {
        kernel.ask(FUSE_LOOKUP, FUSE_ROOT_ID, std::array{name, '\0'});
        const PlayedKernel::Answer answer = kernel.answer();
        fuse_entry_out entry{};
        EXPECT_EQ(answer.body.size(), sizeof entry);
        std::memcpy(&entry, answer.body.data(), std::min(sizeof entry, answer.body.size()));
        return entry.nodeid;
    }
    PlayedKernel::Answer open_for_writing(std::uint64_t node) {
        fuse_open_in body{};
        body.flags = O_WRONLY;
        kernel.ask(FUSE_OPEN, node, body);
        return kernel.answer();
    }
    /// Replaces "f" under its cached name, so that an open is refused. Returns the node that the
    /// kernel finds for its second try, which is its last.
    std::uint64_t begin_second_try() {
        kernel.set_caller(::getpid());
        test::apply_alone(*store, CreateFile{"f"});
        const std::uint64_t cached = look_up('f');
        test::apply_alone(*store, Delete{"f"});
        test::apply_alone(*store, CreateFile{"f"});
        EXPECT_EQ(open_for_writing(cached).header.error, -ESTALE);
        return look_up('f');
    }

    test::StoreDirectory directory;
    std::unique_ptr<store::Store> store = directory.open();
    SlowSequencer sequencer{*store, [this] { return directory.now.load(); }};
    FileSystem files{*store, sequencer, {}, null_logger()};
    PlayedKernel kernel;
    Connection connection{UniqueFd(kernel.device()), std::move(*MountMemory::create())};
    MountAdapter adapter{files, connection, null_logger()};
    fuse_session* session = nullptr;
    std::unique_ptr<RequestLoop> loop;
    std::thread serving;
};

TEST_F(OperationsTest, AFileThatOthersHaveMadeMeanwhileIsTruncatedAsAsked) {
    const auto content_after = [&](int flags, const std::string& written) {
        test::apply_alone(*store, CreateFile{"f"});
        test::apply_alone(*store, WriteFile{"f", "of the others", 0, false});
        const Created file = create("f", flags);
        if (!written.empty()) write(file, written);
        release(file);
        const std::string content = test::content_of(*store, "f");
        test::apply_alone(*store, Delete{"f"});
        return content;
    };
    EXPECT_EQ(content_after(O_TRUNC, "new"), "new");
    EXPECT_EQ(content_after(O_TRUNC, ""), "");
    EXPECT_EQ(content_after(0, "new"), "newthe others");
}

TEST_F(OperationsTest, ASecondTryThatWaitsForASyncOpensTheFileOfTheNewState) {
    const std::uint64_t node = begin_second_try();
    sequencer.fall_behind([this] {
        test::apply_alone(*store, Delete{"f"});
        test::apply_alone(*store, CreateFile{"f"});
    });
    const PlayedKernel::Answer answer = open_for_writing(node);
    fuse_open_out open{};
    ASSERT_EQ(answer.body.size(), sizeof open);
    std::memcpy(&open, answer.body.data(), sizeof open);
    write({node, open.fh}, "new");
    release({node, open.fh});
    EXPECT_EQ(test::content_of(*store, "f"), "new");
}

TEST_F(OperationsTest, ASecondTryThatWaitsForASyncReportsThatTheFileIsGone) {
    const std::uint64_t node = begin_second_try();
    sequencer.fall_behind([this] { test::apply_alone(*store, Delete{"f"}); });
    EXPECT_EQ(open_for_writing(node).header.error, -ENOENT);
}

TEST_F(OperationsTest, ASecondTryThatWaitsForASyncReportsThatADirectoryHasTheName) {
    const std::uint64_t node = begin_second_try();
    sequencer.fall_behind([this] {
        test::apply_alone(*store, Delete{"f"});
        test::apply_alone(*store, MakeDirectory{"f"});
    });
    EXPECT_EQ(open_for_writing(node).header.error, -EISDIR);
}

/// The kernel must look the name up again, or O_CREAT would not create the file.
TEST_F(OperationsTest, AFirstTryThatWaitsForASyncIsRefusedIfTheFileIsGone) {
    test::apply_alone(*store, CreateFile{"f"});
    const std::uint64_t node = look_up('f');
    sequencer.fall_behind([this] { test::apply_alone(*store, Delete{"f"}); });
    EXPECT_EQ(open_for_writing(node).header.error, -ESTALE);
}

/// Tools take locks under a timer, whose signal interrupts the request.
TEST_F(OperationsTest, ALockWhoseCallerHasGivenUpIsReleased) {
    test::apply_alone(*store, MakeDirectory{"priv"});
    const auto locks = test::apply_alone(*store, MakeDirectory{"priv/lock"}).inode;
    const SignaledProcess caller(SIGALRM);
    kernel.set_caller(caller.pid());
    sequencer.holds = true;
    fuse_mkdir_in body{};
    body.mode = 0755;
    const std::uint64_t request =
        kernel.ask(FUSE_MKDIR, to_file_id(locks).value(), body, std::string("storage\0", 8));
    fuse_interrupt_in interrupt{};
    interrupt.unique = request;
    kernel.ask(FUSE_INTERRUPT, 0, interrupt);
    EXPECT_EQ(kernel.answer().header.error, -EINTR);
    sequencer.go_on();
    EXPECT_FALSE(test::exists_in(*store, "priv/lock/storage"));
    EXPECT_EQ(sequencer.status().completed, 2U) << "it was made, and removed";
}

/// As on a disk that was full for a moment: nothing of the old content may come behind the new one.
TEST_F(OperationsTest, ATruncationThatWasRefusedComesWithTheNextWrite) {
    test::apply_alone(*store, CreateFile{"f"});
    test::apply_alone(*store, WriteFile{"f", "old and long", 0, false});
    const Created file = create("f", O_TRUNC);
    sequencer.refuses = true;
    fuse_fsync_in body{};
    body.fh = file.handle;
    kernel.ask(FUSE_FSYNC, file.node, body);
    EXPECT_EQ(kernel.answer().header.error, -ENOSPC);
    sequencer.refuses = false;
    write(file, "new");
    write(file, "next");
    release(file);
    EXPECT_EQ(test::content_of(*store, "f"), "next");
}

/// Nothing was written, so nothing is lost either.
TEST_F(OperationsTest, ATruncationThatWasRefusedIsNotMadeUpForByTheClose) {
    test::apply_alone(*store, CreateFile{"f"});
    test::apply_alone(*store, WriteFile{"f", "old", 0, false});
    const Created file = create("f", O_TRUNC);
    sequencer.refuses = true;
    fuse_fsync_in body{};
    body.fh = file.handle;
    kernel.ask(FUSE_FSYNC, file.node, body);
    EXPECT_EQ(kernel.answer().header.error, -ENOSPC);
    sequencer.refuses = false;
    release(file);
    EXPECT_EQ(test::content_of(*store, "f"), "old");
}

}  // namespace
}  // namespace cfsgate::gateway::fuse
