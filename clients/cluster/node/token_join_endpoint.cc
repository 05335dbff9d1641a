// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/token_join_endpoint.h"

#include <chrono>
#include <ctime>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "clients/cluster/formats/cluster_facts.h"
#include "clients/cluster/node/command_join_endpoint.h"
#include "clients/cluster/node/join_protocol.h"
#include "clients/host/https.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/output.h"
#include "store/base/base64.h"
#include "store/base/json.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

/// One member's `cfsgate-invite`, whose key has been verified.
struct TokenSession {
    std::string server;
    std::string pin;
    std::string secret;

    /// Errors: TryAgain, if another member may succeed.
    Result<json> post(const std::string& route, const std::string& body) const {
        constexpr std::chrono::seconds kResponseTimeout{120};
        auto response = send_https({.server = server,
                                    .path = route,
                                    .headers = {{"Authorization", "Bearer " + secret}},
                                    .body = body,
                                    .timeout = kResponseTimeout},
                                   pin);
        if (!response) return fail(Errno::TryAgain, response.error().detail);
        const std::string message = response->body.substr(0, response->body.find('\n'));
        switch (response->status) {
            case join_protocol::kHttpOk: break;
            case join_protocol::kHttpUnavailable: return fail(Errno::TryAgain, message);
            case join_protocol::kHttpForbidden: return fail(Errno::NoAccess, message);
            default: return fail(Errno::InputOutput, message);
        }
        json object = parse_json(response->body);
        if (!object.is_object()) return fail(Errno::TryAgain, "its response is not valid JSON");
        return object;
    }

    Result<ProgramOutput> run_legacy(const std::vector<std::string>& words) const {
        const json done =
            CFSGATE_TRY(post(join_protocol::kLegacyRoute,
                             json(words).dump(-1, ' ', false, json::error_handler_t::replace)));
        std::string output = CFSGATE_TRY(decode_base64(text_field(done, {"output"})));
        return ProgramOutput{static_cast<int>(number_field(done, {"code"}).value_or(1)),
                             std::move(output), text_field(done, {"errors"})};
    }
};

/// One member that has the typed routes.
class RouteJoinEndpoint final : public JoinEndpoint {
public:
    explicit RouteJoinEndpoint(TokenSession session) : session_(std::move(session)) {}

    Result<JoinInfo> info() override {
        return join_protocol::decode_info(CFSGATE_TRY(call(join_protocol::GetInfo{})));
    }
    Result<LinkReport> probe(const LinkProbe& link) override {
        return join_protocol::decode_report(CFSGATE_TRY(call(link)));
    }
    Result<JoinGrant> add_member(const NewMember& member, Admission /*admission*/) override {
        JoinGrant grant =
            join_protocol::decode_grant(CFSGATE_TRY(call(join_protocol::AddMember{member})));
        CFSGATE_TRY(check_grant(grant, member, session_.server));
        return grant;
    }
    Status set_votes(const MemberIdentity& member, std::uint32_t votes) override {
        CFSGATE_TRY(call(join_protocol::SetVotes{member, votes}));
        return {};
    }
    Status remove_member(const MemberIdentity& member) override {
        CFSGATE_TRY(call(join_protocol::RemoveMember{member}));
        return {};
    }

private:
    Result<json> call(const join_protocol::Request& request) const {
        const join_protocol::EncodedRequest encoded = join_protocol::encode_request(request);
        return session_.post(encoded.route, encoded.body);
    }

    TokenSession session_;
};

class TokenJoinEndpoint final : public JoinEndpoint {
public:
    explicit TokenJoinEndpoint(Invitation invitation) : invitation_(std::move(invitation)) {}

    Result<JoinInfo> info() override {
        return at_any_member([](JoinEndpoint& one) { return one.info(); });
    }
    Result<LinkReport> probe(const LinkProbe& link) override {
        // The link belongs to the member that answered info(), so there is no failover.
        if (!member_) CFSGATE_TRY(connect());
        return member_->probe(link);
    }
    Result<JoinGrant> add_member(const NewMember& member, Admission admission) override {
        return at_any_member([&](JoinEndpoint& one) { return one.add_member(member, admission); });
    }
    Status set_votes(const MemberIdentity& member, std::uint32_t votes) override {
        return at_any_member([&](JoinEndpoint& one) { return one.set_votes(member, votes); });
    }
    Status remove_member(const MemberIdentity& member) override {
        return at_any_member([&](JoinEndpoint& one) { return one.remove_member(member); });
    }

private:
    /// Verifies the current member and selects the protocol that it speaks.
    Status connect() {
        const std::string& server = invitation_.members.at(current_);
        const auto shown = post_https_unverified(server, join_protocol::kCertificatesRoute);
        if (!shown) {
            unreachable_ = server;
            return tl::unexpected(shown.error());
        }
        const json certificates = parse_json(shown->body);
        const std::string authority = text_field(certificates, {"authority"});
        const std::string own = text_field(certificates, {"member"});
        if (certificate_pin(authority).value_or("") != invitation_.pin) {
            return fail(Errno::TryAgain, "it is not a member of " + invitation_.cluster +
                                             ", or the cluster CA was replaced after the token "
                                             "was created");
        }
        if (!is_certified_by(authority, own, std::time(nullptr)).value_or(false)) {
            return fail(Errno::TryAgain,
                        "its certificate has expired or is not from the cluster CA; run 'cfsgate "
                        "cluster updatecerts' there");
        }
        const std::string pin = CFSGATE_TRY(certificate_pin(own));
        TokenSession session{server, pin, invitation_.secret};
        if (number_field(certificates, {join_protocol::kVersionField})) {
            member_ = std::make_unique<RouteJoinEndpoint>(std::move(session));
        } else {
            member_ = std::make_unique<CommandJoinEndpoint>(
                server, [session](const auto& words) { return session.run_legacy(words); },
                MemberSoftware::Cfsgate);
        }
        return {};
    }

    template <class Call>
    std::invoke_result_t<Call, JoinEndpoint&> at_any_member(const Call& call) {
        const auto attempt = [&]() -> std::invoke_result_t<Call, JoinEndpoint&> {
            if (!member_) CFSGATE_TRY(connect());
            return call(*member_);
        };
        std::vector<std::string> failures;
        unreachable_.clear();
        while (failures.size() < invitation_.members.size()) {
            auto done = attempt();
            if (done || done.error().code != Errno::TryAgain) return done;
            failures.push_back(invitation_.members.at(current_) + ": " + done.error().detail);
            current_ = (current_ + 1) % invitation_.members.size();
            member_.reset();
        }
        return fail(Errno::TryAgain, "no member of " + invitation_.cluster + " is available (" +
                                         joined(failures, "; ") + ")" + advice());
    }

    std::string advice() const {
        if (unreachable_.empty()) return "";
        const std::string port = unreachable_.substr(unreachable_.rfind(':') + 1);
        return ". Members listen only while a join token is valid; check with 'cfsgate cluster "
               "invitations' there. If it is valid, " +
               firewall_advice("tcp", port);
    }

    const Invitation invitation_;
    std::size_t current_ = 0;               ///< the member to try first
    std::unique_ptr<JoinEndpoint> member_;  ///< that member, once it is verified
    std::string unreachable_;               ///< a member that refused or ignored the connection
};

}  // namespace

std::unique_ptr<JoinEndpoint> make_token_join_endpoint(Invitation invitation) {
    return std::make_unique<TokenJoinEndpoint>(std::move(invitation));
}

}  // namespace cfsgate::clients
