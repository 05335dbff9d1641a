// SPDX-License-Identifier: Apache-2.0
// The messages between a host with a join token and `cfsgate-invite`. No I/O.
//
// Each JoinEndpoint method is a POST request to its own route below /join/, with a JSON object as
// its body and the token's secret as a bearer token.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/model/join.h"
#include "store/base/json.h"
#include "store/base/result.h"

namespace cfsgate::clients::join_protocol {

/// Needs no token. Returns the CA certificate, the member's certificate and the protocol version.
inline constexpr const char* kCertificatesRoute = "/certificates";
/// The only other route of a server that reports no protocol version. It takes a command line.
inline constexpr const char* kLegacyRoute = "/run";
inline constexpr const char* kVersionField = "protocol";
inline constexpr std::uint64_t kProtocolVersion = 1;

inline constexpr unsigned kHttpOk = 200;
inline constexpr unsigned kHttpBadRequest = 400;
inline constexpr unsigned kHttpForbidden = 403;
inline constexpr unsigned kHttpNotFound = 404;
inline constexpr unsigned kHttpFailed = 500;
inline constexpr unsigned kHttpUnavailable = 503;  ///< the client tries the next member

struct GetInfo {};
struct AddMember {
    NewMember member;
};
struct SetVotes {
    MemberIdentity member;
    std::uint32_t votes = 0;
};
struct RemoveMember {
    MemberIdentity member;
};
using Request = std::variant<GetInfo, LinkProbe, AddMember, SetVotes, RemoveMember>;

struct EncodedRequest {
    std::string route;
    std::string body;
};
EncodedRequest encode_request(const Request& request);
/// Errors: NotFound for an unknown route; those of check_request().
Result<Request> decode_request(std::string_view route, std::string_view body);
/// Accepts only names, addresses and numbers that no program can take for an option.
/// Errors: Invalid.
Status check_request(const Request& request);
/// Whether the request changes no node other than `node`.
bool is_limited_to(const Request& request, const std::string& node);

/// The decoders read a missing or malformed field as empty.
nlohmann::json encode_info(const JoinInfo& info);
/// `JoinInfo::clock_ahead` is sent as the member's time, so both functions read the clock.
JoinInfo decode_info(const nlohmann::json& object);
/// Also the output of `cfsgate cluster probe --json`.
nlohmann::json encode_report(const LinkReport& report);
LinkReport decode_report(const nlohmann::json& object);
nlohmann::json encode_grant(const JoinGrant& grant);
JoinGrant decode_grant(const nlohmann::json& object);

}  // namespace cfsgate::clients::join_protocol
