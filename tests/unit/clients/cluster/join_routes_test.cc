// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/join_server/join_routes.h"

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/formats/invitation.h"
#include "clients/terminal/json_fields.h"
#include "store/base/base64.h"
#include "tests/support/prng.h"
#include "tests/support/recording_join_endpoint.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

class JoinRoutes : public testing::Test {
protected:
    using Words = std::vector<std::string>;

    JoinReply serve(const std::string& route, const std::string& body) {
        member.received.clear();
        return serve_join_request({"node2", route, body, configuration}, member);
    }
    JoinReply serve(const join_protocol::Request& request) {
        const auto encoded = join_protocol::encode_request(request);
        return serve(encoded.route, encoded.body);
    }
    JoinReply serve_legacy(const Words& words) {
        return serve("/run", nlohmann::json(words).dump());
    }
    std::string legacy_stdout(const Words& words) {
        const auto reply = nlohmann::json::parse(serve_legacy(words).body);
        EXPECT_EQ(reply.at("code"), 0);
        return decode_base64(text_field(reply, {"output"})).value();
    }
    static std::string text_of(const join_protocol::Request& request) {
        const auto encoded = join_protocol::encode_request(request);
        return encoded.route + " " + encoded.body;
    }
    std::string last_request() const {
        return member.received.size() == 1 ? text_of(member.received[0]) : "none";
    }
    void list_node2() {
        configuration = with_member(configuration, {"node2", {}, 0, {{0, {"10.0.0.2"}}}}).value();
    }

    test::RecordingJoinEndpoint member;
    std::string configuration = recorded("create-default.conf");
};

TEST_F(JoinRoutes, TranslatesTheChangesOfTheReleasedClient) {
    list_node2();
    serve_legacy({"cfsgate", "cluster", "addnode", "node2", "--votes=0", "--nodeid=7",
                  "--link0=10.0.0.2", "--link3=fd00::2"});
    EXPECT_EQ(
        last_request(),
        text_of(join_protocol::AddMember{{"node2", 7, 0, {{0, {"10.0.0.2"}}, {3, {"fd00::2"}}}}}));
    serve_legacy({"cfsgate", "cluster", "votes", "node2", "2"});
    EXPECT_EQ(last_request(), text_of(join_protocol::SetVotes{{"node2", "10.0.0.2"}, 2}));
    serve_legacy({"cfsgate", "cluster", "delnode", "node2", "--address=10.0.0.2"});
    EXPECT_EQ(last_request(), text_of(join_protocol::RemoveMember{{"node2", "10.0.0.2"}}));
    serve_legacy({"cfsgate", "cluster", "probe", "10.0.0.1", "--answer", "--once", "--seconds=7"});
    EXPECT_EQ(last_request(), text_of(LinkProbe{"10.0.0.1", ""}));
    serve_legacy({"cfsgate", "cluster", "probe", "10.0.0.2", "--seconds=1", "--json"});
    EXPECT_EQ(last_request(), text_of(LinkProbe{"", "10.0.0.2"}));
}

TEST_F(JoinRoutes, AnswersTheQueriesOfTheReleasedClient) {
    member.state.configuration = configuration;
    member.state.vmids = {100, 205};
    member.state.storages = "dir: local\n";
    EXPECT_EQ(legacy_stdout({"true"}), "");
    EXPECT_EQ(legacy_stdout({"cfsgate", "cat", "corosync.conf"}), configuration);
    EXPECT_EQ(legacy_stdout({"cat", "/etc/pve/storage.cfg"}), "dir: local\n");
    EXPECT_EQ(vmids_in_vmlist(legacy_stdout({"cat", "/etc/pve/.vmlist"})), member.state.vmids);
}

TEST_F(JoinRoutes, ReleasesTheAuthkeyOnlyToAListedNode) {
    member.grant.authkey = std::string("\xff\0key", 5);
    EXPECT_EQ(serve_legacy({"cat", "/etc/corosync/authkey"}).status, 403U);
    list_node2();
    EXPECT_EQ(legacy_stdout({"cat", "/etc/corosync/authkey"}), member.grant.authkey);
}

TEST_F(JoinRoutes, RefusesOtherCommandsAndOtherNodes) {
    list_node2();
    for (const Words& words :
         {Words{}, Words{"cat", "/etc/pve/user.cfg"}, Words{"sh", "-c", "true"},
          Words{"cfsgate", "cluster", "delnode", "node1", "--address=10.0.0.1"},
          Words{"cfsgate", "cluster", "delnode", "node2"},
          Words{"cfsgate", "cluster", "delnode", "node2", "--address="},
          Words{"cfsgate", "cluster", "addnode", "node2", "--allow=ha", "--link0=10.0.0.2"},
          Words{"cfsgate", "cluster", "addnode", "node3", "--link0=10.0.0.3"},
          Words{"cfsgate", "cluster", "remove", "node2"},
          Words{"cfsgate", "cluster", "probe", "--help", "--seconds=1", "--json"},
          Words{"cfsgate", "cluster", "probe", "10.0.0.1", "--seconds=86400"},
          Words{"cfsgate", "cluster", "votes", "node1", "0"},
          Words{"cfsgate", "cluster", "votes", "node2", "256"}}) {
        EXPECT_NE(serve_legacy(words).status, 200U) << testing::PrintToString(words);
        EXPECT_EQ(last_request(), "none");
    }
    EXPECT_EQ(serve(join_protocol::RemoveMember{{"node1", "10.0.0.1"}}).status, 403U);
    EXPECT_EQ(serve("/join/other", "{}").status, 404U);
    EXPECT_EQ(serve("/join/info", "[]").status, 400U);
}

TEST_F(JoinRoutes, ReportsAFailureInTheFormThatEachClientExpects) {
    member.outcome = fail(Errno::InputOutput, "the address is taken");
    EXPECT_EQ(serve(join_protocol::GetInfo{}).body, "the address is taken\n");
    const auto legacy = nlohmann::json::parse(serve_legacy({"true"}).body);
    EXPECT_EQ(legacy.at("code"), 1);
    EXPECT_EQ(legacy.at("errors"), "the address is taken");
    member.outcome = fail(Errno::TryAgain, "the daemon is restarting");
    EXPECT_EQ(serve_legacy({"true"}).status, 503U);
}

TEST_F(JoinRoutes, ARandomRequestArrivesUnchangedOrNotAtAll) {
    const std::array<std::string, 5> names{"node2", "node2", "node2", "node1", "--allow"};
    const std::array<std::string, 8> addresses{"10.0.0.2", "fd00::2", "node2.lan", "10.1.0.2",
                                               "",         "-x",      "a b",       "a,priority=1"};
    constexpr std::size_t kValidAddresses = 4;
    int accepted = 0;
    for (std::uint64_t seed = 0; seed < 2000; ++seed) {
        test::Prng random(seed);
        const std::string& name = random.pick(names);
        const std::size_t address = random.below(addresses.size());
        const auto votes = static_cast<std::uint32_t>(random.below(300));
        const auto link = static_cast<unsigned>(random.below(kLinksMax + 1));
        const MemberIdentity identity{name, addresses.at(address)};
        const std::array<join_protocol::Request, 3> requests{
            join_protocol::RemoveMember{identity}, join_protocol::SetVotes{identity, votes},
            join_protocol::AddMember{{name, {}, votes, {{link, {identity.address}}}}}};
        const std::size_t kind = random.below(requests.size());
        const bool valid = name == "node2" && address < kValidAddresses &&
                           (kind < 1 || votes <= 255) && (kind < 2 || link < kLinksMax);
        ASSERT_EQ(serve(requests.at(kind)).status == 200, valid) << "seed " << seed;
        ASSERT_EQ(last_request(), valid ? text_of(requests.at(kind)) : "none") << "seed " << seed;
        accepted += valid ? 1 : 0;
    }
    EXPECT_GT(accepted, 200);
}

TEST(JoinToken, ARandomTokenIsReadBackAndNoPrefixOfItIs) {
    for (std::uint64_t seed = 0; seed < 300; ++seed) {
        test::Prng random(seed);
        const auto word = [&] {
            std::string text(1 + random.below(40), ' ');
            for (char& letter : text) letter = static_cast<char>(1 + random.below(127));
            return text;
        };
        const Invitation token{word(), word(), {word(), word()},
                               word(), word(), static_cast<Moment>(random.next() >> 1U)};
        const std::string line = invitation_text(token);
        ASSERT_EQ(invitation_text(read_invitation(line).value()), line) << "seed " << seed;
        const std::size_t data_end = line.find_last_not_of('=');
        ASSERT_FALSE(read_invitation(line.substr(0, random.below(data_end)))) << "seed " << seed;
    }
}

TEST(ClusterFirewall, IsEnabledOnlyByItsOption) {
    EXPECT_TRUE(enables_firewall("[OPTIONS]\n\nenable: 1\n[RULES]\n"));
    EXPECT_TRUE(enables_firewall("[options] # all\nenable:1700000000"));
    EXPECT_FALSE(enables_firewall("[OPTIONS]\nenable: 0\n# enable: 1\nlog_ratelimit: enable=1\n"));
    EXPECT_FALSE(enables_firewall("[RULES]\nenable: 1\n"));
}

}  // namespace
}  // namespace cfsgate::clients
