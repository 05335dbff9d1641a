// SPDX-License-Identifier: Apache-2.0
// Decodes and authorizes the request of an invited host, and passes it to a JoinEndpoint.
#pragma once

#include <string>
#include <string_view>

#include "clients/cluster/node/join_endpoint.h"

namespace cfsgate::clients {

/// A request whose join token has been verified.
struct InvitedRequest {
    std::string node;  ///< the node for which the token was created
    std::string_view route;
    std::string_view body;
    std::string_view configuration;  ///< the cluster's corosync.conf
};

struct JoinReply {
    unsigned status = 0;
    std::string body;  ///< JSON on success, otherwise one line of text
};

/// `member` gets only validated requests that change no node other than the invited one.
JoinReply serve_join_request(const InvitedRequest& request, JoinEndpoint& member);

}  // namespace cfsgate::clients
