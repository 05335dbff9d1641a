// SPDX-License-Identifier: Apache-2.0
// Translates the command lines that cfsgate 56b277a sends to /run into typed requests. No I/O.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "clients/cluster/node/join_protocol.h"

namespace cfsgate::clients {

/// The result of a JoinEndpoint method.
using JoinResult = std::variant<std::monostate, JoinInfo, LinkReport, JoinGrant>;

/// The part of the result that the client expects as the command's output.
enum class LegacyOutput : std::uint8_t {
    Nothing,
    Time,
    DaemonStatus,
    Configuration,
    GuestList,
    Storages,
    Datacenter,
    Report,
    Authkey,
};

struct LegacyRequest {
    join_protocol::Request request;
    LegacyOutput output = LegacyOutput::Nothing;
};

/// `body` is a JSON array of words. `node` is the invited node and `configuration` the cluster's
/// corosync.conf; they supply the addresses that two of the commands omit.
/// Errors: NoAccess for a command that a join does not send; those of check_request().
Result<LegacyRequest> translate_legacy_request(std::string_view body, const std::string& node,
                                               std::string_view configuration);

/// What the command would have printed.
std::string legacy_output(LegacyOutput output, const JoinResult& result);

}  // namespace cfsgate::clients
