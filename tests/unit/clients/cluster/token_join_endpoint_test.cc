// SPDX-License-Identifier: Apache-2.0
// The token client and libcurl against a real HTTPS server on the loopback interface.
#include "clients/cluster/node/token_join_endpoint.h"

#include <atomic>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cluster/join_server/join_routes.h"
#include "clients/host/https.h"
#include "gateway/http/server.h"
#include "tests/support/recording_join_endpoint.h"
#include "tests/unit/clients/recorded.h"

namespace cfsgate::clients {
namespace {

class TokenClient : public testing::Test {
protected:
    struct Identity {
        std::string authority;
        std::string key;
        std::string certificate;
    };

    static Identity make_identity() {
        const Moment now = std::time(nullptr);
        const std::string key = make_rsa_key(2048).value();
        const Authority authority{key, make_authority(key, "unit", now).value()};
        const NodeNames names{"node1", "node1", "10.0.0.1"};
        return {authority.certificate, key,
                make_node_certificate(authority, key, names, 2, now).value()};
    }
    static const Identity& genuine() {
        static const Identity identity = make_identity();
        return identity;
    }

    /// Always shows the genuine certificates, whichever key it uses for TLS.
    std::unique_ptr<gateway::http::Server> start(const Identity& tls) {
        const auto answer = [this](const gateway::http::Request& request) -> gateway::http::Answer {
            if (request.path == "/certificates") {
                const nlohmann::json certificates{{"authority", genuine().authority},
                                                  {"member", genuine().certificate},
                                                  {"protocol", 1U}};
                return {.body = certificates.dump()};
            }
            if (request.header("authorization") == "Bearer secret") ++secrets_received;
            const JoinReply reply =
                serve_join_request({"node2", request.path, request.body, ""}, member);
            return {.status = reply.status, .body = reply.body};
        };
        return gateway::http::Server::start({.place = "127.0.0.1:0",
                                             .certificate = tls.certificate,
                                             .key = tls.key,
                                             .body_bytes_max = 10'000},
                                            answer)
            .value();
    }
    std::string closed_port() { return start(genuine())->place(); }

    static std::unique_ptr<JoinEndpoint> connect_to(const std::vector<std::string>& members,
                                                    const std::string& secret = "secret") {
        return make_token_join_endpoint(
            {"node2", "lab", members, certificate_pin(genuine().authority).value(), secret, 0});
    }

    test::RecordingJoinEndpoint member;
    std::atomic<int> secrets_received = 0;
};

TEST_F(TokenClient, CarriesEachMethodToTheFirstMemberThatResponds) {
    const NewMember second{"node2", {}, 0, {{0, {"10.0.0.2"}}}};
    member.state.node = "node1";
    member.state.storages = "dir: caf\xe9\n";
    member.state.connected = {"node1", "node3"};
    member.state.clock_ahead = 1000;
    member.report.answered = 7;
    member.grant = {with_member(recorded("create-default.conf"), second).value(),
                    std::string("\0\xff", 2)};
    const auto server = start(genuine());
    const auto endpoint = connect_to({closed_port(), server->place()});

    const JoinInfo info = endpoint->info().value();
    EXPECT_EQ(info.storages, member.state.storages);
    EXPECT_EQ(info.connected, member.state.connected);
    EXPECT_THAT(info.clock_ahead, testing::AllOf(testing::Gt(900), testing::Le(1000)));
    EXPECT_EQ(endpoint->probe({"10.0.0.1", "10.0.0.2"}).value().answered, 7U);
    EXPECT_EQ(endpoint->add_member(second, Admission::NewNode).value().authkey,
              member.grant.authkey);
    EXPECT_TRUE(endpoint->set_votes({"node2", "10.0.0.2"}, 1));
    EXPECT_TRUE(endpoint->remove_member({"node2", "10.0.0.2"}));
    EXPECT_EQ(endpoint->remove_member({"node1", "10.0.0.1"}).error().code, Errno::NoAccess);
    EXPECT_EQ(secrets_received, 6);
}

TEST_F(TokenClient, SendsNoSecretToAServerWithAnotherKey) {
    const auto server = start(make_identity());
    EXPECT_THAT(connect_to({server->place()})->info().error().detail,
                testing::HasSubstr("key does not match"));
    EXPECT_EQ(secrets_received, 0);
    EXPECT_EQ(send_https({.server = server->place(), .path = "/"}, "").error().code,
              Errno::Invalid);
}

TEST_F(TokenClient, NamesTheCauseAndTheFirewallRuleIfNoMemberResponds) {
    const std::string closed = closed_port();
    const std::string port = closed.substr(closed.find(':') + 1);
    EXPECT_THAT(connect_to({closed})->info().error().detail,
                testing::AllOf(testing::HasSubstr(closed + ": Connection refused"),
                               testing::HasSubstr("IN ACCEPT -p tcp -dport " + port)));
}

TEST_F(TokenClient, RejectsATokenWhoseFieldsWouldChangeTheRequest) {
    const auto server = start(genuine());
    EXPECT_THAT(connect_to({server->place()}, "secret\r\nX: y")->info().error().detail,
                testing::HasSubstr("invalid character"));
    EXPECT_THAT(connect_to({"user@" + server->place()})->info().error().detail,
                testing::HasSubstr("invalid host name"));
    EXPECT_EQ(secrets_received, 0);
}

TEST_F(TokenClient, IgnoresTheProxyOfTheEnvironment) {
    // NOLINTBEGIN(concurrency-mt-unsafe): no server thread runs while the environment changes
    const std::string proxy = "http://" + closed_port();
    ::setenv("https_proxy", proxy.c_str(), 1);
    ::unsetenv("no_proxy");
    ::unsetenv("NO_PROXY");
    EXPECT_TRUE(connect_to({start(genuine())->place()})->info());
    ::unsetenv("https_proxy");
    // NOLINTEND(concurrency-mt-unsafe)
}

TEST_F(TokenClient, TheServersCertificateIsFetchedWithoutARequest) {
    const auto server = start(genuine());
    EXPECT_EQ(certificate_fingerprint(fetch_server_certificate(server->place()).value()).value(),
              certificate_fingerprint(genuine().certificate).value());
    EXPECT_EQ(url_encode("a b&c=\xff").value(), "a%20b%26c%3D%FF");
}

}  // namespace
}  // namespace cfsgate::clients
