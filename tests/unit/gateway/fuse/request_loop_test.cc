// SPDX-License-Identifier: Apache-2.0
#include "gateway/fuse/request_loop.h"

#include <sys/uio.h>

#include <latch>
#include <thread>

#include "tests/unit/gateway/fuse/played_kernel.h"

namespace cfsgate::gateway::fuse {
namespace {

/// Attributes of this node are answered when the test lets them.
constexpr std::uint64_t kSlowNode = 2;

struct Answerer {
    Connection* connection = nullptr;
    bool says_so = false;  ///< that it is about to wait
    std::latch released{1};
};

void answer_attributes(fuse_req_t request, fuse_ino_t node, fuse_file_info*) {
    auto& answerer = *static_cast<Answerer*>(fuse_req_userdata(request));
    if (node == kSlowNode) {
        if (answerer.says_so) about_to_wait();
        answerer.released.wait();
    }
    struct stat attributes{};
    attributes.st_ino = node;
    fuse_reply_attr(request, &attributes, 0);
}

class RequestLoopTest : public testing::TestWithParam<bool> {
protected:
    RequestLoopTest() {
        answerer.says_so = GetParam();
        fuse_args args = FUSE_ARGS_INIT(0, nullptr);
        fuse_opt_add_arg(&args, "test");
        fuse_lowlevel_ops operations{};
        operations.getattr = answer_attributes;
        session = fuse_session_new(&args, &operations, sizeof operations, &answerer);
        fuse_opt_free_args(&args);
        EXPECT_TRUE(connection.attach(session, [](int, iovec* parts, int count, void* data) {
            return static_cast<Answerer*>(data)->connection->answer(parts, count);
        }));
        answerer.connection = &connection;
    }
    ~RequestLoopTest() override { fuse_session_destroy(session); }

    PlayedKernel kernel;
    Connection connection{UniqueFd(kernel.device()), std::move(*MountMemory::create())};
    Answerer answerer;
    fuse_session* session = nullptr;
};

TEST_P(RequestLoopTest, NobodyWaitsBehindThreeThatWait) {
    RequestLoop loop(session, connection);
    std::thread serving([&] { EXPECT_EQ(loop.run(), 0); });
    kernel.greet();

    for (int i = 0; i < 3; ++i) kernel.ask(FUSE_GETATTR, kSlowNode, fuse_getattr_in{});
    kernel.ask(FUSE_GETATTR, FUSE_ROOT_ID, fuse_getattr_in{});
    EXPECT_EQ(kernel.answered(), 5U);

    answerer.released.count_down();
    std::uint64_t others = 0;
    for (int i = 0; i < 3; ++i) others += kernel.answered();
    EXPECT_EQ(others, 2U + 3 + 4);
    loop.end();
    serving.join();
}

INSTANTIATE_TEST_SUITE_P(AboutToWait, RequestLoopTest, testing::Bool(),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace cfsgate::gateway::fuse
