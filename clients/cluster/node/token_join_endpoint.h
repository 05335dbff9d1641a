// SPDX-License-Identifier: Apache-2.0
// A cluster as a host with a join token reaches it: over HTTPS, at any of its members.
//
// The token has the members' addresses and the key of the cluster CA. The host verifies a member's
// certificate against that key and then pins the member's own key, so only members see the secret.
#pragma once

#include <memory>

#include "clients/cluster/formats/invitation.h"
#include "clients/cluster/node/join_endpoint.h"

namespace cfsgate::clients {

/// If a member does not respond or has no quorum, the request is repeated at the next one.
/// Errors: NoAccess, if the token is rejected; TryAgain, with the cause for each member.
std::unique_ptr<JoinEndpoint> make_token_join_endpoint(Invitation invitation);

}  // namespace cfsgate::clients
