// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/join_server/join_routes.h"

#include <utility>
#include <variant>

#include "clients/cluster/join_server/legacy_requests.h"
#include "clients/cluster/node/join_protocol.h"
#include "store/base/base64.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

struct JoinDispatcher {
    JoinEndpoint* member;

    Result<JoinResult> operator()(const join_protocol::GetInfo& /*request*/) const {
        return JoinResult(CFSGATE_TRY(member->info()));
    }
    Result<JoinResult> operator()(const LinkProbe& link) const {
        return JoinResult(CFSGATE_TRY(member->probe(link)));
    }
    Result<JoinResult> operator()(const join_protocol::AddMember& add) const {
        // cfsgate recognizes a node that rejoins by its addresses.
        return JoinResult(CFSGATE_TRY(member->add_member(add.member, Admission::NewNode)));
    }
    Result<JoinResult> operator()(const join_protocol::SetVotes& set) const {
        CFSGATE_TRY(member->set_votes(set.member, set.votes));
        return JoinResult();
    }
    Result<JoinResult> operator()(const join_protocol::RemoveMember& remove) const {
        CFSGATE_TRY(member->remove_member(remove.member));
        return JoinResult();
    }
};

struct JoinResultEncoder {
    json operator()(std::monostate /*nothing*/) const { return json::object(); }
    json operator()(const JoinInfo& info) const { return join_protocol::encode_info(info); }
    json operator()(const LinkReport& report) const { return join_protocol::encode_report(report); }
    json operator()(const JoinGrant& grant) const { return join_protocol::encode_grant(grant); }
};

JoinReply join_success(const json& object) {
    return {join_protocol::kHttpOk, object.dump(-1, ' ', false, json::error_handler_t::replace)};
}

JoinReply join_refusal(const Error& error) {
    const unsigned status = error.code == Errno::NoAccess   ? join_protocol::kHttpForbidden
                            : error.code == Errno::NotFound ? join_protocol::kHttpNotFound
                                                            : join_protocol::kHttpBadRequest;
    return {status, error.detail + "\n"};
}

/// The client of the legacy route expects a failure as the exit code of its command.
JoinReply legacy_reply(LegacyOutput output, const Result<JoinResult>& result) {
    return join_success({{"code", result ? 0 : 1},
                         {"output", encode_base64(result ? legacy_output(output, *result) : "")},
                         {"errors", result ? "" : result.error().detail}});
}

Result<LegacyRequest> decode_invited_request(const InvitedRequest& request) {
    if (request.route == join_protocol::kLegacyRoute) {
        return translate_legacy_request(request.body, request.node, request.configuration);
    }
    auto decoded = CFSGATE_TRY(join_protocol::decode_request(request.route, request.body));
    return LegacyRequest{std::move(decoded)};
}

}  // namespace

JoinReply serve_join_request(const InvitedRequest& request, JoinEndpoint& member) {
    const auto decoded = decode_invited_request(request);
    if (!decoded) return join_refusal(decoded.error());
    if (!join_protocol::is_limited_to(decoded->request, request.node)) {
        return join_refusal({Errno::NoAccess, "this join token is valid only for " + request.node});
    }
    const Result<JoinResult> result = std::visit(JoinDispatcher{&member}, decoded->request);
    if (!result && result.error().code == Errno::TryAgain) {
        return {join_protocol::kHttpUnavailable, result.error().detail + "\n"};
    }
    if (request.route == join_protocol::kLegacyRoute) return legacy_reply(decoded->output, result);
    if (!result) return {join_protocol::kHttpFailed, result.error().detail + "\n"};
    return join_success(std::visit(JoinResultEncoder(), *result));
}

}  // namespace cfsgate::clients
