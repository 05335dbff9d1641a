// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <string>

#include "clients/cluster/node/command_join_endpoint.h"

namespace cfsgate::clients {

/// The member on which `cfsgate-invite` runs. It reads from the daemon. Each change runs as a
/// `cfsgate cluster` process, which finishes or rolls back even if the server exits.
class LocalMember final : public CommandJoinEndpoint {
public:
    static constexpr std::chrono::seconds kChangeTimeout{110};

    LocalMember(const std::string& node, std::string control);

    /// Errors: TryAgain, if the daemon does not respond.
    Result<JoinInfo> info() override;

private:
    std::string control_;
};

}  // namespace cfsgate::clients
