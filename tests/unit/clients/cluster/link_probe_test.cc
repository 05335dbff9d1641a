// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/link_probe.h"

#include <chrono>
#include <future>
#include <string>
#include <thread>

#include <gtest/gtest.h>

#include "clients/cluster/node/network_probe.h"
#include "tests/support/recording_join_endpoint.h"
#include "tests/unit/clients/cluster/hosts.h"

namespace cfsgate::clients {
namespace {

/// A member whose part of the probe starts only after every fixed timeout has passed.
class SlowMember final : public test::RecordingJoinEndpoint {
public:
    Result<LinkReport> probe(const LinkProbe& link) override {
        using std::chrono::seconds;
        std::this_thread::sleep_for(seconds(8));
        auto responder = std::async(std::launch::async, [&] {
            return answer_trials(link.member_address, seconds(7), Trials::One);
        });
        auto measured = try_network(link.joining_address, seconds(1));
        EXPECT_TRUE(responder.get());
        return measured;
    }
};

TEST(ProbeLinks, ASlowLoginIsNotTakenForABlockedPort) {
    JoinInfo info;
    info.software = MemberSoftware::Cfsgate;
    info.node = "node1";
    info.configuration = replaced(make_configuration(cluster()), "10.0.0.1", "127.0.0.97");
    SlowMember slow;
    for (const Problem& problem : probe_links(slow, info, {"node2", {}, 1, {{0, {"127.0.0.98"}}}}))
        EXPECT_NE(problem.name, "network") << problem.text;
}

}  // namespace
}  // namespace cfsgate::clients
