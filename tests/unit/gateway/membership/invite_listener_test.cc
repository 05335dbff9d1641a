// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/invite_listener.h"

#include <spdlog/logger.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <sys/stat.h>

#include <thread>

#include <gtest/gtest.h>

#include "tests/support/store_directory.h"
#include "tests/support/wait_for.h"

namespace cfsgate::gateway::daemon {
namespace {

using test::take;

/// Stands in for `cfsgate-invite`: notes its beginning and its end, and waits as that does.
constexpr const char* kProgram = R"(#!/bin/sh
echo "begin $1" >>"$2"
cat
echo end >>"$2"
)";

class InviteListenerTest : public testing::Test {
protected:
    void invite(const std::string& node, const std::string& content) {
        const std::string path = "priv/invitations/" + node;
        test::apply_alone(*store, CreateFile{path});
        test::apply_alone(*store, WriteFile{path, content, 0, true});
    }
    void SetUp() override {
        test::apply_alone(*store, MakeDirectory{"priv"});
        test::apply_alone(*store, MakeDirectory{"priv/invitations"});
        test::write_file(program, kProgram);
        ASSERT_EQ(::chmod(program.c_str(), 0700), 0);
    }
    std::string noted() const {
        std::ifstream in(notes);
        return {std::istreambuf_iterator<char>(in), {}};
    }
    bool comes_to(const std::string& text) const {
        const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(30);
        while (noted() != text && std::chrono::steady_clock::now() < end) {
            std::this_thread::sleep_for(std::chrono::milliseconds(5));
        }
        return noted() == text;
    }

    test::StoreDirectory directory;
    std::unique_ptr<store::Store> store = directory.open();
    const test::TempDirectory files;
    const std::string program = files.file("program");
    const std::string notes = files.file("notes");
    const std::string valid = R"({"until":)" + std::to_string(std::time(nullptr) + 3600) + "}";
};

TEST_F(InviteListenerTest, OnlyWhatIsNotOverHolds) {
    const auto holds = [&] { return take(has_invitation(*take(store->read()), 1000)); };
    EXPECT_FALSE(holds());
    invite("empty", "");
    invite("broken", "{");
    invite("other", "[]");
    invite("no-time", R"({"until":"2000"})");
    invite("over", R"({"until":1000})");
    EXPECT_FALSE(holds());
    invite("good", R"({"until":1001})");
    EXPECT_TRUE(holds());
}

TEST_F(InviteListenerTest, TheProgramRunsWhileAnInvitationHolds) {
    const InviteListener listener(*store, {program, "node1", notes, directory.path()},
                                  null_logger());
    invite("node4", valid);
    EXPECT_TRUE(comes_to("begin node1\n")) << noted();
    test::apply_alone(*store, Delete{"priv/invitations/node4"});
    EXPECT_TRUE(comes_to("begin node1\nend\n")) << noted();
}

TEST_F(InviteListenerTest, TheProgramEndsWithTheDaemon) {
    invite("node4", valid);
    {
        const InviteListener listener(*store, {program, "node1", notes, directory.path()},
                                      null_logger());
        ASSERT_TRUE(comes_to("begin node1\n")) << noted();
    }
    EXPECT_EQ(noted(), "begin node1\nend\n");
}

TEST_F(InviteListenerTest, AProgramThatEndsIsStartedAgain) {
    test::write_file(program, "#!/bin/sh\necho begin >>\"$2\"\n");
    invite("node4", valid);
    const InviteListener listener(*store, {program, "node1", notes, directory.path()},
                                  null_logger());
    EXPECT_TRUE(comes_to("begin\nbegin\n")) << noted();
}

TEST_F(InviteListenerTest, AFailureIsAnErrorOnceTheNodeHasItsCertificate) {
    const auto sink = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(10);
    sink->set_level(spdlog::level::warn);
    const auto log = std::make_shared<cfsgate::Log>(std::make_shared<spdlog::logger>("test", sink));
    test::write_file(program, "#!/bin/sh\nexit 1\n");
    invite("node4", valid);
    const InviteListener listener(*store, {program, "node1", notes, directory.path()}, log);
    test::wait_for([&] { return sink->last_raw().size() == 1; });
    EXPECT_EQ(sink->last_raw().back().level, spdlog::level::warn);

    test::apply_alone(*store, MakeDirectory{"nodes"});
    test::apply_alone(*store, MakeDirectory{"nodes/node1"});
    test::apply_alone(*store, CreateFile{"nodes/node1/pve-ssl.pem"});
    test::wait_for([&] { return sink->last_raw().size() == 2; });
    EXPECT_EQ(sink->last_raw().back().level, spdlog::level::err);
}

}  // namespace
}  // namespace cfsgate::gateway::daemon
