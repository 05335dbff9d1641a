// SPDX-License-Identifier: Apache-2.0
// A member that is reached through the Proxmox VE API on port 8006, as root@pam.
#pragma once

#include <memory>
#include <string>

#include "clients/cluster/node/join_endpoint.h"
#include "store/base/result.h"

namespace cfsgate::clients {

/// Verifies the server's certificate, then prompts for root's password and logs in. `fingerprint`
/// is the certificate's SHA-256 digest; if it is empty, the user is asked to confirm the digest.
/// Errors: NoAccess, for another certificate or a failed login; those of send_https().
Result<std::unique_ptr<JoinEndpoint>> log_in_to_api(const std::string& host,
                                                    const std::string& fingerprint);

}  // namespace cfsgate::clients
