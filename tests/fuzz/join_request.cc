// SPDX-License-Identifier: Apache-2.0
// A request to cfsgate-invite from a host with a valid token: the route, a line feed and the body.
#include <algorithm>
#include <cstdint>
#include <string>

#include "clients/cluster/join_server/join_routes.h"
#include "tests/fuzz/expect.h"
#include "tests/support/recording_join_endpoint.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    namespace clients = cfsgate::clients;
    namespace protocol = clients::join_protocol;
    using cfsgate::fuzz::expect;

    constexpr const char* kNodeList =
        "nodelist {\nnode {\nname: n1\nnodeid: 1\nring0_addr: 10.0.0.1\n}\n"
        "node {\nname: n2\nnodeid: 2\nring0_addr: 10.0.0.2\n}\n}\n";
    const std::string text(data, data + size);
    const std::size_t end = std::min(text.find('\n'), text.size());
    cfsgate::test::RecordingJoinEndpoint member;
    const clients::JoinReply reply = clients::serve_join_request(
        {"n2", text.substr(0, end), text.substr(end), kNodeList}, member);

    expect(member.received.size() == (reply.status == protocol::kHttpOk ? 1U : 0U),
           "only an accepted request reaches the member");
    for (const protocol::Request& request : member.received) {
        expect(protocol::is_limited_to(request, "n2"), "no other node is changed");
        const protocol::EncodedRequest encoded = protocol::encode_request(request);
        const auto again = protocol::decode_request(encoded.route, encoded.body);
        expect(again && protocol::encode_request(*again).body == encoded.body,
               "an accepted request is valid and round-trips");
    }
    return 0;
}
