// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/node/api_join_endpoint.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <optional>
#include <string_view>
#include <utility>

#include "clients/cluster/formats/certificates.h"
#include "clients/cluster/node/web_texts.h"
#include "clients/host/https.h"
#include "clients/terminal/json_fields.h"
#include "clients/terminal/question.h"
#include "store/base/json.h"
#include "store/base/numbers.h"
#include "store/pve/text.h"

namespace cfsgate::clients {
namespace {

using nlohmann::json;

constexpr std::uint16_t kProxmoxApiPort = 8006;

Error api_connection_error(const std::string& host, const Error& cause) {
    std::string text = "cannot connect to the Proxmox VE API at " +
                       server_address(host, kProxmoxApiPort) + ": " + cause.detail;
    if (cause.code == Errno::TryAgain) {
        text += "; check that pveproxy is running there, or join over SSH or with a join token";
    }
    return {cause.code, text};
}

Status verify_api_fingerprint(const std::string& host, const std::string& actual,
                              const std::string& expected) {
    const std::string fact =
        "the certificate of " + host + " has the SHA-256 fingerprint " + actual;
    if (expected.empty()) {
        if (!can_ask()) {
            return fail(Errno::NoAccess, fact + "; if it is correct, add --fingerprint " + actual);
        }
        if (is_confirmed(fact + "\nIs this correct?")) return {};
        return fail(Errno::NoAccess, "the certificate was not confirmed");
    }
    if (pve::to_lower(actual) == pve::to_lower(expected)) return {};
    return fail(Errno::NoAccess, fact +
                                     ", which does not match the expected one; the certificate was "
                                     "replaced, or another server responded");
}

/// The member's time is in the ticket: "PVE:root@pam:65A0B1C2::SIGNATURE".
std::optional<std::int64_t> ticket_time(std::string_view ticket) {
    constexpr std::size_t kDigits = 8;
    constexpr int kHexadecimal = 16;
    const std::size_t end = ticket.find("::");
    if (end == std::string_view::npos || end < kDigits) return {};
    return parse_number<std::int64_t>(ticket.substr(end - kDigits, kDigits), kHexadecimal);
}

/// Includes the list of problems in corosync.conf that some errors have.
std::string api_error_text(const HttpsResponse& response, const json& body) {
    std::string text =
        response.reason.empty() ? "status " + std::to_string(response.status) : response.reason;
    const json& errors = field(body, {"errors"});
    for (const auto& error : errors.items()) text += "; " + text_field(error.value(), {});
    return text;
}

class ApiJoinEndpoint final : public JoinEndpoint {
public:
    ApiJoinEndpoint(std::string host, std::string pin)
        : host_(std::move(host)), pin_(std::move(pin)) {}

    Status log_in(const std::string& password) {
        const json made = CFSGATE_TRY(
            call("POST", "access/ticket",
                 {{"username", "root@pam"}, {"password", password}, {"new-format", "1"}}));
        const std::string ticket = text_field(made, {"ticket"});
        if (!field(made, {"NeedTFA"}).is_null() || ticket.find("!tfa!") != std::string::npos) {
            return fail(Errno::NoAccess, "root@pam on " + host_ +
                                             " requires a second factor, which --web does not "
                                             "support; join over SSH or with a join token");
        }
        const std::string cookie = CFSGATE_TRY(url_encode(ticket));
        credentials_ = {{"Cookie", "PVEAuthCookie=" + cookie},
                        {"CSRFPreventionToken", text_field(made, {"CSRFPreventionToken"})}};
        if (const auto time = ticket_time(ticket)) clock_ahead_ = *time - std::time(nullptr);
        // Releases before 6.1 lack this call, and take other parameters for a new node.
        CFSGATE_TRY(get("cluster/config/apiversion"));
        return {};
    }

    Result<JoinInfo> info() override {
        JoinInfo info;
        info.software = MemberSoftware::Pvecm;
        info.clock_ahead = clock_ahead_;
        const json status = CFSGATE_TRY(get("cluster/status"));
        const auto cluster = std::find_if(status.begin(), status.end(), [](const json& part) {
            return text_field(part, {"type"}) == "cluster";
        });
        if (cluster == status.end()) return info;
        info.in_sync = text_field(*cluster, {"quorate"}) == "1";
        for (const json& part : status) {
            if (text_field(part, {"online"}) == "1")
                info.connected.insert(text_field(part, {"name"}));
        }
        const json nodes = CFSGATE_TRY(get("cluster/config/join"));
        const json device = CFSGATE_TRY(get("cluster/config/qdevice"));
        info.configuration = corosync_conf_of_web(nodes, device);
        const json guests = CFSGATE_TRY(get("cluster/resources?type=vm"));
        for (const json& guest : guests) {
            if (const auto vmid = parse_number(text_field(guest, {"vmid"})))
                info.vmids.insert(*vmid);
        }
        info.storages = storages_of_web(CFSGATE_TRY(get("storage")));
        info.datacenter = datacenter_of_web(CFSGATE_TRY(get("cluster/options")));
        return info;
    }

    Result<LinkReport> probe(const LinkProbe& /*link*/) override {
        return fail(Errno::NotSupported, "the Proxmox VE API cannot probe a link");
    }

    Result<JoinGrant> add_member(const NewMember& member, Admission admission) override {
        NamedValues form = pvecm_addnode_options(member, admission);
        form.emplace_back("apiversion", "1");
        const json added = CFSGATE_TRY(call("POST", CFSGATE_TRY(node_path(member.name)), form));
        JoinGrant grant;
        grant.configuration = CFSGATE_TRY(bytes_of_web(text_field(added, {"corosync_conf"})));
        grant.authkey = CFSGATE_TRY(bytes_of_web(text_field(added, {"corosync_authkey"})));
        CFSGATE_TRY(check_grant(grant, member, host_));
        return grant;
    }

    Status set_votes(const MemberIdentity& /*member*/, std::uint32_t /*votes*/) override {
        return fail(Errno::NotSupported, "the Proxmox VE API cannot change a node's votes");
    }

    Status remove_member(const MemberIdentity& member) override {
        if (lists_node(CFSGATE_TRY(get("cluster/config/nodes")), member.name, member.address)) {
            CFSGATE_TRY(call("DELETE", CFSGATE_TRY(node_path(member.name)), {}));
        }
        return {};
    }

private:
    static Result<std::string> node_path(const std::string& node) {
        return "cluster/config/nodes/" + CFSGATE_TRY(url_encode(node));
    }

    Result<json> get(const std::string& path) const { return call("GET", path, {}); }

    /// Returns the field `data` of the response.
    Result<json> call(const std::string& method, const std::string& path,
                      const NamedValues& form) const {
        constexpr unsigned kSuccess = 200;
        constexpr unsigned kUnauthorized = 401;
        constexpr std::chrono::seconds kResponseTimeout{120};
        HttpsRequest request{.server = server_address(host_, kProxmoxApiPort),
                             .method = method,
                             .path = "/api2/json/" + path,
                             .headers = credentials_,
                             .timeout = kResponseTimeout};
        for (const auto& [key, value] : form) {
            const std::string encoded = CFSGATE_TRY(url_encode(value));
            request.body.append(request.body.empty() ? "" : "&").append(key + "=").append(encoded);
        }
        const auto response = send_https(request, pin_);
        if (!response) return tl::unexpected(api_connection_error(host_, response.error()));
        const json body = parse_json(response->body);
        if (response->status == kSuccess && body.is_object()) return field(body, {"data"});
        if (credentials_.empty() && response->status == kUnauthorized) {
            return fail(Errno::NoAccess,
                        "authentication failed for root@pam on " + host_ + "; check the password");
        }
        return fail(Errno::InputOutput, "the Proxmox VE API on " + host_ +
                                            " reports: " + api_error_text(*response, body));
    }

    std::string host_;
    std::string pin_;
    NamedValues credentials_;  ///< the headers of each request after the login
    std::int64_t clock_ahead_ = 0;
};

}  // namespace

Result<std::unique_ptr<JoinEndpoint>> log_in_to_api(const std::string& host,
                                                    const std::string& fingerprint) {
    const auto certificate = fetch_server_certificate(server_address(host, kProxmoxApiPort));
    if (!certificate) return tl::unexpected(api_connection_error(host, certificate.error()));
    const std::string actual = CFSGATE_TRY(certificate_fingerprint(*certificate));
    CFSGATE_TRY(verify_api_fingerprint(host, actual, fingerprint));
    const std::string pin = CFSGATE_TRY(certificate_pin(*certificate));
    auto endpoint = std::make_unique<ApiJoinEndpoint>(host, pin);
    CFSGATE_TRY(endpoint->log_in(CFSGATE_TRY(ask_secret("root password for " + host))));
    return std::unique_ptr<JoinEndpoint>(std::move(endpoint));
}

}  // namespace cfsgate::clients
